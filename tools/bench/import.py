#!/usr/bin/env python3
"""Measure `troupe import` and `troupe export` of the 135,233 places, beside COPY of the same rows into a plain table, on a
PostgreSQL server of its own. Processor time is that of the command, the node and the server.

    tools/bench/import.py build/release [ROUNDS [OPTION OF IMPORT]...]"""
import csv
import glob
import gzip
import os
import resource
import subprocess
import sys
import time

ROOT = os.path.normpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(ROOT, "tests", "integration", "fixtures"))
sys.path.insert(0, os.path.join(ROOT, "tests", "support"))
from tables_fixture import expect, tables  # noqa: E402


def processor_s(pid):
    """Return the time of a process and of its children, be they running or gone."""
    total = 0
    for path in glob.glob("/proc/[0-9]*/stat"):
        try:
            with open(path, encoding="utf-8") as file:
                fields = file.read().rpartition(")")[2].split()
        except OSError:
            continue
        if pid in (int(path.split("/")[2]), int(fields[1])):
            total += sum(map(int, fields[11:15]))
    return total / os.sysconf("SC_CLK_TCK")


def measure(t, what, rows, command, copy_s=None):
    def used():
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]), processor_s(t.nodes["bench"].pid), processor_s(t.server.process.pid)

    before, begun = used(), time.monotonic()
    with open("output", "wb") as output:
        done = subprocess.run(command, env=t.environment(), stdout=output, stderr=subprocess.PIPE, text=True, check=False)
    seconds = time.monotonic() - begun
    expect(done.stderr, done.returncode == 0)
    parts = [after - was for was, after in zip(before, used())]
    print(f"{what:<14} {seconds:6.2f} s {rows / seconds:9,.0f}/s {seconds / (copy_s or seconds):5.1f} × COPY   "
          f"processor: command {parts[0]:.2f} s, node {parts[1]:.2f} s, server {parts[2]:.2f} s", flush=True)
    return seconds


def write_places():
    with gzip.open(os.path.join(ROOT, "tests", "data", "places.tsv.gz"), "rt", encoding="utf-8") as file:
        header, *rows = (line.rstrip("\n").split("\t") for line in file)
    with open("places.csv", "w", encoding="utf-8", newline="") as file:
        csv.writer(file).writerows([["id"] + ["place." + name for name in header[1:]], *rows])
    return len(rows)


def one_round(options):
    with tables(sys.argv[1], "postgres") as t:
        rows, troupe = write_places(), os.path.join(t.build, "bin", "troupe")
        t.node("bench")
        t.sql("CREATE TABLE place (id text PRIMARY KEY, name text, country text, population integer, longitude float8, latitude float8)")
        t.troupe("export", "venue")
        copy_s = measure(t, "COPY", rows, [*t.psql(), "-c", r"\copy place FROM places.csv CSV HEADER"])
        for what in ("import", "import again"):
            measure(t, what, rows, [troupe, "import", "venue", "places.csv", *options], copy_s)
        t.sql("ANALYZE")
        measure(t, "export", rows, [troupe, "export", "venue"], copy_s)
        with open("output", "rb") as file:
            expect("all are exported", sum(1 for _ in file) == rows)


if len(sys.argv) < 2:
    sys.exit(__doc__)
for _ in range(int(sys.argv[2]) if len(sys.argv) > 2 else 3):
    one_round(sys.argv[3:])
