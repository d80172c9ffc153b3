"""Errors and idempotency keys in the clients: with a mock, and with a real node."""

from __future__ import annotations

import asyncio
import hashlib
import http.client
import json
import sys
import tempfile
import time
import unittest
from contextlib import ExitStack, closing, suppress
from datetime import datetime
from itertools import count
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock
from uuid import uuid4
from zoneinfo import ZoneInfo

import refusing
from children import DEADLINE_S
from client_cluster import Cluster, needs_nodes
from client_mock import MockNode, Told
from ports import free_address
from refusing import DATA, Fan, Gig

from troupe import (
    Aborted,
    AsyncClient,
    Client,
    FailedPrecondition,
    Internal,
    InvalidArgument,
    OutOfRange,
    Refused,
    Unanswered,
    Unavailable,
)
from troupe.causes import Cause
from troupe.client.idempotency import id_of_key
from troupe.client.rpc import SEQUENCE_COUNTER_BITS, Status
from troupe.errors import BY_STATUS

UUID_7 = "018f3c2a-1b2c-7d3e-8f40-123456789abc"
TOKENS = {"ann": "a" * 43, "backend": "b" * 43}
PHRASES = (
    "request id",
    "this request id is older than the entity's",
    "not executed",
    "not executed: x",
    "a: not executed",
    "with the same request id",
    "x/y refused the transaction: ",
    "the node is cut off",
    "has no method",
    "no kind",
    "the entity's node does not run the code that this call needs",
)


class Keys(unittest.TestCase):
    """The expected ids are those of the TypeScript client."""

    def test_each_length_of_the_hash(self) -> None:
        for size, client in (
            (1, 0x4B45F4B76D29D66F),
            (2, 0x4B4587C46BCAC41B),
            (6, 0x4B45E6DA061ACF32),
            (7, 0x4B45C369CB88215B),
            (14, 0x4B457695B4BA8F8B),
            (15, 0x4B453089A5708732),
            (100, 0x4B45A6949B13DEB7),
            (126, 0x4B45FEC25C19E148),
            (127, 0x4B455C452903E6C1),
            (238, 0x4B45D46FC3643CFA),
            (239, 0x4B455852A87791DC),
            (255, 0x4B451C4130C5E336),
        ):
            keyed = id_of_key("k" * size, "m", b"ann")
            self.assertEqual((client, 0), keyed and (keyed.client, keyed.acked))

    def test_a_uuid_of_version_7(self) -> None:
        parts = [("a/1/x", "m", ""), ("b/é", "n", "{}")]
        for keyed, client, sequence in (
            (id_of_key(UUID_7, "add", b""), 0x4B45E4B99A58315B, 0x18F3C2A1B2C097BD),
            (id_of_key(UUID_7, "add", b"ann"), 0x4B452953BEB83BEA, 0x18F3C2A1B2C097BD),
            (
                id_of_key(UUID_7, "$transaction", b"ann", parts),
                0x4B45361791133ADA,
                0x18F3C2A1B2C08C7C,
            ),
        ):
            self.assertEqual((client, sequence, sequence), keyed)

    def test_a_uuid_in_upper_case_has_its_time(self) -> None:
        keyed = id_of_key(UUID_7.upper(), "add", b"")
        self.assertEqual(0x018F3C2A1B2C, keyed and keyed.acked >> SEQUENCE_COUNTER_BITS)

    def test_invalid_keys(self) -> None:
        for key in ("", "x" * 256, "\ud83d"):
            self.assertRaisesRegex(InvalidArgument, "1 to 255 bytes", id_of_key, key, "m", b"")
        self.assertRaisesRegex(TypeError, "must be a str", id_of_key, uuid4(), "m", b"")


