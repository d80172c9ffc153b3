#!/usr/bin/env python3
"""An application's SQLite file becomes the store, and real nodes read and write its tables.

    tables_sqlite.py BUILD
"""
import contextlib
import itertools
import json
import os
import signal
import subprocess
import sys
import threading

from tables_fixture import Refused, expect, read, tables, wait, write

OURS = range(101, 105)  # venues that were made before there was a map, so that Troupe keeps them


def name_of(t, venue):
    return t.get("venue/%d" % venue)["place"]["name"]


def book(t, venue, hour, user=1, codes=(0,)):
    return t.troupe("call", "venue/%d" % venue, "book", json.dumps({"slot": "2099-02-01T%02d:00Z" % hour, "user": str(user)}),
                    "--ack", "durable", codes=codes)


def moves_in(t):
    t.sample()
    t.sql("PRAGMA user_version = 42")
    subprocess.run([os.path.join(t.build, "bin", "troupe-node"), "migrate", "--store", t.url], stdout=subprocess.DEVNULL, check=True)
    t.node("n1")
    for venue in OURS:
        t.troupe("call", "venue/%d" % venue, "create", '{"name": "Ours", "country": "FR"}', "--ack", "durable")
    t.troupe("map", "use", t.map("venue"))
    t.troupe("map", "rebuild", "venue")
    wait("the rows of what was there", lambda: t.sql("SELECT count(*) FROM venues WHERE name = 'Ours'") == str(len(OURS)))


def reads_and_follows(t):
    expect("a venue of rows", name_of(t, 7) == "Hall 7" and len(t.get("venue/7")["slots"]) == 2)
    expect("007 is not 7", "Hall" not in t.troupe("get", "venue/007", codes=range(5)))
    t.sql("""UPDATE venues SET name = '["O''Brien"]' WHERE id = 7""")
    wait("the new name", lambda: name_of(t, 7) == """["O'Brien"]""")
    t.sql("REPLACE INTO bookings (id, venue_id, user_id, starts_at) VALUES (7, 8, 1, '2099-03-01 10:00:00')")
    wait("the row that REPLACE has removed", lambda: len(t.get("venue/7")["slots"]) == 1)
    wait("the notes are dropped", lambda: t.sql("SELECT count(*) FROM troupe_changed") == "0")


def writes_in_the_commit(t):
    book(t, 101, 1)
    expect("the row is there with the answer", t.sql("SELECT starts_at FROM bookings WHERE venue_id = 101") == "2099-02-01 01:00:00")
    expect("the application is refused", "troupe call venue/" in t.refusal("DELETE FROM bookings WHERE venue_id = 101"))


def a_refused_row_stops_nothing(t):
    expect("named", "FOREIGN KEY" in book(t, 102, 1, user=999, codes=(1,)))
    t.sql("INSERT INTO users (id, email) VALUES (999, 'late@example.org')")
    book(t, 102, 1, user=999)
    expect("the slot was free", t.sql("SELECT user_id FROM bookings WHERE venue_id = 102") == "999")


def a_table_that_is_made_anew_is_noticed(t):
    """As Django and Rails alter a table."""
    create = t.sql("SELECT sql FROM sqlite_schema WHERE name = 'venues'").replace("venues", "new_venues", 1)
    t.sql("PRAGMA foreign_keys = OFF; BEGIN IMMEDIATE; %s; INSERT INTO new_venues SELECT * FROM venues; DROP TABLE venues;"
          "ALTER TABLE new_venues RENAME TO venues; COMMIT; UPDATE venues SET name = 'Unseen' WHERE id = 7" % create)
    wait("the node says so", lambda: "venues has lost the triggers" in read("n1.log"))
    expect("troupe map says so", "triggers on venues are gone" in t.troupe("map", codes=range(5)))
    t.troupe("map", "use", t.map("venue"))
    wait("what was missed", lambda: name_of(t, 7) == "Unseen")
    expect("mended", "gone" not in t.troupe("map"))
    wait("the states are compared with their rows", lambda: t.sql("SELECT count(*) FROM troupe_behind") == "0")


