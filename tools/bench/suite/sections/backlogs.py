"""One busy TypeScript entity with many messages, reminders and tasks, on both stores."""

from collections.abc import Iterator
from functools import partial

import servers
from database import Database
from machine import cpu_seconds, memory_mb
from results import RATE, Sample
from runner import Part
from sandbox import Sandbox
from turns import rounds, settled

STORES = ["SQLite", "PostgreSQL"]
SMALL = 1000
FEW = f"{SMALL:,} reminders"


def start(box: Sandbox, store: str) -> tuple[servers.Node, Database | None]:
    database = Database(box) if store == "PostgreSQL" else None
    worker = servers.typescript_worker(box, "shops.mjs")
    url = database.url if database else servers.SQLITE
    return servers.Node(box, url, worker, "--task-grace=0"), database


def rates(store: str, box: Sandbox) -> Iterator[Sample]:
    calls = box.options.size(5000, 100)
    sends, tasks, outward, inward = titles = [
        f"{store}, calls that send and set a reminder, until delivery",
        f"{store}, the same with an empty task, until its result",
        f"{store}, one sender and {calls:,} recipients",
        f"{store}, {calls:,} senders and one recipient",
    ]
    if not box.options.wants(*titles):
        return
    driver = servers.Driver(box, "backlogs.mjs", start(box, store)[0].address)

    def measure(name: str) -> list[Sample]:
        settled(box)
        plain = "Durable calls", driver.run("plain", id=f"{name}-plain", calls=calls)
        sent = driver.run("sell", id=f"{name}-sends", calls=calls, withTask=False)
        ran = driver.run("sell", id=f"{name}-tasks", calls=calls // 4, withTask=True)
        seconds = driver.run("fan", id=name, calls=calls)
        direct = "Direct calls", seconds["direct"]
        return [
            Sample(sends, RATE, sent, *plain),
            Sample(tasks, RATE, ran, *plain),
            Sample(outward, " s", seconds["outward"], *direct),
            Sample(inward, " s", seconds["inward"], *direct),
        ]

    measure("warm-up")
    for done in rounds(box):
        yield from measure(f"round-{done}")


def reminders(store: str, box: Sandbox) -> Iterator[Sample]:
    calls, large = box.options.size(5000, 100), box.options.size(100_000, 2000)
    cpu, wal, memory, load = titles = [
        f"{store}, node CPU per replaced reminder, among {large:,}",
        f"{store}, WAL per replaced reminder, among {large:,}",
        f"{store}, node memory with {large:,} reminders",
        f"{store}, loading an entity with {large:,} reminders",
    ]
    if not box.options.wants(*titles):
        return
    node, database = start(box, store)
    driver = servers.Driver(box, "backlogs.mjs", node.address)
    driver.run("fill", id="small", method="holdMany", count=SMALL)
    driver.run("fill", id="large", method="holdMany", count=large)
    driver.run("fill", id="entries", method="store", count=large)

    def replace(name: str) -> tuple[float, float, float]:
        """Return µs of CPU and bytes of WAL per call, and the node's memory."""
        wal_bytes = database.wal_bytes if database else int
        began_s, began_bytes = cpu_seconds(node.pid()), wal_bytes()
        driver.run("replace", id=name, calls=calls)
        us = 1e6 * (cpu_seconds(node.pid()) - began_s) / calls
        return us, (wal_bytes() - began_bytes) / calls, memory_mb(node.pid())

    for _ in rounds(box):
        node.restart()
        replace("small")  # warms up
        few = replace("small")
        load_s = driver.run("call", id="large", method="finished", expected=0)
        many = replace("large")
        read_s = driver.run("call", id="entries", method="readAll", expected=large)
        yield Sample(cpu, " µs", many[0], FEW, few[0])
        if database:
            yield Sample(wal, " bytes", many[1], FEW, few[1])
        yield Sample(memory, " MB", many[2], FEW, few[2])
        yield Sample(load, " s", load_s, "Reading as many entries", read_s)


PARTS: list[Part] = [
    partial(part, store) for store in STORES for part in (rates, reminders)
]
