"""`troupe import` against real nodes, with a kind in C and one in Python: CSV as people save it, what is refused and how it is
mended, random files against Python's csv, a query by psql, and an export into another cluster.

    import_command.py BUILD"""
import csv
import io
import json
import os
import random
import subprocess
import sys

from tables_fixture import expect, read, tables, write

SDK = os.path.normpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "sdk", "python", "src"))
APP = """
import asyncio
from datetime import date, datetime
from typing import Literal
from troupe import Entity, Task, durable, task

class Thing(Entity):
    text: str = "unset"
    other: str = "unset"
    count: int = 0
    size: float = 0.0
    good: bool = False
    mood: Literal["calm", "in_a_hurry"] = "calm"
    seen_at_ms: int = 0
    when: datetime | None = None
    day: date | None = None
    rank: int | None = 5
    tags: list[str]

@task
async def linger(t: Task) -> None:
    await asyncio.sleep(3600)

class Planner(Entity):
    name: str = ""

    @durable
    def plan(self) -> None:
        self.remind(self.ring, after=3600, label="a")
        self.remind(self.ring, after=3600, label="b")
        self.start_task(linger)

    def ring(self) -> None:
        pass
"""
REFUSED = object()
EVE_MS = 1798747200000  # 2026-12-31 20:00 UTC


def same(got, wanted):
    expect("%r, not %r" % (wanted, got), got == wanted)


def says(text, *parts):
    for part in parts:
        expect("%r in %r" % (part, text), part in text)


def exported(t, kind, *options):
    lines = t.troupe("export", kind, *options).split("\n")
    return {line["id"]: line["state"] for line in (json.loads(one) for one in lines if one.startswith("{"))}


def counts(t, *words, codes=(0,)):
    told = json.loads(t.troupe("import", "--json", *words, codes=codes).split("\n")[0])
    return told["created"], told["same"], told["replaced"], told["refused"]


def forms(t):
    """Each form of one table gives the states of the first."""
    plain = 'id,place.name,place.latitude,place.population\nf1,"Café, ""Blue""",48.5,12000\nf2,Hall,-2.125,7\n'
    same(counts(t, "venue", write("f.csv", plain), "--dry-run"), (2, 0, 0, 0))
    same(counts(t, "venue", "f.csv"), (2, 0, 0, 0))
    place = t.get("venue/f1")["place"]
    same((place["name"], place["latitude"], place["population"]), ('Café, "Blue"', 48.5, 12000))
    german = 'ID;Place Name;place_latitude;PLACE.POPULATION;\r\nf1;"Café, ""Blue""";48,5;12.000;\r\n;;;;\r\n\r\nf2;Hall;-2,125;7;\r\n'
    for form in (plain.replace("\n", "\r"), "\ufeff" + plain.rstrip(), german,
                 'Our "best" venues\nas of today;;\n\n' + german, "sep=:\n" + german.replace(";", ":"), german + german.split("\n")[0],
                 'id\tplace.name\tplace.latitude\tplace.population\nf1\tCafé, "Blue"\t48.5\t12,000\t\nf2\tHall\t-2.125\t7.0\t\n',
                 'id, place.name, place.latitude, place.population\nf1, "Café, ""Blue""", 48.5, 12 000\nf2, Hall, -2.125, 7\n'):
        same((form, counts(t, "venue", write("f.csv", form))), (form, (0, 2, 0, 0)))
    says(t.troupe("import", "venue", write("f.csv", plain.encode("cp1252")), codes=(2,)), "line 2 is not UTF-8: pass --encoding")
    same(counts(t, "venue", "f.csv", "--encoding", "windows-1252"), (0, 2, 0, 0))


