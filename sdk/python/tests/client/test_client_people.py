"""Tokens that end, and calls in a user's name: with mocks, and with a real node."""

from __future__ import annotations

import asyncio
import base64
import itertools
import json
import math
import subprocess
import tempfile
import threading
import time
import unittest
from pathlib import Path
from typing import Any
from unittest import mock

import client_cluster
from children import wait
from client_cluster import Cluster, needs_nodes
from client_mock import Asked, MockNode, Told

from troupe import errors
from troupe.client import AsyncClient, Client, Unanswered, renewal
from troupe.client.keys import check_token
from troupe.client.rpc import Status

ENDED = Told(status=Status.UNAUTHENTICATED, message="not executed: the token has ended")


def signed(seconds: float, off_by: float = 0) -> str:
    """Return what looks like a signed token, by a clock that is so far ahead."""
    now = time.time() + off_by
    claims = json.dumps({"sub": "???>>>", "iat": now, "exp": now + seconds}).encode()
    return f"eyJhbGciOiJFUzI1NiJ9.{base64.urlsafe_b64encode(claims).decode().rstrip('=')}.c2ln"


async def tell_token(call: Asked) -> Told:
    return ENDED if call.token == b"t1" or call.id == "never" else Told(call.token.decode())


class Tokens(unittest.TestCase):
    def test_the_same_however_it_is_pasted(self) -> None:
        for text in ("\ufeffa.b.c\r\n", " bearer  a.b.c", "Authorization: Bearer a.b.c\u200b"):
            self.assertEqual(check_token(text), b"a.b.c")
        for text in ("secret" * 3000, '"secret"', "secret secret", "secret…"):
            with self.assertRaises(ValueError) as caught:
                check_token(text)
            self.assertNotIn("secret", str(caught.exception))

    def test_a_wrong_clock_never_makes_it_last_longer(self) -> None:
        for off_by, left in ((-7200, 900), (0, 900), (7200, 900), (-600, 300)):
            self.assertAlmostEqual(renewal.time_left_of(signed(900, off_by).encode()), left, -1)
        for token in (b"troupe_0123", b"a.b.c", b"a.bnVsbA.c", b""):
            self.assertEqual(renewal.time_left_of(token), math.inf)


