"""The cost of traces and history at one TypeScript entity on PostgreSQL."""

from collections.abc import Iterator

import servers
from database import Database
from results import MS, RATE, Sample, expect
from sandbox import Sandbox
from turns import turns

from sections.indexes import side

WORKER = "Durable calls with 1 % sampling in the worker"
BOTH = "Durable calls with 1 % sampling in client and worker"
RECORDED = "Durable calls with history"
ALONE = "Latency of a single durable call with history"


def start(box: Sandbox, in_worker: str = "", in_client: str = "") -> servers.Driver:
    """Start a node and its client, each with a sampling ratio or without a provider."""
    box.environment["BENCH_SAMPLING"] = in_worker
    worker = servers.typescript_worker(box, "history.mjs")
    node = servers.Node(box, Database(box).url, worker)
    box.environment["BENCH_SAMPLING"] = in_client
    return servers.Driver(box, "history-load.mjs", node.address)


def rates(box: Sandbox) -> Iterator[Sample]:
    if not box.options.wants(WORKER, BOTH, RECORDED):
        return
    driver = start(box)
    plain, kept = (side(driver, "rate", kind=kind) for kind in ("plain", "kept"))
    for title, in_client in (WORKER, ""), (BOTH, "0.01"):
        sampler = start(box, "0.01", in_client)
        for one in driver, sampler:
            one.run("fill", kind="plain", calls=box.options.size(50_000, 3000))
        sampler.run("sampled")
        traced = side(sampler, "rate", kind="plain")
        yield from turns(box, title, RATE, traced, "No provider", plain, 0.7)
    yield from turns(box, RECORDED, RATE, kept, "No history", plain, 0.4)
    expect("calls without a record", driver.run("unrecorded", kind="kept"), 0)


def latencies(box: Sandbox) -> Iterator[Sample]:
    records = box.options.size(500_000, 3000)
    title = f"That latency after {records:,} records"
    if not box.options.wants(ALONE, title):
        return
    driver = start(box)
    plain, kept, long = (
        side(driver, "latency", kind=kind) for kind in ("plain", "kept", "archived")
    )
    driver.run("fill", kind="kept", calls=1000)
    yield from turns(box, ALONE, MS, kept, "No history", plain, 1.3)
    driver.run("fill", kind="archived", calls=records)
    yield from turns(box, title, MS, long, "1,000 records", kept)
    expect("calls without a record", driver.run("unrecorded", kind="archived"), 0)
