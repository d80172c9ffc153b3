#!/usr/bin/env python3
"""Measure `troupe take` and the triggers of a map, on PostgreSQL servers of its own.

    tools/bench/take.py build/release [--rounds 3] [--venues 5000] [--rows 135233] [--only busy|trigger|flat]

busy     All venues are taken with their bookings, while 12 clients book by SQL and 64 by calls. The old application's times are
         of the transactions that ran beside the command; without `take`, of the five seconds before it, under the same load.
trigger  The time of an insert into a table with a map, beside one into a table that is alike and has none.
flat     `take` of venues without bookings, beside COPY of the same rows into a plain table.

Exit code 1: a booking was lost, a slot was sold twice, or a client got an error that it should not."""
import argparse
import collections
import multiprocessing
import os
import random
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from multiprocessing.connection import Connection

ROOT = os.path.normpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(ROOT, "tests", "integration", "fixtures"))
sys.path.insert(0, os.path.join(ROOT, "tests", "support"))
import booking_race as b  # noqa: E402
from tables_fixture import Tables, expect, read, tables, wait, write  # noqa: E402

WRITERS, CALLERS = 12, 64
WARM_S, WITHOUT_S, AFTER_S = 2, 5, 1
SLOTS = 200  # of each venue: few clients meet at one
EXPECTED = {b.BOOKED, b.KEPT_BY_TROUPE, b.SLOT_IS_TAKEN, b.KEPT_BY_TABLES, b.SLOT_IS_BOOKED}
Figures = dict[str, float]


def timed(work: Callable[[], object]) -> float:
    begun = time.monotonic()
    work()
    return time.monotonic() - begun


def use_map(t: Tables) -> None:
    t.node("bench")
    t.troupe("map", "use", t.map("venue"))
    quiet_down(t)


def quiet_down(t: Tables) -> None:
    wait("the notes of rows are read", lambda: t.sql("SELECT count(*) FROM troupe.changed WHERE id <> ''") == "0")
    t.sql("VACUUM ANALYZE; CHECKPOINT")


def taken(t: Tables) -> int:
    return int(t.sql("SELECT count(*) FROM troupe.keeper WHERE kind = 'venue' AND keeper = 'troupe'"))


# ---- while both sides book ----

def book(t: Tables, options: argparse.Namespace, by_sql: bool, parent: Connection) -> None:
    """Play one side, in a process of its own, so that the other's Python is not in its times."""
    def choose() -> b.Booking:
        return b.Booking(random.randint(1, options.venues), b.slot(random.randrange(SLOTS)), random.randint(1, options.venues))

    with b.Client(t.address["bench"], timeout=30) as client:
        clients = [b.Writer(t.url, choose) if by_sql else b.Caller(client, choose) for _ in range(WRITERS if by_sql else CALLERS)]
        with b.race(clients, options.sql_rate / WRITERS if by_sql else options.call_rate / CALLERS) as told:
            parent.recv()
    parent.send(told.attempts)


