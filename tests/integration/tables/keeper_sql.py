"""troupe.move_keepers against the triggers of `troupe map use`, on a real server, without a node: each order of a writer and
a move, and the mutants that must be caught. The application has the role `old`, without any right in the store.

    keeper_sql.py BUILD [--measure]      --measure: prints what a trigger and a move cost, instead"""
import contextlib
import glob
import os
import subprocess
import sys
import time

from tables_fixture import MAPS, expect, read, tables, wait, write

MOVED, BUSY, CHANGED, BEHIND, FENCED = "01234"
RR = "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM app.venues;"
BOOK = "INSERT INTO app.bookings (venue_id, user_id, starts_at) VALUES (%d, 1, clock_timestamp());"
NEW = "INSERT INTO app.venues (id, name, city, country) VALUES (%d, '', '', '');"
ONLY_OUT = "-- kind: venue\n-- out\nUPDATE app.venues SET city = 'gone' WHERE id::text IN (SELECT id FROM gone)"

# The run n/1 owns partition 0 at epoch 5. `seen` has what it has read, and `move` is its request.
SCHEMA = """
CREATE ROLE old LOGIN; ALTER SCHEMA app OWNER TO old;
ALTER TABLE app.venues OWNER TO old; ALTER TABLE app.users OWNER TO old; ALTER TABLE app.bookings OWNER TO old;
UPDATE troupe.partition SET epoch = 5, owner = 'n', owner_generation = 1 WHERE pid = 0;
CREATE TABLE seen (id int PRIMARY KEY, was bytea);
CREATE FUNCTION look(p_ids int[]) RETURNS void LANGUAGE sql AS $$
    INSERT INTO public.seen SELECT p_ids[r.o_ord], convert_to(coalesce(r.o_state, ''), 'UTF8')
    FROM troupe.read_tables('troupe', 'venue', array_fill(0, ARRAY[cardinality(p_ids)]), p_ids::text[]::bytea[]) r WHERE r.o_ord > 0
    ON CONFLICT (id) DO UPDATE SET was = excluded.was $$;
CREATE FUNCTION move(p_ids int[], p_take boolean, p_version bigint, p_epoch bigint DEFAULT 5) RETURNS text LANGUAGE sql AS $$
    SELECT array_to_string((troupe.move_keepers('troupe', 'n', 1, array_agg(NOT p_take), array_agg(0), array_agg('venue'::text),
        array_agg(id::text::bytea ORDER BY id), array_agg(p_epoch), array_agg(p_version), array_agg(NOT p_take),
        array_agg(coalesce(was, '') ORDER BY id), array_agg(''::bytea), '{}', '{}', '{}', '{}', '{}',
        (SELECT max(revision) FROM troupe.map), p_take, array_agg(coalesce(was, '') ORDER BY id), array_agg(p_version - 1),
        array_agg(false), array_agg(false), '{}', '{}')).o_ends, '')
    FROM unnest(p_ids) id LEFT JOIN public.seen USING (id) $$;
"""
RESET = """TRUNCATE troupe.entity, troupe.behind, troupe.changed, troupe.wrote; UPDATE troupe.keeper SET keeper = 'tables';
    SELECT look(ARRAY(SELECT generate_series(1, 9)))"""


def same(found, wanted):
    expect("%r, not %r" % (wanted, found), found == wanted)


def has(text, part):
    expect("%r in %r" % (part, text), part in text)


def taking(*ids, version=1, epoch=5):
    return f"SELECT move(ARRAY{list(ids)}, true, {version}, {epoch});"


def giving(*ids, version=2):
    return f"SELECT move(ARRAY{list(ids)}, false, {version});"