class WithAMock(unittest.IsolatedAsyncioTestCase):
    async def fail_with(self, *answers: Told | None, **options: Any) -> tuple[Any, MockNode]:
        answer = AsyncMock(side_effect=answers)
        async with (
            MockNode(answer) as node,
            AsyncClient(node.address, timeout=DEADLINE_S) as client,
        ):
            with self.assertRaises((Refused, Unanswered)) as caught:
                await client.call("gig/g", "book", **options)
        self.assertEqual(len(answers), answer.await_count)
        return caught.exception, node

    async def test_a_transaction_past_its_time_limit_is_not_retried(self) -> None:
        conflict, late = (Told(status=Status.ABORTED, cause={1: n}) for n in (2, 10))
        error, _ = await self.fail_with(conflict, late)
        self.assertEqual((Aborted, "TIME_LIMIT"), (type(error), error.reason))

    async def test_a_busy_node_gets_a_new_id_unless_the_call_may_have_run(self) -> None:
        busy = Told(status=Status.RESOURCE_EXHAUSTED, cause={1: 12, 2: 1})
        away, end = Told(status=Status.UNAVAILABLE), Told(status=Status.NOT_FOUND)
        _, node = await self.fail_with(busy, away, busy, busy, end)
        first, *later = (request.calls[0].sequence for request in node.requests)
        self.assertEqual([later[0]] * 4, later)
        self.assertNotEqual(first, later[0])

    async def test_the_time_limit_settles_an_unknown_outcome(self) -> None:
        late = Told(status=Status.ABORTED, cause={1: 10})
        error, _ = await self.fail_with(Told(status=Status.UNKNOWN, cause={1: 8}), late)
        self.assertEqual((Aborted, "TIME_LIMIT"), (type(error), error.reason))

    async def test_an_unknown_outcome_keeps_the_error_id(self) -> None:
        hidden = Told(status=Status.DATA_LOSS, cause={1: 9, 4: b"5f3a"})
        error, _ = await self.fail_with(Told(status=Status.UNKNOWN, cause={1: 8}), hidden)
        self.assertEqual(("UNKNOWN", "5f3a"), (error.status, error.error_id))

    async def test_a_constraint_of_a_mapped_table(self) -> None:
        error, _ = await self.fail_with(Told(status=Status.FAILED_PRECONDITION, cause={1: 11}))
        self.assertEqual("CONSTRAINT", error.reason)

    async def test_the_text_of_an_error_without_a_cause_has_no_meaning(self) -> None:
        for status, text in (
            (Status.OUT_OF_RANGE, "not executed: the request id shows that"),
            (Status.NOT_FOUND, "gig/g refused the transaction: no"),
        ):
            error, _ = await self.fail_with(Told(status=status, message=text))
            self.assertEqual(Cause("NODE", "MAY_HAVE_RUN"), error.__troupe_cause__, text)

    async def test_the_applications_refusal_is_the_cause_of_an_unknown_outcome(self) -> None:
        full = Told(status=Status.RESOURCE_EXHAUSTED, message="full", cause={1: 1, 5: b"full"})
        error, _ = await self.fail_with(Told(status=Status.UNKNOWN, cause={1: 8}), full)
        self.assertEqual(("UNKNOWN", "full"), (error.status, error.__cause__.code))

    async def test_a_call_by_name_sends_the_name_of_a_zone(self) -> None:
        at = {"at": datetime(2030, 12, 24, 18, tzinfo=ZoneInfo("Europe/Berlin"))}

        def call_blocking(address: str) -> None:
            with Client(address, timeout=DEADLINE_S) as client:
                client.call("gig/g", "set", at)
                with suppress(Refused), client.transaction() as t:
                    t.call("gig/g", "set", at)

        answer = AsyncMock(side_effect=[Told(), Told(), Told(status=Status.NOT_FOUND)])
        async with MockNode(answer) as node, AsyncClient(node.address) as client:
            await client.call("gig/g", "set", at, timeout=DEADLINE_S)
            await asyncio.to_thread(call_blocking, node.address)
        sent = [call.payload for request in node.requests for call in request.calls]
        self.assertEqual([True] * 3, [b"+01:00[Europe/Berlin]" in each for each in sent])

    async def test_the_fields_of_a_newer_node(self) -> None:
        error, _ = await self.fail_with(
            Told(status=Status.INTERNAL, cause={1: 99, 2: 9, 4: b"5f", 30: b"x"})
        )
        self.assertEqual(
            ("NODE", "5f", None), (error.reason, error.error_id, error.application_message)
        )

    async def test_the_applications_refusal_is_the_cause_of_no_answer(self) -> None:
        busy = Told(status=Status.UNAVAILABLE, message="busy", cause={1: 1, 5: b"busy"})
        error, _ = await self.fail_with(busy, None, timeout=2)
        self.assertIsInstance(error, Unanswered)
        self.assertEqual(
            ("busy", "busy"), (error.__cause__.code, error.__cause__.application_message)
        )

    async def test_a_key_keeps_its_id_even_if_that_is_refused(self) -> None:
        old = Told(status=Status.OUT_OF_RANGE, sequence_from=1 << 62, cause={1: 7})
        for answers in ([old], [Told(status=Status.UNAVAILABLE), old]):
            error, node = await self.fail_with(*answers, key=UUID_7)
            self.assertIsInstance(error, OutOfRange)
            ids = {(r.client, r.calls[0].sequence, r.acked) for r in node.requests}
            self.assertEqual({id_of_key(UUID_7, "book", b"")}, ids)

    async def test_concurrent_calls_keep_their_own_keys(self) -> None:
        keys = [f"order-{n}" for n in range(200)]  # enough for calls to share requests
        async with (
            MockNode(AsyncMock(return_value=Told())) as node,
            AsyncClient(node.address, timeout=DEADLINE_S) as client,
        ):
            await asyncio.gather(*(client.call(f"gig/{key}", "book", key=key) for key in keys))
        for call in (call for request in node.requests for call in request.calls):
            keyed = id_of_key(call.id, "book", b"")
            self.assertEqual(keyed and keyed.client, call.client)


