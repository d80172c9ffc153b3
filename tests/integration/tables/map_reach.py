"""The application's own triggers and cascades during a save, and its SERIALIZABLE transactions beside a map.

    map_reach.py BUILD postgres|sqlite [CASE]..."""
import contextlib
import json
import os
import subprocess
import sys

from behind import wait_refused, wait_written
from tables_fixture import MAPS, expect, tables, wait, write

KINDS = """
from troupe import Entity, soon
class Shelf(Entity):
    label: str
    total: int
    @soon
    def put(self, label: str, total: int = 0) -> None: self.label, self.total = label, total
class Book(Shelf):
    pass
"""
# A book's row also belongs to its home shelf, as a booking's row belongs to a venue and a user.
MAP = """-- kind: {0}
-- rows: {0} r: r.id{1}
-- in
SELECT id, label, total FROM {0};
-- out
UPDATE {0} SET total = CAST(s.state->>'total' AS int) FROM state s
 WHERE {0}.id = CAST(s.id AS int) AND total <> CAST(s.state->>'total' AS int);
UPDATE {0} SET label = s.state->>'label' FROM state s WHERE {0}.id = CAST(s.id AS int) AND label <> s.state->>'label';
DELETE FROM {0} WHERE id IN (SELECT CAST(id AS int) FROM gone);
"""
SCHEMA = """
CREATE TABLE shelf (id int PRIMARY KEY, label text UNIQUE, total int DEFAULT 0, touched int DEFAULT 0,
                    beside text REFERENCES shelf (label) ON UPDATE CASCADE);
CREATE TABLE book (id int PRIMARY KEY, label text, total int DEFAULT 0, touched int DEFAULT 0, home int,
                   shelf_id int REFERENCES shelf ON DELETE CASCADE);
CREATE TABLE far (id int PRIMARY KEY, label text);
CREATE TABLE unrelated (id int PRIMARY KEY, label text, parent int REFERENCES unrelated ON DELETE CASCADE);
WITH RECURSIVE g (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM g WHERE n < 300) INSERT INTO shelf (id, label) SELECT n, 's' || n FROM g;
INSERT INTO book (id, label) SELECT id, 'old' FROM shelf WHERE id < 10;
UPDATE book SET shelf_id = 7 WHERE id = 7; UPDATE book SET home = 9 WHERE id = 9; UPDATE shelf SET beside = 's8' WHERE id = 9;
"""
TAKEN = "id < 290"


def same(found, wanted):
    expect(f"{wanted!r}, not {found!r}", found == wanted)


def has(text, part):
    expect(f"{part!r} in {text!r}", part in text)


@contextlib.contextmanager
def trigger(t, table, statement, deferred=False):
    """Run a statement after each change of a label in the table."""
    name, event = "after_" + table, f"AFTER UPDATE OF label ON {table}"
    if t.postgres:
        head = f"CONSTRAINT TRIGGER {name} {event} INITIALLY DEFERRED" if deferred else f"TRIGGER {name} {event}"
        t.sql(f"""CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {statement}; RETURN NULL; END $$;
                  CREATE {head} FOR EACH ROW EXECUTE FUNCTION {name}()""")
    else:
        t.sql(f"CREATE TRIGGER {name} {event} BEGIN {statement}; END")
    yield
    t.sql(f"DROP FUNCTION {name} CASCADE" if t.postgres else f"DROP TRIGGER {name}")


def put(t, entity, label, total=0, refused=""):
    """Change an entity, and wait until its rows are written, or refused for the given reason."""
    t.troupe("call", entity, "put", json.dumps({"label": label, "total": total}), "--ack", "durable", "--timeout", "60s")
    if refused:
        wait_refused(t, entity, refused)
    else:
        wait_written(t, entity.split("/")[0])


def timings(t):
    return (False, True) if t.postgres else (False,)


def check_lists_triggers_and_cascades(t):
    with trigger(t, "far", "UPDATE shelf SET total = 1"), trigger(t, "unrelated", "SELECT 1"), trigger(t, "book", "SELECT 1"):
        said = t.troupe("map", "check", "book.sql")
    for part in ("trigger after_far on far", "trigger after_book on book", "FOREIGN KEY (shelf_id)", "ON DELETE CASCADE"):
        has(said, part)
    expect("nothing else is listed: " + said, "unrelated" not in said and "troupe_map" not in said)


def another_taken_entity_is_protected(t):
    for deferred in timings(t):
        for kind in ("book", "shelf"):
            with trigger(t, kind, "UPDATE shelf SET total = total + 1 WHERE id = 2", deferred):
                put(t, kind + "/1", f"new {deferred}", refused="shelf/2 is kept by Troupe")
                same(t.sql("SELECT total FROM shelf WHERE id = 2"), "0")
            put(t, kind + "/1", "without the trigger")


def an_entity_of_the_tables_reloads(t):
    same(t.get("shelf/295")["total"], 0)
    with trigger(t, "shelf", "UPDATE shelf SET total = 5 WHERE id = 295"):
        put(t, "shelf/3", "three")
    wait("the change shows", lambda: t.get("shelf/295")["total"] == 5)