@contextlib.contextmanager
def transaction(first, role="old"):
    """Keep a transaction open after its first statements. Yield a function that commits it, and returns its errors."""
    with subprocess.Popen(t.psql(role), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as psql:
        psql.stdin.write(f"BEGIN; {first} SELECT 'open';\n")
        psql.stdin.flush()
        expect("it begins: " + first, "open\n" in iter(psql.stdout.readline, ""))
        yield lambda last="": psql.communicate(last + "COMMIT;")[1]


@contextlib.contextmanager
def waiting(statement, role="old"):
    """Start a statement, and go on when it waits for a lock. Yield a function that returns all that it has printed."""
    with subprocess.Popen([*t.psql(role), "-c", statement], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as psql:
        try:
            wait("it waits: " + statement, lambda: t.sql("SELECT 1 FROM pg_locks WHERE NOT granted") or psql.poll() is not None)
            yield lambda: psql.communicate()[0].strip()
        finally:
            psql.kill()


@contextlib.contextmanager
def changed(functions, text, instead):
    """Replace a piece of the functions whose names match, meanwhile."""
    source = t.sql(f"SELECT string_agg(pg_get_functiondef(oid), ';') FROM pg_proc WHERE proname ~ '{functions}'")
    has(source, text)
    t.sql(source.replace(text, instead))
    yield
    t.sql(source)


def has_lost_a_write(venue):
    """Return whether Troupe has taken a state that the venue's rows do not make."""
    return t.sql(f"""SELECT count(*) FROM troupe.entity e, troupe.map_in_1('{{{venue}}}') i
                     WHERE e.id = '{venue}' AND e.state <> convert_to(i.state, 'UTF8')""") == "1"


def use(text, *options):
    return t.troupe("map", "use", write("map.sql", text), *options)


def a_writer_first():
    with transaction(BOOK % 2) as commit:
        same(t.sql(taking(1, 2, 3)), MOVED + BUSY + MOVED)
        same(commit(), "")
    same(t.sql("DELETE FROM troupe.changed;" + taking(2)), CHANGED)  # a deposed node has dropped the note
    same(t.sql("SELECT look('{2}');" + taking(2)).strip(), MOVED)
    expect("the booking is in the state", not has_lost_a_write(2))
    with changed("^map_row_", " FOR SHARE", ""), transaction(BOOK % 4) as commit:
        t.sql(taking(4))
        commit()
    expect("the mutant without the trigger's lock is caught", has_lost_a_write(4))


def a_take_first():
    with transaction(taking(1), "postgres") as commit, waiting(BOOK % 1) as said:
        t.sql(BOOK % 2, "old")
        commit()
        has(said(), "venue/1 is kept by Troupe: call book (it's 100% safe), instead of changing its rows in app.bookings")
    has(t.refusal("UPDATE app.venues SET name = '' WHERE id = 1", "old"), "call it, instead")
    with transaction(giving(1), "postgres") as commit, waiting(BOOK % 1) as said:
        commit()
        same(said(), "")


def a_writer_commits_just_before_the_lock():
    def loses(venue):
        with transaction("SELECT pg_advisory_xact_lock(1);" + BOOK % venue) as commit, waiting(taking(venue), "postgres") as said:
            commit()
            said()
        return has_lost_a_write(venue)

    lock, pause = "v_ends := troupe.keeper_lock(v_ends, v_cluster, v_kind, p_ids);", "pg_advisory_xact_lock(1)"
    patient = "PERFORM set_config('lock_timeout', '0', true);"
    with changed("^move_keepers$", lock, f"{patient} PERFORM {pause}; {lock}"):
        expect("the take sees the booking", not loses(1))
    at_once = f"{patient} SELECT troupe.keeper_lock(troupe.keeper_compare(v_ends, p_cluster, v_kind, p_pids, p_ids, p_was), " \
              f"v_cluster, v_kind || {pause}, p_ids) INTO v_ends;"
    with changed("^move_keepers$", lock, at_once), changed("^move_keepers$", "v_ends := troupe.keeper_compare(", "PERFORM ("):
        expect("the mutant that reads in the statement that locks is caught", loses(2))


def a_former_owner_moves_nothing():
    same(t.sql(taking(1, epoch=4)), FENCED)
    t.sql(BOOK % 1, "old")
    with changed("^keeper_fence$", " AND q.epoch = b.epoch", ""):
        expect("the mutant without the epoch is caught", t.sql(taking(2, epoch=4)) == MOVED)


def keepers_that_are_being_made_are_skipped():
    with transaction(NEW % 103 + NEW % 117) as commit:
        ends = t.sql(taking(*range(101, 121)))
        same(ends[2] + ends[16], BUSY + BUSY)
        wait("the others move", lambda: t.sql(taking(*range(101, 121))).count(MOVED) == 18)
        same(commit(), "")
    same(t.sql(taking(103)), CHANGED)
    has(t.refusal(NEW % 104, "old"), "venue/104 is kept by Troupe")
    same(t.sql("INSERT INTO seen VALUES (130, '{}');" + taking(130) + "SELECT count(*) FROM troupe.keeper WHERE id = '130'"), CHANGED + "\n0")


def old_snapshots_are_never_let_through():
    for move, change in ((taking(1), "TRUNCATE app.bookings;"), (taking(2), BOOK % 2), (taking(200), NEW % 200), (giving(2), BOOK % 2)):
        with transaction(RR) as commit:
            same(t.sql(move), MOVED)
            has(commit(change), "could not serialize")
    with transaction(RR) as commit:  # a keeper that has not moved fails nobody
        same(t.sql("UPDATE seen SET was = '' WHERE id = 3;" + taking(3, 4)), CHANGED + MOVED)
        same(commit(BOOK % 3), "")


def a_change_of_any_entity_and_a_take_exclude_each_other():
    for change in ("TRUNCATE app.bookings;", "ALTER TABLE app.bookings ADD x int;"):
        with transaction(change):
            same(t.sql(taking(1, 2)), BUSY + BUSY)
    with changed("^map_row_", "TG_OP = 'TRUNCATE';", "true;"):  # as when the column of `-- rows:` is gone
        with transaction(BOOK % 1):
            same(t.sql(taking(1)), BUSY)
        with transaction(taking(1), "postgres") as commit, waiting(BOOK % 1) as said:
            commit()
            has(said(), "venue/1 is kept by Troupe")


def a_retry_waits_for_the_first_attempt():
    with transaction(taking(1), "postgres") as commit, waiting(taking(1, 2), "postgres") as said:
        commit()
        same(said(), MOVED + MOVED)


def late_writes_leave_what_is_given_back():
    late = """SELECT troupe.write_tables('troupe', 60000, 100, '{0}', '{venue}', '{1}', '{5}', '{%d}', '{%s}', '{t}',
              ARRAY['{"place": {"name": "Late"}}'::bytea]);"""
    rows = "SELECT v::text, keeper FROM app.venues v, troupe.keeper k WHERE v.id = 1 AND k.id = '1'"
    before = t.sql(rows)
    t.sql(taking(1))
    with transaction(late % (1, "f"), "postgres"):
        same(t.sql(giving(1)), BUSY)
    same(t.sql(giving(1)), MOVED)
    t.sql(late % (1, "f") + "SELECT troupe.map_rebuild(1, 'venue');" + late % (2, "t"))
    same(t.sql(rows), before)
    has(t.troupe("map", "use", write("out.sql", "-- kind: venue\n-- out\nSELECT 1"), codes=(1,)), "the tables own venue/1")
    t.sql("DELETE FROM troupe.entity; INSERT INTO troupe.behind (cluster_id, pid, kind, id) VALUES (1, 0, 'venue', '1');"
          + late % (0, "t"))  # a purge
    same(t.sql(rows), before)


def nothing_moves_while_the_map_changes():
    with transaction("SELECT troupe.map_lock(1, 'venue');", "postgres"):
        same(t.sql(taking(1)), BUSY)
    same(t.sql(taking(1) + "UPDATE troupe.map SET noted = false;" + giving(1)), MOVED + "\n" + BEHIND)  # `map use` was cut short
    use(MAP)
    same(t.sql("DELETE FROM troupe.behind;" + giving(1)), MOVED)


def writers_are_known():
    writers = "SELECT table_name, application, role FROM troupe.writer WHERE last_at > now() - interval '1 h' AND %s ORDER BY 1, 2"
    drop = "SELECT troupe.changes_drop('troupe', ARRAY(SELECT number FROM troupe.changed));"
    with transaction(RR + BOOK % 1) as commit:
        t.sql("SET lock_timeout = '5s';" + BOOK % 1, "old")
        t.sql(drop)
        same(commit(BOOK % 1), "")
    t.sql("SET application_name = 'admin'; SET ROLE old; UPDATE app.venues SET city = '' WHERE id = 2")
    t.sql("SET troupe.writes = 'other'; UPDATE app.venues SET city = '' WHERE id = 2")
    for _ in ("from notes", "when they are dropped"):
        same(t.sql(writers % "NOT refused"), "app.bookings|psql|old\napp.venues|admin|old")
        t.sql(drop)
    t.sql(taking(3))
    t.refusal(BOOK % 3)
    same(t.sql(writers % "refused AND role = 'postgres'"), "app.bookings||postgres")
    t.sql("".join(f"SET application_name = 'worker {n}';" + BOOK % 4 for n in range(120)) + drop)
    same(t.sql("SELECT count(*), count(*) FILTER (WHERE application = 'worker 119') FROM troupe.wrote"), "100|1")


def an_upgrade_keeps_rights_and_triggers():
    steps = [read(name) for name in sorted(glob.glob(os.path.join(MAPS, "../../../storage/migrations/postgres/0*.sql")))]
    note = "INSERT INTO troupe.changed (cluster_id, kind, id) VALUES (1, 'k', '1');"  # as earlier triggers leave it
    t.sql("CREATE DATABASE earlier")
    same(t.sql("CREATE SCHEMA troupe;" + "".join(steps[:14]) + f"""
        GRANT USAGE ON SCHEMA troupe TO old; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA troupe TO old;
        {note} {steps[14]} SET ROLE old; {note} DELETE FROM troupe.gate; DELETE FROM troupe.wrote;
        SELECT table_name, application, role FROM troupe.writer""", database="earlier"), "|psql|old")


def a_map_is_not_dropped_unawares():
    has(use("-- instead: app.users: x\n" + MAP), "Line 1 has no effect")
    t.sql(taking(1))
    has(t.troupe("map", "drop", "venue", codes=(1,)), "First run: troupe give-back venue")
    has(t.troupe("map", "drop", "venue", "--force"), "Troupe owns 1 of its entities")
    same(t.sql(taking(2)), CHANGED)
    same(t.sql("SELECT FROM troupe.gate UNION ALL SELECT FROM troupe.writer; SELECT count(*) FROM pg_class WHERE relname ~ '^map_row'"), "0")


def a_later_map_spares_what_was_given_back():
    write_row = "SELECT troupe.write_tables('troupe', 60000, 100, '{0}', '{venue}', '{%d}', '{5}', '{%d}', '{%s}', '{t}', '{null}');"
    left = "SELECT string_agg(id::text, '' ORDER BY id) FROM app.venues WHERE id < 5 AND city <> 'gone'"
    use(MAP)
    t.sql(RESET + ";" + taking(1, 2, 3))
    same(t.sql(giving(1, 2)), MOVED + MOVED)
    t.sql("UPDATE troupe.entity SET deleted = true, version = 2 WHERE id = '3'")  # as when it deletes itself
    t.troupe("map", "drop", "venue")
    use(ONLY_OUT, "--overwrite")
    same(t.sql("SELECT encode(id, 'escape') FROM troupe.behind"), "3")
    t.sql("".join(write_row % (venue, 2, "t") for venue in (1, 2, 3)))
    same(t.sql(left), "124")
    for version, deleted in (3, "f"), (4, "t"):  # once it has lived under this map, it can go
        t.sql(f"UPDATE troupe.entity SET deleted = '{deleted}', version = {version} WHERE id = '2';" + write_row % (2, version, deleted))
    same(t.sql(left), "14")


def a_purge_spares_it_too():
    t.sql("INSERT INTO app.venues (id, name, city, country) VALUES (301, 'A', 'Bonn', 'DE'), (302, 'B', 'Bonn', 'DE')")
    t.node("n1")
    use(MAP)
    t.troupe("take", "venue", "301", "302")
    t.troupe("give-back", "venue")
    t.troupe("map", "drop", "venue")
    t.troupe("purge", "venue/301", "--yes")
    use(ONLY_OUT, "--overwrite")
    t.troupe("purge", "venue/302", "--yes")
    same(t.sql("SELECT count(*) FROM troupe.keeper UNION ALL SELECT count(*) FROM troupe.behind"), "0\n0")
    same(t.sql("SELECT count(*) FROM app.venues WHERE id > 300 AND city = 'Bonn'"), "2")


def seconds(statements):
    """Return the least time of five, each rolled back."""
    def once():
        t.sql("VACUUM")
        begin = time.monotonic()
        t.sql(f"BEGIN; {statements}; ROLLBACK")
        return time.monotonic() - begin
    return min(once() for _ in range(5))


def measure():
    update = "UPDATE app.bookings SET updated_at = now()"
    rows = int(t.sql("SELECT count(*) FROM app.bookings"))
    print("a trigger: %.0f us a row" % ((seconds(update) - seconds("SET troupe.writes = 'venue';" + update)) / rows * 1e6))
    t.sql("SELECT look(ARRAY(SELECT generate_series(1, 5000)))")
    batches = "".join(taking(*range(first, first + 125)) for first in range(1, 5001, 125))
    print("a take of 125 venues, without its commit: %.1f ms" % ((seconds(batches) - seconds("")) / 40 * 1e3))


with tables(sys.argv[1], "postgres") as t:
    MAP = "-- instead: APP.Bookings: book (it's 100% safe)\n" + read(t.map("venue"))
    t.sample(5000 if "--measure" in sys.argv else 9)
    t.node("n1")
    t.stop("n1")
    t.sql(SCHEMA)
    use(MAP)
    for test in (measure,) if "--measure" in sys.argv else (
            a_writer_first, a_take_first, a_writer_commits_just_before_the_lock, a_former_owner_moves_nothing,
            keepers_that_are_being_made_are_skipped, old_snapshots_are_never_let_through,
            a_change_of_any_entity_and_a_take_exclude_each_other, a_retry_waits_for_the_first_attempt,
            late_writes_leave_what_is_given_back, nothing_moves_while_the_map_changes, writers_are_known,
            an_upgrade_keeps_rights_and_triggers, a_map_is_not_dropped_unawares, a_later_map_spares_what_was_given_back,
            a_purge_spares_it_too):
        print(test.__name__, flush=True)
        t.sql(RESET)
        test()
