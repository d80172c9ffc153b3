#!/usr/bin/env python3
"""Whatever a worker does wrong: no change is lost or made twice, who is to blame is told so, and others go on. These are the
rows of the table "Failures" in docs/reference/worker-protocol.md, each with a real worker of a real node.

    worker_faults.py SOURCE BUILD [NAME…]
"""
import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import re
import signal
import sys
import threading

from worker_node import BUILD, NO_WORKERS, Load, Node, Refused, fail, processes, run, run_scenes, wait, workers

SOON = ("--worker-timeout", "1s")


def expect(what, found, wanted):
    if found != wanted:
        fail("%s: %s instead of %s" % (what, found, wanted))


def expect_refusal(refused, status, text):
    if refused.status != status or not re.search(text, refused.text):
        fail("refused as %s: instead of %s: %s" % (refused, status, text))


def at_once(node, entity, calls):
    """Make calls of one entity that come while it is busy, so that its worker gets them together. Returns replies and refusals."""
    answers = [None] * len(calls)

    def ask(i, method, request):
        try:
            answers[i] = node.ask(entity, method, request)
        except (OSError, Refused) as failure:
            answers[i] = failure

    first = threading.Thread(target=node.put_late, args=(entity, 0, 0.4))
    first.start()
    node.wait_log(entity + " waits")
    others = [threading.Thread(target=ask, args=(i, *call)) for i, call in enumerate(calls)]
    for thread in others:
        thread.start()
    for thread in (first, *others):
        thread.join()
    return answers


def longest(load):
    return "others waited for %.1f s at most" % load.longest_s


# ---- workers that die, or hang ----

def dies_in_a_batch():
    """Calls that were with the deadly one are asked again, and done once."""
    with Node() as node, Load(node) as load:
        calls = [("put", {"n": n}) for n in range(1, 6)]
        calls.insert(3, ("spoil", {"how": "die", "n": 9, "once": True}))
        expect("positions", sorted(at_once(node, "a", calls)), [2, 3, 4, 5, 6, 7])
        expect("numbers", sorted(node.ask("a", "list")), [0, 1, 2, 3, 4, 5, 9])
        load.wait_more()
        return longest(load)


def blame(how):
    """A call of which workers die again and again is refused, and held against its entity; all others are executed."""
    with Node(*SOON) as node, Load(node) as load:
        load.wait_more(5)
        answers = at_once(node, "a", [("put", {"n": 1}), ("spoil", {"how": how, "n": 9}), ("put", {"n": 2})])
        expect_refusal(answers[1], "INTERNAL", "the handler crashes its worker or never returns; see the worker's last output")
        shown = run(os.path.join(BUILD, "bin", "troupe"), "--node", node.address, "quarantine")
        if "tally/a" not in shown or "crashed its worker" not in shown:
            fail("no quarantine: " + shown)
        node.put("a", 3)
        if 9 in node.ask("a", "list"):
            fail("the deadly call has taken effect")
        load.wait_more()
        return longest(load)


def dies_of_a_call():
    return blame("die")


def never_returns():
    return blame("spin")


def halts():
    return blame("halt")


def is_halted():
    """A worker that somebody has stopped, and no call is to blame. It gets one helper, and not more and more."""
    with Node("--worker-timeout", "3s") as node, Load(node) as load:
        load.wait_more(5)
        os.kill(workers(node.folder)[0], signal.SIGSTOP)
        load.wait_more()
        node.wait_log("it is not responding")
        load.wait_more()
        halted, _, replaced = node.log().partition("it is not responding")
        expect("helpers", halted.count("starting an extra worker"), 1)
        # The successor retries the suspect calls alone. If that takes 100 ms, it gets its own helper.
        if replaced.count("starting an extra worker") > 1:
            fail("the successor got several helpers")
        return longest(load)


def hang_silently():
    """Calls that the worker may have started wait for it. An extra worker serves the later ones."""
    with Node() as node:
        worker = workers(node.folder)[0]
        threading.Thread(target=node.call, args=("a", "spoil", {"how": "spin", "n": 9}), daemon=True).start()
        ids = (f"e{n}" for n in itertools.count())
        wait("an extra worker", lambda: node.call(next(ids), "list", timeout_s=0.5) is not None and len(workers(node.folder)) == 2)
        expect("position", node.ask(next(ids), "put", {"n": 1}), 1)
        expect("the blocked worker lives", worker in workers(node.folder), True)


