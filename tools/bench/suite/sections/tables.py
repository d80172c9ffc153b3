"""Import and export, and the cost of writing a map's rows."""

import csv
import gzip
import json
from collections.abc import Iterator

import install
import servers
from database import Database
from results import RATE, Sample, expect
from sandbox import Sandbox
from turns import rounds, timed

PLACES = install.ROOT / "tests/data/places.tsv.gz"
COPY = "`COPY`"
MAP = """-- kind: mapped
-- out
UPDATE public.rows r SET name = s.state->>'name', n = (s.state->>'n')::int
  FROM state s WHERE r.id = s.id::bigint;
"""


class Deployment:
    """A node on its own database. Without a worker, it has gigbook's kinds."""

    def __init__(self, box: Sandbox, worker: str = "") -> None:
        self.box, self.database = box, Database(box)
        kinds = worker or f"--kinds={box.build / install.GIGBOOK}"
        self.node = servers.Node(box, self.database.url, kinds)
        box.environment["TROUPE_STORE"] = self.database.url
        box.environment["TROUPE_NODE"] = self.node.address

    def troupe(self, *words: object) -> str:
        return self.box.run(self.box.build / install.CLI, *words)

    def copy_s(self, table: str, file: str) -> float:
        return timed(
            self.database.psql, self.database.url, rf"\copy {table} FROM {file}"
        )


def write_places(box: Sandbox, count: int) -> None:
    with gzip.open(PLACES, "rt", encoding="utf-8") as file:
        header, *rows = (line.rstrip("\n").split("\t") for line in file)
    header = ["id", *(f"place.{name}" for name in header[1:])]
    with open(box.folder / "places.csv", "w", encoding="utf-8", newline="") as out:
        csv.writer(out).writerows([header, *rows[:count]])


def import_export(box: Sandbox) -> Iterator[Sample]:
    count = box.options.size(50_000, 500)
    first, again, export = titles = [
        f"`troupe import` of {count:,} places",
        "`troupe import` of the same places again",
        "`troupe export` of the places",
    ]
    if not box.options.wants(*titles):
        return
    for _ in rounds(box):
        with Sandbox(box.options, box.notes) as fresh:
            write_places(fresh, count)
            d = Deployment(fresh)
            d.database.sql("""CREATE TABLE place (id text PRIMARY KEY, name text,
                country text, population integer, longitude float8, latitude float8)""")
            copy = COPY, count / d.copy_s("place", "places.csv CSV HEADER")
            for title in first, again:
                seconds = timed(d.troupe, "import", "venue", "places.csv")
                yield Sample(title, RATE, count / seconds, *copy)
            d.database.sql("ANALYZE")
            seconds = timed(
                lambda d: expect(
                    "exported places", d.troupe("export", "venue").count("\n"), count
                ),
                d,
            )
            yield Sample(export, RATE, count / seconds, *copy)


def mapped_rows(box: Sandbox) -> Iterator[Sample]:
    titles = {
        "put": "Database CPU per save that changes a mapped row",
        "touch": "Database CPU per save that leaves its mapped row unchanged",
    }
    if not box.options.wants(*titles.values()):
        return
    count = box.options.size(10_000, 200)
    d = Deployment(box, servers.python_worker(box, "mapped.py"))
    d.database.sql(f"""
        CREATE TABLE rows (id bigint PRIMARY KEY, name text, n int) WITH (fillfactor = 80);
        INSERT INTO rows SELECT g, '', 0 FROM generate_series(0, {count}) g; ANALYZE""")
    (box.folder / "map.sql").write_text(MAP)
    d.troupe("map", "use", "map.sql")

    def save_all_us(kind: str, method: str, n: int) -> float:
        call = {"method": method, "payload": {"n": n}}
        lines = (json.dumps({"entity": f"{kind}/{i}", **call}) for i in range(count))
        (box.folder / "calls").write_text("\n".join(lines) + "\n")
        versions = (
            f"SELECT coalesce(sum(version), 0) FROM troupe.entity WHERE kind = '{kind}'"
        )
        saved, began_s = d.database.number(versions), d.database.sessions_cpu_s()
        d.troupe("load", "calls", "--batch=1000", "--in-flight=4", "--timeout=60s")
        seconds = d.database.sessions_cpu_s() - began_s
        expect("all are saved", d.database.number(versions) >= saved + count, True)
        return 1e6 * seconds / count

    for kind in "plain", "mapped":
        save_all_us(kind, "put", 0)
    for method, title in titles.items():
        for done in rounds(box):
            ours, plain = (
                save_all_us(k, method, done + 1) for k in ("mapped", "plain")
            )
            yield Sample(title, " µs", ours, "No map", plain)
    written = f"SELECT count(*) FROM rows WHERE n = {box.options.rounds}"
    expect("written rows", d.database.number(written), count)
