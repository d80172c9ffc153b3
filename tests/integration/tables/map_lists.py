#!/usr/bin/env python3
"""Lists in drafted maps: keys for new entries, equal entries, and the database's work for long lists.

map_lists.py BUILD postgres|sqlite [CASE]..."""

import contextlib
import json
import os
import re
import signal
import sqlite3
import sys

from behind import wait_written
from tables_fixture import expect, tables, wait, write

SDK = os.path.normpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "sdk"))
ZOD = os.path.join(SDK, "typescript", "node_modules", "zod")

PYTHON = """
from dataclasses import dataclass
from troupe import Entity, durable

@dataclass
class Line:
    item: str
    id: int | None = None

@dataclass
class Mark:
    item: str | None
    cents: int = 0

class Bill(Entity):
    lines: list[Line]
    fees: dict[str, Line]
    marks: list[Mark]
    steps: list[Mark]
    codes: list[Mark]

    @durable
    def add(self, items: str) -> None:
        self.lines += [Line(item) for item in items]

    @durable
    def edit(self, id: int, item: str) -> None:
        self.lines = [Line(item, id) if line.id == id else line for line in self.lines if item or line.id != id]

    @durable
    def charge(self, name: str) -> None:
        self.fees[name] = Line("fee")

    @durable
    def mark(self, items: list[str | None]) -> None:
        self.marks = self.steps = [Mark(item) for item in items]

class Note(Entity):
    text: str

    @durable
    def put(self, text: str) -> None:
        self.text = text
"""

JAVASCRIPT = """
import { Entity } from "troupe";
import { z } from "zod";

export class Cart extends Entity {
  static stateSchema = z.object({
    lines: z.array(z.object({ id: z.number().optional(), item: z.string() })),
    gifts: z.array(z.object({ id: z.string(), item: z.string() })),
  });
  static calls = { add: "durable" };
  lines = [];
  gifts = [];
  add() {
    this.lines.push({ item: "a" });
    this.gifts.push({ id: "", item: "b" });
  }
}
"""

SCHEMA = """
CREATE TABLE bill (id integer PRIMARY KEY);
CREATE TABLE line (id {serial}, bill_id int NOT NULL REFERENCES bill, item text NOT NULL);
CREATE TABLE fee (id {identity}, bill_id int NOT NULL REFERENCES bill, name text NOT NULL, item text, UNIQUE (bill_id, name));
CREATE TABLE mark (id {serial}, bill_id int NOT NULL REFERENCES bill, item text, cents int);
CREATE TABLE step (bill_id int NOT NULL REFERENCES bill, "position" int NOT NULL, item text, cents int);
CREATE TABLE code (bill_id int NOT NULL REFERENCES bill, item varchar(9), cents int, UNIQUE (bill_id, item));
CREATE INDEX line_bill ON line (bill_id); CREATE INDEX mark_bill ON mark (bill_id); CREATE INDEX step_bill ON step (bill_id);
INSERT INTO bill VALUES (1), (2); INSERT INTO line (bill_id, item) VALUES (1, 't');
CREATE TABLE cart (id integer PRIMARY KEY); INSERT INTO cart VALUES (1);
CREATE TABLE cart_line (id {shared}, cart_id int NOT NULL REFERENCES cart, item text NOT NULL);
CREATE TABLE gift (id {identity}, cart_id int NOT NULL REFERENCES cart, item text NOT NULL);
"""
POSTGRES = "CREATE SEQUENCE shared;" + SCHEMA.format(
    serial="serial PRIMARY KEY",
    identity="bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY",
    shared="int PRIMARY KEY DEFAULT nextval('shared')",
)
SQLITE = SCHEMA.format(serial="integer PRIMARY KEY AUTOINCREMENT", identity="integer PRIMARY KEY", shared="integer PRIMARY KEY")

OLD_DRAFT = """-- kind: note
-- out
INSERT INTO line (id, bill_id, item)
SELECT n.id, n.bill_id, n.item
  FROM (SELECT CAST(e.value->>'id' AS integer) AS id,
               CAST(s.id AS integer) AS bill_id,
               e.value->>'item' AS item
          FROM state s, {entries}) n
 WHERE NOT EXISTS (SELECT 1 FROM line t WHERE t.id = n.id AND t.bill_id = n.bill_id);
INSERT INTO mark (bill_id, item)
SELECT n.bill_id, n.item
  FROM (SELECT CAST(s.id AS integer) AS bill_id,
               e.value->>'item' AS item
          FROM state s, {entries}) n
 WHERE NOT EXISTS (SELECT 1 FROM mark t WHERE t.bill_id = n.bill_id
   AND t.item = n.item);
"""


