#!/usr/bin/env python3
"""Migrations, row-level security and virtual generated columns under an installed map.

    map_schema.py BUILD postgres|sqlite [CASE]..."""
import json
import os
import re
import subprocess
import sys

from behind import wait_refused, wait_written
from tables_fixture import expect, read, tables, wait, write

ROOT = os.path.normpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", ".."))
KINDS = "widened", "converted", "raced", "recreated", "upgraded", "secured", "hidden", "computed"
KIND = '''
class {}(Entity):
    note: str
    price: str = "0"

    @soon
    def put(self, price: str) -> None:
        self.price = price
'''
JOURNAL = """
class Journal(Widened):
    lines: list[int]

    @durable
    def prune(self) -> None:
        del self.lines[0]
"""
JOURNAL_MAP = """-- kind: journal
-- rows: journal r: r.id; line r: r.journal_id
-- pruned: lines
-- in
SELECT id, note, CAST(price AS text) AS price, (SELECT {}(n) FROM line WHERE journal_id = id) AS lines FROM journal;
-- out
UPDATE journal SET price = CAST(s.state->>'price' AS int) FROM state s WHERE journal.id = CAST(s.id AS int);
"""


def has(said, *parts):
    for part in parts:
        expect(f"{part!r} in:\n{said}", part in said)


def draft(t, kind):
    return write(kind + ".sql", "-- changes: take\n" + t.troupe("map", "draft", kind, "--table", kind, "--timeout", "60s"))


def create(t, kind):
    t.sql(f"""CREATE TABLE {kind} (id int PRIMARY KEY, note text NOT NULL, price {"numeric(10,0)" if t.postgres else "int"} NOT NULL);
              INSERT INTO {kind} VALUES (1, 'a', 1), (2, 'b', 2)""")
    return draft(t, kind)


def adopt(t, kind):
    t.troupe("map", "use", create(t, kind))
    t.troupe("take", kind + "/1")


def recreate(t, kind, price_type):
    t.sql(f"""BEGIN; CREATE TABLE fresh (id int PRIMARY KEY, note text NOT NULL, price {price_type} NOT NULL);
              INSERT INTO fresh SELECT id, note, price FROM {kind}; DROP TABLE {kind}; ALTER TABLE fresh RENAME TO {kind}; COMMIT""")


def widen(t, kind):
    if t.postgres:
        t.sql(f"ALTER TABLE {kind} ALTER price TYPE numeric(12,4)")
    else:
        recreate(t, kind, "numeric(12,4)")


def put(t, name, value, codes=(0,)):
    return t.troupe("call", name, "put", json.dumps({"price": value}), "--ack", "durable", "--timeout", "60s", codes=codes)


def price(t, kind):
    return float(t.sql(f"SELECT price FROM {kind} WHERE id = 1"))


def held(t, kind, value, *reasons):
    before = price(t, kind)
    put(t, kind + "/1", value)
    wait_refused(t, kind + "/1", *reasons)
    expect("the row is unchanged", price(t, kind) == before)


def a_widened_column_holds_the_map(t):
    adopt(t, "widened")
    t.sql("ALTER TABLE widened ADD unrelated int")
    put(t, "widened/1", "5")
    wait("an unrelated column holds nothing", lambda: price(t, "widened") == 5)
    widen(t, "widened")
    held(t, "widened", "1.2549", "widened.price changed from", "troupe map use")
    has(t.troupe("map", codes=(1,)), "widened.price changed from", "troupe map draft")
    has(t.troupe("take", "widened", codes=(1,)), "widened.price changed from")
    has(t.troupe("diff", "widened/2", codes=(1, 4)), "widened.price changed from")
    has(put(t, "widened/2", "3", codes=(1,)), "widened.price changed from")
    for stale in "widened.sql", write("edited.sql", read("widened.sql") + "SELECT 1; -- an unrelated edit\n"):
        has(t.troupe("map", "use", stale, codes=(1,)), "could be rounded", "--accept-types")
    t.troupe("map", "use", draft(t, "widened"))
    wait("the held state is written exactly", lambda: price(t, "widened") == 1.2549)
    t.troupe("take", "widened")
    if t.postgres:
        has(t.troupe("map", "use", "edited.sql"), "Warning: `out` casts to numeric(10,0)")


def a_recreated_table_holds_the_map(t):
    adopt(t, "recreated")
    recreate(t, "recreated", "numeric(10,0)" if t.postgres else "int")
    held(t, "recreated", "7", "trigger", "troupe map use")
    t.troupe("map", "use", "recreated.sql")
    wait("the same file resumes the writes", lambda: price(t, "recreated") == 7)
    if t.postgres:
        t.sql("CREATE TABLE heir () INHERITS (recreated)")
        held(t, "recreated", "8", "trigger", "missing")


