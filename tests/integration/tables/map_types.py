#!/usr/bin/env python3
"""Decimals, UUIDs, bytes, durations, times and nullable timestamps in maps and in CSV imports.

Most cases use a worker that only declares schemas and accepts any state, so they see exactly what the SQL produces.

    map_types.py BUILD postgres|sqlite [CASE]..."""
import base64
import json
import os
import sys

from tables_fixture import expect, tables, wait, write

SDK = os.path.normpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "sdk"))
ZOD = os.path.join(SDK, "typescript", "node_modules", "zod")
NOT_READY = 4

WORKER = '''
import json, os, socket, struct
link = socket.socket(socket.AF_UNIX)
link.connect(os.environ["TROUPE_WORKER_SOCKET"])
def send(message):
    text = json.dumps(message).encode()
    link.sendall(struct.pack(">I", len(text)) + text)
send({"hello": {"protocol": 1, "kinds": json.load(open("kinds.json"))}})
frames = link.makefile("rb")
while head := frames.read(4):
    message = json.loads(frames.read(struct.unpack(">I", head)[0]))
    if "ping" in message:
        send({"pong": []})
    if "do" in message:
        send({"done": [[invocation[0], [["durable", None, call[2], []] for call in invocation[6]]] for invocation in message["do"]]})
'''

PYTHON = '''
from datetime import datetime, time, timedelta
from decimal import Decimal
from uuid import UUID
from zoneinfo import ZoneInfo
from troupe import Entity, durable

class Loan(Entity):
    amount: Decimal | None
    ref: UUID | None
    data: bytes | None
    span: timedelta | None
    opens: time | None
    at: datetime | None

    @durable
    def change(self) -> None:
        self.amount = Decimal("-123456789012345678901234567890.1234567890")
        self.ref = UUID(int=7)
        self.data = bytes(range(256))
        self.span = -timedelta(days=999_999_998, microseconds=1)
        self.opens = time(18, 0, 0, 250000)
        self.at = datetime(2030, 10, 26, 9, tzinfo=ZoneInfo("Europe/Berlin"))
'''

JAVASCRIPT = '''
import { Entity } from "troupe";
import { z } from "zod";

export class Visit extends Entity {
  static stateSchema = z.object({ came: z.date().nullable(), went: z.coerce.date().nullable() });
  static calls = { leave: "durable" };
  came = null;
  went = null;
  leave() {
    this.went = this.came;
    this.came = null;
  }
}
'''


def text(form):
    return {"type": "string", "format": form}


def nullable(schema):
    return {"anyOf": [schema, {"type": "null"}]}


FIELDS = {"amount": text("decimal"), "ref": text("uuid"), "data": dict(text("byte"), contentEncoding="base64"), "span": text("duration"),
          "opens": text("time"), "at": text("date-time"), "day": text("date"), "note": {"type": "string"}}
OPTIONAL = {name: nullable(schema) for name, schema in FIELDS.items()}
KINDS = {"wide": OPTIONAL, "narrow": OPTIONAL, "fresh": OPTIONAL, "sheet": OPTIONAL, "handmade": FIELDS,
         "required": {name: FIELDS[name] for name in ("amount", "span", "data", "ref")},
         "lists": {name: {"type": "array", "items": FIELDS[name]} for name in ("amount", "ref", "span")},
         "picture": {"data": {"format": "byte"}}}

REF = "7f3b2f6e-58a1-4c1e-9f0a-0d6b1f1f2c11"
LONG = "123456789012345678901234567890.1234567890"
ZONED = "2030-10-26T09:00:00+02:00[Europe/Berlin]"
NOTHING = dict.fromkeys(FIELDS)
STATE = {"amount": LONG, "ref": REF, "data": "AP8=", "span": "-P1DT5.000001S", "opens": "18:00:00.250000", "at": ZONED,
         "day": "2030-10-26", "note": ZONED}


def same(found, expected):
    expect(f"{expected!r}, not {found!r}", found == expected)


def has(said, *parts):
    for part in parts:
        expect(f"{part!r} in:\n{said}", part in said)


def draft(t, kind, *words):
    """Draft a map, for the table of the kind's name by default, and return its file."""
    drafted = t.troupe("map", "draft", kind, *(words or ("--table", t.app + kind)))
    if os.environ.get("SHOW"):
        print(drafted)
    return write(kind + ".sql", drafted)


def use(t, kind, *words):
    name = draft(t, kind, *words)
    t.troupe("map", "check", name)
    t.troupe("map", "use", name)


def put(t, name, state):
    t.troupe("call", name, "put", json.dumps(state))