def same(found, wanted):
    expect(f"{found!r} is {wanted!r}", found == wanted)


def draft(t, kind):
    """Return the kind's draft, with its DELETE statements enabled."""
    return t.troupe("map", "draft", kind, "--table", kind).replace("\n--   ", "\n")


def call(t, name, method, /, **arguments):
    t.troupe("call", name, method, json.dumps(arguments), "--timeout", "60s")


def expect_rows(t, query, wanted):
    """Wait for the rows, because a busy database can leave them behind."""
    wait(f"{query} gives {wanted}", lambda: t.sql(query).replace("|", "").split() == wanted.split())


class Keys:
    """Numbers the keys that a table has had, from 1 in ascending order.

    The keys themselves can have gaps, because a write that PostgreSQL cancels and the node retries uses up sequence values.
    """

    def __init__(self, t, rows):
        self.t, self.query, self.seen = t, f"SELECT id, item FROM {rows} ORDER BY id", []

    def __getitem__(self, number):
        return self.seen[number - 1]

    def add(self, key):
        """Record a key, and return its number."""
        self.seen = sorted({*self.seen, int(key)})
        return self.seen.index(int(key)) + 1

    def read(self):
        rows = [row.split("|") for row in self.t.sql(self.query).split()]
        return " ".join(f"{self.add(key)}{item}" for key, item in rows)

    def expect(self, wanted):
        wait(f"{self.query} gives {wanted}", lambda: self.read() == wanted)


def expect_lines(t, keys, wanted):
    keys.expect(wanted)
    lines = [{"id": keys[int(number)], "item": item} for number, item in wanted.split()]
    wait("the state has the keys", lambda: t.get("bill/1")["lines"] == lines)


def start(t):
    package = os.path.join(t.build, "share", "troupe", "typescript")
    if not os.path.exists("node_modules"):
        os.mkdir("node_modules")
        os.symlink(package, "node_modules/troupe")
        os.symlink(ZOD, "node_modules/zod")
    python = f"{sys.executable} -m troupe {write('bill.py', PYTHON)}"
    node = f"node {package}/dist/worker/main.js {write('cart.mjs', JAVASCRIPT)}"
    t.node("n1", "--worker", python, "--worker", node, "--worker-copies", "1", kinds=None)
    wait("the kinds are there", lambda: all(kind in t.troupe("kinds", codes=(0, 1)) for kind in ("bill", "cart")))


def new_entries_get_keys(t):
    t.troupe("map", "check", write("bill.sql", draft(t, "bill")))
    t.troupe("map", "use", "bill.sql")
    t.troupe("take", "bill/1")
    if t.postgres:  # the check and the take use up no keys
        same(t.sql("SELECT last_value FROM line_id_seq"), "1")
    lines, fees, marks = Keys(t, "line WHERE bill_id = 1"), Keys(t, "fee"), Keys(t, "mark")
    lines.expect("1t")
    call(t, "bill/1", "add", items="ttj")
    expect_lines(t, lines, "1t 2t 3t 4j")
    same(lines.add(t.sql("INSERT INTO line (bill_id, item) VALUES (2, 'x') RETURNING id; DELETE FROM line WHERE bill_id = 2")), 5)
    call(t, "bill/1", "edit", id=lines[3], item="e")
    call(t, "bill/1", "edit", id=lines[2], item="")
    call(t, "bill/1", "add", items="k")
    t.stop("n1", signal.SIGKILL)
    lines.read()  # a key that is written by now must survive the restart
    start(t)
    call(t, "bill/1", "charge", name='z "1"')
    fees.expect("1fee")
    call(t, "bill/1", "charge", name="a")
    fees.expect("1fee 2fee")
    expect_lines(t, lines, "1t 3e 4j 6k")
    wait("the fees have keys", lambda: {name: fee["id"] for name, fee in t.get("bill/1")["fees"].items()} == {'z "1"': fees[1], "a": fees[2]})
    if t.postgres:  # a failover can reset the sequence
        t.sql("SELECT setval('line_id_seq', 3)")
    call(t, "bill/1", "add", items="m")
    expect_lines(t, lines, "1t 3e 4j 6k 7m")

    for items, rows, steps in (["a", None, "a", None], "1a 2 3a 4", "1a 2 3a 4"), (["a", None, "b"], "1a 2 5b", "1a 2 3b"):
        call(t, "bill/1", "mark", items=items)
        marks.expect(rows)
        expect_rows(t, 'SELECT "position", item FROM step ORDER BY 1', steps)
    wait_written(t, "bill")
    t.troupe("diff", "bill")
    t.troupe("give-back", "bill")
    expect_lines(t, lines, "1t 3e 4j 6k 7m")
    expect("a new draft is current", "new draft" not in t.troupe("map"))
    t.troupe("map", "drop", "bill")


