#!/usr/bin/env python3
"""Fails over to a PostgreSQL standby that lacks a payment. The payment must be whole or gone.

Also checks what `troupe status` says about lost commits and asynchronous standbys.

Usage: transaction_failover.py SOURCE BUILD [SCENE ...]
"""

import contextlib
import json
import subprocess
import sys

from children import wait
from postgres_launcher import Postgres
from standby import fail_over, servers, stop_replication, store_of
from worker_node import BUILD, Node, run_scenes

APP = """
from troupe import Entity, durable, read, volatile

class Wallet(Entity):
    cents: int = 0

    @durable
    def add(self, cents: int) -> int:
        self.cents += cents
        return self.cents

    @durable
    def pay(self, to: str, cents: int) -> None:
        self.cents -= cents
        self.also("wallet", to).add(cents=cents)

    @durable
    def pay_by_message(self, to: str, cents: int) -> None:
        self.cents -= cents
        self.send(Wallet, to).add(cents=cents)
        self.also("wallet", "witness").add(cents=1)

    @volatile
    def add_unsaved(self, cents: int) -> None:
        self.cents += cents

    @read
    def balance(self) -> int:
        return self.cents
"""
LOSS = "the database has lost commits"
ASYNCHRONOUS = "the database has only asynchronous standbys"


def start(*databases: Postgres) -> Node:
    return Node(
        *("--store", store_of(*databases), "--name", "a"),
        worker=sys.executable + " -m troupe {folder}/app.py",
        files={"app.py": APP},
    )


def add(node: Node, wallet: str, cents: int, key: str) -> None:
    wait("a reply", lambda: node.call(f"wallet/{wallet}", "add", {"cents": cents}, key=key))


def status(node: Node, *options: str) -> str:
    """Return the output of `troupe status`, or "" unless the cluster is healthy."""
    command = [f"{BUILD}/bin/troupe", "status", "--node", node.address, *options]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    return done.stdout if done.returncode == 0 else ""


def stored(database: Postgres) -> list[int]:
    rows = database.sql("SELECT convert_from(state, 'UTF8') FROM troupe.entity ORDER BY id")
    return [json.loads(row)["cents"] for row in rows.splitlines()]


def pay_while_standby_lags(
    node: Node, primary: Postgres, standby: Postgres, method: str = "pay"
) -> None:
    add(node, "payer", 100, "open")
    add(node, "receiver", 100, "open")
    stop_replication(primary, standby)
    node.ask("wallet/payer", method, {"to": "receiver", "cents": 30})
    wait("the payment is saved", lambda: stored(primary)[:2] == [70, 130])
    assert stored(standby) == [100, 100]


def expect_payment_gone(node: Node, standby: Postgres) -> None:
    add(node, "receiver", 1, "after")
    add(node, "payer", 1, "after")
    assert stored(standby) == [101, 101]
    assert [node.ask(f"wallet/{id}", "balance") for id in ("payer", "receiver")] == [101, 101]
    node.wait_log(LOSS)


def both_entities_in_memory() -> None:
    with servers() as (primary, standby), start(primary, standby) as node:
        pay_while_standby_lags(node, primary, standby)
        fail_over(primary, standby)
        expect_payment_gone(node, standby)
        said = wait("a healthy cluster", lambda: status(node))
        assert "2 entities are LOST" in said and LOSS in said, said
        names = next(line for line in node.log().splitlines() if "may be lost" in line)
        assert "wallet/" in names and LOSS in names, names


def only_receiver_in_memory() -> None:
    with servers() as (primary, standby):
        with start(primary, standby) as node:
            pay_while_standby_lags(node, primary, standby)
        with start(primary, standby) as node:
            add(node, "receiver", 5, "before")
            fail_over(primary, standby)
            expect_payment_gone(node, standby)


def receiver_is_paid_by_a_message() -> None:
    with servers() as (primary, standby), start(primary, standby) as node:
        pay_while_standby_lags(node, primary, standby, "pay_by_message")
        fail_over(primary, standby)
        expect_payment_gone(node, standby)


def complete_standby_causes_no_save() -> None:
    rows = "SELECT id, version, xmin FROM troupe.entity ORDER BY id"
    with servers() as (primary, standby), start(primary, standby) as node:
        add(node, "payer", 100, "open")
        node.ask("wallet/payer", "pay", {"to": "receiver", "cents": 30})
        node.ask("wallet/payer", "add_unsaved", {"cents": 1})
        stop_replication(primary, standby)
        before = standby.sql(rows)
        fail_over(primary, standby)
        node.wait_log("found no lost commit")
        assert wait("a reply", lambda: node.call("wallet/payer", "balance")) == 71
        assert node.ask("wallet/receiver", "balance") == 30
        add(node, "witness", 1, "after")
        assert standby.sql(rows).splitlines()[:2] == before.splitlines()
        said = wait("a healthy cluster", lambda: status(node))
        assert "LOST" not in said and LOSS not in node.log(), said


def status_notes_asynchronous_standbys() -> None:
    def wait_note(node: Node, is_shown: bool) -> None:
        wait(
            f"the note is shown: {is_shown}",
            lambda: (said := status(node)) and (ASYNCHRONOUS in said) == is_shown,
        )

    def set_synchronous(primary: Postgres, names: str) -> None:
        primary.sql(f"ALTER SYSTEM SET synchronous_standby_names = '{names}'")
        primary.sql("SELECT pg_reload_conf()")

    with servers() as (primary, standby), contextlib.ExitStack() as stack:
        primary.sql("CREATE ROLE plain LOGIN PASSWORD 'plain'; CREATE DATABASE app OWNER plain")
        node = stack.enter_context(
            Node(
                *("--store", primary.url("plain", "plain", "app"), "--name", "a"),
                worker=sys.executable + " -m troupe {folder}/app.py",
                files={"app.py": APP},
            )
        )
        wait_note(node, True)
        assert ASYNCHRONOUS in status(node, "--json")
        set_synchronous(primary, "*")
        wait_note(node, False)
        set_synchronous(primary, "")
        wait_note(node, True)

        # A logical subscriber and a backup have WAL senders too.
        for options in ("database", "true&application_name=pg_basebackup"):
            command = primary.psql(f"{primary.url()}?replication={options}")
            stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE))
        senders = "SELECT count(*) FROM pg_stat_replication"
        wait("three WAL senders", lambda: primary.sql(senders) == "3\n")
        standby.stop()
        wait_note(node, False)


run_scenes(
    [
        both_entities_in_memory,
        only_receiver_in_memory,
        receiver_is_paid_by_a_message,
        complete_standby_causes_no_save,
        status_notes_asynchronous_standbys,
    ]
)