def hang_in_the_sdk():
    """The SDK declines the calls that it has not started, so all other entities are served."""
    with authors_node(HANGS) as node, Load(node) as load:
        load.wait_more(5)
        worker = workers(node.folder)[0]
        threading.Thread(target=node.call, args=("tally/a", "spin", {}), daemon=True).start()
        node.wait_log("starting an extra worker")
        load.wait_more(2)  # few calls, because the worker lives only until worker-timeout
        running = workers(node.folder)
        expect("workers", (worker in running, len(running)), (True, 2))
        load.wait_more()


def holds_up_nobody():
    """With the default settings, an extra worker serves the other entities, whether or not the worker reports its slow handler.
    `tools/bench/run BUILD reload` measures how long they wait."""
    hang_silently()
    hang_in_the_sdk()


BLOCKS = """
import asyncio, os
from troupe import Entity, durable

def note(entity):
    with open("runs", "a") as file:
        file.write(entity.id + "\\n")

class Tally(Entity):
    @durable(timeout=600)
    async def wait(self) -> None:
        note(self)
        while not os.path.exists("open"):
            await asyncio.sleep(0.02)

    @durable(timeout=600)
    def block(self) -> None:
        note(self)
        while not os.path.exists("open"):
            pass

    @durable
    def step(self) -> None:
        note(self)
"""


def blocking_repeats_nothing():
    """Each method runs once, whether it started before a handler blocked the worker, or waited behind that handler."""
    with authors_node(BLOCKS) as node, concurrent.futures.ThreadPoolExecutor(22) as pool:
        runs = pathlib.Path(node.folder, "runs")
        waiting = pool.submit(node.ask, "waiting", "wait")
        wait("the first method has started", runs.exists)
        blocking = pool.submit(node.ask, "blocking", "block")
        others = [f"e{n}" for n in range(20)]
        steps = [pool.submit(node.ask, entity, "step") for entity in others]
        node.wait_log("a slow handler is blocking its worker")
        for step in steps:
            step.result()
        node.write("open", "")
        waiting.result()
        blocking.result()
        node.ask("last", "step")
        expect("runs", sorted(runs.read_text().split()), sorted(["waiting", "blocking", "last", *others]))


def takes_all_memory():
    """The kernel ends the worker, not the node. authors_faults has a worker with a limit of its own."""
    def score(pid):
        with open("/proc/%d/oom_score_adj" % pid, encoding="ascii") as file:
            return int(file.read())

    own = pathlib.Path("/proc/self/oom_score_adj")
    before = score(os.getpid())
    for inherited in (before, max(before, 900)):  # Kubernetes gives a Burstable pod about 900
        own.write_text(str(inherited), encoding="ascii")
        with Node() as node:
            own.write_text(str(before), encoding="ascii")
            child = next(pid for pid, (_, parent) in processes(node.folder).items() if parent == node.process.pid)
            if score(workers(node.folder)[0]) < min(score(child) + 500, 1000):
                fail("the kernel may end the node before the worker")


# ---- answers that are wrong ----

def waits_too_long():
    """The caller is told so; others, and the entity itself, go on; the answer counts for nothing."""
    with Node() as node, Load(node, retries=False) as load:
        refused = node.refusal("a", "spoil", {"how": "wait", "n": 1, "late_s": 8})
        expect_refusal(refused, "DEADLINE_EXCEEDED", "timed out; this entity is unchanged")
        expect("position", node.ask("a", "put", {"n": 2}), 1)
        wait("the late answer is counted", lambda: node.figure("troupe_errands_dropped_total") == 1)
        expect("numbers", node.ask("a", "list"), [2])
        load.wait_more()
        return longest(load)


GATED = """
import asyncio, os
from troupe import Entity, durable

class Gate(Entity):
    passed: int = 0

    @durable(timeout=600)
    async def enter(self) -> int:
        while not os.path.exists("open"):
            await asyncio.sleep(0.02)
        self.passed += 1
        return self.passed
"""


def caller_gives_up():
    """A call that has started takes effect. One that expires before it starts does not, and is repeated here."""
    with authors_node(GATED, "--lease-ttl", "60s", "--worker-timeout", "60s") as node:
        def give_up():
            refused = node.refusal("gate/a", "enter", timeout_s=1)
            return refused.status not in ("DEADLINE_EXCEEDED", "UNAVAILABLE") and refused

        expect_refusal(wait("a call starts before its deadline", give_up), "UNKNOWN", "still running")
        node.write("open", "")
        expect("calls that took effect", node.ask("gate/a", "enter"), 2)


