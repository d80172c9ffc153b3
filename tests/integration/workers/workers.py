#!/usr/bin/env python3
"""Real workers of real nodes: calls reach them, none is lost or done twice when they are replaced or killed, and none stays
when its node is gone. worker_faults.py has what else can go wrong with a worker.

    workers.py SOURCE BUILD [NAME…]
"""
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading

from worker_node import BUILD, DEADLINE_S, NO_WORKERS, WORKER, WRONG_KINDS, Load, Node, fail, processes, run, run_scenes, wait, workers


# ---- what is well ----

def calls():
    with Node() as node:
        for i in range(3):
            if node.call("a", "put", {"n": i}) != i + 1:
                fail("put does not answer over HTTP")
        shown = run(os.path.join(BUILD, "bin", "troupe"), "--node", node.address, "call", "tally/a", "list")
        if json.loads(shown) != [0, 1, 2]:
            fail("the CLI shows " + shown)
        if 'troupe_workers{kinds="tally"} 1\n' not in node.get("/metrics"):
            fail("the worker is not among the figures")


def copies():
    with Node("--worker-copies", "3") as node:
        wait("three workers", lambda: len(workers(node.folder)) == 3)
        with Load(node, 8) as load:
            load.wait_more()


def others_start():
    """Workers of another process come to worker-listen, die, and come again."""
    folder = tempfile.mkdtemp(prefix="workers-socket-")
    path = os.path.join(folder, "socket")

    def start():
        return subprocess.Popen([sys.executable, WORKER, folder, "stays"], env=dict(os.environ, TROUPE_WORKER_SOCKET=path))

    first = start()
    try:
        with Node("--worker-listen", path, "--worker-kinds", "tally") as node, Load(node) as load:
            load.wait_more()
            first.kill()
            first.wait()
            first = start()
            load.wait_more()
    finally:
        first.kill()
        first.wait()
        shutil.rmtree(folder)


def floods():
    with Node("--worker-timeout", "%ds" % DEADLINE_S) as node:
        node.ask("a", "say", {"lines": 200000})
        node.put("a", 1)
        wait("all lines in the log", lambda: node.log().count("line ") >= 200000)
        if "\ntroupe_log_lines_lost_total 0\n" not in node.get("/metrics"):
            fail("lines count as lost")


# ---- new code ----

def reload(node, *options):
    """Wait for new workers. Returns the exit code, and what the command says."""
    done = subprocess.run([os.path.join(BUILD, "bin", "troupe"), "--node", node.address, "reload", *options],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=DEADLINE_S)
    return done.returncode, done.stdout


def new_code():
    """Each of three workers is replaced, twice; no call fails, nor one that an old worker has under way."""
    with Node("--worker-copies", "3") as node, Load(node, 8, retries=False) as load:
        wait("three workers", lambda: len(workers(node.folder)) == 3)
        for code in ("2", "3"):
            load.wait_more(5)
            old = workers(node.folder)
            node.write_code(json.dumps({"code": code}))
            slow = threading.Thread(target=node.put_late, args=("slow", int(code), 0.4))
            slow.start()
            told = reload(node)
            if told[0] != 0 or "runs the new code" not in told[1]:
                fail("troupe reload ends with %d: %s" % told)
            wait("the old ones are gone", lambda: not set(old) & set(processes(node.folder)))
            slow.join()
            if node.ask("a", "who")["code"] != code:
                fail("there are no new workers")
        if node.ask("slow", "list") != [2, 3]:
            fail("calls are lost when their worker leaves")
        load.wait_more()


def other_methods():
    """SIGHUP brings a new method, and no call fails."""
    with Node() as node, Load(node, retries=False) as load:
        node.write_code(json.dumps({"code": "2", "more": "new"}))
        node.process.send_signal(signal.SIGHUP)
        node.wait_log("a new worker takes over")
        load.wait_more()
        if node.ask("a", "new")["code"] != "2":
            fail("the new method does not run")


def broken_code():
    """A program that does not start, or never says hello, leaves the old one in its place, and the log says why."""
    with Node("--worker-wait", "5s") as node, Load(node, retries=False) as load:
        old = node.ask("a", "who")
        stack = json.dumps({"last_words": "Error: no such tax\n    at taxes.js:7\n    at app.js:1"})
        for code, why in (("{", "JSONDecodeError"), (stack, "Error: no such tax"), ('{"mute": true}', "it did not send its hello message"),
                          ('{"code": "2", "more": "No Name"}', "No Name")):
            node.write_code(code)
            told = reload(node)
            if told[0] != 1 or "the old code keeps running because the new code failed to start: " not in told[1] or why not in told[1]:
                fail("troupe reload ends with %d: %s" % told)
            load.wait_more(5)
            if node.ask("a", "who") != old:
                fail("the old worker does not go on")
        node.write_code(None)
        told = reload(node, "--json")
        said = json.loads(told[1])
        if told[0] != 0 or said.pop("previous_code") != said.pop("code") or said | {"node": ""} != {"node": "", "workers": 1, "new": 1}:
            fail("troupe reload ends with %d: %s" % told)
        if node.ask("a", "who") == old:
            fail("there is no new worker")


# ---- the end of processes ----

def killed():
    with Node("--worker-copies", "2") as node, Load(node) as load:
        for _ in range(10):
            load.wait_more(5)
            os.kill(wait("a worker", lambda: workers(node.folder))[0], signal.SIGKILL)


def no_hello():
    with Node("--worker-wait", "1s", mode="mute", starts=False) as node:
        if node.end() != NO_WORKERS or "no worker sent a hello message" not in node.log():
            fail("a node whose worker is mute ends with %d:\n%s" % (node.end(), node.log()))


def dies_at_start():
    with Node("--worker-wait", "10s", mode="dies", starts=False) as node:
        if node.end() != NO_WORKERS or "The last one said: there is no module named flask" not in node.log():
            fail("a node whose worker dies ends with %d:\n%s" % (node.end(), node.log()))


def wrong_hello():
    with Node(mode="wrong", starts=False) as node:
        if node.end() != WRONG_KINDS or "invalid hello message" not in node.log():
            fail("a node whose worker says nonsense ends with %d:\n%s" % (node.end(), node.log()))


def node_killed():
    """The guardian starts the next run, with new workers; the old ones are gone."""
    with Node() as node, Load(node) as load:
        load.wait_more(5)
        old = node.call("a", "who")["pid"]
        os.remove(node.ready)
        child = next(pid for pid, (command, parent) in processes(node.folder).items() if parent == node.process.pid)
        os.kill(child, signal.SIGKILL)
        node.wait_ready()
        load.wait_more(5)
        wait("the old worker is gone", lambda: old not in processes(node.folder))


def spawner_killed():
    with Node("--worker-copies", "2") as node, Load(node) as load:
        load.wait_more(5)
        worker = workers(node.folder)[0]
        os.kill(processes(node.folder)[worker][1], signal.SIGKILL)
        node.wait_log("the worker spawner died")
        load.wait_more(5)


def guardian_killed():
    with Node("--worker-copies", "2") as node:
        os.kill(wait("two workers", lambda: workers(node.folder)[1:])[0], signal.SIGSTOP)
        node.process.kill()


def stops_with_halted_worker():
    with Node("--worker-copies", "2") as node:
        os.kill(wait("two workers", lambda: workers(node.folder)[1:])[0], signal.SIGSTOP)


run_scenes([calls, copies, others_start, floods, new_code, other_methods, broken_code, killed, no_hello, dies_at_start,
            wrong_hello, node_killed, spawner_killed, guardian_killed, stops_with_halted_worker])