def headers(t):
    """Faults of the whole file are named before anything is written."""
    write("h.csv", "no,title,Latitude,place.contry,notes,\nh1,Hall,1,FR,x,\n")
    says(t.troupe("import", "venue", "h.csv", codes=(2,)), "--id COLUMN", "column 2 (title) matches no field", "did you mean place.latitude?",
         "did you mean place.country?", "nothing was imported")
    for text, part in (("id,place.name,Place Name\nh1,a,b\n", "both fill place.name"), ("id,place,place.name\nh1,{},b\n", "both fill"),
                       (",id\n0,h1\n", "--skip 1"), ('id,place.name\nh1,a\nh2,"b\nh3,c\n', "line 3, column 2"),
                       (b"PK\3\4", "workbook"), ('[{"id": 1}]', "jq -c")):
        says(t.troupe("import", "venue", write("bad.csv", text), codes=(2,)), part)
    says(t.troupe("import", "h.csv", codes=(2,)), "KIND")
    says(t.troupe("import", "venu", "h.csv", codes=(1,)), "venue")
    says(t.troupe("import", "venue", "h.csv", "--zone", "Paris", codes=(2,)), "Europe/Paris")
    named = ("venue", "h.csv", "--id", "no", "--set", "place.name=title", "--set", "place.latitude=3")
    same(counts(t, *named, "--skip", "notes", "--skip", "place.contry"), (1, 0, 0, 0))
    same(counts(t, *named, "--skip-unknown"), (0, 1, 0, 0))
    same([t.get("venue/h1")["place"][field] for field in ("name", "latitude")], ["Hall", 1])


def column(t, field, cases, *options):
    """Import cells of one field. Each case is a cell with its value, or with REFUSED and a part of the reason."""
    write("c.csv", "id;%s\n" % field + "".join("c%d;%s\n" % (i, case[0]) for i, case in enumerate(cases)))
    t.troupe("import", "thing", "c.csv", "--replace", "--errors", "c.errors", *options, codes=(0, 1))
    refused = {row[1]: row[0] for row in csv.reader(io.StringIO(read("c.errors")), delimiter=";")}
    states = exported(t, "thing")
    for i, (cell, *wanted) in enumerate(cases):
        if wanted[0] is REFUSED:
            says(refused.get("c%d" % i, cell + " is taken"), "line %d" % (i + 2), "column 2 (%s)" % field, wanted[1])
        else:
            same((cell, refused.get("c%d" % i), states["c%d" % i][field]), (cell, None, wanted[0]))


def cells(t):
    column(t, "size", [("1,234", REFUSED, "--decimal"), ("1.234", REFUSED, "1.234 or 1234"), ("7", 7), ("", 0), ("NULL", 0), ("5 €", REFUSED, "not a number")])
    column(t, "size", [("1,234", 1.234), ("1.234,5", 1234.5), ("1\u202f234,5", 1234.5), ("−0,5", -0.5), (",5", 0.5), ("1,5E-3", 0.0015)])
    column(t, "size", [("1,234", REFUSED, "--decimal"), ("1,5", 1.5), ("1.5", 1.5)])
    column(t, "size", [("1,234", 1234), ("1'234.5", 1234.5), ("1,5", REFUSED, "decimal point"), ("1,23,456", 123456)], "--decimal", "point")
    column(t, "count", [("1.23E+15", REFUSED, "spreadsheet"), ("9007199254740993", 2**53 + 1), ("007", 7), ("7.5", REFUSED, "not an integer"),
                        ("1,234,567", 1234567), ("12,34,5", REFUSED, "not a number")])
    column(t, "good", [("t", True), ("Yes", True), ("1", True), (" FALSE ", False), ("n", False), ("2", REFUSED, "neither")])
    column(t, "mood", [("In a hurry", "in_a_hurry"), ("CALM", "calm"), ("wild", REFUSED, "calm, in_a_hurry")])
    column(t, "text", [("", "unset"), ('""', ""), (" a ", " a "), ("NULL", REFUSED, "--null"), ('"NULL"', "NULL"), ("Null", "Null"),
                       ("007", "007"), ("4,91512E+11", REFUSED, "spreadsheet")])
    column(t, "text", [("NULL", "unset")], "--null", "NULL")
    column(t, "rank", [("", None), ("\\N", None), ("3", 3)])
    column(t, "tags", [('"[""a"", 7]"', ["a", "7"]), ("", []), ("{a,b}", REFUSED, "json_agg"), ("[a", REFUSED, "JSON")])
    column(t, "day", [("31.12.2026", "2026-12-31"), ("03/04/2026", REFUSED, "--dates"), ("04/04/2026", "2026-04-04"), ("Dec 3, 2026", "2026-12-03"),
                      ("29.02.2026", REFUSED, "not a date"), ("1.2.26", REFUSED, "four-digit years"), ("2026-12-31 20:00", REFUSED, "time of day")])
    column(t, "day", [("03/04/2026", "2026-03-04"), ("12/31/2026", "2026-12-31")])
    column(t, "day", [("03/04/2026", "2026-04-03"), ("12/31/2026", REFUSED, "day first")], "--dates", "day-first")
    column(t, "day", [("03.04.2026", "2026-03-04"), ("31.12.2026", REFUSED, "month first")], "--dates", "month-first")
    column(t, "seen_at_ms", [("2026-12-31T20:00:00Z", EVE_MS), ("2026-12-31 21:00:00.25+01", EVE_MS + 250), (str(EVE_MS), EVE_MS),
                             ("Thu, 31 Dec 2026 15:00:00 -0500", EVE_MS), ("2026-12-31 20:00", REFUSED, "--zone"), ("1,79875E+12", REFUSED, "spreadsheet")])
    if os.path.exists("/usr/share/zoneinfo/Europe/Paris"):
        column(t, "seen_at_ms", [("31.12.2026 21:00", EVE_MS), ("12/31/2026 9:00 PM", EVE_MS), ("2026-07-01", 1782856800000),
                                 ("25.10.2026 02:30", REFUSED, "twice"), ("29.03.2026 02:30", REFUSED, "does not exist")], "--zone", "Europe/Paris")
    column(t, "when", [("31.12.2026 21:00", "2026-12-31T20:00:00+00:00")], "--zone", "+01:00")