def answers_twice():
    with Node() as node, Load(node, retries=False) as load:
        expect("position", node.ask("a", "spoil", {"how": "answer", "times": 2, "n": 1}), 1)
        expect("position", node.ask("a", "put", {"n": 2}), 2)
        expect("numbers", node.ask("a", "list"), [1, 2])
        expect("dropped", node.figure("troupe_errands_dropped_total"), 1)
        load.wait_more()


def state_too_large():
    with Node() as node, Load(node, retries=False) as load:
        node.put("a", 1)
        expect_refusal(node.refusal("a", "spoil", {"how": "grow", "n": 2}), "RESOURCE_EXHAUSTED", "the state .*; this entity is unchanged")
        expect("numbers", node.ask("a", "list"), [1])
        load.wait_more()


def sends_the_largest_frame():
    with Node() as node:
        expect("position", node.ask("a", "spoil", {"how": "largest done", "n": 1}), 1)


def breaks_the_protocol():
    """The connection is closed, and the invocations are asked again; if it happens each time, the call is to blame."""
    with Node() as node, Load(node) as load:
        for how, why in (("no JSON", "invalid protocol message: invalid JSON at byte 2: 'done': []}"), ("too large", "a frame has more than 16 MiB"),
                         ("too large done", "a frame has more than 32 MiB")):
            entity = how.replace(" ", "-")
            expect("position", node.ask(entity, "spoil", {"how": how, "once": True, "n": 1}), 1)
            node.wait_log(why)
            expect_refusal(node.refusal(entity, "spoil", {"how": how, "n": 2}), "INTERNAL", "this entity is unchanged")
            node.put(entity, 3)
            expect("numbers", node.ask(entity, "list"), [1, 3])
        load.wait_more()
        return longest(load)


# ---- no worker ----

def refused_successor():
    """A worker that ends is followed by one with an invalid method: it cannot serve, and the log says why."""
    with Node() as node:
        node.write_code(json.dumps({"code": "2", "more": "No Name"}))
        os.kill(workers(node.folder)[0], signal.SIGKILL)
        node.wait_log("No Name")
        wait("the node is not ready", lambda: not node.is_ready())
        node.wait_log("a kind has had no worker for 10 s")
        node.write_code(None)
        wait("the node is ready", node.is_ready)
        node.put("a", 1)


def away():
    """The partitions of a node without workers go to one that has some, and come back with its workers."""
    with contextlib.ExitStack() as nodes:
        first = nodes.enter_context(Node("--name", "first", "--peer-listen", "127.0.0.1:0", "--gossip-listen", "127.0.0.1:0"))
        store = "sqlite:%s/db" % first.folder
        second = nodes.enter_context(Node("--name", "second", "--store", store, "--peer-listen", "127.0.0.1:0",
                                          "--gossip-listen", "127.0.0.1:0"))
        serving = lambda: {second.ask("e%d" % i, "who")["pid"] for i in range(20)}
        wait("both serve", lambda: len(serving()) == 2)
        first.write_code("no JSON")
        os.kill(workers(first.folder)[0], signal.SIGKILL)
        wait("the node is not ready", lambda: not first.is_ready() and not os.path.exists(first.ready))
        first.wait_log("a kind has had no worker for 10 s")
        wait("the other one serves all", lambda: serving() == set(workers(second.folder)))
        expect("position", first.ask("a", "put", {"n": 1}), 1)
        first.write_code(None)
        wait("the node is ready", lambda: first.is_ready() and os.path.exists(first.ready))
        wait("both serve again", lambda: len(serving()) == 2)


# ---- what authors are told ----

HANGS = '''
from troupe import Entity, durable, read


class Tally(Entity):
    n: list[int]

    @durable
    def put(self, n: int) -> int:
        self.n.append(n)
        return len(self.n)

    @read
    def list(self) -> list[int]:
        return self.n

    @durable
    def spin(self) -> None:
        while True:
            pass
'''

AUTHORS = '''
import ctypes
import itertools
import time

from troupe import Entity, durable, read


class Shop(Entity):
    sold: int = 0
    stock: dict[str, int]

    @durable
    def sell(self, what: str) -> int:
        self.stock[what] -= 1  # fault: raises
        self.sold += 1
        return self.sold

    @durable(timeout=0.5)
    def wait(self) -> None:
        self.sold = -1
        while True:
            time.sleep(0.01)  # fault: takes too long

    @durable
    def count(self) -> int:
        self.sold = -1
        return max(itertools.repeat(1))  # fault: never returns

    @durable
    def crash(self) -> None:
        ctypes.string_at(0)  # fault: crashes

    @durable
    def grow(self) -> None:
        self.hoard = bytearray(1 << 40)  # fault: takes all memory

    @durable
    def deliver(self, what: str, n: int) -> int:
        self.stock[what] = self.stock.get(what, 0) + n
        return self.stock[what]
'''