def p99_ms(attempts: list[b.Attempt]) -> float:
    times = sorted(one.seconds for one in attempts)
    return 1000 * times[len(times) * 99 // 100] if times else float("nan")


def busy(t: Tables, options: argparse.Namespace) -> Figures:
    t.sample(options.venues)
    use_map(t)
    pipes, fork = [], multiprocessing.get_context("fork")
    for by_sql in (True, False):
        here, there = fork.Pipe()
        fork.Process(target=book, args=(t, options, by_sql, there), daemon=True).start()
        there.close()
        pipes.append(here)
    time.sleep(WARM_S + WITHOUT_S)
    begun = time.monotonic()
    t.troupe("take", "venue")
    ended = time.monotonic()
    time.sleep(AFTER_S)
    for pipe in pipes:
        pipe.send(None)
    old, calls = (pipe.recv() for pipe in pipes)
    expect("all are taken", taken(t) == options.venues)
    wait("no rows are behind", lambda: t.sql("SELECT count(*) FROM troupe.behind") == "0")
    t.troupe("diff", "venue")

    told = b.Told(old + calls)
    errors = [one for one in told.attempts if one.outcome not in EXPECTED]
    for (outcome, text), n in collections.Counter((one.outcome, one.text) for one in errors).most_common(5):
        print(f"{n} times {outcome}: {text}", file=sys.stderr)
    without = [one for one in old if begun - WITHOUT_S <= one.begun and one.begun + one.seconds < begun]
    beside = [one for one in old if begun <= one.begun + one.seconds and one.begun < ended]
    return {"take, s": ended - begun, "bookings by SQL": len(b.Told(old).booked()), "bookings by calls": len(b.Told(calls).booked()),
            "lost": len(told.lost(b.Session(t.url))), "sold twice": len(told.sold_twice()), "other errors": len(errors),
            "transactions beside take": len(beside), "p99 without take, ms": p99_ms(without), "p99 beside take, ms": p99_ms(beside),
            "p99 above, ms (target 20)": p99_ms(beside) - p99_ms(without),
            "longest beside take, ms": 1000 * max((one.seconds for one in beside), default=0)}


# ---- a trigger ----

def trigger(t: Tables, options: argparse.Namespace) -> Figures:
    """Rows go in one by one, as an application's do, but from a loop in the server: no round trip or commit hides the trigger.
    The node is stopped, so that its reading takes no time from the server."""
    rows, session = 4 * options.venues, b.Session(t.url)
    t.sample(options.venues)
    t.sql("""CREATE TABLE app.bare (LIKE app.bookings INCLUDING ALL,
                 FOREIGN KEY (venue_id) REFERENCES app.venues, FOREIGN KEY (user_id) REFERENCES app.users);
             INSERT INTO app.bare SELECT * FROM app.bookings""")
    use_map(t)
    t.stop("bench")
    session.run("SET synchronous_commit = off")
    seconds = {"bare": 0.0, "bookings": 0.0}
    for first in range(0, rows, 200):
        for table in seconds:
            seconds[table] += timed(lambda first=first, table=table: session.run(f"""
                DO $$ BEGIN FOR n IN {first} .. {min(first + 200, rows) - 1} LOOP
                    INSERT INTO app.{table} (venue_id, user_id, starts_at)
                    VALUES (n % {options.venues} + 1, n % {options.venues} + 1, timestamptz '2098-01-01' + n * interval '1 min');
                END LOOP; END $$"""))
    expect("the trigger has noted each row", int(t.sql("SELECT count(*) FROM troupe.changed")) >= rows)
    bare, mapped = (1e6 * one / rows for one in seconds.values())
    return {"bare insert, µs": bare, "with the trigger, µs": mapped, "the trigger, µs (target 60)": mapped - bare}


# ---- flat rows ----

def flat(t: Tables, options: argparse.Namespace) -> Figures:
    columns = "(id, name, city, country, latitude, longitude, price_cents, currency) FROM venues.csv CSV"
    write("venues.csv", "".join(f"{n},Hall {n},Paris,FR,48.{n},2.{n},5000,EUR\n" for n in range(1, options.rows + 1)))
    t.sql(read(t.map("schema")))
    copy_s = timed(lambda: subprocess.run([*t.psql(), "-c", rf"\copy app.venues {columns}"], check=True))
    t.sql("ANALYZE")
    use_map(t)
    take_s = timed(lambda: t.troupe("take", "venue"))
    expect("all are taken", taken(t) == options.rows)
    return {"COPY, s": copy_s, "take, s": take_s, "speed as a ratio of COPY's (target 0.33)": copy_s / take_s}


def main() -> int:
    parts = {"busy": busy, "trigger": trigger, "flat": flat}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--venues", type=int, default=5000, help="of busy and trigger")
    parser.add_argument("--rows", type=int, default=135233, help="of flat")
    parser.add_argument("--sql-rate", type=float, default=600, help="transactions a second, of all 12 clients (default 600)")
    parser.add_argument("--call-rate", type=float, default=640, help="calls a second, of all 64 clients (default 640)")
    parser.add_argument("--only", choices=parts)
    options = parser.parse_args()
    faults = 0.0
    for name in [options.only] if options.only else parts:
        rounds = []
        for _ in range(options.rounds):
            with tables(options.build, "postgres") as t:
                rounds.append(parts[name](t, options))
        print(f"{name}: median (range) of {options.rounds} rounds")
        for what in rounds[0]:
            values = [one[what] for one in rounds]
            print(f"  {what:<42} {statistics.median(values):9.5g}  ({min(values):.5g} to {max(values):.5g})", flush=True)
            faults += sum(values) if what in ("lost", "sold twice", "other errors") else 0
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
