#!/usr/bin/env python3
"""A field of a kind with a map becomes a collection, and an index forbids `in`: entries_maps.py SOURCE BUILD"""

import contextlib
import os
import sqlite3
import subprocess
import sys
from pathlib import Path

from children import wait
from worker_node import BUILD, DEADLINE_S, Node

OLD = """
from troupe import Entity, Index, Log, durable
class Note(Entity):
    title: str = ""
    lines: list[str]
    @durable
    def rename(self, title: str) -> None:
        self.title = title
class Post(Entity, indexes={"by_title": Index(by="title")}):
    title: str = ""
    def read(self) -> str:
        return self.title
class Feed(Entity):
    items: Log[int]
    @durable
    def add(self) -> None:
        self.items.push(1)
"""
NEW = OLD.replace("list[str]", "Log[str]").replace("Note(Entity", "Note(Entity, version=1")
IN = "-- rows: notes r: r.id\n-- in\nSELECT id, title, json(lines) AS lines FROM notes;\n"


def troupe(node: Node, code: int, *words: str) -> str:
    done = subprocess.run(
        [f"{BUILD}/bin/troupe", *words, "--timeout", f"{DEADLINE_S}s"], cwd=node.folder, text=True, check=False,
        env=dict(os.environ, TROUPE_NODE=Path(node.ready).read_text().strip(), TROUPE_STORE="sqlite:db"),
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
    )
    assert done.returncode == code, done
    return done.stdout


def sql(node: Node, statement: str) -> list[tuple[object, ...]]:
    with contextlib.closing(sqlite3.connect(f"{node.folder}/db", timeout=DEADLINE_S)) as db, db:
        return db.execute(statement).fetchall()


def write_map(node: Node, lines: str, reads: str = "") -> str:
    out = f"UPDATE notes SET title = s.state->>'title', lines = {lines} FROM state s WHERE notes.id = s.id;"
    Path(node.folder, "note.sql").write_text(f"-- kind: note\n{reads}-- out\n{out}\n")
    return "note.sql"


def assert_refused(node: Node, advice: str) -> None:
    assert advice in troupe(node, 1, "reload", "--check")
    assert advice in troupe(node, 1, "reload")
    assert "a log of" not in troupe(node, 0, "methods", "note")


def refuse_in_for_an_index(node: Node) -> None:
    sql(node, "CREATE TABLE posts (id TEXT PRIMARY KEY, title TEXT)")
    wait("the index is registered", lambda: sql(node, "SELECT 1 FROM troupe_index_state"))
    Path(node.folder, "post.sql").write_text("-- kind: post\n-- rows: posts r: r.id\n-- in\nSELECT id, title FROM posts;\n")
    for command in ("check", "use"):
        assert "troupe indexes drop post by_title" in troupe(node, 1, "map", command, "post.sql")


def main() -> None:
    with Node(worker=f"'{sys.executable}' -m troupe app.py", files={"app.py": OLD}) as node:
        assert "collections but no state" in troupe(node, 1, "map", "draft", "feed", "--new", "main")
        refuse_in_for_an_index(node)
        sql(node, "CREATE TABLE notes (id TEXT PRIMARY KEY, title TEXT, lines TEXT)")
        sql(node, """INSERT INTO notes VALUES ('1', 'old', '["a"]')""")
        troupe(node, 0, "map", "use", write_map(node, "s.state->'lines'", IN))
        Path(node.folder, "app.py").write_text(NEW)
        assert_refused(node, "use a map without `in`")

        troupe(node, 0, "take", "note/1")
        troupe(node, 0, "map", "use", write_map(node, "s.state->'lines'"), "--overwrite")
        node.ask("note/2", "rename", {"title": ""})  # a new entity waits until the node has read the map
        assert_refused(node, "troupe map drop")

        troupe(node, 0, "map", "use", write_map(node, "lines"))
        node.ask("note/4", "rename", {"title": ""})
        troupe(node, 0, "reload", "--check")
        troupe(node, 0, "reload")
        for lines in ("s.state->'lines'", "json_extract(s.state, '$.lines[0]')"):
            assert "`out` reads lines" in troupe(node, 1, "map", "check", write_map(node, lines))
        node.ask("note/1", "rename", {"title": "new"})
        troupe(node, 0, "map", "check", write_map(node, "coalesce(s.state->'nested'->'lines', lines)"))
        troupe(node, 0, "map", "use", "note.sql")
        wait("the row is written", lambda: sql(node, "SELECT title, lines FROM notes") == [("new", '["a"]')])

        Path(node.folder, "app.py").write_text(NEW.replace("Log[str]", "Log[str]\n    more: Log[str]"))
        node.ask("note/3", "rename", {"title": ""})
        troupe(node, 0, "reload")


main()
