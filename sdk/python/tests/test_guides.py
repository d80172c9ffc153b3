"""Runs the tutorial and the guides: named blocks as a user's files, snippets in guides.py."""

import os
import re
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from children import DEADLINE_S
from client_cluster import Cluster, needs_nodes
from guides import Cart, Club, Desk, Guest, Hall, Note, Room, Wallet, check_chat, payments
from ports import free_address

from troupe import AlreadyExists, FailedPrecondition, InvalidArgument, PermissionDenied
from troupe.test import World

HERE = Path(__file__).resolve().parent
DOCS = HERE.parents[2] / "docs"
GUIDES = (
    "state",
    "schema-changes",
    "methods",
    "access",
    "messages",
    "reminders",
    "tasks",
    "events",
    "clients",
    "testing",
    "recipes",
    "casts-and-timers",
    "deferred-replies",
)
BLOCK = re.compile(r"^```(\w+)(?: (\S+))?\n(.*?)^```$", re.MULTILINE | re.DOTALL)
BLOCKS = [
    block
    for page in ("get-started", *(f"guides/{name}" for name in GUIDES))
    for block in BLOCK.findall((DOCS / f"{page}.md").read_text())
]
NAMED = {name: text for _, name, text in BLOCKS}
WORKER = f"""
import os, pathlib, sys
sys.path.append({str(HERE)!r})
from app import Guest, Venue
from guides import Room
pathlib.Path("worker.pid").write_text(str(os.getpid()))
"""


def unindent(text: str) -> str:
    return re.sub(r"(?m)^ +", "", text)


@needs_nodes
class Snippets(unittest.TestCase):
    def setUp(self) -> None:
        self.world = World(Cart, Desk, Guest, Hall, Room, Wallet)
        self.addCleanup(self.world.close)
        self.desk = self.world(Desk, "a")

    def test_they_are_in_guides_py(self) -> None:
        files = "guides.py", "policy/test_policy_world.py"
        source = unindent("".join((HERE / file).read_text() for file in files))
        snippets = [text for language, name, text in BLOCKS if language == "python" and not name]
        self.assertTrue(snippets)
        self.assertEqual([], [text for text in snippets if unindent(text) not in source])

    def test_a_state_is_saved_and_deleted(self) -> None:
        cart = self.world(Cart, "ann")
        cart.add("tea")
        self.world.crash()
        self.assertEqual({"tea": 1}, self.world.state(cart).items)
        cart.discard()
        self.assertFalse(self.world.exists(cart))

    def test_a_policy(self) -> None:
        with World(Note) as world:
            ann, bob = world(Note, "1", caller="ann"), world(Note, "1", caller="bob")
            ann.create("hello")
            self.assertRaises(AlreadyExists, bob.create, "mine")
            self.assertRaises(PermissionDenied, bob.show)
            ann.share("bob")
            self.assertEqual("hello", bob.show())
            self.assertRaises(PermissionDenied, bob.share, "eve")

    def test_tasks(self) -> None:
        check_chat()

    def test_presence_and_a_schedule(self) -> None:
        with World(Club) as world:
            club = world(Club, "a")
            world.watch(club, "ann")
            world.unwatch(club, "ann")
            club.open()
            world.advance(days=7)
            events = [published.event for published in world.published]
        self.assertEqual([{"joined": "ann"}, {"left": "ann"}, "digest"], events)

    def test_upgrade(self) -> None:
        hall = self.world(Hall, "a")
        self.world.put(hall, {"booked": {"7": "ann"}})
        self.assertEqual(["ann"], hall.report())

    def test_errors(self) -> None:
        self.assertRaises(InvalidArgument, self.world(Wallet, "ann").spend, -1)
        self.assertRaises(FailedPrecondition, self.world(Wallet, "ann").spend, 101)
        with self.assertRaises(FailedPrecondition) as refused:
            self.desk.sell()
        self.assertEqual("sold_out", refused.exception.code)

    def test_a_repeated_method_has_the_same_key(self) -> None:
        self.world.repeat()
        self.desk.charge(5)
        self.assertEqual([payments.keys[0]] * 2, payments.keys)

    def test_send_cast_and_ask(self) -> None:
        self.assertEqual(100, self.desk.tell())
        notices = self.world.state(self.world(Guest, "ann")).notices
        self.assertCountEqual(["bob is typing", "your seat is ready"], notices)

    def test_an_error_discards_a_send_but_not_a_completed_ask(self) -> None:
        self.assertRaises(FailedPrecondition, self.desk.spend_and_fail)
        self.assertEqual(90, self.world(Wallet, "ann").balance())

    def test_a_rejected_send(self) -> None:
        self.desk.bill(101)
        self.assertEqual(["spend: FAILED_PRECONDITION"], self.world.state(self.desk).failures)

    def test_reminders_and_timers(self) -> None:
        for order in "xyz":
            self.desk.order(order)
        self.desk.forget_order("y")
        self.desk.start_typing()
        self.world.advance(minutes=15)
        self.assertCountEqual("xz", self.world.state(self.desk).expired)
        self.assertFalse(self.world.state(self.desk).typing)

    def test_events(self) -> None:
        self.desk.order("x")
        self.world(Room, "lobby").say("hello")
        self.world.advance(seconds=1)
        self.assertEqual("room:lobby: hello", self.world.state(self.desk).latest)

    def test_a_deferred_reply(self) -> None:
        pending = self.world.begin(Desk, "a").wait()
        self.desk.release("now")
        self.assertEqual("now", self.world.wait(pending))


