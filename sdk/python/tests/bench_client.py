"""How many calls a second the client makes, with the command ``troupe load``, which is C, beside it.

    PATH=$PWD/build/release/bin:$PATH python3 sdk/python/tests/bench_client.py [SECONDS]

Client, node and command share the machine. The calls are ``incr`` of 100 counters on one node.
"""

from __future__ import annotations

import asyncio
import json
import statistics
import sys
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

from client_cluster import Cluster, Counter, troupe

from troupe.client import AsyncClient, Client

SECONDS = float(sys.argv[1]) if len(sys.argv) > 1 else 3.0
COUNTERS = 100


def show(what: str, calls: int, seconds: float, times: list[float] | None = None) -> None:
    line = f"{what:44}{calls / seconds:>10,.0f} calls/s"
    if times:
        times.sort()
        median, high = statistics.median(times) * 1e3, times[len(times) * 99 // 100] * 1e3
        line += f"   median {median:.2f} ms, 99 % {high:.2f} ms"
    print(line, flush=True)


def one_by_one(call: Callable[[], object]) -> list[float]:
    times: list[float] = []
    call()
    end = time.perf_counter() + SECONDS
    while (began := time.perf_counter()) < end:
        call()
        times.append(time.perf_counter() - began)
    return times


async def under_way(client: AsyncClient, many: int) -> list[float]:
    """Keep so many calls under way."""
    times: list[float] = []

    async def repeat(i: int, end: float) -> None:
        counter = client(Counter, f"c{i % COUNTERS}")
        while (began := time.perf_counter()) < end:
            await counter.incr(by=1)
            times.append(time.perf_counter() - began)

    await repeat(0, time.perf_counter() + 0.1)
    times.clear()
    end = time.perf_counter() + SECONDS
    await asyncio.gather(*(repeat(i, end) for i in range(many)))
    return times


def with_async_client(address: str, run: Callable[[AsyncClient], Awaitable[list[float]]]) -> Any:
    async def main() -> list[float]:
        async with AsyncClient(address) as client:
            return await run(client)

    return asyncio.run(main())


def load(cluster: Cluster, calls: int, batch: int, in_flight: int) -> None:
    """Have the command make as many calls."""
    line = '{"entity": "counter/c%d", "method": "incr", "payload": {"by": 1}}\n'
    Path(cluster.folder, "calls").write_text("".join(line % (i % COUNTERS) for i in range(calls)))
    words = f"load calls --json --batch {batch} --in-flight {in_flight} --node {cluster.address}"
    told = json.loads(troupe(*words.split(), folder=cluster.folder))
    show(f"troupe load, {in_flight} x {batch} in flight", told["calls"], told["seconds"])


def main() -> None:
    with Cluster(1) as cluster:
        address = cluster.address
        with Client(address) as client:
            counter = client(Counter, "c0")
            times = one_by_one(lambda: counter.incr(by=1))
            show("Client, one at a time", len(times), SECONDS, times)
            with ThreadPoolExecutor(16) as threads:
                done = threads.map(lambda _: one_by_one(lambda: counter.incr(by=1)), range(16))
                times = [one for thread in done for one in thread]
            show("Client, 16 threads", len(times), SECONDS, times)
        for many in (1, 64, 1000):
            times = with_async_client(address, partial(under_way, many=many))
            show(f"AsyncClient, {many:,} in flight", len(times), SECONDS, times)
        load(cluster, 20_000, 1, 1)
        load(cluster, 200_000, 1, 64)
        load(cluster, 200_000, 16, 64)


if __name__ == "__main__":
    main()