def converted_rows_become_conflicts(t):
    def ids(table):
        name = "encode(id, 'escape')" if t.postgres and table != "entry_key" else "id"
        return t.sql(f"SELECT {name} FROM {t.own or 'troupe_'}{table} WHERE kind = 'converted' ORDER BY 1").split()

    adopt(t, "converted")
    t.sql("INSERT INTO converted VALUES (3, 'c', 3), (4, 'd', 4)")
    t.troupe("take", "converted")
    wait_written(t, "converted")
    note = "CASE WHEN id <= 2 THEN upper(note) ELSE note END"
    if t.postgres:
        t.sql(f"ALTER TABLE converted ALTER note TYPE varchar(50) USING {note}")
    else:
        recreate(t, "converted", "bigint")
        t.sql(f"UPDATE converted SET note = {note}")
    for name, value in ("converted/1", "7"), ("converted/3", "7"), ("converted/3", "8"):
        put(t, name, value)
    has(t.troupe("map", "use", draft(t, "converted")), "troupe map conflicts")
    wait("all are compared", lambda: not ids("behind"))
    rows = t.sql("SELECT note, price FROM converted ORDER BY id").split()
    expect(f"only unchanged rows are written: {rows}", rows == ["A|1", "B|2", "c|8", "d|4"])
    expect("the others conflict", ids("conflict") == ["1", "2"] and not ids("restored"))

    t.sql(f"""INSERT INTO {t.own or 'troupe_'}entry_key (kind, id, list, source, place, ordinal, content, field, type, key)
              SELECT 'converted', id, '[]', 's', '0', 1, 'personal', '[]', 'number', id FROM converted WHERE id >= 3""")
    t.troupe("map", "conflicts", "converted/2", "--keep", "troupe")
    wait("the chosen state is written", lambda: t.sql("SELECT note FROM converted WHERE id = 2") == "b")
    t.troupe("take", "converted/1")
    for name in "converted/1", "converted/3":
        t.troupe("purge", name, "--yes")
    expect("purge removes conflicts", not ids("conflict"))
    expect("purge removes remembered entries", ids("entry_key") == ["4"])
    t.troupe("map", "drop", "converted", "--force")
    expect("dropping the map removes the other entries", not ids("entry_key"))


def pruned_entries_conflict_only_if_rows_may_be_newer(t):
    def count(table):
        return int(t.sql(f"SELECT count(*) FROM {t.own or 'troupe_'}{table} WHERE kind = 'journal'"))

    def conflicts_after_use():
        t.troupe("map", "use", "journal.sql")
        wait("all are compared", lambda: count("behind") == 0)
        return count("conflict")

    t.sql("""CREATE TABLE journal (id int PRIMARY KEY, note text, price int); INSERT INTO journal VALUES (1, '', 1), (2, '', 2);
             CREATE TABLE line (journal_id int, n int, PRIMARY KEY (journal_id, n)); INSERT INTO line VALUES (1, 1), (2, 1)""")
    t.troupe("map", "use", write("journal.sql", JOURNAL_MAP.format("json_agg" if t.postgres else "json_group_array")))
    t.troupe("take", "journal")
    for name in "journal/1", "journal/2":
        t.troupe("call", name, "prune", "--timeout", "60s")
    wait_written(t, "journal")
    if t.postgres:
        t.sql("ALTER TABLE journal ALTER note SET NOT NULL")
    else:
        triggers = t.sql("SELECT sql || ';' FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = 'journal'")
        recreate(t, "journal", "int")
        t.sql(triggers)
    held(t, "journal", "7", "journal.note changed from")
    expect("a migration that keeps the triggers is harmless", conflicts_after_use() == 0 and price(t, "journal") == 7)
    expect("the pruned rows stay", t.sql("SELECT count(*) FROM line") == "2")
    recreate(t, "journal", "bigint")
    held(t, "journal", "8", "troupe map use")
    expect("without triggers, extra rows may be new", conflicts_after_use() == 2)


def an_upgrade_records_installed_maps(t):
    adopt(t, "upgraded")
    folder = os.path.join(ROOT, "storage")
    if t.postgres:
        t.sql("UPDATE troupe.map SET definitions = NULL, definitions_revision = NULL, upgraded = DEFAULT WHERE kind = 'upgraded';"
              + read(folder + "/schema/postgres/functions_maps_schema.sql"))
    else:
        t.sql("UPDATE troupe_map SET definitions = NULL, upgraded = 1 WHERE kind = 'upgraded';"
              + re.findall(r"WITH maps AS .*?;", read(folder + "/migrations/sqlite/0013_map_checks.sql"), re.DOTALL)[0])
    put(t, "upgraded/1", "5")
    wait("the map still works", lambda: price(t, "upgraded") == 5)
    has(t.troupe("map", codes=(0, 1)), "upgraded was installed by an earlier release", "troupe map use upgraded.sql")
    widen(t, "upgraded")
    held(t, "upgraded", "6", "upgraded.price changed from")
    t.troupe("map", "use", "upgraded.sql", "--accept-types")
    wait("an accepted file resumes the writes", lambda: price(t, "upgraded") == 6)
    expect("the notice is gone", "installed by an earlier release" not in t.troupe("map", codes=(0, 1)))


