#!/usr/bin/env python3
"""Nodes that come and go under a balancer and its probes, and whose certificates end or are revoked.

    joins_and_leaves.py SOURCE BUILD
"""
import contextlib
import os
import signal
import sqlite3
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request

BUILD = os.path.abspath(sys.argv[2])
from children import wait  # noqa: E402
from node_launcher import Node  # noqa: E402
from ports import free_address  # noqa: E402
from installed_tree import DEADLINE_S, fail  # noqa: E402

TROUPE = os.path.join(BUILD, "bin", "troupe")


def get(address, path, body=None):
    """Returns the status and the text; 0 if nobody listens."""
    asked = urllib.request.Request("http://%s%s" % (address, path), body, {"Content-Type": "application/json"})
    try:
        with urllib.request.urlopen(asked, timeout=DEADLINE_S) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except OSError:
        return 0, ""


class ProbedNode(Node):
    def __init__(self, stack, work, name, *options):
        self.probes = free_address()
        stem = "%s-%s" % (name, self.probes)  # two nodes may have the same name
        super().__init__(os.path.join(BUILD, "bin", "troupe-node"), "--kinds", "counter.so", "--probe-listen", self.probes,
                         "--lease-ttl", "30s", *options, name=name, folder=work, log=stem + ".log", ready=stem + ".ready")
        stack.enter_context(self)

    def metric(self, name):
        lines = get(self.probes, "/metrics")[1].splitlines()
        return next((float(line.split()[-1]) for line in lines if line.startswith((name + " ", name + "{"))), None)

    def owned(self):
        return self.metric("troupe_partitions_owned")

    def wait_for_end(self):
        if self.wait(DEADLINE_S) != 0:
            fail("the node ended with %d" % self.returncode)


def wait_together(*nodes):
    wait("the nodes share the partitions", lambda: all(0 < (node.owned() or 0) < 4096 for node in nodes))


def a_node_serves_on_after_sigterm(stack, work):
    http = free_address()
    one = ProbedNode(stack, work, "n1", "--http-listen", http, "--stop-linger", "1h")
    one.wait_ready()
    two = ProbedNode(stack, work, "n2", "--stop-linger", "1h")
    wait_together(one, two)
    wait("ready", lambda: get(one.probes, "/readyz")[0] == 200)
    one.send_signal(signal.SIGTERM)
    wait("not ready", lambda: get(one.probes, "/readyz")[0] == 503)
    end = time.monotonic() + 3  # some looks whether the time is over
    while time.monotonic() < end:
        status, text = get(http, "/v1/call/counter/%d/incr?timeout_ms=%d" % (time.monotonic_ns(), DEADLINE_S * 1000), b"{}")
        if status != 200 or get(one.probes, "/readyz")[0] != 503:
            fail("a call after SIGTERM: %d %s" % (status, text))
    one.send_signal(signal.SIGINT)
    one.wait_for_end()

    # The time has an end; and a node does not wait at all if nobody asks whether it is ready.
    three = ProbedNode(stack, work, "n3", "--stop-linger", "1s")
    wait_together(two, three)
    wait("ready", lambda: get(three.probes, "/readyz")[0] == 200)
    four = ProbedNode(stack, work, "n4")
    wait_together(two, three, four)
    for node in three, two:
        node.send_signal(signal.SIGTERM)
        node.wait_for_end()


def who_waits_for_its_name_has_started(stack, work):
    one = ProbedNode(stack, work, "n1", "--guardian", "off")
    one.wait_ready()
    # A run that renews would have the second one give up. It is halted while it cannot have the store's lock.
    with contextlib.closing(sqlite3.connect(os.path.join(work, "troupe.db"), timeout=DEADLINE_S)) as store:
        store.execute("BEGIN IMMEDIATE")
        one.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, one.pid, os.WSTOPPED)
    two = ProbedNode(stack, work, "n1")
    wait("started", lambda: get(two.probes, "/startupz")[0] == 200)
    if get(two.probes, "/livez")[0] != 200 or get(two.probes, "/readyz")[0] != 503:
        fail("a node that waits for its name is alive, and not ready")


def troupe(work, *words):
    return subprocess.run([TROUPE, *words], cwd=work, capture_output=True, text=True)


def certify(work, *names):
    for words in [("ca",), ("client", "ann"), ("client", "bob")] + [("node", name) for name in names]:
        if troupe(work, "cert", *words).returncode != 0:
            fail("troupe cert %s" % (words,))


def tls(name):
    return "--tls-ca", "ca.pem", "--tls-cert", name + ".pem", "--tls-key", name + ".key"


def the_first_revocation_needs_no_restart(stack, work):
    certify(work, "n1")
    node = ProbedNode(stack, work, "n1", *tls("n1"))

    def may_call(user):
        return troupe(work, "call", "counter/1", "incr", "--node", node.wait_ready(), *tls(user)).returncode == 0

    wait("bob calls", lambda: may_call("bob"))
    troupe(work, "cert", "revoke", "bob")
    node.send_signal(signal.SIGHUP)
    wait("bob is refused", lambda: not may_call("bob"))
    wait("ann calls", lambda: may_call("ann"))


def renew(work, name, seconds):
    """Gives the node a certificate that ends so soon."""
    for end in ".pem", ".key":
        os.remove(os.path.join(work, name + end))
    env = dict(os.environ, ASAN_OPTIONS="verify_asan_link_order=0:detect_leaks=0")
    subprocess.run(["faketime", "-f", "%+ds" % (seconds - 86400), TROUPE, "cert", "node", name, "--days", "1"],
                   cwd=work, env=env, check=True, stdout=subprocess.DEVNULL)


def who_expires_gives_its_partitions_away(stack, work):
    certify(work, "n1", "n2")
    one = ProbedNode(stack, work, "n1", *tls("n1"))
    one.wait_ready()
    two = ProbedNode(stack, work, "n2", *tls("n2"))
    wait_together(one, two)
    seconds = 3
    while "reloaded certificates" not in two.read_log():  # on a busy machine it may be over before it is read
        refusals = two.read_log().count("cannot reload")
        renew(work, "n2", seconds)
        two.send_signal(signal.SIGHUP)
        wait("n2 reads", lambda: "reloaded certificates" in two.read_log() or two.read_log().count("cannot reload") > refusals)
        seconds *= 2
    wait("n1 has all partitions", lambda: one.owned() == 4096)
    wait("n2 tells of it", lambda: 0 < two.metric("troupe_certificate_end_timestamp_seconds") <= time.time())
    wait("n2 is not ready", lambda: get(two.probes, "/readyz")[0] == 503)
    renew(work, "n2", 86400)
    two.send_signal(signal.SIGHUP)
    wait_together(one, two)
    wait("n2 is ready", lambda: get(two.probes, "/readyz")[0] == 200)


def main():
    for scenario in (a_node_serves_on_after_sigterm, who_waits_for_its_name_has_started, the_first_revocation_needs_no_restart,
                  who_expires_gives_its_partitions_away):
        print(scenario.__name__, flush=True)
        with tempfile.TemporaryDirectory() as work, contextlib.ExitStack() as stack:
            scenario(stack, work)


main()
