"""Indexes of a TypeScript kind on PostgreSQL: writes, pages, live queries, backfill and releases."""

import time
from collections.abc import Iterator
from pathlib import Path
from statistics import median

import servers
from database import Database
from machine import cpu_seconds, memory_mb
from results import MS, RATE, BenchError, Sample, expect
from sandbox import Sandbox, wait_until
from turns import Side, rounds, settled, turns

WRITES = {
    "Durable calls that change no index row": ("visit", 0.8),
    "Durable calls that change a row's value": ("sell", 0.45),
    "Durable calls that change a row's key": ("move", 0.3),
}
GROUP_ROWS, ENTITY_ROWS, FEW_ROWS = 40, 20, 2000
REFRESH_S_MAX = 1800
TABLE = """
CREATE TABLE gigs AS SELECT (n / {per_entity})::text AS id, 'c' || n % {groups} AS city,
    n / {per_entity} AS starts, repeat('t', 80) AS title, 0 AS free FROM generate_series(0, {rows} - 1) n;
CREATE INDEX ON gigs (city, starts, id)"""
ROWS = "SELECT count(*) FROM troupe.index_row"


def start(box: Sandbox, database: Database) -> tuple[servers.Node, servers.Driver]:
    node = servers.Node(
        box, database.url, servers.typescript_worker(box, "indexes.mjs")
    )
    return node, servers.Driver(box, "indexes-load.mjs", node.address, database.url)


def side(driver: servers.Driver, case: str, **options: object) -> Side:
    return lambda seconds: float(driver.run(case, seconds=seconds, **options))


def writes(box: Sandbox) -> Iterator[Sample]:
    if not box.options.wants(*WRITES):
        return
    entities, database = box.options.size(10_000, 300), Database(box)
    _, driver = start(box, database)
    for kind in "plain", "gig":
        driver.run("fill", kind=kind, entities=entities, groups=100)
    for title, (method, required) in WRITES.items():
        ours, plain = (
            side(driver, "writes", kind=kind, method=method, entities=entities)
            for kind in ("gig", "plain")
        )
        yield from turns(box, title, RATE, ours, "No index", plain, required)
    expect("index rows", database.number(ROWS), entities)


def filled(box: Sandbox, rows: int) -> servers.Driver:
    """Start a node whose index has that many rows, beside an equal SQL table."""
    database, groups = Database(box), rows // GROUP_ROWS
    _, driver = start(box, database)
    driver.run(
        "fill",
        kind="gig",
        entities=rows // ENTITY_ROWS,
        groups=groups,
        rows=ENTITY_ROWS,
    )
    expect("index rows", database.number(ROWS), rows)
    database.sql(TABLE.format(rows=rows, groups=groups, per_entity=ENTITY_ROWS))
    database.quiet_down()
    return driver


