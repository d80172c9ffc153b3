#!/usr/bin/env python3
"""Fails over to a PostgreSQL standby that lacks a payment. The payment must be whole or gone.

Usage: transaction_failover.py SOURCE BUILD [SCENE ...]
"""

import json
import sys

from children import wait
from postgres_launcher import Postgres
from standby import fail_over, servers, stop_replication, store_of
from worker_node import Node, run_scenes

APP = """
from troupe import Entity, durable, read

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

    @read
    def balance(self) -> int:
        return self.cents
"""
LOSS = "the store has lost a transaction"


def start(*databases: Postgres) -> Node:
    return Node(
        *("--store", store_of(*databases), "--name", "a"),
        worker=sys.executable + " -m troupe {folder}/app.py",
        files={"app.py": APP},
    )


def add(node: Node, wallet: str, cents: int, key: str) -> None:
    wait("a reply", lambda: node.call(f"wallet/{wallet}", "add", {"cents": cents}, key=key))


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


run_scenes([both_entities_in_memory, only_receiver_in_memory, receiver_is_paid_by_a_message])
