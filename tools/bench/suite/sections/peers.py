"""Pairs each peer with the closest setup of Troupe."""

import json
import random
from collections.abc import Iterator
from dataclasses import dataclass

import install
import servers
from database import Database
from http_load import Call, Group, HttpSystem, Workload, increments, writes
from results import RATE, Sample
from rpc_load import RPC_WORKLOADS, Redis, TroupeRpc
from sandbox import Sandbox
from turns import turns

PG = "Node.js + pg"
ITEM_BYTES, ITEMS_PER_FILL = 100, 500
# Each object is a database that is slow to create and keeps three files open.
WORKERD_OBJECTS = 1000


@dataclass(frozen=True)
class Data:
    """Counters, or one entity with items of which each call replaces one."""

    title: str
    group: Group
    items: int = 0

    def create(self, system: HttpSystem) -> None:
        for first in range(0, self.items, ITEMS_PER_FILL):
            items = [new_item() for _ in range(ITEMS_PER_FILL)]
            fill = json.dumps({"first": first, "items": items})
            system.send(self.group.each("fill", fill))
        if not self.items:
            system.create(self.group)

    def change(self) -> Call:
        at = random.randrange(self.items)
        return self.group.any("add", f'{{"at":{at},"text":"{new_item()}"}}')

    def workload(self, callers: int) -> Workload:
        if self.items:
            return writes(self.group, self.change, callers)
        return increments(self.group, callers)


def new_item() -> str:
    return random.randbytes(ITEM_BYTES // 2).hex()


def chosen_rows(box: Sandbox, counters: int) -> dict[str, tuple[Data, int]]:
    """Return the data and the number of callers, by title."""
    counters = box.options.size(counters, 50)
    medium, large = 100_000 // ITEM_BYTES, 1_000_000 // ITEM_BYTES
    rows = [
        (Data(f"{counters:,} counters", Group("counter/c", counters)), (64, 1)),
        (Data("100 KB state", Group("big/k"), medium), (64, 1)),
        (Data("1 MB state", Group("big/m"), large), (1,)),
        (Data("100 KB table", Group("keyed/tk"), medium), (64,)),
        (Data("1 MB table", Group("keyed/tm"), large), (64, 1)),
    ]
    titled = {
        f"{data.title}, {'serial' if n == 1 else 'concurrent'}": (data, n)
        for data, callers in rows
        for n in callers
    }
    return {title: row for title, row in titled.items() if box.options.wants(title)}


def compare(
    ours: HttpSystem, theirs: HttpSystem, rows: dict[str, tuple[Data, int]]
) -> Iterator[Sample]:
    for data in {data for data, _ in rows.values()}:
        data.create(ours)
        data.create(theirs)
    for title, (data, callers) in rows.items():
        load = data.workload(callers)
        sides = ours.side(load), theirs.name, theirs.side(load)
        yield from turns(ours.box, title, load.unit, *sides)
    ours.check_sums()
    theirs.check_sums()


def start_pair(
    box: Sandbox, delay_ms: float | None = None
) -> tuple[HttpSystem, HttpSystem]:
    """Start Troupe and Node.js + pg, each with its own database server."""
    worker = servers.typescript_worker(box)
    node = servers.Node(box, Database(box, delay_ms).url, worker)
    peer = servers.node_pg(box, Database(box, delay_ms).url)
    return HttpSystem("Troupe", box, node.port), HttpSystem(PG, box, peer)


def node_pg(box: Sandbox) -> Iterator[Sample]:
    if rows := chosen_rows(box, 10_000):
        yield from compare(*start_pair(box), rows)


def workerd(box: Sandbox) -> Iterator[Sample]:
    if rows := chosen_rows(box, WORKERD_OBJECTS):
        node = servers.Node(box, servers.SQLITE, servers.typescript_worker(box))
        theirs = HttpSystem("workerd", box, servers.workerd(box))
        yield from compare(HttpSystem("Troupe", box, node.port), theirs, rows)


def redis(box: Sandbox) -> Iterator[Sample]:
    if not box.options.wants(*(load.title for load in RPC_WORKLOADS)):
        return
    node = servers.Node(box, servers.SQLITE, f"--kinds={box.build / install.COUNTER}")
    ours = TroupeRpc(box, node.address)
    theirs = Redis(box, servers.redis(box, fsync="everysec"))
    for load in RPC_WORKLOADS:
        sides = ours.side(load), "Redis", theirs.side(load)
        yield from turns(box, load.title, RATE, *sides)
    ours.check_sums()
    theirs.check_sums()