@needs_nodes
class Programs(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="troupe-"))
        self.web = free_address()
        options = ("--worker", f"{sys.executable} -m troupe main.py", "--http-listen", self.web)
        # `troupe dev` lets local tools read states, which this plain node needs an ACL for.
        acl = self.folder / "tools.acl"
        acl.write_text("bind write @anybody\nbind tools @anybody\nallow tools * $bypass\n")
        cluster = Cluster(1, *options, "--acl", str(acl), folder=self.folder)
        for name, text in {**NAMED, "main.py": WORKER}.items():
            if name.endswith(".py") and not name.startswith("sdk/"):  # not the quoted examples
                (self.folder / name).write_text(text.replace("127.0.0.1:7700", cluster.address))
        self.env = {**os.environ, "TROUPE_NODE": cluster.address}
        self.addCleanup(cluster.__exit__)
        cluster.__enter__()

    def shell(self, commands: str) -> str:
        return subprocess.check_output(
            ["sh", "-ec", commands], cwd=self.folder, env=self.env, text=True, timeout=DEADLINE_S
        )

    def test_the_tests_pass(self) -> None:
        self.assertIn("Ran 2 tests", self.shell(f"{sys.executable} -m unittest 2>&1"))

    def test_calls_before_and_after_a_worker_crash(self) -> None:
        output = self.shell(NAMED["calls"].replace("127.0.0.1:7780", self.web))
        self.assertRegex(output, r'(?s)^(null\s*){3}\[1,2,3,4,5,6,9,.*"ann".*"bob"')
        os.kill(int((self.folder / "worker.pid").read_text()), signal.SIGKILL)
        pay = """troupe --timeout 50s call venue/opera pay '{"seat": 8}'"""
        self.assertEqual("null\n", self.shell(pay))
        client = f"{sys.executable} client.py"
        self.assertEqual("17 seats are free\n", self.shell(client))
        self.assertEqual("ALREADY_EXISTS seat 9 is taken\n", self.shell(client))

    def test_a_program_subscribes(self) -> None:
        self.shell("""troupe call room/lobby say '{"text": "one"}'""")
        command = [sys.executable, "-u", str(self.folder / "watch.py")]
        with subprocess.Popen(command, env=self.env, text=True, stdout=subprocess.PIPE) as child:
            try:
                assert child.stdout is not None
                self.assertEqual("view: ['one']\n", child.stdout.readline())
                self.shell("""troupe call room/lobby say '{"text": "two"}'""")
                self.assertEqual("event: two\n", child.stdout.readline())
            finally:
                child.kill()


if __name__ == "__main__":
    unittest.main()
