"""Durable increments over HTTP, sent by wrk. All apps serve Troupe's URLs."""

import json
import math
import secrets
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass
from http.client import HTTPConnection

from install import HERE
from results import BenchError, Tally
from sandbox import HOST, TIMEOUT_S, Sandbox

ITEM_BYTES = 100
ITEMS_PER_FILL = 500
SETUP_CONNECTIONS = 16


@dataclass(frozen=True)
class Group:
    """Entities named PREFIX0, PREFIX1 and so on, each with a count and some items."""

    title: str
    prefix: str
    entities: int = 1
    items: int = 0


@dataclass(frozen=True)
class HttpWorkload:
    group: Group
    connections: int
    method: str = "add"

    @property
    def title(self) -> str:
        return (
            f"{self.group.title}, {'serial' if self.connections == 1 else 'concurrent'}"
        )

    @property
    def unit(self) -> str:
        return " ms" if self.connections == 1 else "/s"


def http_workloads(entities: int) -> list[HttpWorkload]:
    counters = Group(f"{entities:,} counters", "counter/c", entities=entities)
    medium = Group("100 KB state", "big/k", items=100_000 // ITEM_BYTES)
    large = Group("1 MB state", "big/m", items=1_000_000 // ITEM_BYTES)
    tables = [
        Group("100 KB table", "keyed/k", items=medium.items),
        Group("1 MB table", "keyed/m", items=large.items),
    ]
    return [
        HttpWorkload(counters, 64),
        HttpWorkload(counters, 1),
        HttpWorkload(medium, 64),
        HttpWorkload(medium, 1),
        HttpWorkload(large, 1),
        *(HttpWorkload(table, n) for table in tables for n in (64, 1)),
    ]


def requests(port: int, paths: list[str], body: str | None = None) -> list[str]:
    """Request each path on one connection, and return the replies. A body means POST."""
    texts = []
    headers = {"Content-Type": "application/json"}
    with closing(HTTPConnection(HOST, port, timeout=TIMEOUT_S)) as connection:
        for path in paths:
            connection.request("POST" if body else "GET", path, body, headers)
            reply = connection.getresponse()
            texts.append(reply.read().decode())
            if reply.status != 200:
                raise BenchError(f"{path}: HTTP status {reply.status}: {texts[-1]}")
    return texts


def post(port: int, paths: list[str], body: str = "{}") -> int:
    """Call each KIND/ID/METHOD, and return the sum of the replies."""
    return sum(map(int, requests(port, [f"/v1/call/{path}" for path in paths], body)))


def probe(port: int) -> None:
    post(port, ["counter/probe/add"])


class HttpSystem:
    def __init__(self, name: str, box: Sandbox, port: int) -> None:
        self.name, self.box, self.port = name, box, port
        self.tallies: dict[Group, Tally] = {}

    def call_all(self, group: Group, method: str, body: str = "{}") -> int:
        paths = [f"{group.prefix}{i}/{method}" for i in range(group.entities)]
        shares = [paths[i::SETUP_CONNECTIONS] for i in range(SETUP_CONNECTIONS)]
        pool = ThreadPoolExecutor(SETUP_CONNECTIONS)
        try:
            return sum(pool.map(lambda share: post(self.port, share, body), shares))
        finally:
            pool.shutdown(wait=False)  # an interrupt must not wait for all calls

    def prepare(self, workload: HttpWorkload) -> None:
        group = workload.group
        if group in self.tallies:
            return
        for first in range(0, group.items, ITEMS_PER_FILL):
            items = [secrets.token_hex(ITEM_BYTES // 2) for _ in range(ITEMS_PER_FILL)]
            self.call_all(group, "fill", json.dumps({"first": first, "items": items}))
        self.tallies[group] = Tally()
        if group.items == 0:
            self.call_all(group, "add")
            self.tallies[group].add(group.entities, group.entities)
        self.measure(workload, 2)

    def measure(self, workload: HttpWorkload, seconds: int) -> float:
        group, serial = workload.group, workload.connections == 1
        if serial:
            seconds = math.ceil(seconds / 2)  # a median needs less time than a rate
        wrk = ["wrk", "-t1", f"-c{workload.connections}", f"-d{seconds}"]
        wrk += ["--timeout=30", f"--script={HERE / 'load.lua'}"]
        load = [group.prefix, group.entities, group.items, int(serial), workload.method]
        output = self.box.run(*wrk, f"http://{HOST}:{self.port}", "--", *load)
        result = json.loads(output.splitlines()[-1])
        if result["errors"] > 0 or result["replies"] == 0:
            raise BenchError(
                f"{self.name}, {workload.title}: {result['errors']} errors "
                f"and {result['replies']} replies in {seconds} s"
            )
        if workload.method in ("add", "transfer"):
            self.tallies[group].add(result["sent"], result["replies"])
        # The read waits behind the calls that wrk left in flight.
        post(self.port, [f"{group.prefix}0/count"])
        return float(result["median_ms" if serial else "rate"])

    def check_sums(self) -> None:
        for group, tally in self.tallies.items():
            tally.check(f"{self.name}, {group.title}", self.call_all(group, "count"))