class WithMocks(unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        patch = mock.patch.object(renewal, "PAUSE_S", 0.01)
        patch.start()
        self.addCleanup(patch.stop)

    async def test_users_share_a_connection_and_no_request(self) -> None:
        async def tell_user(call: Asked) -> Told:
            return Told(call.user.decode())

        users = [("ann", "bob", "")[i // 7 % 3] for i in range(600)]
        async with MockNode(tell_user) as node, AsyncClient(node.address) as troupe:
            await troupe.as_user("ann").close()
            calls = [(troupe.as_user(user) if user else troupe).call("a/1", "b") for user in users]
            self.assertEqual(await asyncio.gather(*calls), users)
            self.assertLess(len(node.requests), len(users))
            self.assertEqual(node.connections, 1)
            names: list[Any] = ["", None, "x" * 256, "\ud800"]
            for name in names:
                self.assertRaises(errors.InvalidArgument, troupe.as_user, name)

    async def test_calls_that_are_refused_together_share_one_renewal_once(self) -> None:
        numbers = itertools.count(1)

        async def token() -> str:
            return f"t{next(numbers)}"

        async with MockNode(tell_token) as node, AsyncClient(node.address, token=token) as troupe:
            told = await asyncio.gather(*(troupe.call(f"a/{i}", "b") for i in range(3)))
            self.assertEqual(told, ["t2"] * 3)
            self.assertEqual(len({request.calls[0].sequence for request in node.requests}), 3)
            with self.assertRaises(errors.Unauthenticated):
                await troupe.call("a/never", "b")
            self.assertEqual(next(numbers), 4)

    async def test_a_token_is_renewed_early_and_after_a_sleep(self) -> None:
        async with (
            MockNode(tell_token) as node,
            AsyncClient(node.address, token=lambda: signed(900)) as troupe,
        ):
            first = await troupe.call("a/1", "b")
            with mock.patch("time.time", return_value=time.time() + 850):
                self.assertEqual(await troupe.call("a/1", "b"), first)
                while (second := await troupe.call("a/1", "b")) == first:
                    self.assertLess(len(node.requests), 10_000)
            with mock.patch("time.time", return_value=time.time() + 7200):
                self.assertNotIn(await troupe.call("a/1", "b"), (first, second))

    async def test_a_function_that_raises_hangs_or_refuses(self) -> None:
        over = threading.Event()
        self.addCleanup(over.set)
        raises = mock.Mock(side_effect=OSError(f"no {signed(1)}"))
        cases: list[tuple[Any, type[Exception], str]] = [
            (raises, Unanswered, r"failed: OSError: no \(a token\); the call was not"),
            (over.wait, Unanswered, "the token function has not returned"),
            (lambda: None, Unanswered, "a token must be a str, not NoneType"),
            (
                mock.Mock(side_effect=errors.Unauthenticated("log in")),
                errors.Unauthenticated,
                "log",
            ),
        ]
        async with MockNode(tell_token) as node:
            for token, kind, words in cases:
                async with AsyncClient(node.address, token=token, timeout=0.4) as troupe:
                    with self.assertRaisesRegex(kind, words):
                        await troupe.call("a/1", "b")
        self.assertLessEqual(raises.call_count, 6)

    async def test_a_file_that_is_renewed_takes_over_at_once(self) -> None:
        good = "x" * 8192

        async def answer(call: Asked) -> Told:
            return Told(1) if call.token.decode() == good else ENDED

        with tempfile.NamedTemporaryFile() as file:
            Path(file.name).write_text(signed(1))
            async with (
                MockNode(answer) as node,
                AsyncClient(node.address, token_file=file.name) as c,
            ):
                with self.assertRaises(errors.Unauthenticated):
                    await c.call("a/1", "b")
                self.assertEqual(len(node.requests), 1)
                Path(file.name).write_bytes(f"\ufeffBearer {good}\r\n".encode())
                self.assertEqual(await c.call("a/1", "b"), 1)


@needs_nodes
class WithANode(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="troupe-"))
        self.command("token key")
        self.command("token create --role read --for shop")
        with (self.folder / "acl").open("a") as acl:
            acl.write("bind impersonate shop\nbind write jwt:ann\n")
        options = "--acl acl --jwt-keys jwks.json --jwt-issuer troupe --jwt-audience troupe"
        self.cluster = Cluster(1, *options.split(), folder=self.folder).__enter__()
        self.addCleanup(self.cluster.__exit__)
        self.shop = Client(self.cluster.address, token_file=self.folder / "shop.token")
        self.addCleanup(self.shop.close)

    def command(self, words: str) -> str:
        return client_cluster.troupe(*words.split(), folder=self.folder)

    def sign(self) -> str:
        return self.command("token sign --for ann --valid 5s")

    def test_watches_go_on_when_a_token_has_ended(self) -> None:
        file, printed = self.folder / "ann.token", self.folder / "printed"
        file.touch(0o600)
        file.write_text(self.sign())
        with (
            Client(self.cluster.address, token=self.sign) as by_function,
            Client(self.cluster.address, token_file=file) as by_file,
            printed.open("w") as out,
        ):
            words = f"watch chat:lobby --node {self.cluster.address} --token-file {file}"
            command = subprocess.Popen(["troupe", *words.split()], stdout=out)
            self.addCleanup(command.wait)
            self.addCleanup(command.terminate)
            ann = self.shop.as_user("ann")
            watches = [client.watch("chat:lobby") for client in (by_file, by_function, ann)]
            said: list[str] = []

            def is_refused() -> bool:
                said.append(f"text {len(said)}.")
                by_function.call("chat/lobby", "say", {"name": "ann", "text": said[-1]})
                try:
                    by_file.call("chat/lobby", "read")
                except errors.Unauthenticated:
                    return True
                return False

            wait("that the file's token has ended", is_refused)
            file.write_text(self.sign())
            self.assertFalse(is_refused())
            for watch in watches:
                texts = (news.event["text"] for news in watch if news.event)
                self.assertEqual(list(itertools.islice(texts, len(said))), said)
            wait("that the command has heard all", lambda: said[-1] in printed.read_text())

    def test_a_user_has_his_own_rights(self) -> None:
        with self.assertRaisesRegex(errors.PermissionDenied, "bob"):
            self.shop.as_user("bob").call("counter/1", "incr")
        with self.assertRaisesRegex(errors.PermissionDenied, "bob"):
            next(self.shop.as_user("bob").watch("chat:lobby"))
        call = f"call counter/1 incr --node {self.cluster.address} --token-file shop.token"
        self.command(f"{call} --user ann")
        for words, code in (("", 1), ("--user bob", 1), ("--user=", 2)):
            with self.assertRaises(subprocess.CalledProcessError) as caught:
                self.command(f"{call} {words}")
            self.assertEqual(caught.exception.returncode, code)