def rows_and_states_agree_after_a_kill(t):
    answered = []

    def client(venue):
        with contextlib.suppress(AssertionError):
            for hour in range(24):
                book(t, venue, hour)
                answered.append("%d|%d" % (venue, hour))

    clients = [threading.Thread(target=client, args=(venue,)) for venue in (103, 104)]
    for one in clients:
        one.start()
    wait("some bookings", lambda: len(answered) >= 6)
    t.stop("n1", signal.SIGKILL)
    for one in clients:
        one.join()
    rows = t.sql("SELECT venue_id, strftime('%H', starts_at) + 0 FROM bookings WHERE venue_id IN (103, 104)").split()
    expect("all that was answered has its row", set(answered) <= set(rows))
    t.sql("UPDATE venues SET name = 'Meanwhile' WHERE id = 7")
    t.node("n1")
    expect("as many slots as rows", sum(len(t.get("venue/%d" % one).get("slots", [])) for one in (103, 104)) == len(rows))
    expect("what the application did meanwhile", name_of(t, 7) == "Meanwhile")


def kept_by_troupe(t):
    return {int(one) for one in t.sql("SELECT id FROM troupe_keeper WHERE keeper = 'troupe'").split()} - set(OURS)


def takes_and_gives_back(t):
    rows = t.sql("SELECT * FROM bookings WHERE venue_id = 11")
    t.troupe("take", "venue", "11")
    expect("only that one is taken", kept_by_troupe(t) == {11})
    expect("the application is refused", "troupe call venue/" in t.refusal("UPDATE venues SET name = 'No' WHERE id = 11"))
    expect("its rows are as they were", t.sql("SELECT * FROM bookings WHERE venue_id = 11") == rows)
    book(t, 11, 1)
    t.troupe("give-back", "venue", "11")
    expect("the tables keep it", kept_by_troupe(t) == set())
    expect("a call is refused", "FAILED_PRECONDITION" in book(t, 11, 2, codes=range(1, 5)))
    t.sql("UPDATE venues SET name = 'Back' WHERE id = 11")
    wait("it follows its rows again", lambda: name_of(t, 11) == "Back")
    expect("with what was booked here", len(t.get("venue/11")["slots"]) == 3)


def refused_rows_are_given_back_only_to_discard_them(t):
    t.troupe("take", "venue", "11")
    t.sql("CREATE TRIGGER closed BEFORE INSERT ON bookings WHEN new.venue_id = 11 BEGIN SELECT RAISE(ABORT, 'closed'); END")
    # The method is not durable, so the table cannot refuse the call.
    t.troupe("call", "venue/11", "open_slots", '{"slots": ["2099-02-01T03:00Z"]}', "--ack", "durable")
    t.troupe("give-back", "venue", "11", codes=range(1, 5))
    expect("Troupe still keeps it", kept_by_troupe(t) == {11})
    t.troupe("give-back", "venue", "11", "--discard")
    t.sql("DROP TRIGGER closed")
    expect("the state is that of the rows", len(t.get("venue/11")["slots"]) == 3)
    expect("nothing is behind", t.sql("SELECT count(*) FROM troupe_behind") == "0")


