"""Runs the commands of docs/guides/sql-tables.md in order, and the sample map of docs/reference/maps.md, on PostgreSQL.

    tables_doc.py BUILD"""
import os
import subprocess
import sys

from doc_cluster import blocks
from tables_fixture import DEADLINE_S, expect, read, tables, wait, write

ROOT = os.path.normpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", ".."))

BAND = """from troupe import Entity, durable, soon

class Band(Entity):
    name: str = ""

    @durable
    def rename(self, name: str) -> None:
        self.name = name

    @soon
    def clear(self) -> None:
        self.name = ""
"""


def examples(page, language):
    return [text for _, found, text in blocks(read(os.path.join(ROOT, "docs", page))) if found == language]


def run(t, script):
    script = script.replace("postgres://me@db.example/shop", '"$TROUPE_STORE"').replace(" shop |", ' "$TROUPE_STORE" |')
    env = dict(t.environment(), PATH=os.pathsep.join((os.path.join(t.build, "bin"), t.bin, os.environ["PATH"])))
    done = subprocess.run(["bash", "-eo", "pipefail", "-c", script], env=env, stdin=subprocess.DEVNULL, capture_output=True,
                          text=True, timeout=2 * DEADLINE_S, check=False)
    expect(f"{script}\n{done.stdout}{done.stderr}", done.returncode == 0)
    return done.stdout


def rename(t, name):
    t.troupe("call", "band/42", "rename", f'{{"name": "{name}"}}')
    wait("the row follows the call", lambda: t.sql("SELECT name FROM app.bands WHERE id = 42") == name)


def guide(t):
    install, take, new_id, rebuild, give_back, reports, import_rows = examples("guides/sql-tables.md", "sh")
    expect("a row is served as an entity", "Band 42" in run(t, install))
    run(t, take)
    expect("a taken row is guarded", "band/42" in t.refusal("UPDATE app.bands SET name = 'SQL' WHERE id = 42"))
    t.sql("UPDATE app.bands SET name = 'SQL' WHERE id = 100")
    rename(t, "Renamed")
    expect("a new id is unused", int(run(t, new_id)) > 120)
    run(t, rebuild)
    run(t, give_back)
    t.sql("UPDATE app.bands SET name = 'SQL' WHERE id = 42")
    run(t, reports)
    run(t, import_rows)
    rows = "SELECT id, name FROM %s ORDER BY id::bigint"
    wait("the report has the imported rows", lambda: t.sql(rows % "reports.band") == t.sql(rows % "app.bands"))


def reference(t):
    sample, behind = examples("reference/maps.md", "sql")
    t.troupe("map", "check", write("sample.sql", sample + "\n"))
    t.troupe("map", "use", "sample.sql")
    rename(t, "By the sample")
    t.troupe("call", "band/42", "clear", "--ack", "durable")
    wait("the rejected row is listed", lambda: "band|42|" in t.sql(behind))


def main():
    with tables(sys.argv[1], "postgres") as t:
        t.sql("""CREATE SCHEMA app; CREATE TABLE app.bands (id bigserial PRIMARY KEY, name text NOT NULL CHECK (name <> ''));
                 INSERT INTO app.bands (name) SELECT 'Band ' || n FROM generate_series(1, 120) n""")
        worker = f"env PYTHONPATH={ROOT}/sdk/python/src {sys.executable} -B -m troupe {write('bands.py', BAND)}"
        t.node("n1", "--worker", worker, kinds=None)
        guide(t)
        reference(t)


main()
