"""A node with workers in a folder of its own, and calls that are put in while something happens to it, for workers.py and
worker_faults.py."""
import json
import os
import shutil
import signal
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request

BUILD = os.path.abspath(sys.argv[2])
from children import Child, wait  # noqa: E402
from ports import free_address  # noqa: E402
from installed_tree import DEADLINE_S, fail, run, wait_ready  # noqa: E402, F401

HERE = os.path.dirname(os.path.abspath(__file__))
WORKER = os.path.join(HERE, "bare_worker.py")
SDK = os.path.join(HERE, "..", "..", "sdk", "python", "src")
LOOK_S = 0.05
NO_WORKERS, WRONG_KINDS = 7, 6  # exit codes
NO_PROXY = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def processes(folder):
    """Find processes that have the folder in their command, by number: (command, parent)."""
    found = {}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open("/proc/%s/cmdline" % pid, encoding="utf-8", errors="replace") as file:
                command = file.read()
            with open("/proc/%s/stat" % pid, encoding="utf-8", errors="replace") as file:
                state, parent = file.read().rsplit(")", 1)[1].split()[:2]
        except OSError:
            continue
        if folder in command and state != "Z":
            found[int(pid)] = command, int(parent)
    return found


def workers(folder):
    return sorted(pid for pid, (command, _) in processes(folder).items() if "python" in command.split("\0")[0])


class Refused(Exception):
    """status: its name; text: what the caller is told."""

    def __init__(self, answer):
        problem = json.load(answer)
        self.status, self.text = problem["title"], problem["detail"]
        super().__init__("%s: %s" % (self.status, self.text))


class Node:
    """A node whose files are in a folder of its own; no process may stay when it has ended. worker: a command in place of that
    for bare_worker.py, which gets `mode`; files: what it finds in the folder."""

    def __init__(self, *options, mode="", worker=None, files=None, starts=True):
        self.folder = tempfile.mkdtemp(prefix="workers-")
        for name, text in (files or {}).items():
            self.write(name, text)
        self.web, self.ready = free_address(), os.path.join(self.folder, "ready")
        command = [os.path.join(BUILD, "bin", "troupe-node"), "--listen", "127.0.0.1:0", "--http-listen", self.web,
                   "--ready-file", self.ready, *options]
        if "--store" not in options:
            command += ["--store", "sqlite:%s/db" % self.folder]
        if "--worker-listen" not in options:
            command += ["--worker", (worker or sys.executable + " " + WORKER + " {folder} " + mode).format(folder=self.folder)]
        with open(os.path.join(self.folder, "log"), "wb") as log:
            self.process = Child(command, self.log, cwd=self.folder, stderr=log, env=dict(os.environ, PYTHONPATH=SDK, PYTHONDONTWRITEBYTECODE="1"))
        if starts:
            self.wait_ready()

    def wait_ready(self):
        self.address = wait_ready(self.process, self.ready)

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        if kind is not None:
            sys.stderr.write(self.log()[-5000:])
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM if kind is None else signal.SIGKILL)
        code = self.process.wait(DEADLINE_S)
        if kind is None and code not in (0, -signal.SIGKILL, NO_WORKERS, WRONG_KINDS):
            fail("the node ended with %d:\n%s" % (code, self.log()[-5000:]))
        wait("processes stay: %s" % processes(self.folder), lambda: not processes(self.folder))
        shutil.rmtree(self.folder)

    def write(self, name, text):
        with open(os.path.join(self.folder, name), "w", encoding="utf-8") as file:
            file.write(text)

    def write_code(self, text):
        """Write what the next run of bare_worker.py reads; None: nothing."""
        if text is None:
            os.remove(os.path.join(self.folder, "code"))
        else:
            self.write("code", text)

    def log(self):
        with open(os.path.join(self.folder, "log"), encoding="utf-8", errors="replace") as file:
            return file.read().replace('\\"', '"')

    def wait_log(self, text):
        wait("the log does not tell: " + text, lambda: text in self.log())

    def end(self):
        """The exit code of a node that ends by itself."""
        return self.process.wait(DEADLINE_S)

    def get(self, path):
        with NO_PROXY.open("http://" + self.web + path, timeout=DEADLINE_S) as answer:
            return answer.read().decode()

    def figure(self, name):
        """The value of one of the workers' figures."""
        line = next(line for line in self.get("/metrics").splitlines() if line.startswith(name + "{kinds="))
        return int(line.rsplit(" ", 1)[1])

    def is_ready(self):
        try:
            return self.get("/readyz") == "ok\n"
        except urllib.error.HTTPError:
            return False

    def ask(self, entity, method, request=None, key=None, timeout_s=DEADLINE_S):
        """The reply of kind/entity, or tally/entity. Raises Refused, or OSError: there was no answer."""
        path = entity if "/" in entity else "tally/" + entity
        asked = urllib.request.Request(
            "http://%s/v1/call/%s/%s?timeout_ms=%d" % (self.web, path, method, timeout_s * 1000),
            json.dumps(request or {}).encode(), {"Content-Type": "application/json"} | ({"Idempotency-Key": key} if key else {}))
        try:
            with NO_PROXY.open(asked, timeout=timeout_s + 5) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as error:
            raise Refused(error) from None

    def call(self, entity, method, request=None, **more):
        """The reply; None: it was refused, or there was no answer."""
        try:
            return self.ask(entity, method, request, **more)
        except (OSError, Refused):
            return None

    def refusal(self, entity, method, request=None, **more):
        """How a call is refused that has to be."""
        try:
            fail("%s %s is not refused: %s" % (entity, method, self.ask(entity, method, request, **more)))
        except Refused as refused:
            return refused

    def put_late(self, entity, number, seconds):
        """The worker waits for so long before it answers, and serves others meanwhile."""
        return self.ask(entity, "spoil", {"how": "wait", "n": number, "late_s": seconds})

    def put(self, entity, number):
        """Until it is in."""
        wait("put %d into %s" % (number, entity),
             lambda: self.call(entity, "put", {"n": number}, key="%s-%d" % (entity, number), timeout_s=10))