def mending(t):
    write("m.csv", 'id,place.name,place.population\nm1,A,1\nm2,"B\nb",many\nm1,C,3\nm3,D,-4\nm4,E,e,5\n1.23E+15,F,6\nf2,G,7\n')
    same(counts(t, "venue", "m.csv", "--errors", "m.errors", codes=(1,)), (1, 0, 0, 6))
    rows = list(csv.reader(io.StringIO(read("m.errors"))))
    same([row[1] for row in rows], ["id", "m2", "m1", "m3", "m4", "1.23E+15", "f2"])
    for row, part in zip(rows, ("#error", "line 3", "on line 2; only the first", "population", "4 cells", "spreadsheet", "ALREADY_EXISTS")):
        says(row[0], part)
    mended = read("m.errors").replace('"B\nb",many', "B,2").replace("D,-4", "D,4").replace("E,e,5", "E,5").replace(",m1,", ",m5,")
    same(counts(t, "venue", write("m2.csv", mended), "--errors", "m2.errors", "--replace", codes=(1,)), (4, 0, 1, 1))
    same([row[1:] for row in csv.reader(io.StringIO(read("m2.errors")))], [rows[0][1:], rows[5][1:]])
    same([t.get("venue/" + name)["place"]["name"] for name in ("m1", "m2", "f2")], ["A", "B", "G"])
    says(t.troupe("import", "venue", "-", stdin='id,place.name\n42.0,A\n"4.0",B\n', codes=(1,)), "line 2", "added fraction", "1 created")
    says(t.troupe("import", "venue", "m.csv", "--errors", "m.csv", codes=(2,)), "would overwrite")


def lines(t):
    write("l.jsonl", '\ufeff{"id": 1001, "state": {"place": {"name": "One"}}}\r\n\n{"id": "l2", "state_base64": "CgUKA1R3bw=="}\n'
          '{"id": "l3", "stat": {}}\n{"kind": "user", "id": "l4", "state": {}}\nnonsense\n'
          '{"id": "l5", "state": {"place": {"name": "a \\\\"b\\\\""}}}\n{"id": "l6", "state_version": 99, "state": {}}\n')
    same(counts(t, "venue", "l.jsonl", "--errors", "l.errors", codes=(1,)), (2, 0, 0, 5))
    same([t.get("venue/" + name)["place"]["name"] for name in ("1001", "l2")], ["One", "Two"])
    says(read("l.errors"), 'did you mean \\"state\\"', "has kind user", "\nnonsense\n", "as in COPY output", "line 8: FAILED_PRECONDITION")
    mended = read("l.errors").replace('"stat": {}', '"state": {"place": {"name": "Three"}}').replace("nonsense\n", "")
    same(counts(t, "venue", write("l2.jsonl", mended), "--errors", "l2.errors", codes=(1,)), (1, 0, 0, 3))
    same(read("l2.errors").count("#error"), 3)
    says(t.troupe("load", "-", stdin='{"entity": "venue/x", "method": "create", "payload": {"name": "\\\\"b\\\\""}}\n', codes=(1,)), "as in COPY output")


