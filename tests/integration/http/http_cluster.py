#!/usr/bin/env python3
"""HTTP clients of a cluster go from one node to the other: a call with a key takes effect once, and a stream goes on where
it was, when its node has stopped.

    http_cluster.py SOURCE BUILD
"""
import contextlib
import json
import os
import socket
import sys
import tempfile
import time
import urllib.request

BUILD = os.path.abspath(sys.argv[2])
from node_launcher import Node  # noqa: E402
from ports import free_address  # noqa: E402
from installed_tree import DEADLINE_S, fail  # noqa: E402

ROOMS = ["room %d/%d" % (i, i) for i in range(8)]  # some live on each node
WATCH = "/v1/watch?" + "&".join("topic=chat:" + urllib.request.quote(room, safe="") for room in ROOMS)


@contextlib.contextmanager
def member(work, name):
    """A node of the cluster; gives its address for HTTP."""
    address, folder = free_address(), os.path.join(work, name)
    os.mkdir(folder)
    with Node(BUILD + "/bin/troupe-node", "--store", "sqlite:" + os.path.join(work, "store.db"),
              "--kinds", "counter.so,chat.so", "--http-listen", address, "--listen=127.0.0.1:0",
              name=name, folder=folder, any_ports=False).serving():
        yield address


def call(address, path, request=None, **headers):
    body = None if request is None else json.dumps(request).encode()
    headers = dict({"Content-Type": "application/json"}, **{name.replace("_", "-"): v for name, v in headers.items()})
    asked = urllib.request.Request("http://%s%s" % (address, path), data=body, headers=headers)
    with urllib.request.urlopen(asked, timeout=DEADLINE_S) as answer:
        return json.load(answer)


def say(address, text):
    for room in ROOMS:
        call(address, "/v1/call/chat/%s/say?timeout_ms=%d" % (urllib.request.quote(room, safe=""), DEADLINE_S * 1000),
             {"name": "ann", "text": text})


def wait_together(*addresses):
    end = time.monotonic() + DEADLINE_S
    while any(call(a, "/v1/cluster/status")["partitions_owned"] in (0, 4096) for a in addresses):
        if time.monotonic() > end:
            fail("the nodes do not share the partitions")
        time.sleep(0.05)


class Stream:
    def __init__(self, address, last_id):
        host, port = address.split(":")
        self.conn = socket.create_connection((host, int(port)), DEADLINE_S)
        self.conn.sendall(("GET %s HTTP/1.1\r\nHost: localhost\r\nLast-Event-ID: %s\r\n\r\n" % (WATCH, last_id)).encode())
        self.lines, self.last_id = self.conn.makefile("r", encoding="utf-8", newline="\n"), last_id

    def hear(self, n):
        """The next n events, as (type, topic, text); those without data are none."""
        heard, kind = [], None
        while len(heard) < n:
            line = self.lines.readline()
            if not line:
                fail("the stream has ended after %r" % heard)
            name, _, value = line.rstrip("\n").partition(": ")
            if name == "id":
                self.last_id = value
            elif name == "event":
                kind = value
            elif name == "data":
                data = json.loads(value)
                heard.append((kind, data.get("topic"), data.get("event", {}).get("text")))
        return sorted(heard, key=str)


def expect(heard, kind, text):
    wanted = sorted(((kind, "chat:" + room, text) for room in ROOMS), key=str)
    if heard != wanted:
        fail("heard %r\nand not %r" % (heard, wanted))


def main():
    with tempfile.TemporaryDirectory() as work, member(work, "b") as stays:
        with member(work, "a") as leaves:
            wait_together(leaves, stays)
            for address in (leaves, stays, leaves):
                reply = call(address, "/v1/call/counter/once/incr", {"by": 3}, Idempotency_Key="order 17")
                if reply != {"value": "3"}:
                    fail("a call with a key was executed again: %r" % reply)
            stream = Stream(leaves, "")
            expect(stream.hear(len(ROOMS)), "view", None)
            say(stays, "one")
            expect(stream.hear(len(ROOMS)), "event", "one")
        if stream.hear(1)[0][0] != "moved":
            fail("the node has stopped, and its stream does not say so")
        say(stays, "two")
        expect(Stream(stays, stream.last_id).hear(len(ROOMS)), "event", "two")
    print("%d topics went along" % len(ROOMS))


main()
