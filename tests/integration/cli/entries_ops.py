#!/usr/bin/env python3
"""Operating a kind with collections: entries_ops.py SOURCE BUILD"""

import contextlib
import os
import signal
import sqlite3
import subprocess
import sys
from pathlib import Path

from children import wait
from worker_node import BUILD, DEADLINE_S, Node, processes

APP = """
from troupe import Entity, Log, durable, soon
class Box(Entity, persist_interval=3600):
    name: str = ""
    items: Log[int]
    @durable
    def rename(self, name: str) -> None:
        self.name = name
    @durable
    def add(self) -> None:
        self.items.push(1)
    @soon
    def add_soon(self) -> None:
        self.items.push(2)
"""
MAP = """-- kind: box
-- rows: boxes r: r.id
-- in
SELECT b.id, b.name FROM boxes b;
-- out
UPDATE boxes AS b SET name = s.state->>'name' FROM state s WHERE b.id = s.id;
"""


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


def large_states(node: Node) -> None:
    def is_listed() -> bool:
        node.ask("box/large", "rename", {"name": "x" * 10_000})
        node.ask("box/small", "rename", {"name": "x" * 9_000})
        large = troupe(node, 0, "top").partition("LARGE STATE")[2]
        assert "box/small" not in large
        return "box/large" in large

    wait("top lists the large state", is_listed)


def purge(node: Node) -> None:
    node.ask("box/1", "add")
    assert "has collections" in troupe(node, 1, "map", "use", "box.sql")
    assert "collections   1" in troupe(node, 0, "purge", "box/1", "--yes")
    assert sql(node, "SELECT 1 FROM troupe_entry") == []
    wait("the metric", lambda: "troupe_entries_reaped_total 1\n" in node.get("/metrics"))


def give_back(node: Node) -> None:
    """A map with `in` can predate the first entry."""
    node.ask("box/2", "rename", {"name": "kept by Troupe"})
    troupe(node, 0, "map", "use", "box.sql")
    node.ask("box/2", "add")
    assert "box/2 has collections" in node.refusal("box/2", "$keeper", {"keeper": "TABLES"}).text


def rescue(node: Node) -> None:
    """Entries from the trail reach their table, although nobody calls the entity."""
    node.ask("box/2", "add_soon")
    for pid, (_, parent) in processes(node.folder).items():
        if parent == node.process.pid:
            os.kill(pid, signal.SIGKILL)
    wait("the entry is applied", lambda: len(sql(node, "SELECT 1 FROM troupe_entry")) == 2)


def main() -> None:
    with Node(worker=f"'{sys.executable}' -m troupe app.py", files={"app.py": APP, "box.sql": MAP}) as node:
        sql(node, "CREATE TABLE boxes (id TEXT PRIMARY KEY, name TEXT NOT NULL)")
        assert "items: a log of " in troupe(node, 0, "methods", "box")
        assert "has collections" in troupe(node, 1, "map", "check", "box.sql")
        for step in (large_states, purge, give_back, rescue):
            step(node)


main()
