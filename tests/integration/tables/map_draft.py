#!/usr/bin/env python3
"""`troupe map draft` and `troupe map check`, with gigbook and with kinds in Python.

    map_draft.py BUILD postgres|sqlite [CASE]..."""
import json
import os
import re
import subprocess
import sys

from tables_fixture import Refused, expect, read, tables, wait, write

SDK = os.path.normpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "sdk", "python", "src"))
NOT_READY = 4

KINDS = '''
from dataclasses import dataclass
from datetime import date, datetime
from typing import Any, Literal
from troupe import Entity, durable

@dataclass
class Address:
    street: str
    zipCode: str

@dataclass
class Line:
    sku: str
    quantity: int
    price: float

class Order(Entity):
    customer: str
    country: str
    total: float
    weight: float
    rebate: int | None
    gift: bool
    state: Literal["NEW", "SENT"] = "NEW"
    placed_at_ms: int
    sent_at: datetime | None
    due: date | None
    user: str
    shipping: Address | None
    lines: list[Line]
    tags: list[str]
    notes: dict[str, str]
    extra: dict[str, Any]

    @durable
    def clear(self) -> None:
        self.lines = []

class Seat(Entity):
    holder: str

    @durable
    def hold(self, holder: str) -> None:
        self.holder = holder
'''

ORDERS = '''
CREATE TABLE {app}"Orders" (id {uuid} PRIMARY KEY, "customerId" bigint, order_country char(2), total numeric(10,2) NOT NULL,
    weight double precision, rebate int, is_gift boolean, state text, placed_at timestamp NOT NULL, sent_at timestamptz, due_on date,
    "user" text, shipping_street text, shipping_zip_code text, extra json, secret text, lock_version int NOT NULL DEFAULT 0,
    updated_at timestamp);
CREATE TABLE {app}order_lines (order_id {uuid} NOT NULL REFERENCES {app}"Orders" DEFERRABLE INITIALLY DEFERRED, "position" int NOT NULL,
    sku text NOT NULL, quantity int NOT NULL, price numeric, PRIMARY KEY (order_id, "position"));
CREATE TABLE {app}order_tags (order_id {uuid} NOT NULL REFERENCES {app}"Orders", label text NOT NULL, deleted_at timestamp);
CREATE UNIQUE INDEX one_tag ON {app}order_tags (order_id, label) WHERE deleted_at IS NULL;
CREATE TABLE {app}notes (order_id {uuid} NOT NULL REFERENCES {app}"Orders", topic text NOT NULL, body text, PRIMARY KEY (order_id, topic));
INSERT INTO {app}"Orders" VALUES
    ('{a}', 7, 'FR', 19.90, 0.30000000000000004, 0, true, 'sent', '2026-03-01 10:00:00.123456', '2026-03-02 11:00:00', '2026-04-01',
     'it''s "me"', 'Rue 1', '75001', '{{"a": [1]}}', 'kept', 3, '2026-03-03 00:00:00'),
    ('{b}', NULL, NULL, 0, NULL, NULL, NULL, NULL, '2026-03-01 10:00:00', NULL, NULL, NULL, NULL, NULL, NULL, NULL, 0, NULL),
    ('{c}', NULL, 'D', 1, 0, NULL, false, 'new', '2026-03-01 10:00:00', NULL, NULL, '', 'Weg 2', NULL, NULL, NULL, 0, NULL);
INSERT INTO {app}order_lines VALUES ('{a}', 0, 'b', 1, 2.50), ('{a}', 1, 'a', 2, NULL);
INSERT INTO {app}order_tags VALUES ('{a}', 'red', NULL), ('{a}', 'Blue', NULL), ('{a}', 'red', '2026-01-01 00:00:00');
INSERT INTO {app}notes VALUES ('{a}', 'door', 'ring'), ('{a}', 'dog', NULL);
WITH RECURSIVE g (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM g WHERE n < 9999)
INSERT INTO {app}order_lines SELECT '{c}', n, 's' || n, 1, 1 FROM g;
'''
A, B, C, D = ("%s0000000-0000-0000-0000-000000000000" % letter for letter in "abcd")
ORDER = {"customer": "", "country": "US", "total": 5.25, "weight": 1.5, "rebate": None, "gift": True, "state": "SENT",
         "placed_at_ms": 1772359200123, "sent_at": "2026-03-02T11:00:00+00:00", "due": "2026-04-01", "user": "x'); --",
         "shipping": {"street": "Main", "zipCode": ""}, "lines": [{"sku": "z", "quantity": 3, "price": 0.5}], "tags": ["new"],
         "notes": {"door": "knock"}, "extra": {"b": None}}


