"""The programs that scenario.py runs: nodes, the login server, and clients that call or watch."""
import collections
import json
import os
import random
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
PYTHON = os.path.normpath(os.path.join(HERE, "..", "..", "sdk", "python"))
LOGIN = os.path.join(PYTHON, "examples", "login")
START_S = 60     # to be patient for on a slow machine
STOP_S = 90


class Broken(Exception):
    """Something was not as promised."""


def first_lent_port():
    """From here on the system lends ports to connections that go out."""
    try:
        with open("/proc/sys/net/ipv4/ip_local_port_range", encoding="ascii") as limits:
            return int(limits.read().split()[0])
    except (OSError, ValueError):
        return 32768


def free_port(taken):
    """Of those that no outgoing connection is given: a node that is down finds its own again."""
    last = first_lent_port() - 1
    if last < 2048:  # nothing to choose from
        return bind_to(0)
    for _ in range(1000):
        port = random.randint(max(1024, last - 20000), last)
        if port not in taken and bind_to(port):
            return port
    raise Broken("no free port between %d and %d on 127.0.0.1" % (last - 20000, last))


def bind_to(port):
    """The port when it is free, else None; 0 takes any."""
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return None
        return probe.getsockname()[1]


def prepare(build, data, login_port):
    """Makes keys, tokens, the ACL and the pages in `data`. Programs that are started afterwards
    find Troupe there, and call as the operator."""
    os.environ.update(PATH=os.path.join(build, "bin") + os.pathsep + os.environ.get("PATH", os.defpath),
                      PYTHONPATH=os.path.join(PYTHON, "src"), PYTHONDONTWRITEBYTECODE="1")
    shutil.copytree(os.path.join(HERE, "web", "dist"), os.path.join(data, "web"))
    with open(os.path.join(data, "web", "login.txt"), "w", encoding="ascii") as file:
        print(login_port, file=file)
    with open(shutil.copy(os.path.join(HERE, "acl"), data), "a", encoding="utf-8") as file:
        print("\n# The dashboard is for all to look at.\nbind observe @anybody", file=file)
    for words in ("key", "create --acl acl --role login --for login.server",
                  "create --acl acl --role operate --for quickstart.operator"):
        done = subprocess.run(["troupe", "token", *words.split()], cwd=data, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Broken("troupe token %s: %s" % (words, done.stderr))
    os.environ["TROUPE_TOKEN_FILE"] = os.path.join(data, "quickstart.operator.token")


class Login:
    """The login server of the Python package's examples, for the pages of these nodes."""

    def __init__(self, port, nodes, data):
        self.url = "http://127.0.0.1:%d/account/" % port
        self.log = os.path.join(data, "login.log")
        origins = [node.url.replace("127.0.0.1", host) for node in nodes for host in ("127.0.0.1", "localhost")]
        env = dict(os.environ, TROUPE_NODE=",".join(node.address for node in nodes),
                   TROUPE_TOKEN_FILE="login.server.token")
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [sys.executable, os.path.join(LOGIN, "login.py"), "--port", str(port), "--origin", *origins],
                cwd=data, env=env, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def close(self):
        self.process.kill()
        self.process.wait()


class Node:
    """A troupe-node, started and stopped by its process id, which is that of its guardian."""

    def __init__(self, name, port, http_port, build, data, store, cluster):
        self.name = name
        self.url = "http://127.0.0.1:%d" % http_port
        self.binary = os.path.join(build, "bin", "troupe-node")
        self.kinds = ",".join(os.path.join(build, "lib", name) for name in ("gigbook.so", "mistake.so"))
        self.log = os.path.join(data, name + ".log")
        self.ready = os.path.join(data, name + ".ready")
        self.store, self.cluster, self.data = store, cluster, data
        self.address = "127.0.0.1:%d" % port
        self.process = None

    def start(self):
        self.forget_ready()
        with open(self.log, "ab") as log:
            # A session of its own: Ctrl-C is for this script, which then stops the node.
            self.process = subprocess.Popen(
                [self.binary, "--kinds", self.kinds, "--store", self.store, "--name", self.name,
                 "--cluster", self.cluster, "--listen", self.address,
                 "--peer-listen", "127.0.0.1:0", "--gossip-listen", "127.0.0.1:0",
                 "--http-listen", self.url[len("http://"):], "--web", os.path.join(self.data, "web"),
                 "--worker", shlex.join([sys.executable, "-m", "troupe", os.path.join(LOGIN, "accounts.py")]),
                 "--acl", os.path.join(self.data, "acl"), "--jwt-keys", os.path.join(self.data, "jwks.json"),
                 "--jwt-issuer", "troupe", "--jwt-audience", "troupe",
                 "--ready-file", self.ready],
                env={name: value for name, value in os.environ.items() if name != "TROUPE_TOKEN_FILE"},
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def forget_ready(self):
        if os.path.exists(self.ready):
            os.unlink(self.ready)

    def wait_ready(self):
        began = time.monotonic()
        while not os.path.exists(self.ready):
            if self.process.poll() is not None:
                raise Broken("troupe-node exited with code %d during startup:\n%s"
                             % (self.process.returncode, self.log_tail()))
            if time.monotonic() - began > START_S:
                raise Broken("troupe-node was not ready within %d s:\n%s"
                             % (START_S, self.log_tail()))
            time.sleep(0.01)
        return time.monotonic() - began

    def proper(self):
        """The process that the guardian guards."""
        path = "/proc/%d/task/%d/children" % (self.process.pid, self.process.pid)
        with open(path, encoding="ascii") as children:
            return int(children.read().split()[0])

    def crash(self):
        """kill -9 of the node proper; the guardian sees to the rest."""
        pid = self.proper()
        self.forget_ready()
        os.kill(pid, signal.SIGKILL)
        return pid

    def kill(self):
        """kill -9 of the guardian, and the node goes with it."""
        self.process.kill()
        self.process.wait()

    def stop(self):
        """SIGTERM: it persists everything and exits with 0."""
        if self.process is None or self.process.poll() is not None:
            return
        self.process.terminate()
        try:
            code = self.process.wait(STOP_S)
        except subprocess.TimeoutExpired:
            self.kill()
            raise Broken("troupe-node did not stop within %d s:\n%s" % (STOP_S, self.log_tail()))
        if code != 0:
            raise Broken("troupe-node exited with code %d:\n%s" % (code, self.log_tail()))

    def log_tail(self):
        with open(self.log, encoding="utf-8", errors="replace") as log:
            return "".join("    " + line for line in log.readlines()[-15:])


class Load:
    """A `troupe load` under way."""

    def __init__(self, build, addresses, lines, data, name, options=()):
        calls = os.path.join(data, name + ".calls")
        self.replies_path = os.path.join(data, name + ".replies")
        with open(calls, "w", encoding="utf-8") as file:
            file.writelines(line + "\n" for line in lines)
        open(self.replies_path, "w", encoding="utf-8").close()
        self.output = tempfile.TemporaryFile("w+", encoding="utf-8")
        self.process = subprocess.Popen(
            [os.path.join(build, "bin", "troupe"), "load", calls, "--node", addresses,
             "--replies", self.replies_path, *options],
            stdin=subprocess.DEVNULL, stdout=self.output, stderr=self.output,
            start_new_session=True)
        self.began = time.monotonic()
        self.at = 0

    def new_replies(self):
        """The replies that have come since the last time."""
        with open(self.replies_path, encoding="utf-8") as file:
            file.seek(self.at)
            text = file.read()
        whole = text[:text.rfind("\n") + 1]
        self.at += len(whole.encode())
        return [json.loads(line) for line in whole.splitlines()]

    def wait(self):
        self.process.wait()
        self.seconds = time.monotonic() - self.began

    def said(self):
        self.output.seek(0)
        return self.output.read()

    def close(self):
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()
        self.output.close()


class Watch:
    """A `troupe watch` of some venues. What it shows is kept as it comes."""

    def __init__(self, build, addresses, venues, data):
        self.path = os.path.join(data, "watch.lines")
        with open(self.path, "w", encoding="utf-8") as output:
            self.process = subprocess.Popen(
                [os.path.join(build, "bin", "troupe"), "watch", "--node", addresses,
                 *("venue:" + venue for venue in venues)],
                stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True)

    def seen(self):
        """For each venue the references of its bookings, in the order in which they were seen, and how many of
        them were not seen as events: when the node of a venue has died, its calendar comes instead."""
        bookings, shown = collections.defaultdict(list), 0
        with open(self.path, encoding="utf-8") as lines:
            news = [json.loads(text) for text in lines if text.endswith("}\n") and text.startswith("{")]
        for told in news:
            seen = bookings[told["topic"][len("venue:"):]]
            if told.get("event", {}).get("news") == "BOOKED":
                seen.append(told["event"]["reference"])
            there = [slot["booking"] for slot in (told.get("now") or {}).get("slots", [])
                     if "booking" in slot]
            there.sort(key=lambda booking: int(booking["booked_at_ms"]))
            missed = [booking["reference"] for booking in there if booking["reference"] not in seen]
            seen += missed
            shown += len(missed)
        return bookings, shown

    def said(self):
        with open(self.path, encoding="utf-8") as lines:
            return lines.read()

    def close(self):
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()