def refused(t, name, state, *parts):
    has(t.troupe("call", name, "put", json.dumps(state), codes=(1,)), "FAILED_PRECONDITION", *parts)
    t.troupe("diff", name)


def values_survive_both_ways(t):
    types = ("numeric", "uuid", "bytea", "interval", "time") if t.postgres else ("text", "text", "blob", "text", "text")
    span, data = ("-1 day +02:00:00.5", r"'\x00ff'") if t.postgres else ("-PT79199.500000S", "x'00ff'")
    t.sql(f"CREATE TABLE {t.app}wide (id int PRIMARY KEY, amount %s, ref %s, data %s, span %s, opens %s, " % types +
          f"""at timestamptz, day date, note text);
          INSERT INTO {t.app}wide VALUES (1, '{LONG}', '{REF.upper()}', {data}, '{span}', '18:00:00', '2030-10-26 07:00:00', '2030-10-26', 'a');
          INSERT INTO {t.app}wide (id) VALUES (2)""")
    use(t, "wide")
    at = "2030-10-26T07:00:00.000000Z" if t.postgres else "2030-10-26T07:00:00.000Z"
    same(t.get("wide/1"), dict(STATE, span="-PT79199.500000S", opens="18:00:00", at=at, note="a"))
    same(t.get("wide/2"), NOTHING)
    t.troupe("take", "wide")
    put(t, "wide/1", NOTHING)
    put(t, "wide/2", STATE)
    same(t.get("wide/2")["at"], ZONED)
    t.troupe("diff", "wide")
    for amount in "12.5", "12.50":
        put(t, "wide/1", dict(NOTHING, amount=amount))
        same(t.sql(f"SELECT amount FROM {t.app}wide WHERE id = 1"), amount)
    for size in (*range(5), 256):
        raw = bytes(range(255, 255 - size, -1))
        put(t, "wide/1", dict(NOTHING, data=base64.b64encode(raw).decode()))
        digits = "encode(data, 'hex')" if t.postgres else "lower(hex(data))"
        same(t.sql(f"SELECT {digits} FROM {t.app}wide WHERE id = 1 AND data IS NOT NULL"), raw.hex())
    refused(t, "wide/1", dict(NOTHING, data="!!!!"), "base64")
    put(t, "wide/1", dict(NOTHING, data=base64.b64encode(bytes(range(256))).decode()))
    t.troupe("give-back", "wide")
    same(t.get("wide/1"), dict(NOTHING, data=base64.b64encode(bytes(range(256))).decode()))
    changed = {"span": "-PT86405.000001S", "opens": "18:00:00.25"} if t.postgres else {}
    same(t.get("wide/2"), dict(STATE, at=at, **changed))


def inexact_values_are_refused(t):
    more = ", span interval(0), opens time(0), at timestamptz" if t.postgres else ""
    t.sql(f"""CREATE TABLE {t.app}narrow (id int PRIMARY KEY, amount {"decimal(20,2)" if t.postgres else "money"}{more});
              INSERT INTO {t.app}narrow (id, amount) VALUES (1, 12.5)""")
    name = draft(t, "narrow")
    unreadable = [("amount", "'NaN'", "is not a finite number: NaN"), ("span", "'1 mon'", "has months or years"),
                  ("span", "'1 year -360 days'", "has months or years"), ("opens", "'24:00'", "is not a time of day"),
                  ("at", "'infinity'", "is not a finite time")]
    for column, value, why in unreadable if t.postgres else [("amount", value, "is not a decimal") for value in ("0.1 + 0.2", "'NaN'")]:
        t.sql(f"INSERT INTO {t.app}narrow (id, {column}) VALUES (2, {value})")
        has(t.troupe("map", "check", name, codes=(NOT_READY,)), "narrow/2", f"column {column} {why}")
        t.sql(f"DELETE FROM {t.app}narrow WHERE id = 2")
    use(t, "narrow")
    t.troupe("take", "narrow")
    unwritable = [("amount", "12.505"), ("span", "PT0.5S"), ("opens", "18:00:00.250000"), ("opens", "18:00:00+02:00")]
    for field, value in unwritable if t.postgres else [("amount", value) for value in (LONG, "1E+400", "1E-400", "1.23456789012345E+18")]:
        refused(t, "narrow/1", {field: value}, f"column {field} ", "cannot hold this exactly: " + value)
        same(float(t.sql(f"SELECT amount FROM {t.app}narrow")), 12.5)
    for amount in "-19.990", "0.00", "1E+3", "123456789012345678":
        put(t, "narrow/1", {"amount": amount, "span": "-PT1S", "opens": "18:00:01"})
        t.troupe("diff", "narrow")
    same(t.sql(f"SELECT CAST(amount AS bigint) FROM {t.app}narrow"), "123456789012345678")


