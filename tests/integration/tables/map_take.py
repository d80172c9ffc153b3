"""troupe take, give-back, diff, map and map id, as a user types them.

    map_take.py BUILD postgres|sqlite
"""
import contextlib
import json
import os
import re
import signal
import subprocess
import sys

from behind import wait_written
from tables_fixture import DEADLINE_S, expect, read, tables, wait, write

VENUES = 20
MANY = 10050  # more than a page of ids


def says(text, *parts):
    for part in parts:
        expect("%r is in: %s" % (part, text), part in text)
    return text


def as_json(t, *words, codes=(0,)):
    return json.loads(t.troupe(*words, "--json", codes=codes))


def kept(t, kind):
    """Return how many entities the tables keep, and how many Troupe."""
    one = next(m for m in as_json(t, "map", codes=(0, 1))["maps"] if m["kind"] == kind)
    return one["kept_by_tables"], one["kept_by_troupe"]


def around_triggers(t, statements):
    if t.postgres:
        t.sql("SET session_replication_role = replica; " + statements)
    else:
        t.sql("BEGIN IMMEDIATE; INSERT INTO troupe_writes SELECT DISTINCT cluster_id FROM troupe_map; %s;"
              " DELETE FROM troupe_writes; COMMIT" % statements)


def book(t, venue, user, slot="2099-02-01T19:00Z"):
    t.troupe("call", "venue/%d" % venue, "open_slots", json.dumps({"slots": [slot]}))
    t.troupe("call", "venue/%d" % venue, "book", json.dumps({"slot": slot, "user": str(user)}), "--timeout", "60s")


