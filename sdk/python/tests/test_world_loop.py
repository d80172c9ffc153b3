"""Several worlds in one process: what they share, and what each has for itself."""

import asyncio
import ctypes
import os
import threading
import unittest
import warnings
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import packages  # noqa: F401

# isort: split
import httpx

from troupe import Entity, read
from troupe.test import World

http = httpx.AsyncClient(trust_env=False, timeout=30)
ticks = []
kept = []


class Hello(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


class Shop(Entity):
    @read(timeout=60)
    async def fetch(self, port: int) -> int:
        return (await http.get(f"http://127.0.0.1:{port}/")).status_code

    @read
    async def leave_behind(self, name: str, port: int = 0) -> None:
        def tick(task):
            if not task.cancelled():
                ticks.append(f"task of {name}")

        kept.append(asyncio.create_task(asyncio.sleep(100)))  # as a library would
        kept[-1].add_done_callback(tick)
        asyncio.get_running_loop().call_later(100, ticks.append, f"timer of {name}")
        if port:
            await asyncio.get_running_loop().create_connection(asyncio.Protocol, "127.0.0.1", port)

    @read(timeout=1000)
    async def nap(self) -> None:
        await asyncio.sleep(900)


class Worlds(unittest.TestCase):
    def setUp(self):
        server = ThreadingHTTPServer(("127.0.0.1", 0), Hello)
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.port = server.server_port
        ticks.clear()

    def fetch(self, world):
        self.assertEqual(200, world(Shop, "a", timeout=60).fetch(self.port))

    def test_worlds_share_an_http_client(self):
        for _ in range(3):
            with World(Shop) as world:
                self.fetch(world)
                self.fetch(world)
        with World(Shop) as outer:
            self.fetch(outer)
            with World(Shop, now=1_000_000_000) as inner:
                self.fetch(inner)
            self.fetch(outer)

    def test_timers_tasks_and_connections_belong_to_their_world(self):
        with World(Shop) as closed:
            closed(Shop, "a").leave_behind("closed", self.port)
        with World(Shop) as first:
            first(Shop, "a").leave_behind("first")
            with World(Shop) as second:
                second(Shop, "a", timeout=1000).nap()
            self.assertEqual([], ticks)
            first(Shop, "a", timeout=1000).nap()
            self.assertCountEqual(["task of first", "timer of first"], ticks)


class Forks(unittest.TestCase):
    def in_child(self, world):
        with self.assertRaisesRegex(RuntimeError, "belongs to the parent process"):
            world.advance(seconds=1)
        world.close()
        with World(Shop) as own:
            own(Shop, "a", timeout=1000).nap()

    def test_a_child_leaves_the_world_to_its_parent(self):
        for fork in (os.fork, ctypes.PyDLL(None).fork):
            with World(Shop) as world, warnings.catch_warnings():
                warnings.simplefilter("ignore", DeprecationWarning)
                if (child := fork()) == 0:
                    try:
                        self.in_child(world)
                        os._exit(0)
                    finally:
                        os._exit(1)
                self.assertEqual(0, os.waitpid(child, 0)[1])
                world(Shop, "a", timeout=1000).nap()


if __name__ == "__main__":
    unittest.main()