def against_python(t):
    """Random texts in random dialects are what Python's csv reads."""
    seed = int(os.environ.get("SEED", random.randrange(1 << 32)))
    print("SEED=%d" % seed)
    rng, wanted = random.Random(seed), {}
    for n in range(12):
        dialect = {"delimiter": ",;\t|"[n % 4], "quoting": rng.choice((csv.QUOTE_MINIMAL, csv.QUOTE_ALL))}
        text = ""
        for row in [("id", "text", "other")] + [("r%d-%d" % (n, i), *("".join(rng.choices('ab ,;|\t""\n\r\\é😀', k=rng.randrange(1, 9))) for _ in "12")) for i in range(40)]:
            line = io.StringIO(newline="")
            csv.writer(line, **dialect).writerow(row)
            text += line.getvalue().removesuffix("\r\n") + ("\n", "\r\n", "\r")[n % 3]
        wanted |= {row["id"]: (row["text"], row["other"]) for row in csv.DictReader(io.StringIO(text, newline=""), **dialect)}
        encoding = rng.choice(("utf-8", "utf-8-sig", "utf-16"))
        same(counts(t, "thing", write("r.csv", text.encode(encoding)), "--encoding", encoding.removesuffix("-sig")), (40, 0, 0, 0))
    states = exported(t, "thing")
    for name, texts in wanted.items():
        same((states[name]["text"], states[name]["other"]), texts)


def query(t):
    t.sample(venues=3)
    rows = subprocess.run([os.path.join(t.bin, "psql"), "-X", "--csv", t.url, "-c", """
        SELECT v.id, v.name AS place_name, v.latitude AS "place.latitude", true AS place_opened_slots_only,
            json_agg(json_build_object('slot', '2099-01-01T19:00Z', 'mode', 'open', 'booking', json_build_object(
                'slot', '2099-01-01T19:00Z', 'user', b.user_id, 'booked_at_ms', b.paid_at))) AS slots
        FROM app.venues v JOIN app.bookings b ON b.venue_id = v.id AND b.status = 'paid' GROUP BY v.id"""],
        capture_output=True, text=True, check=True).stdout
    says(t.troupe("import", "venue", "-", stdin=rows), "3 states: 3 created, 0 unchanged, 0 rejected")
    state = t.get("venue/2")
    slot = state["slots"][0]
    same((state["place"]["name"], state["place"]["opened_slots_only"], slot["mode"], slot["booking"]["user"], slot["booking"]["booked_at_ms"]),
         ("Hall 2", True, "OPEN", "2", "1767355200000"))


def dropped_work(t):
    def dropped(*options):
        told = json.loads(t.troupe("import", "planner", "p.csv", "--replace", "--json", *options).split("\n")[0])
        return told["dropped_reminders"], told["dropped_tasks"]

    for name in "p1", "p2", "unchanged":
        t.troupe("call", "planner/" + name, "plan")
    write("p.csv", 'id,name\np1,new\np2,new\nunchanged,""\n')
    says(t.troupe("import", "planner", "p.csv", "--replace", "--dry-run"), "Would drop 4 reminders and 2 unfinished tasks.")
    same(dropped("--dry-run"), (4, 2))
    says(t.troupe("import", "planner", "p.csv", "--replace"), "1 unchanged, 2 replaced", "Dropped 4 reminders and 2 unfinished tasks.")
    same(dropped(), (0, 0))
    write("p.csv", "id,name\nunchanged,new\n")
    same(dropped(), (2, 1))


def round_trip(t, worker):
    other = ("--node", t.node("other", "--store", "sqlite:other.db", *worker))
    before = {kind: exported(t, kind) for kind in ("venue", "thing")}
    n = sum(map(len, before.values()))
    write("all.jsonl", t.troupe("export", "venue") + t.troupe("export", "thing"))
    same(counts(t, "all.jsonl", *other), (n, 0, 0, 0))
    same(counts(t, "all.jsonl", *other), (0, n, 0, 0))
    same({kind: exported(t, kind, *other) for kind in before}, before)


def main():
    with tables(sys.argv[1], "postgres") as t:
        worker = ("--worker", "PYTHONPATH=%s exec %s -B -m troupe %s" % (SDK, sys.executable, os.path.abspath(write("app.py", APP))))
        t.node("n1", *worker)
        for part in (forms, headers, cells, mending, lines, against_python, query, dropped_work):
            part(t)
        round_trip(t, worker)


main()