def other_columns_of_postgres(t):
    if not t.postgres:
        return
    t.sql(f"""CREATE TABLE app.lists (id int PRIMARY KEY, amount numeric[], ref uuid[]);
              INSERT INTO app.lists VALUES (1, '{{{LONG},1.50}}', '{{{REF}}}');
              CREATE TABLE app.clocks (id int PRIMARY KEY, amount float8, opens timetz);
              INSERT INTO app.clocks VALUES (1, 0.30000000000000004, '18:00+02'), (2, 1e40, '18:00:00.5-05:30')""")
    has(t.troupe("map", "check", draft(t, "lists")), f'["{LONG}", "1.50"]', REF)
    has(t.troupe("map", "check", draft(t, "fresh", "--table", "app.clocks")), '"0.30000000000000004"', '"18:00:00+02:00"', '"18:00:00.5-05:30"')


def null_is_zero_in_a_required_field(t):
    columns = "amount numeric, span interval, data bytea" if t.postgres else "amount numeric, span text, data blob"
    t.sql(f"""CREATE TABLE {t.app}required (id int PRIMARY KEY, {columns}, ref char(32));
              INSERT INTO {t.app}required (id, ref) VALUES (1, '{REF.replace("-", "")}')""")
    use(t, "required")
    same(t.get("required/1"), {"amount": "0", "span": "PT0S", "data": "", "ref": REF})


def new_tables_have_these_types(t):
    use(t, "fresh", "--new", "reports")
    put(t, "fresh/1", STATE)
    if t.postgres:
        same(t.sql("SELECT pg_typeof(amount), pg_typeof(ref), amount, data, span, opens, at FROM reports.fresh"),
             rf"numeric|uuid|{LONG}|\x00ff|-1 days -00:00:05.000001|18:00:00.25|2030-10-26 07:00:00+00")
    else:
        same(t.sql("SELECT amount, data, span, at FROM reports_fresh"), f"{LONG}|AP8=|-P1DT5.000001S|2030-10-26 07:00:00.000")
    t.troupe("diff", "fresh")


def an_existing_map_never_sees_a_zone_name(t):
    at = "(state->>'at')::timestamptz" if t.postgres else "datetime(state->>'at')"
    t.sql(f"CREATE TABLE {t.app}handmade (id text PRIMARY KEY, at timestamptz NOT NULL, note text)")
    name = write("handmade.sql", f"""-- kind: handmade\n-- out
        INSERT INTO {t.app}handmade (id, at, note) SELECT id, {at}, state->>'note' FROM state WHERE true
        ON CONFLICT (id) DO UPDATE SET at = excluded.at, note = excluded.note""")
    t.troupe("map", "use", name)
    put(t, "handmade/1", STATE)
    same(t.sql(f"SELECT at, note FROM {t.app}handmade"), "2030-10-26 07:00:00{}|{}".format("+00" if t.postgres else "", ZONED))
    t.troupe("map", "check", name)
    t.troupe("diff", "handmade")


def a_uint8array_is_bytes(t):
    t.sql(f"CREATE TABLE {t.app}picture (id int PRIMARY KEY, data {'bytea' if t.postgres else 'blob'})")
    use(t, "picture")
    t.sql(f"INSERT INTO {t.app}picture (id) VALUES (1)")
    t.troupe("take", "picture")
    put(t, "picture/1", {"data": {"$uint8array": "AP8="}})
    t.troupe("give-back", "picture")
    same(t.get("picture/1"), {"data": "AP8="})


def nullable_dates_of_zod(t):
    t.sql(f"""CREATE TABLE {t.app}visit (id int PRIMARY KEY, came timestamptz, went timestamptz);
              INSERT INTO {t.app}visit VALUES (1, '2030-10-26 07:00:00.25', NULL), (2, NULL, '2030-10-26 07:00:00.123456')""")
    use(t, "visit")
    date = {"$date": "2030-10-26T07:00:00.250Z"}
    same(t.get("visit/1"), {"came": date, "went": None})
    t.troupe("take", "visit")
    t.troupe("call", "visit/1", "leave")
    t.troupe("diff", "visit")
    t.troupe("give-back", "visit")
    same(t.get("visit/1"), {"came": None, "went": date})


