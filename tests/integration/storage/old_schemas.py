#!/usr/bin/env python3
"""Makes databases as each commit since version 0.1 has made them, brings them up to date, and compares their schemas with that of a new
one, which schema.sql makes. So the steps and schema.sql cannot drift apart, and a step that stands on main cannot change its meaning:
databases that have it already would not get the change.

    old_schemas.py SOURCE BUILD
"""
import contextlib
import os
import re
import sqlite3
import subprocess
import sys
import tempfile

from postgres_launcher import Postgres

SOURCE, NODE = os.path.abspath(sys.argv[1]), os.path.join(os.path.abspath(sys.argv[2]), "bin", "troupe-node")
FIRST = "2dd2d89d9665f0c90e726f68e82c74361ba9d686"
# Drafts of PostgreSQL schema 19 and SQLite schema 13. They were published only together with the final version.
DRAFTS = "4a5578502..3ed9f285d^"


def git(*words):
    return subprocess.run(["git", "-C", SOURCE, *words], stdout=subprocess.PIPE, text=True, check=True).stdout


def schemas(store):
    """(commit, (name, SQL) of each step, functions): all that there have been, and nothing for a new database."""
    folders, seen = ["storage/%s/%s/" % (part, store) for part in ("migrations", "schema")], set()
    drafts = git("rev-list", DRAFTS).split()
    yield "new", [], ""
    for commit in [FIRST] + git("rev-list", "--reverse", FIRST + "..HEAD", "--", *folders).split():
        if commit in drafts:
            continue
        texts = {os.path.basename(path): git("show", "%s:%s" % (commit, path))
                 for path in git("ls-tree", "--name-only", commit, *folders).split() if not path.endswith("/schema.sql")}
        if str(texts) not in seen:
            seen.add(str(texts))
            functions = "".join(texts.pop(name) for name in sorted(texts) if name.startswith("functions"))
            yield commit[:9], sorted(texts.items()), functions


KINDS = "b:4294967295,$bound_keys:0,a:1,$map.a/changed:1"  # a column until SQLite's step 17 and PostgreSQL's step 31
# A number of backup_number, the column before SQLite's step 18 and PostgreSQL's step 32, and the `hold` that it becomes.
HOLDS = {0: 0, 7: 0, 2**61: 0, 2**62: 1, 2**62 + 9: 1, 2**63 - 1: 0}
WITH_HOLDS = "partition (cluster_id, pid, epoch, backup_number) VALUES " + ", ".join("(1, %d, 1, %d)" % one for one in enumerate(HOLDS))


class Files:
    """SQLite."""
    store = "sqlite"

    def __init__(self, work):
        self.work, self.rows, self.with_holds = work, {}, set()

    def open(self, name):
        return contextlib.closing(sqlite3.connect(os.path.join(self.work, name)))

    def make(self, name, steps, _):
        """With a row in the tables that a later step may have to copy."""
        with self.open(name) as file:
            for _, sql in steps:
                file.executescript(sql)
            if steps:
                file.executescript("PRAGMA user_version = %d; PRAGMA application_id = %d" % (len(steps), 0x54525550))
                for table in "cluster_meta", "node_lease":
                    columns = {at[1]: {"partitions": 4096, "kinds": KINDS}.get(at[1], 1 if at[2] == "INTEGER" else "of " + at[1])
                               for at in file.execute("PRAGMA table_info(%s)" % table)}
                    file.execute("INSERT INTO %s (%s) VALUES (%s)" % (table, ",".join(columns), ",".join("?" * len(columns))),
                                 list(columns.values()))
                    columns.pop("schema_version", None)  # step 16 raises it
                    self.rows[name, table] = columns
                if 12 <= len(steps) < 18:
                    self.with_holds.add(name)
                    file.execute("INSERT INTO " + WITH_HOLDS)
                file.commit()
        return "sqlite:" + os.path.join(self.work, name)

    def schema(self, name):
        """Columns, constraints and indexes, each by itself, as columns may stand in another order."""
        with self.open(name) as file:
            file.row_factory = sqlite3.Row
            parts = {part for one in file.execute("SELECT name, sql FROM sqlite_schema WHERE sql IS NOT NULL")
                     for part in definitions(*one)}
            for table in "cluster_meta", "node_lease":
                row = file.execute("SELECT *, (SELECT group_concat(name || ':' || number) FROM (SELECT * FROM troupe_kind_entry"
                                   " ORDER BY place)) AS kinds FROM " + table).fetchone()
                for column, value in self.rows.get((name, table), {}).items():
                    if row is None or row[column] != value:
                        parts.add("the row of %s has lost its %s" % (table, column))
            if name in self.with_holds:
                holds = [row["hold"] for row in file.execute("SELECT hold FROM partition ORDER BY pid")]
                assert holds == list(HOLDS.values()), holds
        return parts


