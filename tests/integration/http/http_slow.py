#!/usr/bin/env python3
"""WebSockets that ask for much and read late: each call has its reply, or a problem that says why not.

    http_slow.py SOURCE BUILD
"""
import json
import os
import socket
import struct
import sys
import tempfile
import time
import urllib.request

BUILD = os.path.abspath(sys.argv[2])
from node_launcher import Node  # noqa: E402
from ports import free_address  # noqa: E402
from installed_tree import DEADLINE_S, fail  # noqa: E402

CALLS = 64
TIMEOUT_MS = DEADLINE_S * 1000


class Socket:
    def __init__(self, address):
        host, port = address.split(":")
        self.conn = socket.create_connection((host, int(port)), DEADLINE_S)
        self.conn.sendall(b"GET /v1/socket HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                          b"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n")
        self.file = self.conn.makefile("rb")
        while self.file.readline().strip():
            pass

    def call(self, calls):
        """Sends all at once. The mask is zero."""
        texts = [json.dumps({"call": dict(call, timeout_ms=TIMEOUT_MS), "n": n}).encode() for n, call in enumerate(calls)]
        self.conn.sendall(b"".join(
            (struct.pack(">BBI", 0x81, 0x80 | len(text), 0) if len(text) < 126 else struct.pack(">BBHI", 0x81, 0xfe, len(text), 0))
            + text for text in texts))

    def hear(self):
        head = self.file.read(2)
        if len(head) < 2 or head[0] == 0x88:
            fail("the socket has ended")
        length = head[1] if head[1] < 126 else int.from_bytes(self.file.read(2 if head[1] == 126 else 8), "big")
        text = self.file.read(length)
        return json.loads(text) if head[0] == 0x81 else self.hear()  # not a ping


def import_state(address, entity, state):
    request = urllib.request.Request("http://%s/v1/call/%s/$import?timeout_ms=%d" % (address, entity, TIMEOUT_MS),
                                     json.dumps({"state_json": json.dumps(state)}).encode(), {"Content-Type": "application/json"})
    urllib.request.urlopen(request, timeout=DEADLINE_S).close()


def wait_for_count(address, count):
    end = time.monotonic() + DEADLINE_S
    while time.monotonic() < end:
        with urllib.request.urlopen("http://%s/v1/call/counter/c/read?timeout_ms=%d" % (address, TIMEOUT_MS),
                                    timeout=DEADLINE_S) as answer:
            if json.load(answer)["value"] == str(count):
                return
        time.sleep(0.02)
    fail("the calls were not executed")


def main():
    address = free_address()
    options = ["--kinds", "counter.so,chat.so", "--store", "memory:", "--http-listen", address, "--rpc-memory-max", "64MiB"]
    with tempfile.TemporaryDirectory() as work, Node(BUILD + "/bin/troupe-node", *options, folder=work).serving():
        # As JSON, the room's state has 600 KB, and 63 of them have 38 MB.
        first, second = Socket(address), Socket(address)
        import_state(address, "chat/a", {"lines": [{"number": 1, "name": "ann", "text": "\1" * 1000}] * 100})
        refused = []
        for count, late in enumerate((first, second), 1):
            late.call([{"kind": "chat", "id": "a", "method": "read"}] * (CALLS - 1) +
                      [{"kind": "counter", "id": "c", "method": "incr"}])
            wait_for_count(address, count)
        for late in (first, second):
            answers = [late.hear() for _ in range(CALLS)]
            if sorted(answer["n"] for answer in answers) != list(range(CALLS)):
                fail("not each call has its answer")
            refused.append([answer["problem"] for answer in answers if "problem" in answer])
            late.call([{"kind": "counter", "id": "c", "method": "read"}])
            if late.hear()["reply"] != {"value": "2"}:
                fail("the socket does not go on")
        if not refused[1] or any(p["title"] != "RESOURCE_EXHAUSTED" or "rpc-memory-max" not in p["detail"] for p in sum(refused, [])):
            fail("what there is no memory for is refused as %r" % refused)
        if any(p["detail"].startswith("executed") and p["execution"] != "MAY_HAVE_RUN" for p in sum(refused, [])):
            fail("an executed call is reported as not started: %r" % refused)
    print("refused: %d and %d of %d" % (len(refused[0]), len(refused[1]), CALLS))


main()