def a_python_class_has_these_types(t):
    types = ("numeric", "uuid", "bytea", "interval", "time") if t.postgres else ("text", "text", "blob", "text", "text")
    span = "36 hours" if t.postgres else "P1DT12H"
    t.sql(f"CREATE TABLE {t.app}loan (id int PRIMARY KEY, amount %s, ref %s, data %s, span %s, opens %s, at timestamptz);" % types +
          f"INSERT INTO {t.app}loan (id, amount, ref, span, opens) VALUES (1, '12.50', '{REF}', '{span}', '18:00:00')")
    use(t, "loan")
    same(t.get("loan/1"), {"amount": "12.50", "ref": REF, "data": None, "span": "P1DT12H", "opens": "18:00:00", "at": None})
    t.troupe("take", "loan")
    t.troupe("call", "loan/1", "change")
    saved = t.get("loan/1")
    same(saved["at"], ZONED)
    t.troupe("diff", "loan")
    t.troupe("give-back", "loan")
    same(t.get("loan/1"), dict(saved, at="2030-10-26T07:00:00+00:00"))
    t.troupe("map", "drop", "loan")
    t.troupe("import", "loan", write("loan.csv", "id,amount,span,opens\n2,1.250,-1 days +02:00:00.25,18:00:00.25\n"))
    same([t.get("loan/2")[name] for name in ("amount", "span", "opens")], ["1.250", "-PT21H59M59.75S", "18:00:00.250000"])


def csv_cells_are_converted(t):
    cells = [("amount", LONG, LONG), ("amount", '"1,234.50"', "1234.50"), ("amount", "1.250", "1.250"), ("ref", "NULL", None),
             ("data", r"\x00ff", "AP8="), ("at", ZONED, ZONED), ("opens", "18:00:00", "18:00:00"), ("span", "-P1DT5S", "-P1DT5S"),
             ("span", "1 day 02:03:04.5", "P1DT7384.500000S"), ("span", "-1 days +02:00:00.25", "-P0DT79199.750000S"),
             ("span", "3 days", "P3DT0.000000S"), ("span", "-00:00:00.5", "-P0DT0.500000S"),
             ("span", '"-1 day, 23:59:55"', "-P0DT5.000000S"), ("amount", "1.23475E+03", "1.23475E+03")]
    for i, (field, cell, expected) in enumerate(cells):
        t.troupe("import", "sheet", write("sheet.csv", f"id,{field}\n{i},{cell}\n"))
        same(t.get(f"sheet/{i}")[field], expected)
    for field, cell, why in (("span", "1 mon 2 days", "has months"), ("span", "90", "is not a duration"), ("amount", "NaN", "is not a number"),
                             ("span", "0:00:00.1234567", "is not a duration"), ("amount", "1.23E+15", "rounded by a spreadsheet")):
        has(t.troupe("import", "sheet", write("sheet.csv", f"id,{field}\nx,{cell}\n"), codes=(1, 2)), why)


CASES = [values_survive_both_ways, inexact_values_are_refused, other_columns_of_postgres, null_is_zero_in_a_required_field,
         new_tables_have_these_types, an_existing_map_never_sees_a_zone_name, a_uint8array_is_bytes, nullable_dates_of_zod,
         a_python_class_has_these_types, csv_cells_are_converted]


def workers(t):
    """Write the workers' files, and return the node's options for them."""
    write("kinds.json", json.dumps([{"name": name, "methods": [{"name": "put"}], "state": {"type": "object", "properties": fields}}
                                    for name, fields in KINDS.items()]))
    package = os.path.join(t.build, "share", "troupe", "typescript")
    os.mkdir("node_modules")
    os.symlink(package, "node_modules/troupe")
    os.symlink(ZOD, "node_modules/zod")
    return ["--worker", "{} {}".format(sys.executable, write("worker.py", WORKER)),
            "--worker", "{} -m troupe {}".format(sys.executable, write("loan.py", PYTHON)),
            "--worker", "node {}/dist/worker/main.js {}".format(package, write("visit.mjs", JAVASCRIPT))]


def main():
    if not os.path.exists(ZOD):
        print("skipped: the package for TypeScript is not built (it needs npm)")
        raise SystemExit(77)
    os.environ.update(PYTHONPATH=os.path.join(SDK, "python", "src"), PYTHONDONTWRITEBYTECODE="1", PGTZ="UTC")
    with tables(sys.argv[1], sys.argv[2]) as t:
        t.node("n1", *workers(t), "--worker-copies", "1", kinds=None)
        wait("the kinds are there", lambda: all(kind in t.troupe("kinds", codes=(0, 1)) for kind in ("wide", "loan", "visit")))
        if t.postgres:
            t.sql("CREATE SCHEMA app")
        for case in CASES:
            if case.__name__ in sys.argv[3:] or not sys.argv[3:]:
                print(case.__name__, flush=True)
                case(t)


main()