def line_of(fault):
    """As Python and the package write it."""
    number = 1 + next(i for i, line in enumerate(AUTHORS.splitlines()) if line.endswith("# fault: " + fault))
    return r'(app\.py:%d\b|app\.py", line %d\b)' % (number, number)


def authors_node(text, *options, limits="", **more):
    return Node(*options, files={"app.py": text}, worker=limits + sys.executable + " -m troupe {folder}/app.py", **more)


def authors_faults():
    """The caller gets a line, and the log tells the file and line of the author's code. What else the shop does goes on."""
    with authors_node(AUTHORS, "--worker-timeout", "2s", limits="ulimit -v 4000000; exec ") as node:
        expect("stock", node.ask("shop/a", "deliver", {"what": "pen", "n": 2}), 2)
        for method, fault, status, text in (
                ("sell", "raises", "INTERNAL", "KeyError: 'ink' .*" + line_of("raises")),
                ("wait", "takes too long", "DEADLINE_EXCEEDED", "Shop.wait timed out after 0.5 s"),
                ("grow", "takes all memory", "INTERNAL", "MemoryError .*" + line_of("takes all memory")),
                ("count", "never returns", "INTERNAL", "never returns; see the worker's last output"),
                ("crash", "crashes", "INTERNAL", "crashes its worker")):
            expect_refusal(node.refusal("shop/a", method, {"what": "ink"} if method == "sell" else {}), status, text)
            wait("the log has the line that " + fault, lambda fault=fault: re.search(line_of(fault), node.log()))
            wait("the shop goes on", lambda: node.call("shop/a", "sell", {"what": "pen"}))
            node.ask("shop/a", "deliver", {"what": "pen", "n": 1})


MISTAKES = (("from troupe import Entity\n\nclass Shop(Entity)\n    pass\n", r"app\.py:3: expected ':'"),
            ("from troupe import Entity\nimport flask_of_others\n", r"app\.py:2: .*No module named 'flask_of_others'"),
            ("from troupe import Entity\n\n\nclass Shop(Entity):\n    sold: complex = 0\n", r"app\.py:[45]: .*sold"))


def authors_mistakes():
    """A program that cannot run stops the node's start, and the last line of the log says what to change."""
    with contextlib.ExitStack() as stack:
        # A slow worker has to reach its mistake within worker-wait. Each node waits that long, so the nodes run in parallel.
        nodes = [stack.enter_context(authors_node(text, "--worker-wait", "20s", starts=False)) for text, _ in MISTAKES]
        for node, (_, why) in zip(nodes, MISTAKES):
            expect("exit code", node.end(), NO_WORKERS)
            last = [line for line in node.log().splitlines() if "the node is exiting" in line][-1]
            if not re.search(why, last):
                fail("the author is told: %s\nand not: %s" % (last, why))


def authors_new_code():
    """New code with a mistake does no harm, and its line is told; better code takes over."""
    with authors_node(AUTHORS) as node:
        node.ask("shop/a", "deliver", {"what": "pen", "n": 100})
        for i, (text, why) in enumerate(MISTAKES):
            node.write("app.py", text)
            node.process.send_signal(signal.SIGHUP)
            wait("the log has the mistake", lambda why=why: re.search('"a worker has ended".*"said_last":"[^}]*' + why, node.log()))
            expect("sold", node.ask("shop/a", "sell", {"what": "pen"}), i + 1)
        node.write("app.py", AUTHORS.replace("self.sold += 1", "self.sold += 1000"))
        node.process.send_signal(signal.SIGHUP)
        wait("the new code", lambda: node.ask("shop/a", "sell", {"what": "pen"}) >= 1000)


if __name__ == "__main__":
    run_scenes([dies_in_a_batch, dies_of_a_call, never_returns, halts, is_halted, holds_up_nobody, blocking_repeats_nothing,
                takes_all_memory, waits_too_long, caller_gives_up, answers_twice,
                state_too_large, sends_the_largest_frame, breaks_the_protocol, refused_successor, away, authors_faults, authors_mistakes, authors_new_code])
