"""Beside a node of an earlier release, a transaction is refused whole. It works once that node has left, and a rollback
to that release remains possible.

    transaction_old_node.py BUILD OLD_BUILD"""

import os
import subprocess
import sys

from children import wait
from node_launcher import Node
from ports import free_address
from python_nodes import PARTITIONS, connect, refusal
from tables_fixture import DEADLINE_S, Tables, tables
from troupe import Client, FailedPrecondition, Refused, Unimplemented

NEW, OLD = map(os.path.abspath, sys.argv[1:3])
COUNTERS = [f"counter/{i}" for i in range(16)]


def start(t: Tables, name: str, build: str) -> None:
    """Start a node with only the options that release 0.2 has."""
    t.address[name] = free_address()
    t.nodes[name] = Node(
        f"{build}/bin/troupe-node", "--store", t.url, "--kinds", f"{OLD}/lib/counter.so", "--partitions", str(PARTITIONS),
        "--listen", t.address[name], "--gossip-listen", free_address(), "--peer-listen", free_address(),
        name=name, any_ports=False, own_group=True,
    )
    t.nodes[name].wait_ready()


def increment(client: Client, counters: list[str]) -> None:
    with client.transaction() as t:
        for counter in counters:
            t.call(counter, "incr")


def values(client: Client) -> set[str]:
    return {client.call(counter, "read")["value"] for counter in COUNTERS}


def owns_partitions(address: str) -> bool:
    with Client(address, timeout=DEADLINE_S) as client:
        return int(client.call("$node/self", "status").get("partitions_owned", 0)) >= PARTITIONS // 4


def is_refused_whole(address: str, value: str) -> None:
    """Try each counter as the coordinator, so that both nodes get that role."""
    with Client(address, timeout=DEADLINE_S) as client:
        for counters in COUNTERS, *([one, other] for one, other in zip(COUNTERS[1:], COUNTERS)):
            error = refusal(increment, client, counters)
            assert type(error) in (Unimplemented, FailedPrecondition), error
        assert values(client) == {value}


def works(client: Client) -> bool:
    try:
        increment(client, COUNTERS)
    except Refused as error:
        assert type(error) in (Unimplemented, FailedPrecondition), error
        return False
    return True


def main() -> None:
    if not os.path.exists(f"{OLD}/lib/counter.so"):
        print("skipped: run tools/dev/old-release first")
        sys.exit(77)
    with tables(NEW, "postgres") as t:
        start(t, "old", OLD)
        with connect(t) as client:
            for counter in COUNTERS:
                client.call(counter, "incr", durable=True)
        is_refused_whole(t.address["old"], "1")
        subprocess.run([f"{NEW}/bin/troupe-node", "migrate", "--store", t.url], check=True, timeout=DEADLINE_S)
        start(t, "new", NEW)
        wait("the new node owns partitions", lambda: owns_partitions(t.address["new"]))
        for address in t.address.values():
            is_refused_whole(address, "1")
        assert t.stop("old") == 0
        with connect(t) as client:
            wait("a transaction works", lambda: works(client))
            assert values(client) == {"2"}
        start(t, "old", OLD)
        wait("the old node owns partitions", lambda: owns_partitions(t.address["old"]))
        for address in t.address.values():
            is_refused_whole(address, "2")


main()
