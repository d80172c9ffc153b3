"""No call or watch goes out with another one's rights, and none is said to be unexecuted wrongly."""

from __future__ import annotations

import asyncio
import os
import tempfile
import unittest
from collections.abc import Callable
from pathlib import Path
from unittest import mock

from client_mock import Asked, MockNode, Told

from troupe import errors
from troupe.client import AsyncClient, Unanswered, rpc
from troupe.client.rpc import Status

ENDED = Told(status=Status.UNAUTHENTICATED, message="not executed: the token has ended")


async def until(condition: Callable[[], object]) -> None:
    end = asyncio.get_running_loop().time() + 30
    while not condition():
        assert asyncio.get_running_loop().time() < end, "it has not come true in time"
        await asyncio.sleep(0)


class Users(unittest.IsolatedAsyncioTestCase):
    async def test_each_topic_is_polled_in_the_name_of_who_watches_it(self) -> None:
        topics = {"ann": "inbox:1", "bob": "inbox:2", "": "inbox:3"}

        def polled() -> set[tuple[str, str]]:
            calls = [call for request in node.requests for call in request.calls]
            return {
                (call.user.decode(), topic)
                for call in calls
                for topic in topics.values()
                if topic.encode() in call.payload
            }

        async with (
            MockNode(mock.AsyncMock(return_value=None)) as node,
            AsyncClient(node.address) as troupe,
        ):
            watches = [
                (troupe.as_user(user) if user else troupe).watch(topic)
                for user, topic in topics.items()
            ]
            await until(lambda: len(polled()) >= len(watches))
            self.assertEqual(polled(), set(topics.items()))

    def test_a_node_that_knows_no_users_finds_no_calls(self) -> None:
        for user, field in ((b"ann", 17), (b"", 3)):
            calls = [(b"call", 0), (b"call", 7)]
            request = rpc.request(calls, timeout_ms=1, client=1, acked=0, token=b"", user=user)
            fields = [number for number, _ in rpc.read_fields(request) if number in (3, 17)]
            self.assertEqual(fields, [field, field])

    async def test_a_token_that_is_given_counts_before_that_of_the_environment(self) -> None:
        async def tell_token(call: Asked) -> Told:
            return Told(call.token.decode())

        with tempfile.NamedTemporaryFile() as file:
            Path(file.name).write_text("s" * 32)
            with mock.patch.dict(os.environ, TROUPE_TOKEN_FILE=file.name):
                for token, sent in (("anns", "anns"), ("", ""), (None, "s" * 32)):
                    async with (
                        MockNode(tell_token) as node,
                        AsyncClient(node.address, token=token) as troupe,
                    ):
                        self.assertEqual(await troupe.call("a/1", "b"), sent)

    async def test_a_handlers_refusal_renews_no_token(self) -> None:
        told = Told(status=Status.UNAUTHENTICATED, message="wrong password", version=3)
        token = mock.Mock(return_value="t")
        async with (
            MockNode(mock.AsyncMock(return_value=told)) as node,
            AsyncClient(node.address, token=token) as troupe,
        ):
            with self.assertRaisesRegex(errors.Unauthenticated, "wrong password"):
                await troupe.call("a/1", "b")
            self.assertEqual((len(node.requests), token.call_count), (1, 1))

    async def test_a_log_out_tells_nothing_of_an_attempt_that_was_lost(self) -> None:
        token = mock.Mock(side_effect=["t", errors.Unauthenticated("logged out")])
        async with (
            MockNode(mock.AsyncMock(side_effect=[None, ENDED])) as node,
            AsyncClient(node.address, token=token) as troupe,
        ):
            call = asyncio.ensure_future(troupe.call("a/1", "b"))
            await until(lambda: node.requests)
            node.hang_up()
            with self.assertRaisesRegex(Unanswered, "logged out"):
                await call
