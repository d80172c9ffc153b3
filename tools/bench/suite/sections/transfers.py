"""Transfers between accounts in TypeScript, on one node and on two, over HTTP."""

import json
import random
from collections.abc import Iterator
from functools import cache

import servers
from database import Database
from http_load import Call, Group, HttpSystem, increments, writes
from results import Sample, expect
from sandbox import Sandbox, wait_until
from turns import turns

from sections.peers import PG

CENTS = 1_000_000
NODES = {"one node": 1, "two nodes": 2}
DURABLE = "Durable call"
ROWS = [(64, PG), (1, PG), (1, DURABLE)]  # the callers and the baseline


def is_balanced(nodes: list[HttpSystem]) -> bool:
    return all(
        int(status["members_live"]) == len(nodes)
        and status["partitions_owned"] == status["partitions_proposed"]
        for status in (node.call("$node/self/status") for node in nodes)
    )


def start_cluster(box: Sandbox, name: str) -> HttpSystem:
    url, worker = Database(box).url, servers.typescript_worker(box)
    nodes = [
        HttpSystem(name, box, servers.Node(box, url, worker, f"--name=n{i}").port)
        for i in range(NODES[name])
    ]
    wait_until("the nodes share the partitions", lambda: is_balanced(nodes))
    return nodes[0]


def typescript(box: Sandbox) -> Iterator[Sample]:
    n = box.options.size(1000, 100)
    accounts, counters = Group("account/a", n), Group("counter/c", n)
    banks: list[HttpSystem] = []

    def transfer() -> Call:
        payer = random.randrange(n)
        payee = (payer + random.randrange(1, n)) % n
        return Call(f"account/a{payer}/transfer", f'{{"to":"a{payee}","cents":1}}')

    @cache
    def bank(name: str) -> HttpSystem:
        if name == PG:
            system = HttpSystem(name, box, servers.node_pg(box, Database(box).url))
        else:
            system = start_cluster(box, name)
        system.create(counters)
        system.send(accounts.each("open", json.dumps({"cents": CENTS})))
        system.measure(writes(accounts, transfer, 64), box.options.seconds)  # warms up
        banks.append(system)
        return system

    for callers, baseline in ROWS:
        for cluster in NODES:
            title = (
                f"TypeScript, {'serial' if callers == 1 else 'concurrent'}, {cluster}"
            )
            if not box.options.wants(title):
                continue
            ours, load = bank(cluster), writes(accounts, transfer, callers)
            if baseline == PG:
                theirs = bank(PG).side(load)
            else:
                theirs = ours.side(increments(counters, callers))
            yield from turns(box, title, load.unit, ours.side(load), baseline, theirs)
    for system in banks:
        system.check_sums()
        money = system.total(accounts.each("balance"))
        expect(f"{system.name}: the accounts' cents", money, CENTS * n)
