"""The cost of traces and history at one TypeScript entity on PostgreSQL."""

from collections.abc import Iterator

import servers
from database import Database
from results import MS, RATE, Sample, expect
from sandbox import Sandbox
from turns import turns

from sections.indexes import side

TRACED = "Durable calls with 1 % of the traces sampled"
RECORDED = "Durable calls with history"
ALONE = "Latency of a single durable call with history"


def start(box: Sandbox) -> servers.Driver:
    worker = servers.typescript_worker(box, "history.mjs")
    node = servers.Node(box, Database(box).url, worker)
    return servers.Driver(box, "history-load.mjs", node.address)


def rates(box: Sandbox) -> Iterator[Sample]:
    if not box.options.wants(TRACED, RECORDED):
        return
    driver = start(box)
    box.environment["BENCH_SAMPLING"] = "0.01"
    sampler = start(box)
    sampler.run("fill", kind="plain", calls=3000)
    sampler.run("sampled")
    plain, kept = (side(driver, "rate", kind=kind) for kind in ("plain", "kept"))
    traced = side(sampler, "rate", kind="plain")
    yield from turns(box, TRACED, RATE, traced, "No provider", plain, 0.7)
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
