"""A cluster under test on machines of its own: a store, nodes, and clients that call them."""
import contextlib
import json
import os
import subprocess
import threading
import time

from clocks import Clock
from machines import Network
from nodes import Node
from workers import Workers

READY_S = 60
KINDS = ["chaos.so", "gigbook.so"]
LOADS = ["counters", "registers", "sends", "watches", "bookings"]
ALL_LOADS = LOADS + ["acks"]


class Clients:
    """troupe-chaos-clients (clients.h tells what it says)."""

    def __init__(self, machine, programs, addresses, record, seed, loads=LOADS, think_ms=40, patience_s=120, form="structs",
                 own=()):
        """form: of requests and replies; "json" is that of kinds.py."""
        self.record, self.violations, self.verdicts, self.served, self.failed, self.calls = record, [], [], {}, 0, 0
        self.replica_calls = 0  # counts only successful calls
        self.machine = machine
        self.process = machine.spawn(
            [os.path.join(programs, "troupe-chaos-clients"), ",".join(addresses), ",".join(loads),
             "%x" % time.time_ns(), str(seed), str(think_ms), str(patience_s * 1000), str(record.epoch_ns), form, *own],
            log="clients", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.log = os.path.join(machine.folder, "clients.log")
        self.thread = threading.Thread(target=self.read, daemon=True)
        self.thread.start()

    def read(self):
        for text in self.process.stdout:
            line = json.loads(text.decode(errors="replace"))  # a long message may end within a character
            if line["what"] == "served":
                self.served[line["id"]] = line["seconds"]
                continue
            if line["what"] == "calls":
                self.failed += line["failed"]
                self.replica_calls += line["replica"]
                self.calls += line["ok"] + line["refused"] + line["failed"]
            if line["what"] == "violation":
                self.violations.append(line)
            if line["what"] == "verdict":
                line["ok"] = not any(v["load"] == line["load"] for v in self.violations)
                self.verdicts.append(line)
            self.record.note(line)

    def order(self, words):
        with contextlib.suppress(BrokenPipeError):  # their end is noticed by who waits for an answer
            self.process.stdin.write((words + "\n").encode())
            self.process.stdin.flush()

    def close(self):
        if self.process.poll() is None:
            self.process.kill()
        self.process.wait()
        self.thread.join()


class Suffering:
    """What a cluster has clients for, wherever it runs."""
    nodes, clients, workers = (), None, None
    own = ()  # an author's plug-in, and the file of calls of it

    def tick(self):
        """What has to be looked after all the time."""

    def wait(self, what, condition, seconds):
        """Whether it has come true in time; what: for the error, or None."""
        deadline = time.monotonic() + seconds
        while not condition():
            if time.monotonic() > deadline:
                if what is None:
                    return False
                raise SystemExit("in %d s it has not come true that %s" % (seconds, what))
            self.tick()
            time.sleep(0.01)
        return True

    def crashes(self):
        """What nodes have said of themselves as they broke."""
        return [line for node in self.nodes for line in node.broken]


class Cluster(Suffering):
    def __init__(self, folder, programs, kinds, store_class, record, dice, nodes=3, options=(), clocks=False, workers=False):
        """programs, kinds: the folders of both. workers: the kinds are those in Python."""
        self.record, self.nodes, self.clients = record, [], None
        self.network = Network(folder, programs, dice.randrange(1 << 30))
        self.programs, self.dice = programs, dice
        self.kinds = [os.path.join(kinds, name) for name in KINDS if not workers]
        self.workers = Workers(folder, programs, record, dice.randrange(1 << 30)) if workers else None
        with open(os.path.join(programs, "troupe-node"), "rb") as file:
            self.is_sanitized = b"__asan_init" in file.read()
        self.store = store_class(self.network, folder, dice)
        self.size, self.options, self.clocks = nodes, list(options), clocks

    def missing(self):
        """Why it cannot be started here; "": it can."""
        return self.store.missing() or (self.workers.missing() if self.workers else "")

    def start(self, loads=LOADS, seed=1, **options):
        self.store.start()
        self.kinds += self.own[:1]
        for number in range(1, self.size + 1):
            machine = self.network.add("n%d" % number)
            node = Node(machine.name, machine, self.programs, self.kinds, self.store.url(), self.options, self.record)
            if self.workers:
                node.options += self.workers.options()
                node.env.update(self.workers.environment())
            if self.clocks:
                node.clock = Clock(machine)
                node.env.update(node.clock.environment())
            self.nodes.append(node)
            node.start()
        self.wait("the nodes are ready", lambda: all(n.is_ready() for n in self.nodes), READY_S)
        self.clients = Clients(self.network.add("clients"), self.programs, [n.address() for n in self.nodes], self.record, seed,
                               loads, form="json" if self.workers else "structs", own=self.own, **options)

    def tick(self):
        for node in self.nodes:
            node.look_after()
        if self.workers and self.clients:
            self.workers.tick(self.nodes)

    def troupe(self, nodes: list, *words: str) -> subprocess.CompletedProcess:
        """Runs the CLI on the clients' machine, against the first of the nodes that replies."""
        return self.clients.machine.run([os.path.join(self.programs, "troupe"), *words,
                                         "--node", ",".join(node.address() for node in nodes)])

    def log_files(self):
        return [node.log for node in self.nodes] + self.store.log_files()

    def stop(self):
        if self.clients is not None:
            self.clients.close()
        for node in self.nodes:
            node.stop()
        self.store.stop()
        self.network.close()
