"""The connection for tasks, between a real worker process and a scripted node."""

import copy
import os
import select
import signal
import tempfile
import unittest
from collections import deque
from pathlib import Path
from typing import Any
from unittest.mock import patch

from children import wait
from node import PATIENCE, Node

JOBS = Path(__file__).with_name("jobs.py")
HEAD = "import asyncio\nfrom troupe import *\n"
OFFLOADING = """
import os, time
def work(t, gate):
    t.emit(1)
    while not os.path.exists(gate): time.sleep(0.02)
@task
async def render(t, gate: str): await asyncio.to_thread(work, t, gate)
@task
async def nothing(t): await asyncio.sleep(0.01)
"""
EXITING = """
async def child(): raise SystemExit(2)
@task
async def innocent(t): await asyncio.sleep(999)
@task
async def culprit(t): await asyncio.gather(child())
"""
ASYNC_KIND = """
import os
class Loop(Entity):
    @read
    async def which(self) -> int: return os.getpid()
@task
async def which(t): return os.getpid()
"""


def accept(node: Node) -> Node:
    """Welcome the next connection, and return a node that speaks on it."""
    other = copy.copy(node)
    other._waiting, other.logs = deque(), []
    other.accept()
    return other


def hang_up(node: Node) -> None:
    node.input.close()
    node.link.close()


def run(node: Node, n: int, name: str, **input: Any) -> None:
    about = {"name": name, "label": "", "key": "k", "attempt": 1, "kind": "job", "id": "1"}
    node.send({"run": [[n, {**about, "input": input}]]})