def own_rows_must_agree_with_the_state(t):
    for deferred in timings(t):
        with trigger(t, "shelf", "UPDATE shelf SET total = length(NEW.label) WHERE id = NEW.id", deferred):
            put(t, "shelf/4", "wrong", refused="changes the field total")
            put(t, "shelf/4", str(deferred), len(str(deferred)))
        with trigger(t, "shelf", "UPDATE shelf SET touched = touched + 1 WHERE id = NEW.id", deferred):
            put(t, "shelf/5", f"five {deferred}")
    same(t.sql("SELECT touched FROM shelf WHERE id = 5"), str(len(timings(t))))


def out_may_write_a_shared_row(t):
    put(t, "book/9", "shared")
    if not t.postgres:  # the only way to maintain a column such as updated_at
        with trigger(t, "book", "UPDATE book SET touched = 1 WHERE id = NEW.id"):
            put(t, "book/9", "touched")


def entities_of_one_batch_do_not_exempt_each_other(t):
    change = "UPDATE shelf SET label = 'stale' || id WHERE id BETWEEN 100 AND 200"
    for deferred in timings(t):
        wait_written(t, "shelf")  # a retry from the last round would repair the row before the trigger exists
        t.sql(f"SET troupe.writes = '*'; {change}" if t.postgres else
              f"BEGIN IMMEDIATE; INSERT INTO troupe_writes SELECT cluster_id FROM troupe_map; {change}; DELETE FROM troupe_writes; COMMIT")
        with trigger(t, "shelf", "UPDATE shelf SET total = 1 WHERE id = 101 AND NEW.id = 100", deferred):
            has(t.troupe("map", "rebuild", "shelf", codes=(1,)), "shelf/101 is kept by Troupe")
            wait("only shelf/100 is unwritten",
                 lambda: t.sql("SELECT id FROM shelf WHERE id >= 100 AND label LIKE 'stale%' OR id = 101 AND total <> 0") == "100")


def cascades_are_refused(t):
    put(t, "shelf/8", "eight", refused="shelf/9 is kept by Troupe")
    t.troupe("purge", "shelf/7", "--yes")
    wait_refused(t, "shelf/7", "book/7 is kept by Troupe")
    same(t.sql("SELECT count(*) FROM book WHERE id = 7"), "1")


@contextlib.contextmanager
def serializable(t):
    """Open a transaction. Yield a function that runs statements in it, and returns their errors."""
    with subprocess.Popen(t.psql(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as psql:
        def run(statements):
            psql.stdin.write(statements + "; SELECT 'done';\n")
            psql.stdin.flush()
            return "" if "done\n" in iter(psql.stdout.readline, "") else psql.stderr.read()

        same(run("BEGIN ISOLATION LEVEL SERIALIZABLE"), "")
        yield run


def serializable_writers_do_not_fail_each_other(t):
    with serializable(t) as one, serializable(t) as other:
        for step in ("INSERT INTO shelf (id, label) VALUES (40{0}, '{0}')", "INSERT INTO book (id, label, home) VALUES (40{0}, '', 40{0})",
                     "INSERT INTO book (id, label, home) VALUES (41{0}, '', 299)", "COMMIT"):
            same(one(step.format(1)) + other(step.format(2)), "")


def serializable_writers_and_takes_exclude_each_other(t):
    write_row = "UPDATE shelf SET total = 1 WHERE id = {}".format  # these rows have no keeper yet
    with serializable(t) as late:
        with serializable(t) as early:
            same(early(write_row(401)), "")
            wait("the take reaches the database and is busy",
                 lambda: "busy" in t.troupe("take", "shelf", "401", "--timeout", "1s", codes=(1, 3))
                 and t.sql("SELECT taking_until > now() FROM troupe.map WHERE kind = 'shelf'") == "t")
            same(early("COMMIT"), "")
        with serializable(t) as during:  # the take is announced now, so further writers cannot starve it
            same(during(write_row(402)), "")
            t.troupe("take", "shelf", "401")
        has(late("INSERT INTO book (id, home) VALUES (420, 401)"), "could not serialize")
    same(t.get("shelf/401")["total"], 1)


def run_cases(t, *cases):
    for case in cases:
        if case.__name__ in sys.argv[3:] or not sys.argv[3:]:
            print(case.__name__, flush=True)
            case(t)


def main():
    os.environ.update(PYTHONPATH=os.path.join(MAPS, "../../../sdk/python/src"), PYTHONDONTWRITEBYTECODE="1")
    with tables(sys.argv[1], sys.argv[2]) as t:
        t.node("n1", "--worker", f"{sys.executable} -m troupe {write('kinds.py', KINDS)}", "--worker-copies", "1", kinds=None)
        wait("the kinds are there", lambda: "book" in t.troupe("kinds", codes=(0, 1)))
        t.sql(SCHEMA)
        t.troupe("map", "use", write("shelf.sql", MAP.format("shelf", "; book r: r.home")))
        t.troupe("map", "use", write("book.sql", MAP.format("book", "")))
        if t.postgres:
            run_cases(t, serializable_writers_do_not_fail_each_other, serializable_writers_and_takes_exclude_each_other)
        t.troupe("take", "shelf,book", "--where", TAKEN)
        run_cases(t, check_lists_triggers_and_cascades, another_taken_entity_is_protected, an_entity_of_the_tables_reloads,
                  own_rows_must_agree_with_the_state, out_may_write_a_shared_row, entities_of_one_batch_do_not_exempt_each_other,
                  cascades_are_refused)


main()