def pages(box: Sandbox) -> Iterator[Sample]:
    rows = box.options.size(1_000_000, 4000)
    loads = {
        f"Pages among {rows:,} rows, {name}": callers
        for name, callers in (("one caller", 1), ("concurrent", 64))
    }
    if not box.options.wants(*loads):
        return
    many, few = filled(box, rows), filled(box, FEW_ROWS)
    for title, callers in loads.items():
        ours, sql = (
            side(many, "pages", sql=is_sql, groups=rows // GROUP_ROWS, callers=callers)
            for is_sql in (False, True)
        )
        small = side(few, "pages", groups=FEW_ROWS // GROUP_ROWS, callers=callers)
        yield from turns(box, title, RATE, ours, f"{FEW_ROWS:,} rows", small, 0.77)
        yield from turns(box, title, RATE, ours, "Node.js with `pg`", sql, 0.67)


def live(box: Sandbox) -> Iterator[Sample]:
    groups = box.options.size(1000, 20)
    title = f"From commit to page with {groups:,} live queries, p99"
    if not box.options.wants(title):
        return
    _, driver = start(box, Database(box))
    driver.run("fill", kind="gig", entities=20 * groups, groups=groups)
    driver.run("watch", groups=groups)
    for _ in rounds(box):
        settled(box)
        yield Sample(
            title,
            MS,
            driver.run("delay", groups=groups, seconds=box.options.size(2, 1)),
        )


def build(parent: Sandbox, entities: int) -> tuple[float, float]:
    """Add an index to stored entities. Return their rate, and the node's peak memory."""
    with Sandbox(parent.options, parent.notes) as box:
        database = Database(box)
        node, driver = start(box, database)
        driver.run("fill", kind="plain", entities=entities, groups=100)
        database.quiet_down()
        box.environment["BENCH_BACKFILL"] = "1"
        node.restart()
        began, memory = time.monotonic(), []

        def is_built() -> bool:
            time.sleep(0.1)  # psql would otherwise compete with the build
            memory.append(memory_mb(node.pid()))
            return (
                database.number(
                    "SELECT count(*) FROM troupe.index_state WHERE complete"
                )
                == 2
            )

        wait_until("the index is built", is_built)
        rate = entities / (time.monotonic() - began)
        expect("index rows", database.number(ROWS), entities)
        return rate, max(memory)


def backfill(box: Sandbox) -> Iterator[Sample]:
    many, few = box.options.size(100_000, 1000), box.options.size(20_000, 200)
    titles = f"Backfill of {many:,} entities", "Node memory during that backfill"
    if not box.options.wants(*titles):
        return
    for _ in rounds(box)[:3]:
        figures = zip(
            titles, (RATE, " MB"), build(box, many), build(box, few), strict=True
        )
        for title, unit, ours, small in figures:
            yield Sample(title, unit, ours, f"{few:,} entities", small)


def family_cpu_s(pid: int) -> float:
    """Return the CPU time of a process's descendants."""
    lists = Path(f"/proc/{pid}/task").glob("*/children")
    children = [int(child) for each in lists for child in each.read_text().split()]
    return sum(cpu_seconds(child) + family_cpu_s(child) for child in children)


def refresh(
    database: Database, node: servers.Node, query: Side, title: str
) -> Iterator[Sample]:
    """Restart with the code on the disk, and measure until the index is ready again."""
    database.quiet_down()
    build = database.number("SELECT build FROM troupe.index_state")
    since, wal = database.number("SELECT pg_current_xact_id()"), database.wal_bytes()
    node.restart()
    began, rates = time.monotonic(), []
    ready = f"SELECT count(*) FROM troupe.index_state WHERE build <> {build} AND pending = ''"
    while not database.number(ready):
        if time.monotonic() - began > REFRESH_S_MAX:
            raise BenchError("the refresh does not end")
        rates.append(query(0.1))
        time.sleep(0.9)
    yield Sample(f"{title}: time", " s", time.monotonic() - began)
    yield Sample(f"{title}: worker CPU", " s", family_cpu_s(node.pid()))
    yield Sample(f"{title}: node CPU", " s", cpu_seconds(node.pid()))
    yield Sample(f"{title}: WAL", " MB", (database.wal_bytes() - wal) / 1e6)
    for table, name in ("entity", "entities"), ("index_row", "index rows"):
        written = (
            f"SELECT count(*) FROM troupe.{table} WHERE xmin::text::bigint > {since}"
        )
        yield Sample(f"{title}: {name} written", "", database.number(written))
    after = [query(0.1) for _ in range(10)]
    during = median(rates or after)
    yield Sample(
        f"{title}: pages, one caller", RATE, during, "Afterwards", median(after)
    )


def release(box: Sandbox) -> Iterator[Sample]:
    entities, database = box.options.size(1_000_000, 4000), Database(box)
    node, driver = start(box, database)
    groups, code = entities // GROUP_ROWS, box.folder / "indexes.mjs"
    driver.run("fill", kind="gig", entities=entities, groups=groups)
    query = side(driver, "pages", groups=groups, callers=1)
    for title, old, new in (
        ("No row differs", "++this.visits", "this.visits += 1"),
        ("All rows differ", '["title", "free"]', '["title", "visits"]'),
    ):
        if box.options.wants(title):
            expect("places to change", code.read_text().count(old), 1)
            code.write_text(code.read_text().replace(old, new))
            yield from refresh(database, node, query, title)
