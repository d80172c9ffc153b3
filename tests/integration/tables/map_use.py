#!/usr/bin/env python3
"""troupe map use, drop and rebuild on a PostgreSQL server, with three roles: `ann` types the commands, `node` runs the node,
and `old` is the application, which owns its tables and has no right in the store.

    map_use.py BUILD
"""
import contextlib
import json
import os
import re
import subprocess
import sys

from tables_fixture import expect, read, tables, wait, write

BOOK = "INSERT INTO app.bookings (venue_id, user_id, starts_at) VALUES (%d, %d, '2099-02-%02d 19:00+00');"
KEEP = "UPDATE troupe.keeper SET keeper = '%s' WHERE kind = '%s' AND id = '%s';"


def same(found, wanted):
    expect("%r, not %r" % (wanted, found), found == wanted)


def has(text, *parts):
    expect("%r in %r" % (parts, text), all(part in text for part in parts))


def ann(*words, codes=(0,)):
    return t.troupe("map", *words, "--store", t.url_of("ann"), codes=codes)


def use(text, *options, codes=(0,)):
    return t.troupe("map", "use", write("map.sql", text), *options, codes=codes)


def grant_what_is_printed(said):
    t.sql("\n".join(re.findall(r"^  (GRANT .*;)$", said, re.M)))


def notes(statements, role="old"):
    """Return the notes that statements leave; the node would drop those of a transaction that commits."""
    return t.sql(f"""BEGIN; SET ROLE {role}; {statements} RESET ROLE;
        SELECT string_agg(DISTINCT kind || '/' || id, ' ') FROM troupe.changed WHERE at >= now(); ROLLBACK""")


def states(kind, *ids):
    number = t.sql(f"SELECT id FROM troupe.map WHERE kind = '{kind}'")
    listed = ", ".join("'%s'" % one.replace("'", "''") for one in ids)
    return json.loads(t.sql(f"SELECT coalesce(json_object_agg(id, state::json), '{{}}') FROM troupe.map_in_{number}(ARRAY[{listed}])"))