def has(text, *parts):
    for part in parts:
        expect("%r in:\n%s" % (part, text), part in text)


def draft(t, kind, *words):
    text = t.troupe("map", "draft", kind, *words)
    if os.environ.get("SHOW"):
        print(text)
    return text


def check(t, text, *words, code=0):
    said = t.troupe("map", "check", write("try.sql", text), *words, codes=(code,))
    if os.environ.get("SHOW"):
        print(said)
    return said


def changed(text, old, new, count=-1):
    expect("%r in the map" % old, old in text)
    return text.replace(old, new, count)


def run_out(t, text, state=None, gone=None):
    """Run the `out` of a draft for one entity, as a node would."""
    name, value = state or ("", {})
    literal = "'%s'%s" % (json.dumps(value).replace("'", "''"), "::jsonb" if t.postgres else "")
    before = "WITH state (id, state) AS MATERIALIZED (SELECT '%s', %s WHERE %s), gone (id) AS MATERIALIZED (SELECT '%s' WHERE %s) " % (
        name, literal, state is not None, gone or A, gone is not None)
    statements = re.sub(r"(?m)^--.*\n", "", text.split("-- out\n")[1]).split(";\n")
    t.sql("".join(before + one + ";\n" for one in statements if one.strip()))


def the_sample_loses_84_seconds(t):
    venue, app = read(t.map("venue")), t.app
    has(check(t, venue), "venue: 420 entities", "venue/1 {", "rejected by the kind     0", "come back different      0",
        app + "venues: capacity stays", "slots.booking.reference", "troupe map use try.sql")
    t.sql(f"UPDATE {app}bookings SET starts_at = '2020-01-01 19:30:15' WHERE venue_id % 5 = 0 AND status = 'paid'")
    rows = f"SELECT * FROM {app}bookings ORDER BY id; SELECT * FROM {app}venues ORDER BY id"
    before = t.sql(rows)
    said = check(t, venue, "--errors", "errors", code=NOT_READY)
    has(said, f"84 rows of {app}bookings, first in venue/5: starts_at 2020-01-01 19:30:15", "a second row with 2020-01-01 19:30:00",
        "errors has every row")
    expect("sequences are named", not t.postgres or "app.bookings_id_seq advanced by" in said)
    lines = [json.loads(line) for line in read("errors").splitlines()]
    expect("each row is named", sorted(int(line["id"]) for line in lines) == list(range(5, 421, 5)))
    expect("nothing is written", t.sql(rows) == before)
    t.sql(f"UPDATE {app}bookings SET starts_at = '2099-01-01 19:00:00' WHERE venue_id % 5 = 0 AND status = 'paid'")


def faults_of_a_map_are_named(t):
    venue, app = changed(read(t.map("venue")), "WHERE v.deleted_at IS NULL;", "WHERE v.id <= 20;"), t.app
    has(check(t, changed(venue, "v.longitude,\n", "v.longitud,\n"), code=1), "try.sql, line 8: ", "longitud")
    has(check(t, changed(venue, "kind: venue", "kind: venu"), code=1), "no node has a kind 'venu'")
    has(check(t, changed(venue, f"; {app}bookings r: r.venue_id", ""), code=NOT_READY), f"`in` reads {app}bookings, whose changes")
    has(check(t, changed(venue, "'name', v.name", "'name', upper(v.name)"), code=NOT_READY), f"20 rows of {app}venues",
        "name Hall 1 would become HALL 1 (id 1)")
    has(check(t, changed(venue, "'slot', ", "'slot', 'x' || "), code=NOT_READY), "rejected by the kind     20, first venue/1", "malformed")
    has(check(t, changed(venue, "SELECT v.id,", "SELECT v.id / 20 AS id,"), code=NOT_READY), "several rows with this id")
    foreign = changed(venue, "'user', ", "'user', CASE WHEN v.id = 13 THEN '999' ELSE '' END || ", 1)
    has(check(t, foreign, code=NOT_READY).lower(), "rejected by a table      1, which is venue/13", "foreign key")
    found = json.loads(check(t, foreign, "--json", code=NOT_READY))
    expect(found, not found["ready"] and found["counts"]["refused_by_table"] == 1 and found["findings"][0]["id"] == "13")
    t.sql(f"UPDATE {app}venues SET city = 'a\x1b[2J\nb'")
    said = check(t, changed(changed(venue, "'name', v.name", "'name', upper(v.name)"), "SET name =", "SET city = 'x', name ="), code=NOT_READY)
    expect(said, "\x1b" not in said and "a\\x1b[2J\\x0ab would become" in said)
    t.troupe("map", "check", "try.sql", "--errors", "try.sql", codes=(2,))
    t.troupe("map", "check", "try.sql", "--node", "ipc://" + t.work + "/none", "--timeout", "200ms", codes=(3,))


