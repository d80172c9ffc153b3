"""The messages as docs/reference/wire-protocol.md shows them byte by byte, and bytes that are no messages."""

from __future__ import annotations

import random
import unittest

from troupe.causes import NOT_STARTED
from troupe.client import rpc


class Messages(unittest.TestCase):
    def test_the_request_of_the_manual(self) -> None:
        head = rpc.call_head(b"counter", b"42", b"incr")
        call = rpc.call_body(head, b"", json=False)
        request = rpc.request([(call, 0)], timeout_ms=2000, client=0, acked=0, token=b"")
        self.assertEqual(
            request.hex(" "),
            "08 d0 0f 1a 13 0a 07 63 6f 75 6e 74 65 72 12 02 34 32 1a 04 69 6e 63 72",
        )

    def test_the_reply_of_the_manual(self) -> None:
        reply = bytes.fromhex("0a 06 12 02 08 01 20 01")
        self.assertEqual(rpc.read_reply(reply, 1), [rpc.Result(payload=b"\x08\x01", version=1)])

    def test_the_poll_of_the_manual(self) -> None:
        news = bytes.fromhex(
            "0a 16 0a 04 6e 65 77 73 12 03 31 2e 32 1a 09 0a 03 31 2e 32 12 02 68 69"
        )
        (told,) = rpc.read_poll_reply(news)
        self.assertEqual((told.topic, told.token, told.resync), ("news", "1.2", False))
        self.assertEqual(told.events, [rpc.TopicEvent("1.2", "", b"hi")])

    def test_a_request_with_everything(self) -> None:
        call = rpc.call_body(b"", b"{}", json=True, ack=rpc.ACK_DURABLE)
        request = rpc.request([(call, 5)], timeout_ms=1, client=2, acked=3, token=b"t")
        fields = dict(rpc.read_fields(request))
        self.assertEqual({1: 1, 2: 2, 6: 3, 9: b"t"}, {n: v for n, v in fields.items() if n != 3})
        body = fields[3]
        assert isinstance(body, bytes)
        self.assertEqual(dict(rpc.read_fields(body)), {4: b"{}", 5: 5, 6: 2, 7: 1})

    def test_the_refusal_of_a_request_is_that_of_each_call(self) -> None:
        reply = rpc.put_number(2, rpc.Status.INVALID_ARGUMENT) + rpc.put_bytes(3, b"why")
        refused = rpc.Result(rpc.Status.INVALID_ARGUMENT, message="why", cause=NOT_STARTED)
        self.assertEqual(rpc.read_reply(reply, 2), [refused, refused])

    def test_numbers_of_any_size(self) -> None:
        for value in (0, 1, 127, 128, 300, 2**32, 2**64 - 1):
            message = b"\x08" + rpc.varint(value) + b"\x10\x07"
            self.assertEqual(list(rpc.read_fields(message)), [(1, value), (2, 7)])

    def test_unknown_fields_are_skipped(self) -> None:
        more = rpc.put_number(1000, 1) + rpc.put_fixed64(50, 1) + b"\x9d\x03\0\0\0\0"
        result = more + rpc.put_bytes(2, b"1") + more + rpc.put_bytes(99, b"x")
        reply = more + rpc.put_bytes(1, result)
        self.assertEqual(rpc.read_reply(reply, 1), [rpc.Result(payload=b"1")])

    def test_what_is_no_message(self) -> None:
        """Each beginning of a reply, and random changes of it: an answer, or Malformed."""
        parts = rpc.put_number(1, 5) + rpc.put_bytes(2, b"12") + rpc.put_bytes(3, "ü".encode())
        reply = rpc.put_bytes(1, parts + rpc.put_fixed64(7, 9) + rpc.put_number(4, 2**63))
        chance = random.Random(1)
        malformed = 0
        for i in range(20_000):
            bytes_ = bytearray(reply[: i % len(reply) + 1])
            for _ in range(chance.randrange(3)):
                bytes_[chance.randrange(len(bytes_))] = chance.randrange(256)
            try:
                rpc.read_reply(bytes(bytes_), 1)
                rpc.read_poll_reply(bytes(bytes_))
            except rpc.Malformed:
                malformed += 1
        self.assertGreater(malformed, 10_000)


if __name__ == "__main__":
    unittest.main()
