"""Errors and callbacks that no call's result shows, in a real worker process."""

import os
import tempfile
import unittest
from pathlib import Path
from unittest.mock import patch

from children import wait
from node import Node, Refused

APP = """
import asyncio, contextlib, contextvars, logging, os
from troupe import *
contexts = []
def use():
    contexts.append(contextvars.copy_context())
    return getattr(contexts[0].run(current_call), "method", "none")
@task
async def job(t) -> str: return use()
class Box(Entity):
    @durable
    async def use(self) -> str:
        return await asyncio.to_thread(use)
    def on_watch(self, user: str) -> None:
        if user == "ann": raise ValueError("bug")
    @durable
    def tail(self) -> None: print("tail", end="")
    @durable
    async def steps(self) -> None:
        for step in "ab":
            print(self.id + step, end="")
            await asyncio.sleep(0)
@task
def blocking(t) -> None: print("tail", end="")
@task
async def endless(t) -> None:
    print("tail", end="")
    await t.checkpoint(1)
async def cancelled():
    future = asyncio.Future()
    future.cancel()
    await future
@task
async def stale(t) -> None: await cancelled()
class Stale(Entity):
    @durable
    async def use(self) -> None: await cancelled()
    @durable
    async def hang(self) -> None: await self.ask(Box, "1").use()
    async def on_watch(self, user: str) -> None: await cancelled()
class Guarded(Box, access=Policy(roles="roles", calls={"use": "member"})):
    def roles(self, caller: Caller) -> str: raise ValueError("bug")
"""
# Replaces the spans of OpenTelemetry, and prints how each run ends.
OBSERVED = """
from troupe.observing import observation
class Span(contextlib.nullcontext):
    traceparent = f"00-{'a' * 32}-{'b' * 16}-01"
    def __init__(self, *_): super().__init__()
    def end(self, status, error): os.write(1, f"span {status} {type(error).__name__}\\n".encode())
observation.Span, observation.is_tracing = Span, lambda: True
m = middleware(failed=lambda error, call: print("failed", type(error).__name__))
"""
ATTEMPT = {"name": "job", "input": None, "label": "", "key": "k", "attempt": 1}
RUN = {"run": [[1, {**ATTEMPT, "kind": "box", "id": "1"}]]}