def a_missing_index_is_named(t):
    text = f"""-- kind: user\n-- rows: {t.app}fans r: r.user_id\n-- in
        SELECT f.user_id AS id, {"json_build_object" if t.postgres else "json_object"}('name', f.name) AS profile FROM {t.app}fans f"""
    t.sql(f"CREATE TABLE {t.app}fans (name text, user_id int, PRIMARY KEY (name, user_id)); INSERT INTO {t.app}fans VALUES ('a', 0)")
    has(check(t, text), "slow as tables grow")
    t.sql(f"INSERT INTO {t.app}fans WITH RECURSIVE g (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM g WHERE n < 999) SELECT 'f' || n, n FROM g")
    t.sql(re.search(r"too slow .* for one id: (CREATE INDEX .*)", check(t, text, code=NOT_READY))[1])
    expect("the index helps", "slow" not in check(t, text))


def a_locked_row_holds_up_nothing(t):
    if not t.postgres:
        return
    venue = changed(read(t.map("venue")), "WHERE v.deleted_at IS NULL;", "WHERE v.id = 7;")
    with subprocess.Popen(t.psql(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as other:
        print("BEGIN; SELECT 1 FROM app.bookings WHERE venue_id = 7 LIMIT 1 FOR UPDATE;", file=other.stdin, flush=True)
        other.stdout.readline()
        has(check(t, venue), "not tested               1, which is venue/7")


def gigbook_is_drafted(t):
    text = draft(t, "venue", "--table", t.app + "venues")
    has(text, f"-- rows: {t.app}bookings r: r.venue_id", "'price_minor', t.price_cents", "'paid_at_ms'", "c.status <> 'cancelled'",
        "without a field: city, capacity, deleted_at", "need a value for city", "slots.slot,")
    expect("no row ends", not re.search(r"(?m)^DELETE", text))
    has(check(t, text, code=NOT_READY), "a slot is malformed", "new rows need city: NOT NULL")
    t.sql(f"""CREATE TABLE {t.app}halls AS SELECT * FROM {t.app}venues WHERE id < 9; CREATE UNIQUE INDEX hall ON {t.app}halls (id);
              UPDATE {t.app}halls SET latitude = NULL, price_cents = NULL, currency = NULL WHERE id = 2;
              UPDATE {t.app}halls SET latitude = 0, price_cents = 0, currency = '' WHERE id = 3""")
    has(check(t, draft(t, "venue", "--table", t.app + "halls")), "8 entities", "come back different      0")
    t.sql(f"""CREATE TABLE {t.app}people (id int PRIMARY KEY, name text, bio text);
              CREATE TABLE {t.app}follows (user_id int NOT NULL REFERENCES {t.app}people, follower_id int NOT NULL REFERENCES {t.app}people,
                  PRIMARY KEY (user_id, follower_id));
              INSERT INTO {t.app}people VALUES (1, 'a', NULL), (2, NULL, NULL), (10, NULL, 'b');
              INSERT INTO {t.app}follows VALUES (1, 2), (1, 10)""")
    expect("a list of ids", re.search(r'"followers": ?\["10", ?"2"\]', check(t, draft(t, "user", "--table", t.app + "people"))))
    has(t.troupe("map", "draft", "venue", "--table", "nothing", codes=(1,)), "there is no table nothing")
    has(t.troupe("map", "draft", "venue", codes=(2,)), "--table TABLE or --new SCHEMA")


def odd_tables_are_drafted(t):
    app = t.app
    t.sql(ORDERS.format(app=app, uuid="uuid" if t.postgres else "text", a=A, b=B, c=C))
    text = draft(t, "order", "--table", app + '"Orders"')
    said = check(t, text)
    has(said, "3 entities", "come back different      0", "secret")
    expect(said, "fields without" not in said and "slow" not in said)
    row = f'''SELECT "customerId", order_country, total, CAST(is_gift AS int), state, placed_at, due_on, "user", shipping_street, secret,
              lock_version FROM {app}"Orders" WHERE id = '%s' '''
    for name, micros, secret, version in (A, "456", "kept", 4), (A, "456", "kept", 4), (D, "", "", 0):
        run_out(t, text, (name, ORDER))
        found = t.sql(row % name)
        expect(found, found == f"|US|5.25|1|sent|2026-03-01 10:00:00.123{micros}|2026-04-01|x'); --|Main|{secret}|{version}")
    lines = f"SELECT sku, quantity FROM {app}order_lines WHERE order_id = '{A}' ORDER BY \"position\""
    expect("a row stays when its entry has gone", t.sql(lines) == "z|3\na|2")
    expect("notes", t.sql(f"SELECT body FROM {app}notes WHERE topic = 'door'") == "knock\nknock")
    run_out(t, text.replace("\n--   ", "\n"), (A, ORDER))
    expect("the author may end it", t.sql(lines) == "z|3")
    expect("tags", t.sql(f"SELECT label FROM {app}order_tags WHERE order_id = '{A}' ORDER BY 1") == "new\nred")


def types_of_postgres_are_drafted(t):
    if not t.postgres:
        return
    t.sql("""CREATE TYPE app.step AS ENUM ('new', 'sent'); CREATE DOMAIN app.land AS varchar(2);
             CREATE TABLE app.sales (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, state app.step, country app.land, tags text[],
                 shipping jsonb, weight real, placed_at timestamptz(0), total numeric GENERATED ALWAYS AS (id * 2) STORED)
                 PARTITION BY HASH (id);
             CREATE TABLE app.sales_0 PARTITION OF app.sales FOR VALUES WITH (MODULUS 2, REMAINDER 0);
             CREATE TABLE app.sales_1 PARTITION OF app.sales FOR VALUES WITH (MODULUS 2, REMAINDER 1);
             INSERT INTO app.sales (state, country, tags, shipping, weight, placed_at) VALUES
                 ('sent', 'FR', '{a,"b c"}', '{"street": "s", "zipCode": "1"}', 0.1, now()), (NULL, NULL, NULL, NULL, NULL, NULL),
                 ('new', '', '{}', NULL, 0, NULL)""")
    text = draft(t, "order", "--table", "app.sales")
    expect("partitions are their table", "slow" not in check(t, text))
    run_out(t, text, ("9", ORDER))
    found = t.sql("SELECT state, country, tags, shipping->>'street' FROM app.sales WHERE id = 9")
    expect(found, found == "sent|US|{new}|Main")


def only_changed_columns_are_written(t):
    t.sql(f"""CREATE TABLE {t.app}slips (id int PRIMARY KEY, country text NOT NULL {"" if t.postgres else "COLLATE NOCASE"}, total numeric NOT NULL);
              INSERT INTO {t.app}slips VALUES (1, 'us', 5.2500)""")
    wanted = "US|" + t.sql(f"SELECT total FROM {t.app}slips")
    run_out(t, draft(t, "order", "--table", t.app + "slips"), ("1", ORDER))
    found = t.sql(f"SELECT country, total FROM {t.app}slips")
    expect(found, found == wanted)


def a_key_may_have_several_columns(t):
    t.sql(f"""CREATE TABLE {t.app}seats (hall int, "Row" text, holder text NOT NULL, PRIMARY KEY (hall, "Row"));
              INSERT INTO {t.app}seats VALUES (1, 'a:b', 'Ann'), (2, 'c', 'Bo')""")
    text = draft(t, "seat", "--table", t.app + "seats")
    has(check(t, text), "seat/1:a:b {", "slow as tables grow")
    t.sql(re.search(r"CREATE INDEX .*", text)[0])
    expect("the index helps", "slow" not in check(t, text))
    run_out(t, text, ("3:x:y", {"holder": "Cy"}))
    expect("the row", t.sql(f"SELECT * FROM {t.app}seats WHERE hall = 3") == "3|x:y|Cy")


def another_spelling_of_a_number_reaches_no_row(t):
    t.sql(f"CREATE TABLE {t.app}chairs (id integer PRIMARY KEY, holder text); INSERT INTO {t.app}chairs VALUES (0, 'Ann'), (7, 'Ann')")
    drafted = draft(t, "seat", "--table", t.app + "chairs").replace("\n--   ", "\n")
    for text in (drafted, read(t.map("venue")), read(t.map("user"))):
        for name in ("007", "+7") if t.postgres else ("007", "7-a", "abc"):
            try:
                run_out(t, text, (name, {"holder": "Bo"}))
                raise AssertionError(name + " is written")
            except Refused as error:
                has(str(error), "no row can have the id " + name)
            run_out(t, text, gone=name)
    expect("chairs", t.sql(f"SELECT holder FROM {t.app}chairs") == "Ann\nAnn")
    expect("the samples", t.sql(f"SELECT v.deleted_at, u.name FROM {t.app}venues v, {t.app}users u WHERE v.id = 7 AND u.id = 7") == "|User 7")


def new_tables_are_drafted(t):
    new = "reports." if t.postgres else "reports_"
    has(check(t, draft(t, "user", "--new", "reports")), "user: 0 entities")
    t.troupe("call", "venue/a", "create", '{"name": "A", "price_minor": 7, "currency": "EUR"}')
    t.troupe("call", "venue/a", "book", '{"slot": "2099-01-01T19:00Z", "user": "1"}')
    text = draft(t, "venue", "--new", "reports")
    has(text, "place_price_minor " + ("numeric(20)" if t.postgres else "NUMERIC"), "booking_booked_at ")
    said = check(t, text)
    has(said, "venue: 1 entity", "rejected by a table      0")
    expect(said, "without a" not in said)
    t.refusal(f"SELECT * FROM {new}venue")
    has(check(t, changed(text, "  PRIMARY KEY (id)", "CHECK (place_name <> 'A'), PRIMARY KEY (id)"), code=NOT_READY), "which is venue/a")

    text = draft(t, "order", "--new", "reports")
    check(t, text)
    t.troupe("map", "use", write("order.sql", text))
    t.troupe("import", "order", write("orders", json.dumps({"id": "2", "state": ORDER}) + "\n"))
    expect("the node writes rows", t.sql(f"SELECT key, value FROM {new}order_notes") == "door|knock")
    run_out(t, text, gone="2")
    run_out(t, text, ("1", dict(ORDER, tags=["a", "b"])))
    run_out(t, text, ("1", ORDER))
    rows = f'SELECT id, shipping_street, sku, "position" FROM {new}order_lines JOIN %s ON id = order_id; SELECT value FROM {new}order_tags' % (
        'reports."order"' if t.postgres else "reports_order")
    expect(t.sql(rows), t.sql(rows) == "1|Main|z|1\nnew")
    run_out(t, text, gone="1")
    expect("gone", t.sql(rows) == "")


def maps_in_use_are_minded(t):
    """Drafts pass `use`. The triggers let a check write the rows of what Troupe keeps, and a column has one writer."""
    t.sql(f"CREATE TABLE {t.app}places (id int PRIMARY KEY, holder text, name text); INSERT INTO {t.app}places VALUES (1, 'Ann', 'x')")
    t.troupe("call", "seat/1", "hold", '{"holder": "Bo"}')
    text = draft(t, "seat", "--table", t.app + "places")
    t.troupe("map", "use", write("seat.sql", text), "--overwrite")
    t.refusal(f"UPDATE {t.app}places SET holder = 'Cy'")
    has(check(t, changed(text, "AS holder\n  FROM " + t.app, "|| '!' AS holder\n  FROM " + t.app), code=NOT_READY), "! (id 1)",
        "rejected by a table      0")
    other = f"-- kind: user\n-- out\nUPDATE {t.app}places AS p SET name = s.id%s FROM state s WHERE CAST(p.id AS text) = s.id"
    check(t, other % "")
    has(check(t, other % ", holder = 'x'", code=NOT_READY), f"{t.app}places: the map of seat also writes holder")


def missing_grants_are_printed(t):
    if not t.postgres:
        return
    t.sql("CREATE ROLE nodes")
    venue = changed(read(t.map("venue")), "WHERE v.deleted_at IS NULL;", "WHERE v.id = 1;")
    said = check(t, venue, "--node-role", "nodes", code=NOT_READY)
    has(said, "the nodes need", "ON app.bookings TO nodes;", "SEQUENCE app.bookings_id_seq")
    t.sql("\n".join(re.findall(r"GRANT .*", said)))
    check(t, venue, "--node-role", "nodes")


CASES = [the_sample_loses_84_seconds, faults_of_a_map_are_named, a_missing_index_is_named, a_locked_row_holds_up_nothing,
         gigbook_is_drafted, odd_tables_are_drafted, types_of_postgres_are_drafted, a_key_may_have_several_columns,
         only_changed_columns_are_written,
         another_spelling_of_a_number_reaches_no_row, new_tables_are_drafted, missing_grants_are_printed, maps_in_use_are_minded]


def main():
    os.environ.update(PYTHONPATH=SDK, PYTHONDONTWRITEBYTECODE="1", PGTZ="UTC")
    with tables(sys.argv[1], sys.argv[2]) as t:
        t.node("n1", "--worker", "%s -m troupe %s" % (sys.executable, write("kinds.py", KINDS)), "--worker-copies", "1")
        wait("the kinds are there", lambda: "seat" in t.troupe("kinds", codes=(0, 1)))
        t.sample(venues=420)
        for case in CASES:
            if case.__name__ in sys.argv[3:] or not sys.argv[3:]:
                print(case.__name__, flush=True)
                case(t)


main()
