"""One user's slow calls and connections leave room for others, on a real node's two ports."""

from __future__ import annotations

import http.client
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from children import wait
from node_launcher import Node
from ports import free_port

from troupe import Client, ResourceExhausted

PATIENCE = 30  # s
CALLS_MAX = 3
CONNECTIONS_MAX = 2
WORKER_SLOTS = 128

KIND = """
import asyncio, os
from troupe import Entity, read, soon

class Door(Entity):
    waiting: list[int] = []

    @soon
    def knock(self) -> str:
        self.waiting.append(self.call.number)
        return self.later()

    @soon
    def open(self) -> None:
        while self.waiting:
            self.answer(self.waiting.pop(), "come in")

    @read
    def count(self) -> int:
        return len(self.waiting)

    @read(timeout=60)
    async def doze(self) -> None:
        while not os.path.exists("awake"):
            await asyncio.sleep(0.05)
"""


class Shares(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.work = Path(folder.name)
        (self.work / "app.py").write_text(KIND)
        (self.work / "acl").write_text(
            "bind write *\nbind impersonate jwt:shop\nbind observe jwt:shop\n"
        )
        self.command("token", "key")
        self.port, self.http_port = free_port(), free_port()
        settings = {
            "store": "memory:",
            "worker": f"{sys.executable} -m troupe app.py",
            "listen": f"127.0.0.1:{self.port}",
            "http-listen": f"127.0.0.1:{self.http_port}",
            "acl": "acl",
            "jwt-keys": "jwks.json",
            "jwt-issuer": "troupe",
            "jwt-audience": "troupe",
            "user-calls-max": 0 if "by_default" in self.id() else CALLS_MAX,
            "user-connections-max": CONNECTIONS_MAX,
            "user-unlimited": "jwt:shop",
            "log-level": "error",
        }
        words = [f"--{name}={value}" for name, value in settings.items()]
        self.node = Node("troupe-node", *words, folder=self.work)
        self.addCleanup(self.node.stop)
        self.tokens = {
            name: self.command("token", "sign", "--for", name) for name in ("ann", "bob", "shop")
        }
        self.node.wait_ready()

    def command(self, *words: str) -> str:
        done = subprocess.run(["troupe", *words], cwd=self.work, capture_output=True, check=True)
        return done.stdout.decode().strip()

    def client(self, name: str) -> Client:
        client = Client(f"127.0.0.1:{self.port}", token=self.tokens[name], timeout=PATIENCE)
        self.addCleanup(client.close)
        return client

    def http(self, name: str, path: str, method: str = "GET") -> http.client.HTTPResponse:
        link = http.client.HTTPConnection("127.0.0.1", self.http_port, timeout=PATIENCE)
        headers = {"Authorization": f"Bearer {self.tokens[name]}", "Connection": "close"}
        link.request(method, path, headers=headers)
        answer = link.getresponse()
        self.addCleanup(answer.close)
        return answer

    def test_calls_of_both_ports_and_of_a_server_count_together(self) -> None:
        ann, bob, shop = self.client("ann"), self.client("bob"), self.client("shop")
        with ThreadPoolExecutor(CALLS_MAX) as pool:
            slow = [
                pool.submit(ann.call, "door/1", "knock"),
                pool.submit(shop.as_user("ann").call, "door/1", "knock"),
                pool.submit(self.http, "ann", "/v1/call/door/1/knock?timeout_ms=30000", "POST"),
            ]
            try:
                wait("the limit applies", lambda: bob.call("door/1", "count") == CALLS_MAX)
                for caller in (ann, shop.as_user("ann")):
                    with self.assertRaisesRegex(
                        ResourceExhausted, "ann has 3 .*user-calls-max"
                    ) as caught:
                        caller.call("door/2", "count", timeout=1)
                    self.assertEqual("BUSY", caught.exception.reason)
                self.assertEqual(self.http("ann", "/v1/call/door/2/count").status, 429)
                self.assertEqual(shop.as_user("bob").call("door/2", "count"), 0)
            finally:
                bob.call("door/1", "open")
        self.assertEqual([call.result() for call in slow[:2]], ["come in"] * 2)
        self.assertEqual(slow[2].result().status, 200)
        self.assertEqual(ann.call("door/1", "count"), 0)

        def refusals() -> int:
            metrics: bytes = self.http("shop", "/metrics").read()
            return int(metrics.split(b"\ntroupe_user_limit_refusals_total ")[1].split()[0])

        wait("the refusals and their retries are counted", lambda: refusals() > 3)

    def test_by_default_one_user_does_not_fill_a_worker(self) -> None:
        ann, bob = self.client("ann"), self.client("bob")
        with ThreadPoolExecutor(WORKER_SLOTS + 1) as pool:
            slow = [pool.submit(ann.call, f"door/{i}", "doze") for i in range(WORKER_SLOTS + 1)]
            try:
                refused = b"\ntroupe_user_limit_refusals_total 0\n"
                wait(
                    "the limit applies", lambda: refused not in self.http("shop", "/metrics").read()
                )
                self.assertEqual(bob.call("door/bob", "count"), 0)
                self.assertFalse(any(call.done() and not call.exception() for call in slow))
            finally:
                (self.work / "awake").touch()

    def test_streams_and_connections_count_together(self) -> None:
        watch = "/v1/watch?topic=news"
        ann = self.client("ann")
        ann.call("door/1", "count")
        with closing(self.http("ann", watch)) as stream:
            self.assertEqual(stream.status, 200)
            refused = self.http("ann", watch)
            self.assertEqual(refused.status, 429)
            self.assertIn(b"ann has 2 connections", refused.read())
            with self.assertRaisesRegex(ResourceExhausted, "user-connections-max"):
                self.client("ann").call("door/1", "count", timeout=1)
            self.assertEqual(self.http("bob", watch).status, 200)
            for _ in range(CONNECTIONS_MAX + 1):
                self.assertEqual(self.http("shop", watch).status, 200)
            self.assertEqual(ann.call("door/1", "count"), 0)
        wait("a connection is free", lambda: self.http("ann", watch).status == 200)
        ann.close()
        wait("a connection is free", lambda: self.http("ann", watch).status == 200)
