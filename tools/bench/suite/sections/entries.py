"""Compares a long log with short ones: TypeScript over HTTP, entries of 500 bytes.

Two nodes take turns, each with its own PostgreSQL server and many short logs. One also
has the long log, which gets its serial calls."""

import json
from collections.abc import Iterator
from itertools import islice

import servers
from database import Database
from http_load import Call, Group, HttpSystem, increments, latency_ms
from machine import memory_mb
from results import MS, RATE, Sample, expect
from sandbox import Sandbox
from turns import turns

COUNTER, LONG = Group("counter/c"), Group("chat/l")
PAGE, ENTRY_BYTES, ENTRIES_PER_FILL = 20, 500, 2000
SHORT = "Short logs"
READ, MEMORY, APPEND, PLAIN, WAL, CONCURRENT = TITLES = [
    "A page of 20 entries, read for the first time",
    "Node memory after those reads",
    "Durable append, serial",
    "Durable append, compared with a plain call",
    "WAL per append",
    "Durable appends to the short logs, concurrent",
]


class Logs(HttpSystem):
    """A node and its database, with a long log unless `entries` is 0."""

    def __init__(self, box: Sandbox, entries: int) -> None:
        self.database = Database(box)
        worker = servers.typescript_worker(box)
        self.node = servers.Node(box, self.database.url, worker)
        super().__init__(f"{entries:,} entries", box, self.node.port)
        self.short = Group("chat/s", box.options.size(1000, 100))
        self.serial = LONG if entries else self.short
        self.fill(self.short, PAGE)
        self.fill(LONG, entries)
        self.database.quiet_down()
        self.node.restart()
        self.send((self.short.each("count") + LONG.each("count")) * 3)  # warms up
        ends = range(entries + 1, PAGE, -max(PAGE, entries // self.short.entities))
        pages = [LONG.any("page", json.dumps({"before": end})) for end in ends]
        self.unread: Iterator[Call] = iter(pages or self.short.each("page"))

    def fill(self, group: Group, entries: int) -> None:
        for done in range(0, entries, ENTRIES_PER_FILL):
            by = min(ENTRIES_PER_FILL, entries - done)
            self.send(group.each("grow", json.dumps({"by": by})))
        self.sums[group] = entries * group.entities

    def read_pages(self, _seconds: float) -> float:
        """Read a share of the pages. None is read twice, so none comes from a cache."""
        share = self.short.entities // (self.box.options.rounds + 1)
        replies = self.send(islice(self.unread, share), callers=1)
        expect("full pages", min(r.length for r in replies) > PAGE * ENTRY_BYTES, True)
        return latency_ms(replies)

    def wal_per_append(self, seconds: float) -> float:
        wal, appends = self.database.wal_bytes(), self.sums[self.serial]
        self.measure(increments(self.serial, 1), seconds)
        return (self.database.wal_bytes() - wal) / (self.sums[self.serial] - appends)

    def check_entries(self) -> None:
        self.check_sums()
        stored = self.database.number("SELECT count(*) FROM troupe.entries")
        expected = self.sums[self.short] + self.sums[LONG]
        expect(f"{self.name}: stored entries", stored, expected)


def long_log(box: Sandbox) -> Iterator[Sample]:
    if not box.options.wants(*TITLES):
        return
    long, short = Logs(box, box.options.size(1_000_000, 2000)), Logs(box, 0)
    yield from turns(box, READ, MS, long.read_pages, SHORT, short.read_pages)
    ours, theirs = (memory_mb(logs.node.pid()) for logs in (long, short))
    yield Sample(MEMORY, " MB", ours, SHORT, theirs)
    appends, others = (logs.side(increments(logs.serial, 1)) for logs in (long, short))
    yield from turns(box, APPEND, MS, appends, SHORT, others)
    plain = long.side(increments(COUNTER, 1))
    yield from turns(box, PLAIN, MS, appends, "Durable call", plain)
    yield from turns(
        box, WAL, " bytes", long.wal_per_append, SHORT, short.wal_per_append
    )
    appends, others = (logs.side(increments(logs.short, 64)) for logs in (long, short))
    yield from turns(box, CONCURRENT, RATE, appends, "No long log", others)
    long.check_entries()
    short.check_entries()
