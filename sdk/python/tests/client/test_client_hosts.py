"""The clients under gevent and eventlet, after forks with and without hooks, and when inspected."""

import asyncio
import copy
import inspect
import os
import subprocess
import sys
import textwrap
import unittest

import packages
from test_client_thread import NO_WORD_OF_FORKS, SOURCE, a_node, echo
from test_client_watch import Topics

from troupe import AsyncClient, Client, Entity, read

PATCHES = {
    "gevent": "from gevent import monkey, spawn; monkey.patch_all()",
    "eventlet": "import eventlet; from eventlet import spawn; eventlet.monkey_patch()",
}
FORKS = {"hooks": "from os import fork", "C": "import ctypes; fork = ctypes.PyDLL(None).fork"}


def run(node, *parts):
    """Return what a program prints, and its exit code."""
    program = "\n".join(map(textwrap.dedent, parts))
    done = subprocess.run(
        [sys.executable, "-u", *NO_WORD_OF_FORKS, "-W", "ignore:\nEventlet", "-c", program],
        env={
            **os.environ,
            "PYTHONPATH": f"{SOURCE}:{packages.FOLDER}",
            "TROUPE_NODE": node.address,
        },
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    return done.stdout, done.stderr if "Traceback" in done.stderr else "", done.returncode


def with_topics():
    """Return a node's answers: polls and `publish` are about topics, other calls are echoed."""
    topics = Topics()
    return lambda call: topics(call) if call.method in ("poll", "publish") else echo(call)


class Green(unittest.TestCase):
    def check(self, program, lines):
        for name, patch in PATCHES.items():
            with self.subTest(name), a_node() as node:
                node.answer = with_topics()
                self.assertEqual((lines, "", 0), run(node, *program(patch)))

    def test_other_greenlets_see_no_event_loop(self):
        program = """
            import asyncio, sys, time, django.conf
            from django.db import connection
            database = {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}
            django.conf.settings.configure(DATABASES={"default": database})
            def query():
                assert sys.get_asyncgen_hooks() == (None, None)
                with connection.cursor() as cursor:
                    return cursor.execute("select 1").fetchone()[0]
            async def blocking_token():
                time.sleep(0.01)
                return "b"
            def finish(job):
                return job.wait() if hasattr(job, "wait") and not hasattr(job, "get") else job.get()

            second = Client(token=lambda: time.sleep(0.01) or "a" * query())
            by_name = Client(os.environ["TROUPE_NODE"].replace("127.0.0.1", "localhost"))
            clients = [first, second, Client(token=blocking_token), by_name]
            jobs = [spawn(clients[i % 4].call, "a/1", "b", i, timeout=30) for i in range(200)]
            while not all(job.dead for job in jobs):
                time.sleep(0.001)
                query()
            print([finish(job)[1] for job in jobs] == list(range(200)))
            async def main():
                return first.call("a/1", "b", 1), asyncio.get_running_loop().is_running()
            print(asyncio.run(main()))

            watch, heard = first.watch("a:1"), []
            reader = spawn(lambda: [heard.append(news.event) for news in watch])
            time.sleep(0)
            first.call("a/a:1", "publish", "5")
            while not heard:
                time.sleep(0.001)
            for client in clients:
                client.close()
            finish(reader)
            print(heard)
            print(query())
            """
        imports = "import os; from troupe import Client; first = Client(timeout=30)"
        lines = "True\n(['1', 1], True)\n[5]\n1\n"
        self.check(lambda patch: (patch, imports, program), lines)
        self.check(lambda patch: (imports, patch, program), lines)

    def test_a_fork(self):
        self.check(lambda patch: (patch, FORKS["hooks"], Forks.SYNC), Forks.LINES)


class Forks(unittest.TestCase):
    SYNC = """
        import os, sys
        from troupe import Client
        troupe = Client(timeout=30, token=lambda: str(os.getpid()))
        print(troupe.call("a/1", "b", "parent"))
        watch = troupe.watch("a:1")
        unused = Client()
        unused.call("a/1", "b")
        if (child := fork()) == 0:
            unused.close()
            print(troupe.as_user("ann").call("a/1", "b", "child"))
            try:
                next(watch)
            except RuntimeError as error:
                print(error)
            watch.close()
            sys.exit()
        assert os.waitpid(child, 0)[1] == 0
        unused.call("a/a:1", "publish", "5")
        print(troupe.call("a/1", "b", "parent"), next(watch).event)
        """
    ASYNC = """
        import asyncio, gc, os
        from troupe import AsyncClient
        async def token():
            return str(os.getpid())
        troupe, unused = AsyncClient(timeout=30, token=token), AsyncClient()
        async def begin():
            print(await troupe.call("a/1", "b", "parent"))
            await unused.call("a/1", "b")
            return await troupe.watch("a:1").__aenter__()
        async def in_child():
            await unused.close()
            print(await troupe.call("a/1", "b", "child"))
            try:
                await anext(watch)
            except RuntimeError as error:
                print(error)
            watch.close()
            gc.collect()
        async def end():
            await unused.call("a/a:1", "publish", "5")
            print(await troupe.call("a/1", "b", "parent"), (await anext(watch)).event)
        loop = asyncio.new_event_loop()
        watch = loop.run_until_complete(begin())
        if (child := fork()) == 0:
            asyncio.run(in_child())
            os._exit(0)
        assert os.waitpid(child, 0)[1] == 0
        loop.run_until_complete(end())
        """
    LINES = (
        "['1', 'parent']\n['1', 'child']\n"
        "this watch belongs to the parent process; call watch() after a fork\n['1', 'parent'] 5\n"
    )

    def test_a_child_has_its_own_connection_ids_and_token(self):
        # A fork from C is safe only while no other thread waits for the interpreter's lock.
        quiet = "import sys; sys.setswitchinterval(60)"
        for how, fork in FORKS.items():
            for client, program in {"Client": self.SYNC, "AsyncClient": self.ASYNC}.items():
                with self.subTest(how=how, client=client), a_node() as node:
                    node.answer = with_topics()
                    self.assertEqual((self.LINES, "", 0), run(node, quiet, fork, program))
                    self.assertEqual(3, node.connections)
                    calls = [r.calls[0] for r in node.requests if r.token and r.client]
                    parent, child, again = ((call.client, call.token) for call in calls)
                    self.assertEqual(parent, again)
                    self.assertFalse(set(parent) & set(child))


class Venue(Entity):
    @read
    def free(self) -> list[int]:
        return []


class Inspection(unittest.TestCase):
    def test_inspecting_makes_no_call(self):
        with a_node() as node:
            for client in (Client(node.address, token="secret"), AsyncClient(node.address)):
                for thing in (client, client.as_user("ann"), client(Venue, "opera")):
                    for clone in (thing, copy.copy(thing), copy.deepcopy([thing])[0]):
                        self.assertEqual(repr(thing), repr(clone))
                        self.assertNotIn("secret", f"{clone} {clone!r}")
                        self.assertFalse(hasattr(clone, "_pytestfixturefunction"))
                        self.assertFalse(inspect.isawaitable(inspect.unwrap(clone)))
                        inspect.getmembers(clone)
            self.assertEqual(0, node.connections)

    def test_dropping_a_copy_closes_nothing(self):
        async def main():
            troupe = AsyncClient(node.address)
            await troupe.call("a/1", "b")
            copy.copy(troupe)
            async with troupe.watch("a:1") as watch:
                copy.copy(watch)
                await troupe.call("a/a:1", "publish", "5")
                self.assertEqual(5, (await anext(watch)).event)

        with a_node() as node:
            node.answer = with_topics()
            asyncio.run(main())


if __name__ == "__main__":
    unittest.main()