def typescript_entries_get_keys(t):
    write("cart.sql", draft(t, "cart"))
    if t.postgres:
        t.sql("CREATE ROLE nodes")
        said = t.troupe("map", "use", "cart.sql", "--node-role", "nodes", codes=(1,))
        expect(said, all(f"GRANT USAGE ON SEQUENCE public.{name} TO nodes" in said for name in ("shared", "gift_id_seq")))
    t.troupe("map", "use", "cart.sql")
    t.troupe("take", "cart")
    lines, gifts = Keys(t, "cart_line"), Keys(t, "gift")
    for line_rows, gift_rows in ("1a", "1b"), ("1a 2a", "1b 2b"):
        call(t, "cart/1", "add")
        lines.expect(line_rows)
        gifts.expect(gift_rows)
    wanted = {"lines": [{"id": n, "item": "a"} for n in lines.seen], "gifts": [{"id": str(n), "item": "b"} for n in gifts.seen]}
    wait("the state has the keys", lambda: t.get("cart/1") == wanted)
    same((lines.read(), gifts.read()), ("1a 2a", "1b 2b"))


def keys_are_stable_until_the_state_has_them(t):
    """The list is JSON inside a string, so the node cannot copy the keys into it."""
    out = draft(t, "bill").split("-- out\n")[1].replace("'bill'", "'note'")
    inner = "(s.state->>'text')" + ("::jsonb" if t.postgres else "")
    t.troupe("map", "use", write("note.sql", "-- kind: note\n-- out\n" + out.replace("s.state", inner)), "--overwrite")
    keys = Keys(t, "line WHERE bill_id = 3")
    for items, rows in [
        ("aab", "1a 2a 3b"),
        ("xab", "1x 2a 3b"),  # the first of two equal entries is edited
        ("xaya", "1x 2a 3y 4a"),  # an edit and an addition
        ("aya", "2a 3y 4a"),  # the first is removed
        ("yaa", "2a 3y 4a"),  # only the order changes
        ("aaz", "2a 4a 5z"),  # the oldest is pruned and one is added
    ]:
        call(t, "note/3", "put", text=json.dumps({"lines": [{"item": item} for item in items]}))
        keys.expect(rows)
    t.troupe("map", "rebuild", "note")
    keys.expect("2a 4a 5z")
    t.troupe("purge", "note/3", "--yes")
    expect_rows(t, f"SELECT count(*) FROM {t.own or 'troupe_'}entry_key", "0")


def old_drafts_are_reported(t):
    entries = "jsonb_array_elements(s.state->'lines') WITH ORDINALITY e (value, position)"
    text = OLD_DRAFT.format(entries=entries if t.postgres else "json_each(s.state->'lines') e LIMIT -1")
    t.troupe("map", "use", write("note.sql", text), "--accept-fields")
    said = t.troupe("map").replace("public.", "")
    expect(said, "note needs a new draft: new rows of line get no stable key" in said and "mark takes quadratic time" in said)
    expect(said, ("line takes quadratic time" in said) == t.postgres and "rows of mark" not in said)


def rows_in_plan(plan):
    own = plan["Actual Rows"] + sum(n for name, n in plan.items() if name.startswith("Rows Removed"))
    return own * plan["Actual Loops"] + sum(map(rows_in_plan, plan.get("Plans", [])))


