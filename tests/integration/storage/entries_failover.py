#!/usr/bin/env python3
"""Fails over to a lagging PostgreSQL standby under appends. States and entries must then agree.

Usage: entries_failover.py SOURCE BUILD [SCENE ...]
"""

import contextlib
import json
import sys
import tempfile
from collections.abc import Iterator

from children import wait
from postgres_launcher import Postgres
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


@contextlib.contextmanager
def servers() -> Iterator[tuple[Postgres, Postgres]]:
    with (
        tempfile.TemporaryDirectory() as first, Postgres(first) as primary,
        tempfile.TemporaryDirectory() as second, Postgres(second, primary=primary) as standby,
    ):
        yield primary, standby


def start(*databases: Postgres) -> Node:
    hosts = ",".join(f"127.0.0.1:{one.port}" for one in databases)
    return Node(
        *("--store", f"postgres://postgres:admin@{hosts}/postgres", "--name", "a"),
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


def stop_replication(primary: Postgres, standby: Postgres) -> None:
    """Let the standby catch up, and then receive nothing more."""
    lsn = primary.sql("SELECT pg_current_wal_flush_lsn()").strip()
    wait("replay", lambda: standby.sql(f"SELECT pg_last_wal_replay_lsn() >= '{lsn}'") == "t\n")
    standby.sql("ALTER SYSTEM SET primary_conninfo = ''; SELECT pg_reload_conf()")
    wait("the receiver stops", lambda: not standby.sql("SELECT pid FROM pg_stat_wal_receiver"))


def fail_over(primary: Postgres, standby: Postgres) -> None:
    primary.stop()
    standby.sql("SELECT pg_promote()")


def owner_resends_lost_changes() -> None:
    with servers() as (primary, standby), start(primary, standby) as node:
        node.put("idle", 0)
        with Load(node) as load:
            load.wait_more(5)
            stop_replication(primary, standby)
            node.put("idle", 1)
            node.put("new", 0)
            load.wait_more(5)
            assert len(stored(standby, "e0")) < load.counts[0]
            fail_over(primary, standby)
            load.wait_more(5)
        for i, count in enumerate(load.counts):
            assert stored(standby, f"e{i}") == list(range(count))
        wait("the idle entity is saved again", lambda: stored(standby, "idle") == [0, 1])
        assert wait("a reply", lambda: node.call("new", "list")) == stored(standby, "new") == [0]


def state_goes_back_with_forgotten_changes() -> None:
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


run_scenes([owner_resends_lost_changes, state_goes_back_with_forgotten_changes])