def start(t, *words):
    return subprocess.Popen([os.path.join(t.build, "bin", "troupe"), *words], env=t.environment(), text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


@contextlib.contextmanager
def open_transaction(t, statement):
    """Keep a statement uncommitted on PostgreSQL meanwhile."""
    with subprocess.Popen(t.psql(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as psql:
        psql.stdin.write("BEGIN; %s; SELECT 'open';\n" % statement)
        psql.stdin.flush()
        expect("the transaction is open", psql.stdout.readline() == "open\n")
        yield
        psql.communicate("COMMIT;\n", timeout=DEADLINE_S)


def mistakes_move_nothing(t):
    for words, why in [
            (["take"], "troupe take: an argument is missing"),
            (["give-back", "venue", "--wehre", "x"], "did you mean --where?"),
            (["map", "take", "venue"], "did you mean `troupe take`?"),
            (["take", "venue,user", "7"], "expected KIND/ID"),
            (["take", "venue,user", "venue/7"], "none for user"),
            (["take", "venue", ""], "troupe take: \"venue/\""),
            (["take", "venue", "--where", " "], "the condition is empty"),
            (["take", "venue", "--where", "true) OR (true"], "parentheses"),
            (["take", "venue", "--where", "true; DELETE FROM %sbookings" % t.app], "semicolon"),
            (["take", "venue", "--where", "country = 'FR"], "not closed"),
            (["take", "venue", "--where", "\"contry\" <> 'FR'"], "contry"),
            (["diff", "venue", "--where", "user: id = 1"], "not a selected kind"),
            (["take", "venue,user", "--where", "country = 'FR'"], "on %susers r for the kind user" % t.app)]:
        says(t.troupe(*words, codes=(2,)), why)
    says(t.troupe("take", "venue,guest", codes=(1,)), "troupe take: guest has no map")
    t.troupe("take", "venue", "--node", "ipc://%s/none" % t.work, "--timeout", "100ms", codes=(3,))
    url, t.url = t.url, "sqlite:other.db"
    other, t.url = t.node("other"), url
    says(t.troupe("take", "venue", "--node", other, codes=(2,)), "does not belong to this store's cluster")
    t.stop("other", signal.SIGKILL)
    if t.postgres:
        says(t.troupe("take", "venue", "--where", "nextval('app.venues_id_seq') > 0", codes=(1,)), "read-only")
    says(t.troupe("take", "venue", "--where", "country = 'FR' -- of France", "--dry-run"), "10 of 10 would be taken")
    says(t.troupe("take", "venue", "1", "abc", "999", "--dry-run", codes=(1,)), "1 of 3 would be taken, 2 refused")
    says(t.troupe("take", "venue,", "user", "--dry-run"), "40 of 40 would be taken")
    says(t.troupe("take", "venues", codes=(1,)), 'did you mean "venue"?')
    for command in ("take", "give-back", "diff"):
        for word, hint in (("user", "write venue,user"), ("7\r", "did you mean venue/7?"), ("country=FR", "--where")):
            says(t.troupe(command, "venue", word, codes=(1,)), "the tables have no rows for it; ", hint)
    says(t.troupe("give-back", "venue/7"), "1 of 1 given back, 1 of them previously")
    says(t.troupe("purge", "user/7 ", "--everywhere", "--yes"), "had no data for it", "did you mean user/7?")
    expect("all is with the tables", kept(t, "venue") == kept(t, "user") == (VENUES, 0))


def takes_some_then_all(t):
    t.sql(f"UPDATE {t.app}venues SET name = '' WHERE id = 3")
    says(t.troupe("diff", "venue", codes=(4,)), "venue/3: rejected by the kind: ", "20 owned by tables, 0 by Troupe: 1 differs")
    expect("`map` shows who writes", re.search(r"\nvenue +%svenues +%s .* ago" % (t.app, "psql +postgres" if t.postgres else "- +-"),
                                               t.troupe("map")))
    said = t.troupe("take", "venue", "--where", "country = 'FR'", codes=(1,))
    says(said, "venue/3: refused: ", "\n9 of 10 taken, 1 refused\n", "These SQL writers", t.app + "venues")
    says(t.refusal(f"UPDATE {t.app}venues SET capacity = 1 WHERE id = 1"), "Troupe")
    expect("a refused writer shows", not t.postgres or ", refused" in t.troupe("map"))
    t.sql(f"UPDATE {t.app}venues SET name = 'Hall 3' WHERE id IN (2, 3)")
    says(t.troupe("take", "venue,user", "--where", "venue: country = 'FR'", "--where", "user:id < 3"),
         "venue, by --where on %svenues: 10 of 10 taken, 9 of them previously\n" % t.app, "\n12 of 12 taken, 9 of them previously\n")
    says(t.troupe("take", "venue/2", "user/3", "venue/2", "venue/007", codes=(1,)), "venue/007: refused: the tables have no rows",
         "\n2 of 3 taken, 1 refused\n")
    expect("`map` counts", kept(t, "venue") == (9, 11) and kept(t, "user") == (17, 3))
    done = as_json(t, "take", "venue")
    expect(done, (done["total"], done["moved"], done["before"], done["reasons"]) == (VENUES, 9, 11, []) and done["writers"])


def busy_ones_come_again(t):
    with open_transaction(t, "UPDATE app.users SET bio = 'late' WHERE id = 10"):
        says(t.troupe("take", "user", "10", "11", "--timeout", "1s", codes=(1,)), "user/10: busy: ", "1 of 2 taken, 1 busy: run again")
        with start(t, "take", "user", "10", "12") as interrupted:
            wait("the free one is taken", lambda: kept(t, "user")[1] == 5)
            interrupted.send_signal(signal.SIGINT)
            says(interrupted.communicate(timeout=DEADLINE_S)[0], "interrupted", ": run again")
            expect("an interrupted take is no success", interrupted.returncode == 1)
        patient = start(t, "take", "user", "10", "13")
        wait("the free one is taken", lambda: kept(t, "user")[1] == 6)
    says(patient.communicate(timeout=DEADLINE_S)[0], "2 of 2 taken")
    expect("the late write is in the state", t.get("user/10")["profile"]["bio"] == "late")


def loses_the_database(t):
    with open_transaction(t, "LOCK app.users"), start(t, "take", "user") as take:
        wait("its connection is ended", lambda: t.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                                                      " WHERE application_name LIKE 'troupe-map%' AND wait_event_type = 'Lock'"))
        expect("no answer: " + take.communicate(timeout=DEADLINE_S)[0], take.returncode == 3)


def finds_differences(t):
    book(t, 1, 2)
    wait_written(t, "venue")  # a later write would repair the forged rows
    says(t.troupe("diff", "venue,user"), "venue: 0 owned by tables, 20 by Troupe: no differences")
    around_triggers(t, f"""UPDATE {t.app}venues SET name = 'Forged' WHERE id = 4;
        DELETE FROM {t.app}bookings WHERE venue_id = 5 AND status = 'paid';
        INSERT INTO {t.app}bookings (venue_id, user_id, starts_at) VALUES (6, 1, '2099-05-05 19:00:00')""")
    everything = f"SELECT * FROM {t.app}venues ORDER BY id; SELECT * FROM {t.app}bookings ORDER BY id"
    before = t.sql(everything)
    says(t.troupe("diff", "venue", codes=(4,)), f"venue/4: {t.app}venues: name is Forged, but the state has Hall 4 (id 4)\n",
         f"venue/5: {t.app}bookings: a row is missing: venue_id 5, user_id 5",
         f"venue/6: {t.app}bookings: status is booked, but the state has cancelled", "20 by Troupe: 3 differ\n")
    found = as_json(t, "diff", "venue/4", "venue/7", codes=(4,))["differences"]
    expect(found, [one["columns"] for one in found] == [{"name": {"row": "Forged", "state": "Hall 4"}}])
    says(t.troupe("diff", "venue", "--where", "id > 6"), "14 by Troupe: no differences")
    expect("diff changes nothing", t.sql(everything) == before)
    if t.postgres:
        with open_transaction(t, "SELECT FROM app.venues WHERE id = 4 FOR UPDATE \\g /dev/null\n"):
            says(t.troupe("diff", "venue/4", codes=(1,)), "venue/4: not compared")
    t.troupe("map", "rebuild", "venue")
    t.troupe("diff", "venue")


def saves_are_no_differences(t):
    calls = "".join(json.dumps({"entity": "user/%d" % (n % 3 + 1), "method": "set_profile", "payload": {"name": "Name %d" % n},
                                "ack": "durable"}) + "\n" for n in range(600))
    with start(t, "load", write("calls.jsonl", calls), "--batch", "3") as load:
        while load.poll() is None:
            t.troupe("diff", "user", codes=(0, 1))
        expect("the load: " + load.stdout.read(), load.returncode == 0)
    wait_written(t, "user")
    t.troupe("diff", "user")


def gives_back(t):
    says(t.troupe("give-back", "venue", "--where", "country = 'DE'", "--dry-run"), "10 of 10 would be given back")
    says(t.troupe("give-back", "venue", "2"), "1 of 1 given back")
    t.sql(f"UPDATE {t.app}venues SET capacity = 1 WHERE id = 2")
    book(t, 3, 19)  # the message takes user/19, before or after the users' turn
    says(t.troupe("give-back", "user", "--dry-run"), "does not check", "parked messages, which the real run refuses to drop")
    says(t.troupe("give-back", "user", "--dry-run", "--drop-pending"), "parked messages, which the real run drops")
    says(t.troupe("give-back", "user", codes=(1,)), ": refused: not given back: it would lose 1 reminder", "--drop-pending")
    says(t.troupe("give-back", "user,venue", "--drop-pending"), ": dropped: reminder gig", "venue: 19 of 19 given back\n")
    expect("none is left", kept(t, "venue") == kept(t, "user") == (VENUES, 0))
    expect("the booking is in the tables", t.sql(f"SELECT count(*) FROM {t.app}bookings WHERE venue_id = 3 AND user_id = 19") == "1")
    says(t.troupe("give-back", "venue"), "0 of 0 given back")
    said = t.troupe("map", "use", t.map("venue"))
    expect("those given back are not called Troupe's: " + said, "Troupe owns" not in said)


def takes_new_ids(t):
    if not t.postgres:
        says(t.troupe("map", "id", "venue", codes=(1,)), "venues.id lacks AUTOINCREMENT")
        t.sql("CREATE TABLE halls (id integer PRIMARY KEY AUTOINCREMENT, name text)")
    else:
        t.sql("CREATE TABLE app.halls (id serial PRIMARY KEY, name text)")
    t.sql(f"INSERT INTO {t.app}halls VALUES (1, 'Hall'), (2, 'Hall')")
    t.troupe("map", "use", write("hall.sql", f"""-- kind: hall
        -- rows: {t.app}halls r: r.id
        -- in
        SELECT id, name FROM {t.app}halls"""))
    expect("ids are new", [t.troupe("map", "id", "hall") for _ in range(2)] == ["3\n", "4\n"])
    expect("the next row has another", t.sql(f"INSERT INTO {t.app}halls (name) VALUES ('Hall') RETURNING id") == "5")


def finds_ids_in_pages(t):
    around_triggers(t, f"WITH RECURSIVE g (n) AS (SELECT 6 UNION ALL SELECT n + 1 FROM g WHERE n < {MANY + 2})"
                    f" INSERT INTO {t.app}halls SELECT n, 'Hall' FROM g")
    for where in ([], ["--where", "name = 'Hall' OR id = 1"]):
        expect("each id once", as_json(t, "take", "hall", *where, "--dry-run", "--one-way")["moved"] == MANY)
    t.troupe("map", "drop", "hall")


def without_out(t):
    t.troupe("map", "use", write("user.sql", read(t.map("user")).split("-- out")[0].replace("-- changes: take", "")))
    says(t.troupe("take", "user/1", codes=(1,)), "never be written back", "--one-way")
    t.troupe("take", "user/1", "--one-way")
    says(t.troupe("diff", "user"), "not compared: the map has no `out`")
    says(t.troupe("give-back", "user", codes=(1,)), "--discard")
    says(t.troupe("give-back", "user", "--discard", "--drop-pending"), "1 of 1 given back")


def without_in(t):
    reports = "reports." if t.postgres else "reports_"
    t.troupe("map", "drop", "user")
    t.troupe("map", "use", write("user.sql", t.troupe("map", "draft", "user", "--new", "reports")))
    says(t.troupe("take", "user", codes=(1,)), "has no `in`")
    for name in ("ann", "bob"):
        t.troupe("call", "user/" + name, "set_profile", json.dumps({"name": name}), "--ack", "durable", "--timeout", "60s")
    said = says(t.troupe("diff", "user"), "no differences")
    expect("all tables are compared: " + said, "not compared" not in said)
    table = reports + ('"user"' if t.postgres else "user")
    t.sql(f"UPDATE {table} SET id = 'eve' WHERE id = 'bob'; UPDATE {table} SET profile_name = 'Anne' WHERE id = 'ann'")
    says(t.troupe("diff", "user", codes=(4,)), "profile_name is Anne, but the state has ann", "user/bob: ", "a row is missing",
         "user/eve, which is gone: ", "extra row: id eve")


def main(build, sort):
    with tables(build, sort) as t:
        t.sample(venues=VENUES)
        if not t.postgres:
            subprocess.run([os.path.join(t.build, "bin", "troupe-node"), "migrate", "--store", t.url], stdout=subprocess.DEVNULL, check=True)
        t.node("n1", "--lease-renew", "200ms")
        for kind in ("venue", "user"):
            t.troupe("map", "use", t.map(kind))
        mistakes_move_nothing(t)
        takes_some_then_all(t)
        if t.postgres:
            busy_ones_come_again(t)
            loses_the_database(t)
        finds_differences(t)
        saves_are_no_differences(t)
        gives_back(t)
        takes_new_ids(t)
        finds_ids_in_pages(t)
        without_out(t)
        without_in(t)


main(*sys.argv[1:])
