#!/usr/bin/env python3
"""Whether the clients of troupe-chaos find what is wrong: kinds with a fault in them, a store that keeps nothing, and
nodes without a trail.

    test_planted.py TOOLS_CHAOS PROGRAMS KINDS PLANTED.so
"""
import os
import random
import re
import sys
import tempfile

sys.path.insert(0, sys.argv[1])

import kills  # noqa: E402
import machines  # noqa: E402
import stores  # noqa: E402
from cluster import Cluster  # noqa: E402
from play import Play  # noqa: E402
from record import Record  # noqa: E402

PROGRAMS, KINDS, PLANTED = sys.argv[2:5]
FOUND_S = 90
# Mistakes that are planted, whether the kinds are in Python, and which loads must find them.
ALL = [
    ("twice", False, {"counters", "registers", "sends"}),
    ("stale", False, {"registers"}),
    ("gap", False, {"watches"}),
    ("forgets", False, {"counters", "registers", "sends", "watches", "bookings"}),
    ("forgets", True, {"counters", "registers", "sends", "watches", "bookings"}),
]
# Cases for the judge of losses: the mistake in the kinds, settings of two nodes, the kill, and the verdict.
LOSSES = [
    ("", ["--trail-max", "0"], "process killed", r"acknowledged at memory, .* has not died since, but the process of n\d$"),
    ("short", [], "machine killed, and back at once", r"acknowledged at durable, .*: nothing excuses that"),
]


class Memory:
    """Whatever is durable is forgotten when the node dies."""
    name, machines = "memory", []

    def __init__(self, _network, _folder, _dice):
        pass

    def start(self):
        pass

    def url(self):
        return "memory:"

    def log_files(self):
        return []

    def stop(self):
        pass


def find(planted, in_python, loads, folder):
    os.mkdir(folder)
    record = Record(os.path.join(folder, "record.jsonl"))
    cluster = Cluster(folder, PROGRAMS, KINDS, Memory, record, random.Random(1), nodes=1, workers=in_python)
    cluster.kinds[:1] = [] if in_python else [PLANTED]
    os.environ["PLANTED"] = planted
    try:
        cluster.start(sorted(loads), patience_s=8)
        clients = cluster.clients
        found = lambda: {v["load"] for v in clients.violations}
        if planted == "forgets":
            cluster.wait("clients are at work", lambda: clients.calls > 2000, FOUND_S)
            cluster.nodes[0].kill()
            cluster.wait(None, lambda: {"counters", "registers", "watches"} <= found(), FOUND_S)
            clients.order("rest")
        if not cluster.wait(None, lambda: found() == loads, FOUND_S):
            sys.exit("%s: found by %s only, and not by %s" % (planted, sorted(found()), sorted(loads - found())))
        for load in sorted(loads):
            print("%s: %s" % (planted, next(v["text"] for v in clients.violations if v["load"] == load)), flush=True)
    finally:
        cluster.stop()
        record.close()


def find_loss(planted, options, kill, verdict, folder):
    os.mkdir(folder)
    record, dice = Record(os.path.join(folder, "record.jsonl")), random.Random(1)
    cluster = Cluster(folder, PROGRAMS, KINDS, stores.Sqlite, record, dice, nodes=2, options=options)
    cluster.kinds[0] = PLANTED
    os.environ["PLANTED"] = planted
    play = Play(cluster, record, dice, lambda _text: None)
    try:
        cluster.start(["acks"])
        clients = cluster.clients
        cluster.wait("calls at replica succeed", lambda: clients.replica_calls > 100, FOUND_S)
        fault = next(f for f in kills.kill_faults(cluster, 5) if f.name == kill)
        play.begin(fault)
        play.end(fault)
        found = lambda: [v["text"] for v in clients.violations if re.search(verdict, v["text"])]
        if not cluster.wait(None, lambda: play.is_broken() and found(), FOUND_S):
            sys.exit("%s %s: expected '%s', got %s" % (planted, options, verdict, clients.violations))
        print("%s: %s" % (planted or " ".join(options), found()[0]), flush=True)
    finally:
        cluster.stop()
        record.close()


def main():
    if machines.missing():
        print("skipped: " + machines.missing())
        sys.exit(77)
    with tempfile.TemporaryDirectory() as folder:
        for number, case in enumerate(ALL):
            find(*case, os.path.join(folder, str(number)))
        for number, case in enumerate(LOSSES):
            find_loss(*case, os.path.join(folder, "loss-%d" % number))


main()