def definitions(name, sql):
    """The parts of a CREATE statement between its commas, and what stands around its parentheses."""
    sql = re.sub(r"\s+", " ", re.sub(r"--.*", "", sql)).replace('"', "")
    depth, part = 0, ""
    for char in sql.partition("(")[2]:
        depth += {"(": 1, ")": -1}.get(char, 0)
        if depth < 0 or (depth == 0 and char == ","):
            yield "%s: %s" % (name, part.strip())
            part, depth = "", max(depth, 0)
        else:
            part += char
    yield "%s: %s" % (name, part.strip())


class Databases:
    """PostgreSQL."""
    store = "postgres"

    def __init__(self, work):
        self.server, self.with_kinds, self.with_holds = Postgres(work), set(), set()
        self.server.start()

    def make(self, name, steps, functions):
        self.server.sql('CREATE DATABASE "%s"' % name)
        if steps:
            notes = "INSERT INTO troupe.schema_version (version, name) VALUES (%d, '%s');"
            self.server.sql("SET client_min_messages = warning; CREATE SCHEMA troupe; CREATE TABLE troupe.schema_version (version int "
                            "PRIMARY KEY, name text NOT NULL, applied_at timestamptz NOT NULL DEFAULT now());"
                            + "".join(sql + notes % (i + 1, step) for i, (step, sql) in enumerate(steps)) + functions, database=name)
        if 10 <= len(steps) < 31:
            self.with_kinds.add(name)
            self.server.sql("INSERT INTO troupe.cluster_meta (name, uid, partitions, schema_version, kinds)"
                            " VALUES ('c', 'u', 256, 1, '%s')" % KINDS, database=name)
        if 17 <= len(steps) < 31:
            self.with_holds.add(name)
            self.server.sql("INSERT INTO troupe." + WITH_HOLDS, database=name)
        return self.server.url(database=name)

    def schema(self, name):
        """The lines of a dump, each with the name of its object, as columns may stand in another order."""
        if name in self.with_kinds:
            kinds = self.server.sql("SELECT troupe.kinds_list(id) FROM troupe.cluster_meta", database=name)
            assert kinds.strip() == KINDS, kinds
        if name in self.with_holds:
            holds = self.server.sql("SELECT hold FROM troupe.partition ORDER BY pid", database=name)
            assert [int(hold) for hold in holds.split()] == list(HOLDS.values()), holds
        dump = subprocess.run(["pg_dump", "--schema-only", "-h", "127.0.0.1", "-p", str(self.server.port), "-U", "postgres", name],
                              env=dict(os.environ, PGPASSWORD="admin"), stdout=subprocess.PIPE, text=True, check=True)
        return {"%s: %s" % (part.partition(";")[0], line.rstrip(","))
                for part in dump.stdout.split("\n-- Name: ")[1:] for line in part.splitlines() if not line.startswith("\\")}


def check(store):
    """How many of them do not become like a new one; says what differs."""
    bad, new = 0, None
    for commit, steps, functions in schemas(store.store):
        url = store.make(commit, steps, functions)
        done = subprocess.run([NODE, "migrate", "--store", url], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        schema = store.schema(commit)
        new = new or schema
        if done.returncode != 0 or schema != new:
            bad += 1
            print("%s, as %s has made it (version %d): migrate ended with %d" % (store.store, commit, len(steps), done.returncode))
            print("\n".join([done.stdout] + ["  missing: " + one for one in sorted(new - schema)] +
                            ["  too much: " + one for one in sorted(schema - new)]))
    return bad


def main():
    if subprocess.run(["git", "-C", SOURCE, "cat-file", "-e", FIRST], stderr=subprocess.DEVNULL, check=False).returncode != 0:
        print("skipped: the history is not here")
        raise SystemExit(77)
    with tempfile.TemporaryDirectory() as work:
        bad = check(Files(work))
        databases = Databases(work)
        try:
            bad += check(databases)
        finally:
            databases.server.stop()
    sys.exit("%d old schemas do not become today's" % bad if bad else 0)


main()
