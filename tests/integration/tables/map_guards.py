"""`map use` and `reload --check` protect the application's rows: map_guards.py BUILD postgres|sqlite"""

import json
import os
import sys

from tables_fixture import Tables, expect, tables, wait, write

CODE = """
from troupe import Entity, soon
class Band(Entity):
    name: str
    @soon
    def rename(self, name: str) -> None:
        self.name = name
"""
MAP = """-- kind: band
-- rows: bands r: r.id
-- in
SELECT id, name FROM bands;
-- out
INSERT INTO bands (id, name) SELECT s.id, s.state->>'name' FROM state s WHERE true
ON CONFLICT (id) DO UPDATE SET name = excluded.name;
"""


def rows(t: Tables) -> list[str]:
    return t.sql("SELECT id, name FROM bands ORDER BY id").splitlines()


def map_without_in_keeps_rows(t: Tables) -> None:
    blind = write("blind.sql", "-- kind: band\n-- out" + MAP.partition("-- out")[2])
    for command, code in ("check", 0), ("use", 4):
        said = t.troupe("map", command, blind, codes=(code,))
        expect(said, "tables that have rows" in said and "bands" in said and "--overwrite" in said)


def first_map_keeps_rows(t: Tables) -> None:
    for band, name in ("tried", "test"), ("newer", "New"), ("same", "Same"), ("missing", "Missing"):
        t.troupe("call", f"band/{band}", "rename", json.dumps({"name": name}))  # not saved yet
    said = t.troupe("map", "use", write("band.sql", MAP), codes=(4,))
    expect(said, "2 rows of" in said and "troupe purge band/ID" in said and "--overwrite" in said)
    said = t.troupe("map", "use", "band.sql", "--node", f"ipc://{t.work}/none", codes=(1,))
    expect(said, "has both a saved state and rows" in said)
    t.troupe("purge", "band/tried", "--yes")
    said = t.troupe("map", "use", "band.sql", codes=(4,))
    expect(said, "band/newer: name Old would become New" in said)
    t.troupe("map", "use", write("in.sql", MAP.partition("-- out")[0]))
    t.troupe("map", "use", "band.sql", codes=(4,))
    expect("no row has changed", rows(t) == ["newer|Old", "same|Same", "tried|Real"])
    t.troupe("map", "use", "band.sql", "--overwrite")
    wait("the rows are written", lambda: rows(t) == ["missing|Missing", "newer|New", "same|Same", "tried|Real"])


def map_and_code_must_fit(t: Tables) -> None:
    early = write("early.sql", MAP.replace("->>'name'", "->>'title'"))
    said = t.troupe("map", "use", early, codes=(4,))
    expect(said, "'title'" in said and t.troupe("map", "--print", "band").strip() == MAP.strip())
    said = t.troupe("map", "use", early, "--node", f"ipc://{t.work}/none", codes=(1,))
    expect(said, "could not be compared" in said and "--accept-fields" in said)
    expect("the map is unchanged", t.troupe("map", "--print", "band").strip() == MAP.strip())

    write("app.py", CODE.replace("name", "title").replace("(Entity)", '(Entity, renamed={"title": "name"})'))
    t.troupe("reload", "--check")  # the state keeps the old name
    write("app.py", CODE.replace("name", "title"))
    findings = json.loads(t.troupe("reload", "--check", "--json", codes=(1,)).splitlines()[0])["findings"]
    expect(f"the field is reported: {findings}", ("field_mapped", "band.name") in [(f["problem"], f["subject"]) for f in findings])

    t.troupe("map", "use", write("both.sql", MAP.replace("s.state->>'name'", "coalesce(s.state->>'title', s.state->>'name')")))
    expect("a map that reads both fits", "field_mapped" not in t.troupe("reload", "--check", "--json", codes=(0, 1)))
    t.troupe("map", "use", early, codes=(4,))
    t.troupe("map", "use", early, "--accept-fields")
    t.stop("n1")
    t.troupe("map", "use", "band.sql")  # there is no running code to compare with


def main() -> None:
    with tables(sys.argv[1], sys.argv[2]) as t:
        os.environ["PYTHONPATH"] = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../sdk/python/src")
        t.node("n1", "--partitions", "256", "--worker", f"'{sys.executable}' -m troupe {write('app.py', CODE)}", kinds=None)
        t.sql("CREATE TABLE bands (id text PRIMARY KEY, name text)")
        t.sql("INSERT INTO bands VALUES ('tried', 'Real'), ('newer', 'Old'), ('same', 'Same')")
        map_without_in_keeps_rows(t)
        first_map_keeps_rows(t)
        map_and_code_must_fit(t)


main()