def work_of_out(t, text, states):
    """Write each state in turn, then roll back. Return the rows that PostgreSQL reads, or SQLite's steps."""
    statements = [one for one in re.sub(r"(?m)^--.*\n", "", text.split("-- out\n")[1]).split(";\n") if one.strip()]
    if t.postgres:
        head = """WITH state (id, state) AS NOT MATERIALIZED (SELECT * FROM unnest('{9}'::text[], ARRAY[:'state'::jsonb])),
                  gone (id) AS NOT MATERIALIZED (SELECT * FROM unnest('{}'::text[]))"""
        body = "".join(f"EXPLAIN (ANALYZE, TIMING OFF, FORMAT JSON) {head} {one};\n" for one in statements)
        script = "".join(f"\\set state '{json.dumps(state)}'\n{body}" for state in states)
        plans = t.sql(f"BEGIN; SET LOCAL jit = off;\n{script} ROLLBACK")
        return sum(rows_in_plan(plan["Plan"]) for plan in json.loads(plans.replace("\n]\n[", ",")))
    steps = []
    with contextlib.closing(sqlite3.connect(":memory:")) as db, contextlib.closing(sqlite3.connect(t.file)) as file:
        file.backup(db)
        for name in "troupe_assign_keys", "troupe_assigned_key":  # only nodes have these, and all entries have keys
            db.create_function(name, -1, lambda *_: None)
        db.set_progress_handler(lambda: steps.append(10), 10)
        for state in states:
            for one in statements:
                db.execute(f"WITH state (id, state) AS (SELECT '9', ?), gone (id) AS (SELECT '' WHERE 0) {one}", [json.dumps(state)])
    return sum(steps)


def bills(n):
    """Return a state with lists of n entries, and one in which entries are edited, removed and added."""
    for first in 0, n // 2:
        numbers = range(first, first + n)
        marks = [{"item": str(i), "cents": first} for i in numbers]
        lines = [{"id": 10**6 + i, "item": str(first)} for i in numbers]
        yield {"lines": lines, "fees": {str(line["id"]): line for line in lines}, "marks": marks, "steps": marks, "codes": marks}


def add_other_bills(t, first, last):
    numbers = f"WITH RECURSIVE g (n) AS (SELECT {first} UNION ALL SELECT n + 1 FROM g WHERE n < {last}) SELECT n"
    columns = {"line": "item", "fee": "name", "mark": "item", "step": '"position"', "code": "item"}
    children = "".join(f"INSERT INTO {table} (bill_id, {column}) {numbers}, 1 FROM g;" for table, column in columns.items())
    t.sql(f"INSERT INTO bill {numbers} FROM g; {children} ANALYZE")


def work_grows_only_with_the_list(t):
    existing, new = draft(t, "bill"), t.troupe("map", "draft", "bill", "--new", "reports")
    t.sql(new.split("-- create\n")[1].split("-- out\n")[0])

    def expect_linear(name, text):
        short, long = work_of_out(t, text, bills(50)), work_of_out(t, text, bills(500))
        print(f"{name}: {short} for 50 entries, {long} for 500")
        expect("the work is linear", long < 13 * short)
        return short

    expect_linear("new tables", new)
    expect_linear("tables without statistics", existing)
    add_other_bills(t, 100, 1099)
    small = expect_linear("tables of 1,000 rows", existing)
    add_other_bills(t, 1100, 10099)
    expect("other entities' rows are not read", expect_linear("tables of 10,000 rows", existing) < 1.2 * small)


CASES = [
    new_entries_get_keys,
    typescript_entries_get_keys,
    keys_are_stable_until_the_state_has_them,
    old_drafts_are_reported,
    work_grows_only_with_the_list,
]


def main():
    if not os.path.exists(ZOD):
        print("skipped: the package for TypeScript is not built (it needs npm)")
        raise SystemExit(77)
    os.environ.update(PYTHONPATH=os.path.join(SDK, "python", "src"), PYTHONDONTWRITEBYTECODE="1")
    with tables(sys.argv[1], sys.argv[2]) as t:
        start(t)
        t.sql(POSTGRES if t.postgres else SQLITE)
        for case in CASES:
            if case.__name__ in sys.argv[3:] or not sys.argv[3:]:
                print(case.__name__, flush=True)
                case(t)


main()