class Load:
    """Puts numbers into entities until it is told to stop; in the end each of them has to be there once. Without retries no call
    may fail. longest_s: how long one had to wait."""

    def __init__(self, node, entities=4, retries=True):
        self.node, self.retries, self.stops, self.failure = node, retries, False, None
        self.counts, self.longest_s = [0] * entities, 0.0
        self.threads = [threading.Thread(target=self.run, args=(i,), daemon=True) for i in range(entities)]

    def run(self, i):
        try:
            while not self.stops:
                began = time.monotonic()
                if self.retries:
                    self.node.put("e%d" % i, self.counts[i])
                else:
                    self.node.ask("e%d" % i, "put", {"n": self.counts[i]})
                self.longest_s = max(self.longest_s, time.monotonic() - began)
                self.counts[i] += 1
        except (OSError, Refused, SystemExit, AssertionError) as failure:
            self.failure = failure

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def wait_more(self, n=20):
        """Each entity has got n more."""
        least = [count + n for count in self.counts]
        wait("%d more calls of each" % n,
             lambda: self.failure or all(count >= to for count, to in zip(self.counts, least)))
        if self.failure:
            fail("a call fails: %s" % self.failure)

    def __exit__(self, kind, *_):
        self.stops = True
        for thread in self.threads:
            thread.join(DEADLINE_S)
        if kind is None and self.failure:
            fail("a call fails: %s" % self.failure)
        for i, count in enumerate(self.counts if kind is None else []):
            there = self.node.call("e%d" % i, "list")
            if there != list(range(count)):
                fail("e%d has %s, and not %d numbers in order" % (i, there, count))


def run_scenes(scenes):
    """Run those that are named on the command line, or all."""
    wanted = sys.argv[3:]
    for scene in scenes:
        if not wanted or scene.__name__ in wanted:
            began = time.monotonic()
            note = scene()
            print("%-25s %5.1f s%s" % (scene.__name__, time.monotonic() - began, note and "  " + note or ""), flush=True)
