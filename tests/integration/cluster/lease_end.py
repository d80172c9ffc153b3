#!/usr/bin/env python3
"""Three real nodes on PostgreSQL: a restart during an outage, a node that loses the database, and a paused node."""

import os
import re
import signal
import sys
import time
import urllib.error
import urllib.request

from children import wait
from ports import free_address
from tables_fixture import Tables, expect, read, tables, write

WEB = {name: free_address() for name in ("n1", "n2", "n3")}
SDK = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "sdk", "python", "src")
WORKER = """
import os, time
from troupe import Entity

while os.path.exists("slow-start"):
    time.sleep(0.1)

class Item(Entity):
    n: int = 0

    def add(self) -> None:
        self.n += 1
"""


def process(name: str) -> int:
    """Returns the pid of the node's latest run."""
    return int(re.findall(r"starting.*\bpid\W+(\d+)", read(f"{name}.log"))[-1])


def metric(name: str, key: str) -> float:
    with urllib.request.urlopen(f"http://{WEB[name]}/metrics") as answer:
        return float(re.findall(rf"^{key} (\S+)", answer.read().decode(), re.MULTILINE)[0])


def wait_balanced(t: Tables) -> None:
    wait("each node has its share", lambda: all(metric(name, "troupe_partitions_owned") > 1200 for name in WEB))
    wait("the ring is settled", lambda: re.search(r'"settled": ?true', t.troupe("ring", "--json", codes=(0, 1))))


def change_counter_of(t: Tables, name: str, prefix: str) -> str:
    """Returns a new counter with an unsaved change on that node."""
    for i in range(200):
        entity = f"counter/{prefix}{i}"
        before = metric(name, "troupe_entities_dirty")
        t.troupe("call", entity, "incr")
        if metric(name, "troupe_entities_dirty") > before:
            return entity
    raise AssertionError(f"{name} owns no counter")


def keep_calling(t: Tables, entity: str, seconds: float) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        t.troupe("call", entity, "incr")
        time.sleep(0.5)


def restart_during_outage(t: Tables) -> None:
    entity = change_counter_of(t, "n1", "a")
    t.server.stop()
    write("slow-start", "")
    os.kill(process("n3"), signal.SIGKILL)
    keep_calling(t, entity, 8)  # the worker takes longer than a lease to start
    os.remove("slow-start")
    keep_calling(t, entity, 15)  # three leases, and longer than store-wait
    expect("the restarted node waits for the database", "store-wait expired" not in read("n3.log"))
    t.server.start()


def lose_database(t: Tables) -> None:
    entity = change_counter_of(t, "n2", "b")
    t.sql("ALTER ROLE n2 NOLOGIN; SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'n2'")
    url = f"http://{WEB['n2']}/v1/call/{entity}/incr_durable?timeout_ms=30000"
    began = time.monotonic()
    try:
        urllib.request.urlopen(urllib.request.Request(url, b"{}", {"Content-Type": "application/json", "Idempotency-Key": "k"}))
        raise AssertionError("a durable call succeeded without the database")
    except urllib.error.HTTPError as error:
        text = error.read().decode()
        print(f"{error.code} after {time.monotonic() - began:.1f} s: {text}")
        expect("the end of the lease answers the call", "has lost its lease" in text)
        expect("the answer invites a retry", error.code == 503 and error.headers["Retry-After"] == "1")
    t.sql("ALTER ROLE n2 LOGIN")
    t.troupe("call", entity, "incr_durable", "--timeout", "60s")


def pause(t: Tables) -> None:
    entity = change_counter_of(t, "n3", "c")
    os.kill(process("n3"), signal.SIGSTOP)
    wait("the others take over", lambda: sum(metric(name, "troupe_partitions_owned") for name in ("n1", "n2")) == 4096)
    os.kill(process("n3"), signal.SIGCONT)
    wait("the log names the entity", lambda: re.search(f"discarded unsaved.*{entity}", read("n3.log")))
    expect("the metric counts it", metric("n3", "troupe_changes_lost_total") >= 1)
    wait("the status shows it", lambda: "may be LOST" in t.troupe("status", codes=(0, 1, 2)))


with tables(sys.argv[1], "postgres") as cluster:
    write("item.py", WORKER)
    os.environ["PYTHONPATH"] = SDK
    for node, web in WEB.items():
        cluster.sql(f"CREATE ROLE {node} SUPERUSER LOGIN")
        options = ["--store", cluster.url_of(node), "--lease-ttl", "5s", "--store-wait", "10s", "--http-listen", web]
        cluster.node(node, *options, "--worker", f"{sys.executable} -m troupe item.py", "--worker-copies", "1", kinds="counter.so")
    for scenario in (restart_during_outage, lose_database, pause):
        wait_balanced(cluster)
        scenario(cluster)