class InWorker(unittest.TestCase):
    def start(self, setup: str = "", role: str = "kinds") -> Node:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(folder.name)
        Path("app.py").write_text(APP + setup)
        with patch.dict(os.environ, TROUPE_WORKER_ROLE=role):
            node = Node("app.py", welcome=False)
        self.addCleanup(node.close)
        node.accept()
        return node

    def test_a_file_can_change_the_directory_on_import(self) -> None:
        node = self.start("os.mkdir('data'); os.chdir('data')")
        self.assertEqual("use", node.call("box/1", "use"))

    def test_a_callback_that_outlives_its_call_has_no_context(self) -> None:
        node = self.start()
        self.assertEqual(["use", "none"], [node.call(f"box/{i}", "use") for i in (1, 2)])

    def test_a_callback_that_outlives_its_attempt_has_no_context(self) -> None:
        node = self.start(role="tasks")
        for n, result in ((1, "job"), (2, "none")):
            node.send({"run": [[n, {**ATTEMPT, "kind": "box", "id": "1"}]]})
            self.assertEqual([[n, "OK", result]], node.receive("finish"))

    def test_a_bad_log_format_does_not_fail_the_call(self) -> None:
        node = self.start("def use(): logging.info('%d', 'x'); return 'done'")
        self.assertEqual("done", node.call("box/1", "use"))
        wait("the mistake is reported", lambda: "Logging error" in node.printed)

    def test_an_unfit_request_is_refused_inside_around(self) -> None:
        node = self.start(
            "m = middleware(around=lambda c: contextlib.nullcontext(print(c.request)))"
        )
        self.assertRaisesRegex(Refused, "INVALID_ARGUMENT", node.call, "box/1", "use", n=1)
        self.assertEqual("{'n': 1}", node.logs[0][2])

    def test_exceptions_in_roles_and_presence_hooks_have_a_note(self) -> None:
        node, caller = self.start(), {"name": "ann", "proof": "jwt"}
        for expected, call in (
            (
                "durable",
                node.request("", "watchers", users=["ann", "bob"], partial=False, table=False),
            ),
            ("denied", [*node.request("use", _extra={"access": True}), caller]),
            ("read", ["roles", "", [caller], 0, 1, {}]),
        ):
            node.send({"do": [node.invocation(1, "guarded/1", call)]})
            ((_, (result,), ((index, note),)),) = node.receive("done")
            self.assertEqual((expected, 0), (result[0], index))
            self.assertRegex(note["error"]["message"], r"^ValueError: bug \(app\.py:\d+\)$")

    def test_exceptions_reach_the_node_however_logging_is_configured(self) -> None:
        setup = "import logging.config\ndef use(): exec(changes.pop(0)); raise KeyError('bug')\n"
        changes = [
            "logging.getLogger('troupe').propagate = False",
            "logging.getLogger('troupe').propagate = True",
            "logging.root.setLevel('CRITICAL')",
            "logging.root.setLevel('INFO'); logging.disable()",
            "logging.disable(0); logging.config.dictConfig({'version': 1})",
        ]
        node = self.start(f"{setup}changes = {changes}")
        for change in changes:
            self.assertRaises(Refused, node.call, "box/1", "use")
            self.assertEqual([1], [line[2].count("Traceback") for line in node.logs], change)
            node.logs.clear()
        node = self.start(f"{setup}changes = ['']; {changes[-1]}", role="tasks")
        node.send(RUN)
        node.receive("finish")
        self.assertIn("KeyError: 'bug'", node.logs[0][2])

    def test_an_unfinished_line_is_sent_when_its_call_ends(self) -> None:
        node = self.start()
        node.run("box/1", node.request("tail"), node.request("tail"))
        self.assertEqual(
            [[1, "info", "tail", {"entity": "box/1", "method": "tail"}]] * 2, node.logs
        )
        node.send({"do": [node.invocation(n, f"box/{n}", node.request("steps")) for n in (2, 3)]})
        node.gather("done", 2)
        lines = [(line[3]["entity"], line[2]) for line in node.logs[2:]]
        self.assertEqual([("box/2", "2a2b"), ("box/3", "3a3b")], lines)

    def test_an_unfinished_line_is_sent_when_its_attempt_ends(self) -> None:
        node = self.start(role="tasks")
        node.send({"run": [[1, {**ATTEMPT, "name": "blocking", "kind": "box", "id": "1"}]]})
        node.receive("finish")
        self.assertEqual(
            [[1, "info", "tail", {"entity": "box/1", "method": "blocking"}]], node.logs
        )
        node.send({"run": [[2, {**ATTEMPT, "name": "endless", "kind": "box", "id": "1"}]]})
        node.receive("checkpoint")
        node.send({"cancel": [2]})
        self.assertEqual([2, "info", "tail"], node.receive("log")[0][:3])

    def test_a_cancellation_from_elsewhere_is_a_failure(self) -> None:
        kinds, tasks = self.start(OBSERVED), self.start(OBSERVED, role="tasks")
        self.assertRaisesRegex(Refused, "CancelledError", kinds.call, "stale/1", "use")
        tasks.send({"run": [[1, {**ATTEMPT, "name": "stale", "kind": "box", "id": "1"}]]})
        tasks.receive("finish")
        for node in kinds, tasks:
            self.assertEqual(["info", "error"], [line[1] for line in node.logs])
            self.assertEqual("failed CancelledError", node.logs[0][2])
        wait("the spans fail", lambda: (kinds.printed + tasks.printed).count("None Cancelled") == 2)
        watchers = kinds.request("", "watchers", users=["ann"], partial=False, table=False)
        self.assertEqual("durable", kinds.run("stale/1", watchers)[0][0])

    def test_a_cancellation_by_the_node_is_no_failure(self) -> None:
        node = self.start(OBSERVED)
        node.send({"do": [node.invocation(n, f"stale/{n}", node.request("hang")) for n in (1, 2)]})
        node.gather("call", 2)
        node.send({"cancel": [1]})
        wait("the span ends", lambda: "span CANCELLED" in node.printed)
        node.call("box/1", "use")
        self.assertEqual([], node.logs)
        node.close()
        wait("the end cancels the other", lambda: node.printed.count("span CANCELLED") == 2)

    def test_the_end_of_the_loop_is_no_failure(self) -> None:
        node = self.start(
            f"{OBSERVED}import sys\n"
            "class Exit(Entity):\n"
            "    @durable\n"
            "    async def use(self) -> None: asyncio.get_running_loop().call_soon(sys.exit)"
        )
        node.send(
            {"do": [node.invocation(n, f"stale/{n}", node.request("hang")) for n in range(1, 9)]}
        )
        node.gather("call", 8)
        node.send({"do": [node.invocation(9, "exit/1", node.request("use"))]})
        wait("all spans end", lambda: node.printed.count("span ") == 9)
        self.assertEqual(8, node.printed.count("span CANCELLED"))

    def test_an_exception_group_is_named_after_its_first_leaf(self) -> None:
        node = self.start(
            "async def leaf(): raise NotFound('no item')\n"
            "async def group(work):\n"
            "    async with asyncio.TaskGroup() as tasks: tasks.create_task(work)\n"
            "class Nested(Entity):\n"
            "    @durable\n"
            "    async def use(self) -> None: await group(group(leaf()))"
        )
        node.send({"do": [node.invocation(1, "nested/1", node.request("use"))]})
        ((_, (result,), ((_, note),)),) = node.receive("done")
        frame, error = f"app.py:{len(APP.splitlines()) + 1}", note["error"]
        self.assertEqual(["failed", f"NotFound: no item ({frame})"], result)
        self.assertEqual(("NotFound", frame), (error["class"], error["frame"]))
        self.assertRegex(error["stack"], r"(?s)in use.*ExceptionGroup.*in leaf")

    def test_a_presence_note_has_a_span_only_for_one_successful_hook(self) -> None:
        node = self.start(OBSERVED)
        for users, expected in (
            (["bob"], ["span"]),
            (["bob", "eve"], []),
            (["ann"], ["error"]),
            (["ann", "bob"], ["error"]),
        ):
            call = node.request("", "watchers", users=users, partial=False, table=False)
            node.send({"do": [node.invocation(1, "box/1", call)]})
            ((_, _, *notes),) = node.receive("done")
            self.assertEqual(expected, list(notes[0][0][1]) if notes else [], users)
