"""Nodes whose kinds are in Python (kinds.py), and the death of the workers that run them: one each second, from the beginning
to the end of a run, whatever else befalls the cluster."""
import contextlib
import importlib.util
import os
import random
import shlex
import signal
import sys
import time

from faults import NodeFault

KINDS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "kinds.py")
PAUSE_S, WORK_S = 1, 0.3


class Workers:
    def __init__(self, folder, programs, record, seed):
        """programs: a folder; the Python package lies beside it."""
        self.package = os.path.abspath(os.path.join(programs, "..", "share", "troupe", "python"))
        self.folder, self.record, self.dice, self.killed, self.next_at = folder, record, random.Random(seed), 0, 0
        self.since = {}  # process: when it was first seen connected

    def missing(self):
        if sys.version_info < (3, 15):
            return "kinds in Python need Python 3.15"
        if not os.path.isdir(self.package) and importlib.util.find_spec("troupe") is None:
            return "there is no Python package troupe (Debian: python3-troupe)"
        return ""

    # ---- for nodes ----

    def options(self):
        return ["--worker", shlex.join([sys.executable, "-m", "troupe", KINDS])]

    def environment(self):
        """Workers start often, so what Python has compiled is kept, and nothing is written beside the sources."""
        paths = [path for path in (os.environ.get("PYTHONPATH"), self.package) if path]
        return {"PYTHONPATH": os.pathsep.join(paths), "PYTHONPYCACHEPREFIX": os.path.join(self.folder, "compiled")}

    # ---- what befalls them ----

    @staticmethod
    def of(node):
        found = []
        for pid in node.machine.processes():
            with contextlib.suppress(OSError), open("/proc/%d/cmdline" % pid, "rb") as file:
                if file.read().split(b"\0")[3:4] == [KINDS.encode()]:
                    found.append(pid)
        return found

    def at_work(self, node):
        """Return the workers that have been connected for a while: on a busy machine, Python needs a second to start."""
        now, found = time.monotonic(), []
        for pid in self.of(node):
            with contextlib.suppress(OSError):
                fds = "/proc/%d/fd" % pid
                if any(os.readlink(os.path.join(fds, fd)).startswith("socket:") for fd in os.listdir(fds)):
                    found += [pid] if now - self.since.setdefault(pid, now) >= WORK_S else []
        return found

    def tick(self, nodes):
        """Kills the next one when it is time."""
        if time.monotonic() < self.next_at:
            return
        for node in self.dice.sample(nodes, len(nodes)):
            pids = self.at_work(node)
            if pids:
                self.next_at = time.monotonic() + PAUSE_S
                node.signal(signal.SIGKILL, pids[0])
                self.killed += 1
                self.record.say("node", node=node.name, event="worker-killed", text="")
                return

    def faults(self, cluster):
        """New workers take over from the old ones as after a change of their code."""
        def halt(node, _dice):
            node.signal(signal.SIGSTOP, *self.of(node))
            return "the worker of %s is halted" % node.name

        def go_on(node):
            node.signal(signal.SIGCONT, *self.of(node))
            return "the worker of %s resumes" % node.name

        def renew(node, _dice):
            if node.process is not None:
                node.signal(signal.SIGHUP, node.process.pid)
            return "%s gets a new worker" % node.name

        return [NodeFault("worker halted", cluster, halt, go_on), NodeFault("worker replaced", cluster, renew)]
