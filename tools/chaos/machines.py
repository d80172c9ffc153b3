"""Machines for a cluster under test: network namespaces of this machine, joined by troupe-chaos-net, which can cut, delay
and lose what one sends to another. Only root can make them."""
import os
import pwd
import signal
import subprocess
import time

DEVICE = "eth0"


def missing():
    """Why there can be no machines here; "": they can be had."""
    if os.geteuid() != 0:
        return "only root can make network namespaces"
    if not os.path.exists("/dev/net/tun"):
        return "there is no /dev/net/tun"
    return ""


def ip(*words):
    subprocess.run(["ip", *words], check=True, stdin=subprocess.DEVNULL)


class Machine:
    """name, address, and a folder of its own."""

    def __init__(self, number, name, address, namespace, folder):
        self.number, self.name, self.address, self.namespace, self.folder = number, name, address, namespace, folder
        self.spawned = []
        os.makedirs(folder)

    def words(self, argv, user=None):
        """The command that runs argv in here; it dies with the runner, and has the process id that Popen tells."""
        change = []
        if user is not None:
            found = pwd.getpwnam(user)
            change = ["--reuid=%d" % found.pw_uid, "--regid=%d" % found.pw_gid, "--init-groups"]
        return ["nsenter", "--net=/run/netns/" + self.namespace, "--", "setpriv", *change, "--pdeathsig", "KILL", "--", *argv]

    def spawn(self, argv, log="log", user=None, env=None, cwd=None, **options):
        """Starts a program; what it writes is added to the machine's file LOG.log, unless options say otherwise."""
        with open(os.path.join(self.folder, log + ".log"), "ab") as out:
            options = {"stdin": subprocess.DEVNULL, "stdout": out, "stderr": out, **options}
            self.spawned.append(subprocess.Popen(self.words(argv, user), cwd=cwd or self.folder,
                                                 env=dict(os.environ, **(env or {})), start_new_session=True, **options))
        return self.spawned[-1]

    def run(self, argv, user=None, env=None, timeout=60, **options):
        """Runs a program to its end; output and errors are in .stdout."""
        return subprocess.run(self.words(argv, user), cwd=self.folder, env=dict(os.environ, **(env or {})), timeout=timeout,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              check=False, **options)

    def processes(self):
        """All that run in here. One that was just spawned may not have entered the namespace yet, and counts too: a fault
        that missed it would wait for its end for ever."""
        done = subprocess.run(["ip", "netns", "pids", self.namespace], stdout=subprocess.PIPE, text=True, check=False)
        self.spawned = [process for process in self.spawned if process.poll() is None]
        return sorted({int(pid) for pid in done.stdout.split()} | {process.pid for process in self.spawned})

    def close(self):
        deadline = time.monotonic() + 20
        while self.processes() and time.monotonic() < deadline:
            for pid in self.processes():
                try:
                    os.kill(pid, signal.SIGKILL)
                except ProcessLookupError:
                    pass
            time.sleep(0.02)
        subprocess.run(["ip", "netns", "delete", self.namespace], check=False)


class Here(Machine):
    """This machine as it is: for clients of a cluster that runs elsewhere."""

    def __init__(self, folder):
        super().__init__(0, "here", "127.0.0.1", None, folder)

    def words(self, argv, user=None):
        return argv

    def processes(self):
        return []

    def close(self):
        pass


class Network:
    numbers = 0

    def __init__(self, folder, programs, seed=1):
        Network.numbers += 1
        self.folder, self.machines, self.wires, self.cuts = folder, {}, {}, {}
        self.prefix = "troupe-%d-%d-" % (os.getpid(), Network.numbers)
        self.switch = subprocess.Popen([os.path.join(programs, "troupe-chaos-net"), str(seed)], stdin=subprocess.PIPE,
                                       stdout=subprocess.PIPE, text=True, bufsize=1, start_new_session=True)

    def order(self, *words):
        self.switch.stdin.write(" ".join(str(w) for w in words) + "\n")
        answer = self.switch.stdout.readline().strip()
        if answer != "ok":
            raise SystemExit("the network has no '%s': %s" % (" ".join(str(w) for w in words), answer or "it has ended"))

    def add(self, name):
        number = len(self.machines) + 1
        namespace = self.prefix + str(number)
        ip("netns", "add", namespace)
        machine = self.machines[name] = Machine(number, name, "10.88.0.%d" % number, namespace,
                                                os.path.join(self.folder, name))
        self.order("add", namespace, DEVICE)
        ip("-n", namespace, "link", "set", "lo", "up")
        ip("-n", namespace, "address", "add", machine.address + "/24", "dev", DEVICE)
        ip("-n", namespace, "link", "set", DEVICE, "mtu", "32000", "up")
        return machine

    def pairs(self, a, b):
        """By numbers; "*" is every machine."""
        ones = [m.number for m in self.machines.values() if a in ("*", m.name)]
        others = [m.number for m in self.machines.values() if b in ("*", m.name)]
        return [(one, other) for one in ones for other in others if one != other]

    def change_one(self, pair, **what):
        wire = self.wires.setdefault(pair, {"cut": 0, "delay": 0, "jitter": 0, "loss": 0, "reorder": 0})
        wire.update(what)
        self.order("wire", *pair, wire["cut"], wire["delay"], wire["jitter"], wire["loss"], wire["reorder"])

    def cut(self, a, b):
        """What a sends to b is lost from now on, until it has been healed as often as it was cut."""
        self.count(a, b, 1)

    def heal(self, a, b):
        self.count(a, b, -1)

    def count(self, a, b, by):
        for pair in self.pairs(a, b):
            self.cuts[pair] = self.cuts.get(pair, 0) + by
            self.change_one(pair, cut=int(self.cuts[pair] > 0))

    def shape(self, a, b, delay_ms=0, jitter_ms=0, loss=0.0, reorder=0.0):
        """What a sends to b is late by so much, and so many of one are lost, or overtake others."""
        for pair in self.pairs(a, b):
            self.change_one(pair, delay=int(delay_ms * 1000), jitter=int(jitter_ms * 1000), loss=int(loss * 1e6),
                            reorder=int(reorder * 1e6))

    def close(self):
        for machine in self.machines.values():
            machine.close()
        self.switch.stdin.close()
        self.switch.wait()