class TaskWorker(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        self.gate = self.folder / "gate"

    def file(self, text: str) -> Path:
        (self.folder / "app.py").write_text(HEAD + text)
        return self.folder / "app.py"

    def start(self, *files: str | Path, role: str = "") -> Node:
        with patch.dict(os.environ, TROUPE_WORKER_ROLE=role):
            node = Node(*files, welcome=False)
        self.addCleanup(node.close)
        self.addCleanup(node.process.kill)
        return node

    def accept(self, node: Node) -> Node:
        other = accept(node)
        self.addCleanup(hang_up, other)
        return other

    def begin(self, tasks: Node, n: int, name: str) -> None:
        run(tasks, n, name, gate=str(self.gate))
        self.assertEqual([[n, "first"]], tasks.receive("emit"))
        self.assertEqual([[n, 1]], tasks.receive("checkpoint"))
        tasks.send({"saved": [n]})
        (line,) = tasks.receive("log")
        self.assertEqual([n, "info", f"waiting for {self.gate}"], line[:3])

    def finish(self, tasks: Node, n: int) -> None:
        self.gate.touch()
        tasks.send({"answer": [[tasks.receive("call")[0][0], "OK", "1.50"]]})
        self.assertEqual([[n, "OK", "1.50"]], tasks.receive("finish"))
        self.gate.unlink()

    def test_cancel_reaches_coroutines_and_threads(self) -> None:
        node = self.start(JOBS, role="tasks")
        tasks = self.accept(node)
        self.assertNotIn("kinds", tasks.hello)
        self.begin(tasks, 1, "waiting")
        self.begin(tasks, 2, "blocking")
        tasks.send({"cancel": [1, 2]})
        wait("both aborts", lambda: node.printed.count("aborted=True") == 2)
        finished: list[int] = []
        while len(finished) < 2:
            finished += [element[0] for element in tasks.receive("finish")]
        self.assertCountEqual([1, 2], finished)
        tasks.send({"leave": []})
        self.assertRaises(EOFError, tasks.receive, "finish")
        self.assertEqual(0, node.process.wait(PATIENCE))

    def test_a_module_with_only_tasks_survives_failures_and_stuck_threads(self) -> None:
        node = self.start(self.file("@task\ndef do(t, code: str): return eval(code)"))
        tasks = self.accept(node)
        run(tasks, 99, "do", code="__import__('time').sleep(999)")
        for n, (code, status, text) in enumerate(
            [
                ("1 / 0", "INTERNAL", "app.py:4"),
                ("__import__('sys').exit(3)", "INTERNAL", "SystemExit"),
                ("next(iter([]))", "INTERNAL", "StopIteration"),
                ("exec('raise GeneratorExit')", "INTERNAL", "GeneratorExit"),
                ("b'x'", "INVALID_ARGUMENT", "would come back as a str"),
                ("t.emit(float('nan'))", "INTERNAL", "the emitted item"),
                ("'x' * (3 << 20)", "INVALID_ARGUMENT", "256 KiB"),
                (7, "INTERNAL", "code: 7 is not a string"),
            ]
        ):
            run(tasks, n, "do", code=code)
            (finish,) = tasks.receive("finish")
            self.assertEqual([n, status], finish[:2])
            self.assertIn(text, finish[2])
        hang_up(tasks)
        self.assertEqual(0, node.process.wait(PATIENCE))

    def test_an_aborted_attempt_waits_for_its_offloaded_work(self) -> None:
        node = self.start(self.file(OFFLOADING))
        tasks = self.accept(node)
        run(tasks, 1, "render", gate=str(self.gate))
        tasks.receive("emit")
        tasks.send({"cancel": [1]})
        run(tasks, 2, "nothing")
        self.assertEqual([2], [finish[0] for finish in tasks.receive("finish")])
        self.gate.touch()
        self.assertEqual([1, "CANCELLED"], tasks.receive("finish")[0][:2])

    def test_an_exit_in_a_child_coroutine_blames_no_attempt(self) -> None:
        node = self.start(self.file(EXITING))
        tasks = self.accept(node)
        for n in range(20):  # the loop cancels them in no particular order
            run(tasks, n, "innocent")
        run(tasks, 20, "culprit")
        self.assertRaises((EOFError, ConnectionError), tasks.receive, "finish")

    def test_a_stuck_thread_ends_only_with_the_process(self) -> None:
        node = self.start(self.file("import time\n@task\ndef stuck(t): t.emit(1); time.sleep(999)"))
        tasks = self.accept(node)
        run(tasks, 1, "stuck")
        tasks.receive("emit")
        tasks.send({"cancel": [1]})
        tasks.send({"ping": []})
        tasks.receive("pong")
        tasks.send({"exit": [1]})
        self.assertRaises((EOFError, ConnectionError), tasks.receive, "finish")
        self.ends_with(node, "an aborted task does not stop: stuck")

    def test_sigterm_finishes_attempts_before_the_kinds_leave(self) -> None:
        node = self.start(JOBS)
        kinds, tasks = self.accept(node), self.accept(node)
        self.assertTrue(kinds.hello["has_tasks"])
        node.process.send_signal(signal.SIGTERM)
        tasks.receive("leave")
        self.begin(tasks, 1, "blocking")
        tasks.send({"leave": []})
        self.assertEqual("1.50", kinds.call("job/1", "price"))
        self.finish(tasks, 1)
        self.assertEqual(0, node.process.wait(PATIENCE))

    def test_a_reload_finishes_attempts_in_their_own_process(self) -> None:
        node = self.start(JOBS, self.file(ASYNC_KIND))
        kinds, tasks = self.accept(node), self.accept(node)
        run(tasks, 1, "which")
        self.assertEqual(node.process.pid, kinds.call("loop/1", "which"))
        self.assertNotEqual(node.process.pid, tasks.receive("finish")[0][2])
        self.begin(tasks, 2, "waiting")
        kinds.send({"reload": [600_000]})
        _, new_tasks = self.accept(node), self.accept(node)
        self.assertEqual([], kinds.receive("reloaded"))
        self.assertTrue(select.select([tasks.link], [], [], 0)[0], "`leave` precedes `reloaded`")
        tasks.receive("leave")
        kinds.send({"leave": []})
        tasks.send({"leave": []})
        self.assertRaises(EOFError, kinds.receive, "done")
        self.finish(tasks, 2)
        self.begin(new_tasks, 3, "blocking")
        node.process.terminate()
        new_tasks.receive("leave")
        new_tasks.send({"leave": []})
        self.finish(new_tasks, 3)
        node.process.wait(PATIENCE)

    def test_each_process_reconnects_by_itself(self) -> None:
        node = self.start(JOBS, "--reconnect")
        kinds, tasks = self.accept(node), self.accept(node)
        self.begin(tasks, 1, "waiting")
        hang_up(kinds)
        kinds = self.accept(node)
        self.finish(tasks, 1)
        self.assertEqual([[1, "last"]], tasks.receive("emit"))
        self.begin(tasks, 2, "waiting")
        hang_up(tasks)
        wait("the abort", lambda: "aborted=True" in node.printed)
        self.assertTrue(self.accept(node).hello["supervised"])
        self.assertEqual("1.50", kinds.call("job/1", "price"))

    def test_code_that_loads_only_once_runs_its_tasks_on_the_loop_of_its_methods(self) -> None:
        text = ASYNC_KIND.replace("os.getpid()", "id(asyncio.get_running_loop())")
        node = self.start(self.file(f"{text}open({str(self.gate)!r}, 'x').close()"))
        kinds, tasks = self.accept(node), self.accept(node)
        self.assertNotIn("spares", tasks.hello)
        run(tasks, 1, "which")
        self.assertEqual(kinds.call("loop/1", "which"), tasks.receive("finish")[0][2])
        wait("the warning", lambda: "when the variable TROUPE_WORKER_ROLE" in node.printed)

    def test_a_role_or_a_lack_of_tasks_means_one_process(self) -> None:
        self.ends_with(self.start(JOBS, role="kind"), "expected kinds, tasks or nothing")
        for text, role in (ASYNC_KIND, " Kinds"), (ASYNC_KIND.partition("@task")[0], ""):
            node = self.start(
                self.file(f"{text}\nopen({str(self.gate)!r}, 'x').close()"), role=role
            )
            self.assertEqual(node.process.pid, self.accept(node).call("loop/1", "which"))
            self.gate.unlink()

    def test_a_spare_loads_only_the_deployed_files_and_in_time(self) -> None:
        node = self.start(self.file(OFFLOADING))
        tasks = self.accept(node)
        self.file(f"{OFFLOADING}# changed")
        tasks.send({"spare": [60_000]})
        wait("the refusal", lambda: "app.py differs from the deployed code" in node.printed)
        node = self.start(self.file(OFFLOADING), "--task-load-timeout", "5")
        tasks = self.accept(node)
        self.file(f"{OFFLOADING}time.sleep(60)")
        tasks.send({"spare": [60_000]})
        wait("the timeout", lambda: "Timeout (0:00:05)" in node.printed)

    def ends_with(self, node: Node, text: str) -> None:
        self.assertEqual(1, node.process.wait(PATIENCE))
        wait(text, lambda: text in node.printed)

    def test_two_tasks_of_one_name(self) -> None:
        node = self.start(JOBS, self.file("@task\ndef waiting(t): ..."))
        self.ends_with(node, "app.py:3: the task waiting is also defined in")

    def test_again_is_per_call(self) -> None:
        text = "class A(Entity):\n @read\n def a(self): return self.again"
        node = self.accept(self.start(self.file(text)))
        results = node.run("a/1", node.request("a", _extra={"again": True}), node.request("a"))
        self.assertEqual([True, False], [result[1] for result in results])