def no_booking_is_lost_while_keepers_change(t):
    venues, booked, errors, done = range(12, 20), [], set(), threading.Event()
    where = ("venue", "--where", "id BETWEEN 12 AND 19")

    def application():
        for n in itertools.takewhile(lambda _: not done.wait(0.005), itertools.count()):
            try:
                booked.append(t.sql("INSERT INTO bookings (venue_id, user_id, starts_at) VALUES (%d, 1, datetime('2099-06-01', '+%d hours'))"
                                    " RETURNING id" % (venues[n % len(venues)], n)))
            except Refused as error:
                errors.add(str(error))

    def let_it_book():
        before = len(booked)
        wait("the application books", lambda: len(booked) >= before + len(venues))

    def move(command, keeps):
        wait(command, lambda: t.troupe(command, *where, codes=range(5)) and kept_by_troupe(t) == keeps)

    writer = threading.Thread(target=application)
    writer.start()
    try:
        for hour in range(2):
            let_it_book()
            move("take", set(venues))
            if hour == 1:
                t.stop("n1", signal.SIGKILL)
                t.node("n1")
            for venue in venues:  # `out` cancels each row that the state has missed
                book(t, venue, hour)
            wait("the application is refused", lambda: errors)
            move("give-back", set())
        let_it_book()
    finally:
        done.set()
        writer.join()
    rows = t.sql("SELECT id FROM bookings WHERE status = 'booked' AND starts_at >= '2099-06-01'").split()
    expect("all that the application has booked", sorted(rows) == sorted(booked))
    expect("all that was booked by calls",
           t.sql("SELECT count(*) FROM bookings WHERE venue_id BETWEEN 12 AND 19 AND status = 'booked' AND starts_at LIKE '2099-02-01%'") == "16")
    expect("no error but the named one: %s" % errors, all("Troupe keeps the venue" in one for one in errors))


def a_change_takes_where_the_map_says_so(t):
    lines = [one for one in read(t.map("venue")).splitlines(True) if not one.startswith(("-- changes:", "-- instead:"))]
    t.troupe("map", "use", write("taking.sql", "".join([lines[0], "-- changes: take\n-- instead: bookings: book or cancel\n", *lines[1:]])))
    book(t, 20, 1)
    expect("taken", kept_by_troupe(t) == {20})
    expect("the error names the call", "call book or cancel instead" in t.refusal("DELETE FROM bookings WHERE venue_id = 20"))


def drops(t):
    t.troupe("purge", "venue/101", "--yes")
    wait("gone", lambda: t.sql("SELECT deleted_at NOT NULL FROM venues WHERE id = 101") == "1")
    expect("its name is not kept", t.sql("SELECT count(*) FROM troupe_keeper WHERE id = '101'") == "0")
    expect("not after a take", "give-back" in t.troupe("map", "drop", "venue", codes=range(1, 5)))
    t.troupe("give-back", "venue")
    only_out = write("out.sql", "-- kind: venue\n-- out\nDELETE FROM bookings WHERE venue_id IN (SELECT id FROM gone);\n")
    expect("what was given back needs `in`", "troupe take venue" in t.troupe("map", "use", only_out, "--overwrite", codes=range(1, 5)))
    t.troupe("map", "drop", "venue")
    bookings = t.sql("SELECT count(*) FROM bookings")
    t.troupe("map", "use", only_out, "--overwrite")
    t.troupe("map", "rebuild", "venue")
    expect("for a later map, it is not gone", t.sql("SELECT count(*) FROM bookings") == bookings)
    t.troupe("purge", "venue/20", "--yes")
    wait("its name goes", lambda: t.sql("SELECT count(*) FROM troupe_keeper WHERE id = '20'") == "0")
    expect("nor is it after a purge", t.sql("SELECT count(*) FROM bookings") == bookings)
    t.troupe("map", "drop", "venue")
    expect("no trigger is left", t.sql("SELECT count(*) FROM sqlite_schema WHERE type = 'trigger'") == "0")
    t.sql("DELETE FROM bookings")
    expect("the application's version", t.sql("PRAGMA user_version") == "42")


with tables(sys.argv[1], "sqlite") as bed:
    for step in (moves_in, reads_and_follows, writes_in_the_commit, a_refused_row_stops_nothing, a_table_that_is_made_anew_is_noticed,
                 rows_and_states_agree_after_a_kill, takes_and_gives_back, refused_rows_are_given_back_only_to_discard_them,
                 no_booking_is_lost_while_keepers_change, a_change_takes_where_the_map_says_so, drops):
        print(step.__name__, flush=True)
        step(bed)