def new_uuid_7() -> str:
    ms = f"{time.time_ns() // 1_000_000:012x}"
    return f"{ms[:8]}-{ms[8:]}-7{str(uuid4())[15:]}"


@needs_nodes
class WithANode(unittest.TestCase):
    address: str
    http: str
    client: Client
    numbers = count()

    @classmethod
    def setUpClass(cls) -> None:
        folder, cls.http, stack = (
            Path(tempfile.mkdtemp(prefix="troupe-")),
            free_address(),
            ExitStack(),
        )
        cls.addClassCleanup(stack.close)
        rules = [f"token {hashlib.sha256(t.encode()).hexdigest()} {n}" for n, t in TOKENS.items()]
        rules += [
            "allow user gig * *",
            "allow user fan * *",
            "bind user *",
            "bind observe *",
            "bind impersonate backend",
            "",
        ]
        (folder / "acl").write_text("\n".join(rules))
        worker = f"{sys.executable} -m troupe {refusing.__file__}"
        options = (
            "--acl",
            "acl",
            "--worker",
            worker,
            "--worker-copies",
            "1",
            "--http-listen",
            cls.http,
        )
        cls.address = stack.enter_context(Cluster(1, *options, folder=folder)).address
        cls.client = stack.enter_context(
            Client(cls.address, token=TOKENS["backend"], timeout=DEADLINE_S)
        )

    def post(self, path: str, body: object, key: str, user: str) -> Any:
        headers = {
            "Authorization": f"Bearer {TOKENS[user]}",
            "Content-Type": "application/json",
            "Idempotency-Key": key,
        }
        with closing(http.client.HTTPConnection(self.http, timeout=DEADLINE_S)) as link:
            link.request("POST", f"{path}?timeout_ms=30000", json.dumps(body), headers)
            with link.getresponse() as response:
                reply = json.load(response)
                self.assertEqual(200, response.status, reply)
                return reply

    def test_code_and_data_arrive_also_in_a_remembered_reply(self) -> None:
        fan = self.client(Fan, "f", key="order-1")
        for call in (self.client(Gig, "g").book, lambda: fan.relay("book"), fan.join, fan.join):
            with self.assertRaises(FailedPrecondition) as caught:
                call()
            error = caught.exception
            self.assertEqual(
                ("sold_out", DATA, "sold out"), (error.code, error.data, error.application_message)
            )
        self.assertEqual("gig/g", error.refused_by)

    def test_an_unavailable_application_has_the_last_word(self) -> None:
        with self.assertRaises((Unavailable, Unanswered)) as caught:
            self.client(Gig, "busy").count()
            self.client(Gig, "busy", timeout=2).throw("UNAVAILABLE", "busy", 1000)
        error: Any = caught.exception.__cause__ or caught.exception
        self.assertEqual(("c", "busy"), (error.code, error.application_message))

    def test_a_backend_sees_a_fault_with_its_text(self) -> None:
        with self.assertRaisesRegex(Internal, "KeyError: 'secret'") as caught:
            self.client.as_user("ann")(Fan, "f").relay("crash")
        self.assertEqual(("FAULT", None), (caught.exception.reason, caught.exception.error_id))

    def test_the_nodes_phrases_behave_like_any_text(self) -> None:
        async def behaviour(client: AsyncClient, status: str, text: str) -> list[Any]:
            gig, seen = client(Gig, f"p{next(self.numbers)}"), []
            try:
                await gig.throw(status, text, 1)
            except Refused as error:
                self.assertEqual(text, error.application_message)
                self.assertTrue(error.text.startswith(text), error.text)
                seen = [type(error), error.reason, error.code, error.refused_by]
            return [*seen, await gig.count()]

        async def compare() -> None:
            async with AsyncClient(
                self.address, token=TOKENS["backend"], timeout=DEADLINE_S
            ) as client:
                for status in BY_STATUS:
                    texts = ("neutral", *PHRASES)
                    first, *others = await asyncio.gather(
                        *(behaviour(client, status, t) for t in texts)
                    )
                    self.assertEqual([first] * len(PHRASES), others, status)

        asyncio.run(compare())

    def test_a_key_names_the_same_call_in_each_client_and_over_http(self) -> None:
        async def sell(id: str, key: str, user: str) -> int:
            async with AsyncClient(self.address, token=TOKENS[user], timeout=DEADLINE_S) as client:
                return await client(Gig, id, key=key).sell()

        for key in ("order-7", new_uuid_7()):
            id, ann = f"k{next(self.numbers)}", self.client.as_user("ann")
            with self.subTest(key):
                self.assertEqual(1, self.post(f"/v1/call/gig/{id}/sell", {}, key, "ann"))
                self.assertEqual(1, ann(Gig, id, key=key).sell())
                self.assertEqual(1, ann.call(f"gig/{id}", "sell", key=key))
                self.assertEqual(2, self.client(Gig, id, key=key).sell())
                self.assertEqual(2, asyncio.run(sell(id, key, "backend")))
                self.assertEqual(3, ann(Gig, id, key="another").sell())
                self.assertEqual(3, asyncio.run(sell(id, "another", "ann")))

    def test_a_key_names_the_same_transaction(self) -> None:
        for key in ("order-8", new_uuid_7()):
            names = [f"gig/t{next(self.numbers)}" for _ in range(2)]
            calls = [{"kind": "gig", "id": name[4:], "method": "sell"} for name in names]
            self.post("/v1/transaction", {"calls": calls}, key, "ann")
            with self.client.as_user("ann").transaction(key=key) as t:
                replies = [t.call(name, "sell") for name in names]
            self.assertEqual([1, 1], [t.result(reply) for reply in replies])