def a_write_sees_the_migration_that_it_waited_for(t):
    adopt(t, "raced")
    locks = "SELECT 1 FROM pg_locks WHERE relation = 'raced'::regclass AND "
    out = """SELECT o_why FROM troupe.out_try((SELECT id FROM troupe.cluster_meta), '{raced}', '{1}', 60000, '{raced}', '{1}', '{9}',
             '{f}', ARRAY['{"note": "a", "price": "3.5"}'::bytea], true)"""
    with subprocess.Popen(t.psql(), stdin=subprocess.PIPE, text=True) as migration:
        print("BEGIN; ALTER TABLE raced ALTER price TYPE numeric(12,4);", file=migration.stdin, flush=True)
        wait("the migration has its lock", lambda: t.sql(locks + "granted AND mode = 'AccessExclusiveLock'"))
        with subprocess.Popen([*t.psql(), "-c", out], stdout=subprocess.PIPE, text=True) as save:
            wait("the write waits", lambda: t.sql(locks + "NOT granted"))
            migration.communicate("COMMIT;")
            has(save.communicate()[0], "raced.price changed from")
    expect("nothing was rounded", price(t, "raced") == 1)


def row_security_stops_the_map(t):
    adopt(t, "secured")
    # Maps of earlier releases lack the setting.
    t.sql(t.sql("SELECT format('ALTER FUNCTION %s RESET row_security;', oid::regproc) FROM pg_proc WHERE proname ~ '^map_(in|out)_[0-9]'"))
    t.sql("ALTER TABLE secured ENABLE ROW LEVEL SECURITY; CREATE POLICY one ON secured USING (id = 1)")
    remedy = "ALTER ROLE node BYPASSRLS"
    held(t, "secured", "7", remedy)
    for words in ("get", "secured/2"), ("map",), ("take", "secured"), ("map", "use", "secured.sql"):
        has(t.troupe(*words, codes=(1,)), remedy)
    has(t.troupe("map", "check", "secured.sql", codes=(4,)), remedy)
    t.sql(remedy)
    t.troupe("map", "rebuild", "secured")
    expect("the held state is written", price(t, "secured") == 7)
    t.sql("ALTER ROLE node NOBYPASSRLS")


def the_check_uses_the_role_of_the_nodes(t):
    name = create(t, "hidden")
    t.troupe("map", "check", name)
    t.sql("""CREATE TABLE secret (note text); ALTER TABLE secret ENABLE ROW LEVEL SECURITY;
             CREATE FUNCTION peek() RETURNS text STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT note FROM secret); END'""")
    for text in read(name).replace("t.note AS", "coalesce(peek(), t.note) AS"), read(name) + "SELECT peek() FROM state;":
        has(t.troupe("map", "check", write("peek.sql", text), codes=(4,)), "row-level security")


def a_virtual_id_is_refused(t):
    if int(t.sql("SHOW server_version_num")) < 180000:
        print("skipped: virtual generated columns need PostgreSQL 18")
        return
    t.sql("CREATE TABLE computed (n int PRIMARY KEY, note text, id int GENERATED ALWAYS AS (n + 1))")
    text = "-- kind: computed\n-- rows: public.computed r: {}\n-- in\nSELECT id, note FROM computed"
    for command in "check", "use":
        for expression in "r.id", "to_jsonb(r)->>'id'":
            has(t.troupe("map", command, write("computed.sql", text.format(expression)), codes=(1,)), "virtual generated column")
    t.troupe("map", "use", write("computed.sql", text.format("r.n + 1")))


def main():
    os.environ.update(PYTHONPATH=os.path.join(ROOT, "sdk", "python", "src"), PYTHONDONTWRITEBYTECODE="1")
    cases = [a_widened_column_holds_the_map, a_recreated_table_holds_the_map, an_upgrade_records_installed_maps,
             converted_rows_become_conflicts, pruned_entries_conflict_only_if_rows_may_be_newer]
    with tables(sys.argv[1], sys.argv[2]) as t:
        if t.postgres:
            cases += [a_write_sees_the_migration_that_it_waited_for, row_security_stops_the_map,
                      the_check_uses_the_role_of_the_nodes]
            if "a_virtual_id_is_refused" in sys.argv[3:]:  # run by newer_map_schema, on the newest PostgreSQL
                cases.append(a_virtual_id_is_refused)
            t.sql("CREATE ROLE node LOGIN; GRANT ALL ON DATABASE postgres TO node; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO node")
        write("kinds.py", "from troupe import Entity, durable, soon\n" + "".join(KIND.format(kind.title()) for kind in KINDS) + JOURNAL)
        t.node("n1", "--worker", f"{sys.executable} -m troupe kinds.py", "--worker-copies", "1",
               "--store", t.url_of("node") if t.postgres else t.url, kinds=None)
        wait("the kinds are there", lambda: "widened" in t.troupe("kinds", codes=(0, 1)))
        for case in cases:
            if case.__name__ in sys.argv[3:] or not sys.argv[3:]:
                print(case.__name__, flush=True)
                case(t)


main()