@contextlib.contextmanager
def transaction(first, role="old"):
    """Keep a transaction open after its first statements. Yield a function that ends it, and returns its errors."""
    with subprocess.Popen(t.psql(role), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as psql:
        psql.stdin.write(f"BEGIN; {first} SELECT 'open';\n")
        psql.stdin.flush()
        expect("it begins: " + first, "open\n" in iter(psql.stdout.readline, ""))
        yield lambda last: psql.communicate(last)[1]


def missing_rights_are_printed():
    said = ann("use", t.map("venue"), codes=(1,))
    has(said, "GRANT USAGE, CREATE ON SCHEMA troupe TO ann;", "troupe.keeper")
    grant_what_is_printed(said)
    said = ann("use", t.map("venue"), codes=(1,))
    has(said, "GRANT SELECT, INSERT, UPDATE, TRIGGER ON app.venues TO ann;", "GRANT USAGE ON SCHEMA app TO node;",
        "GRANT SELECT, INSERT, UPDATE ON app.bookings TO node;", "GRANT USAGE ON SEQUENCE app.bookings_id_seq TO node;")
    expect("no more than is needed: " + said, "venues_id_seq" not in said and "app.users" not in said)
    has(ann(), "No map is in use")
    grant_what_is_printed(said)
    has(ann("use", t.map("venue")), "revision 1 is in use.", "track 2 tables", "1 node has confirmed", "in the store: 1 entity")
    grant_what_is_printed(ann("use", t.map("user"), codes=(1,)))
    ann("use", t.map("user"))
    wait("what the store had is written", lambda: t.sql("SELECT name FROM app.venues WHERE id = 100") == "Ours")
    same(t.sql("SELECT keeper, count(*) FROM troupe.keeper WHERE kind = 'venue' GROUP BY 1 ORDER BY 1"), "tables|20\ntroupe|1")
    same(states("venue", "3")["3"]["place"]["name"], "Hall 3")


def triggers_note_or_refuse():
    same(notes("UPDATE app.bookings SET venue_id = 5, starts_at = now() WHERE id = 1;"), "user/1 venue/1 venue/5")
    same(notes("DELETE FROM app.bookings WHERE id = 2;"), "user/2 venue/2")
    same(notes("INSERT INTO app.users (id, email) VALUES (77, 'new');"), "user/77")
    for change in (BOOK % (100, 1, 1), "DELETE FROM app.venues WHERE id = 100", "UPDATE app.bookings SET venue_id = 100 WHERE id = 1"):
        has(t.refusal(change, "old"), "venue/100 is kept by Troupe: call it")
    has(t.refusal("TRUNCATE app.bookings", "old"), "venue/100 is kept by Troupe, and TRUNCATE")
    same(notes("SET LOCAL troupe.writes = '*'; TRUNCATE app.bookings;"), "user/ venue/")
    same(notes("SET LOCAL troupe.writes = 'venue';" + BOOK % (100, 1, 1)), "user/1")
    same(notes(KEEP % ("troupe", "user", 1) + "SET LOCAL troupe.writes = 'venue';" + BOOK % (100, 1, 1), "postgres"), "")


def only_the_owner_of_a_table_may_use_its_trigger_function():
    same(t.sql("""SELECT bool_or(has_function_privilege('node', oid, 'EXECUTE')), bool_and(has_function_privilege('old', oid, 'EXECUTE'))
        FROM pg_proc WHERE prosecdef AND pronamespace = 'troupe'::regnamespace"""), "f|t")


def a_writer_holds_the_keeper():
    def may_be_taken():
        with transaction(BOOK % (7, 7, 1)):
            return t.sql("SELECT count(*) FROM (SELECT FROM troupe.keeper WHERE kind = 'venue' AND id = '7' FOR UPDATE SKIP LOCKED) k")

    same(may_be_taken(), "0")
    with transaction(BOOK % (7, 7, 1)):
        t.sql("SET lock_timeout = '5s';" + BOOK % (7, 7, 2), "old")  # writers do not wait for each other
    made = t.sql("SELECT string_agg(pg_get_functiondef(oid), ';') FROM pg_proc WHERE proname LIKE 'map\\_row\\_%'")
    t.sql(made.replace(" FOR SHARE", ""))
    same(may_be_taken(), "1")  # the mutant: the trigger looks without a lock
    has(ann("use", t.map("venue")), "revision 1 is in use already")
    same(may_be_taken(), "0")
    t.sql(made)
    for venue, take in ((8, KEEP % ("troupe", "venue", 8)), (88, "INSERT INTO troupe.keeper SELECT id, 'venue', '88', 'troupe' FROM troupe.cluster_meta")):
        with transaction("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ;") as end:
            t.sql(take)
            has(end(f"INSERT INTO app.venues (id, name, city, country) VALUES ({venue}, '', '', '') ON CONFLICT (id) DO UPDATE SET name = '';"),
                "could not serialize")
    t.sql(KEEP % ("tables", "venue", 8))


def rebuild_tells_what_is_refused():
    wait("the node has rewritten the rows after `map use`", lambda: t.sql("SELECT count(*) FROM troupe.behind") == "0")
    t.sql("SET troupe.writes = '*'; UPDATE app.venues SET name = 'Lost' WHERE id = 100; ALTER TABLE app.venues ADD CONSTRAINT shy CHECK (name <> 'Ours')")
    has(ann("rebuild", "venue", codes=(1,)), "0 of 1", "venue/100: app.venues: ", "shy")
    shown = json.loads(ann("--json", codes=(1,)))["maps"][1]
    same((shown["kind"], shown["refused"], shown["refusals"][0]["table"], shown["misfit"]), ("venue", 1, "app.venues", None))
    t.sql("ALTER TABLE app.venues DROP CONSTRAINT shy")
    has(ann("rebuild", "venue"), "1 of 1")
    same(t.sql("SELECT name FROM app.venues WHERE id = 100"), "Ours")
    t.sql(r"""INSERT INTO troupe.behind (cluster_id, pid, kind, id, due_at, tries, why)
        SELECT id, 0, 'venue', convert_to('a\0001', 'UTF8') || '\x00'::bytea, 'infinity', 1, 'odd' FROM troupe.cluster_meta""")
    has(ann(codes=(1,)), r"venue/a\0001?: odd")
    t.sql("DELETE FROM troupe.behind WHERE why = 'odd'")
    has(ann("rebuild", "nothing", codes=(1,)), "nothing has no map")


def rebuild_counts_what_a_node_writes_meanwhile():
    counted = t.sql("""BEGIN;
        CREATE FUNCTION app.node_writes() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN DELETE FROM troupe.behind; RETURN NULL; END';
        CREATE TRIGGER node_writes AFTER INSERT ON troupe.behind FOR EACH STATEMENT EXECUTE FUNCTION app.node_writes();
        SELECT troupe.map_rebuild(id, 'venue') FROM troupe.cluster_meta; ROLLBACK""")
    same(counted, "1")


def mistakes_have_their_line():
    head = "-- kind: odd\n-- rows: app.venues r: r.id\n-- in\n"
    for text, *parts in (
        (head + "SELECT id, 'é' AS e,\n nmae FROM app.venues", "map.sql, line 5: ", "nmae"),
        (head + "SELECT name FROM app.venues", "line 4: `in` has no column id"),
        (head + "SELECT (id, name) AS id FROM app.venues", "line 4: id must be a single value"),
        (head + "SELECT id FROM app.venues\n-- out\nINSERT INTO app.users (id) SELECT 1 ON CONFLICT (bio) DO NOTHING", "line 6: ", "no unique"),
        (head.replace("r.id", "id") + "SELECT id FROM app.venues", "line 2: ", 'add the prefix "r."'),
        (head.replace("app.venues", "pg_tables") + "SELECT id FROM app.venues", "line 2: ", "for a view"),
    ):
        has(use(text, codes=(1,)), *parts)
    same(t.sql("SELECT count(*) FROM troupe.map WHERE kind = 'odd'"), "0")


def odd_tables():
    uuid = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"
    t.sql(f"""CREATE TABLE app."O'dd; $$ %s" ("Id" uuid PRIMARY KEY, c char(2), n numeric, at timestamp, nothing int);
        INSERT INTO app."O'dd; $$ %s" VALUES ('{uuid}', 'F', 12345678901234567890.5, '2026-01-02 03:04', NULL);
        CREATE TABLE app.seats (day date, seat text, who text) PARTITION BY RANGE (day);
        CREATE TABLE app.seats_26 PARTITION OF app.seats FOR VALUES FROM ('2026-01-01') TO ('2027-01-01');
        INSERT INTO app.seats VALUES ('2026-03-04', 'a''1', 'Ann'); GRANT SELECT ON ALL TABLES IN SCHEMA app TO node""", "old")
    same(list(states("venue", "7", "007", "+8", " 9", "abc", "9" * 30, "1'; --")), ["7"])
    has(use('''-- kind: odd\n-- rows: app."O'dd; $$ %s" r: r."Id"\n-- in
        SELECT "Id" AS id, c, n::text, at, nothing, $x$;\\'$x$ AS q FROM app."O'dd; $$ %s"'''), "no kind odd yet")
    same(states("odd", uuid, uuid.upper(), "7"),
         {uuid: {"c": "F ", "n": "12345678901234567890.5", "at": "2026-01-02T03:04:00", "nothing": None, "q": ";\\'"}})
    has(use("-- kind: odd\n-- rows: app.seats s: s.day::text || '/' || s.seat\n-- in\nSELECT day || '/' || seat AS id, who,"
            " (SELECT count(*) FROM app.users) AS n FROM app.seats"), "revision 2", "`in` reads app.users, which")
    same(notes('''DELETE FROM app."O'dd; $$ %s";'''), "")
    same(states("odd", "2026-03-04/a'1", "x"), {"2026-03-04/a'1": {"who": "Ann", "n": 20}})
    same(notes("""SET DateStyle = German; CREATE TABLE app.seats_27 PARTITION OF app.seats DEFAULT;
        UPDATE app.seats SET day = '2027-01-02'; INSERT INTO app.seats_27 VALUES ('2028-01-02', 'b'), (NULL, NULL);"""),
         "odd/2026-03-04/a'1 odd/2027-01-02/a'1 odd/2028-01-02/b")
    same(notes("TRUNCATE app.seats_26;"), "odd/")
    use("""-- kind: odd\n-- create\nCREATE SCHEMA IF NOT EXISTS reports; CREATE TABLE IF NOT EXISTS reports.odd (n serial, id text);
        -- out\nWITH RECURSIVE s AS (SELECT id FROM state) INSERT INTO reports.odd (id) SELECT id FROM s RETURNING n;
        DELETE FROM reports.odd USING gone WHERE odd.id = gone.id""")
    same(notes("DELETE FROM app.seats;"), "")
    number = t.sql("SELECT id FROM troupe.map WHERE kind = 'odd'")
    same(t.sql(f"SELECT troupe.map_out_{number}('{{a,b}}', '{{1,2}}', '{{a}}'); SELECT id FROM reports.odd", "node"), "\nb")
    t.troupe("map", "drop", "odd")


def migrations_and_dumps_go_on():
    same(notes(BOOK % (1, 1, 3) + "ALTER TABLE app.bookings ALTER venue_id TYPE int, DROP amount_cents;"
               "ALTER TABLE app.bookings RENAME TO b; UPDATE app.b SET status = 'paid' WHERE id = 2;"), "user/1 user/2 venue/1 venue/2")
    t.sql("ALTER TABLE app.bookings RENAME user_id TO guest_id", "old")
    same(notes("DELETE FROM app.bookings WHERE id = 2;"), "user/ venue/2")
    has(ann(codes=(1,)), "The map of user no longer fits the tables: line ", "user_id")
    t.sql("ALTER TABLE app.bookings RENAME guest_id TO user_id", "old")
    has(t.refusal("BEGIN; ALTER TABLE app.bookings DROP venue_id; DELETE FROM app.bookings", "old"), "no longer tells whose this row is")
    t.sql("ALTER TABLE app.users DISABLE TRIGGER USER", "old")
    has(ann(codes=(1,)), "the trigger on app.users is missing or disabled")
    ann("use", write("user.sql", ann("--print", "user")))
    ann()
    dump = subprocess.run([os.path.join(t.bin, "pg_dump"), t.url], capture_output=True, text=True, check=True).stdout
    t.sql("CREATE DATABASE copy")
    t.sql(dump, database="copy")
    has(t.sql("\\set ON_ERROR_STOP 0\nDELETE FROM app.venues WHERE id = 100;\n\\echo :LAST_ERROR_SQLSTATE", database="copy"), "TM100")


def drop_waits_aside_and_leaves_nothing():
    rows = "SELECT md5(string_agg(b::text, '' ORDER BY id)) FROM app.bookings b"
    before = t.sql(rows)
    with transaction(BOOK % (1, 1, 4)):
        has(ann("drop", "venue", "--timeout", "1ms", codes=(1,)), "nothing was changed", "of old (psql)")
        with subprocess.Popen([os.path.join(t.build, "bin", "troupe"), "map", "drop", "venue"], env=t.environment(),
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as dropping:
            has(dropping.stderr.readline(), "other sessions hold locks")
            t.sql("SET lock_timeout = '20s'; UPDATE app.bookings SET status = status WHERE id = 5", "old")
            t.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'old'")
            same(dropping.wait(), 0)
    ann("drop", "user")
    has(ann("drop", "user", codes=(1,)), "user has no map")
    same(t.sql(rows), before)
    same(t.sql("""SELECT (SELECT count(*) FROM pg_trigger WHERE NOT tgisinternal AND tgname LIKE 'troupe%'),
        (SELECT count(*) FROM pg_proc WHERE proname ~ '^map_(in|out|row)_[0-9]'), (SELECT count(*) FROM troupe.keeper),
        (SELECT count(*) FROM troupe.changed), EXISTS (SELECT FROM troupe.kind_entry WHERE name LIKE '$map%')"""), "0|0|0|0|f")


def a_node_that_does_not_confirm_is_named():
    t.stop("n1")
    t.sql("UPDATE troupe.node_lease SET state = 0, kinds = generation || ';user:1', renewed_at = now(), ttl_ms = 600000")
    has(ann("use", t.map("user"), "--timeout", "100ms", codes=(3,)), "node n1 has not confirmed")


with tables(sys.argv[1], "postgres") as t:
    t.sample()
    subprocess.run([os.path.join(t.build, "bin", "troupe-node"), "migrate", "--store", t.url], stdout=subprocess.DEVNULL, check=True)
    t.sql("""CREATE ROLE ann LOGIN; CREATE ROLE node LOGIN; CREATE ROLE old LOGIN; GRANT USAGE ON SCHEMA troupe TO node;
        GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA troupe TO node; ALTER SCHEMA app OWNER TO old;
        ALTER TABLE app.venues OWNER TO old; ALTER TABLE app.users OWNER TO old; ALTER TABLE app.bookings OWNER TO old""")
    own, t.url = t.url, t.url_of("node")
    t.node("n1", "--lease-renew", "200ms")
    t.url = own
    t.troupe("call", "venue/100", "create", '{"name": "Ours"}', "--ack", "durable", "--timeout", "60s")
    missing_rights_are_printed()
    triggers_note_or_refuse()
    only_the_owner_of_a_table_may_use_its_trigger_function()
    a_writer_holds_the_keeper()
    rebuild_tells_what_is_refused()
    rebuild_counts_what_a_node_writes_meanwhile()
    mistakes_have_their_line()
    odd_tables()
    migrations_and_dumps_go_on()
    drop_waits_aside_and_leaves_nothing()
    a_node_that_does_not_confirm_is_named()
    expect("no crash", "the node died" not in read("n1.log"))
