#!/usr/bin/env python3
"""Fails over to a lagging PostgreSQL standby under appends. States and entries must then agree.

Usage: entries_failover.py SOURCE BUILD [SCENE ...]
"""

import json
import sys

from children import wait
from postgres_launcher import Postgres
from standby import fail_over, servers, stop_replication, store_of
from worker_node import Load, Node, run_scenes

APP = """
import builtins
from troupe import Entity, Log, Table, durable, read

class Tally(Entity):
    count: int = 0
    numbers: Log[int]
    latest: Table[int]

    @durable
    def put(self, n: int) -> int:
        self.latest.delete(str(self.count))
        self.count += 1
        self.latest.set(str(self.count), n)
        return self.numbers.push(n)

    @read
    async def list(self) -> builtins.list[int]:
        found = []
        while page := await self.numbers.first(1000, after=len(found)):
            found += [n for _, n in page]
        assert len(found) == self.count
        assert await self.latest.first(9) == [(str(self.count), found[-1])]
        return found
"""


def start(*databases: Postgres) -> Node:
    return Node(
        *("--store", store_of(*databases), "--name", "a"),
        worker=sys.executable + " -m troupe {folder}/app.py",
        files={"app.py": APP},
    )


def stored(database: Postgres, entity: str) -> list[int]:
    """Return the entity's log, after comparing it with the state of the same snapshot."""
    state, log, keys = database.sql(f"""
        SELECT (SELECT convert_from(state, 'UTF8') FROM troupe.entity WHERE id = '{entity}'),
               jsonb_agg(value ORDER BY seq) FILTER (WHERE name = 'numbers'), string_agg(key, ' ')
        FROM troupe.entries WHERE id = '{entity}'""").split("|")
    numbers: list[int] = json.loads(log)
    assert json.loads(state)["count"] == len(numbers) == int(keys), (state, log, keys)
    return numbers


def states_and_entries_go_back_together() -> None:
    with servers() as (primary, standby), start(primary, standby) as node:
        node.put("idle", 0)
        with Load(node) as load:
            load.wait_more(5)
            stop_replication(primary, standby)
            node.put("idle", 1)
            node.put("new", 0)
            load.wait_more(5)
            assert len(stored(standby, "e0")) < load.counts[0]
        kept = {name: stored(standby, name) for name in ("idle", "e0", "e1", "e2", "e3")}
        assert kept["idle"] == [0]
        fail_over(primary, standby)
        node.wait_log('stored state","entities":"6"')
        for name, numbers in (kept | {"new": []}).items():
            node.put(name, -1)
            assert node.ask(name, "list") == stored(standby, name) == [*numbers, -1]


def commits_of_an_earlier_run_are_lost_too() -> None:
    with servers() as (primary, standby):
        with start(primary, standby) as node:
            node.put("e", 0)
            stop_replication(primary, standby)
            node.put("e", 1)
        with start(primary, standby) as node:  # has only the next change in memory
            node.put("e", 2)
            fail_over(primary, standby)
            node.put("e", 3)
            assert wait("a reply", lambda: node.call("e", "list")) == stored(standby, "e") == [0, 3]


run_scenes([states_and_entries_go_back_together, commits_of_an_earlier_run_are_lost_too])
