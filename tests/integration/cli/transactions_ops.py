#!/usr/bin/env python3
"""Transactions in `troupe status`, `top` and `why`: transactions_ops.py SOURCE BUILD"""

import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from children import wait
from worker_node import BUILD, DEADLINE_S, Node

APP = """
import asyncio
from troupe import Entity, durable
class Bank(Entity):
    cents: int = 0
    @durable
    def add(self) -> None:
        self.cents += 1
    @durable
    async def stall(self) -> None:
        await asyncio.sleep(1.2)
class Order(Entity):
    @durable
    def place(self) -> str:
        self.also(Bank, "ann").add()
        return "placed"
    @durable
    def stall(self) -> None:
        self.also(Bank, "ann").stall()
"""


def troupe(node: Node, *words: str) -> str:
    done = subprocess.run(
        [f"{BUILD}/bin/troupe", *words, "--timeout", f"{DEADLINE_S}s"], text=True, check=False,
        env=dict(os.environ, TROUPE_NODE=Path(node.ready).read_text().strip()),
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
    )
    assert done.returncode == 0 or words[0] == "status", done  # a loaded machine degrades the node
    return done.stdout


def outcomes(node: Node) -> None:
    assert "transactions" not in troupe(node, "status")
    wait("an order is placed", lambda: node.call("order/1", "place", key="once") is not None)
    wait("status counts it", lambda: "\ntransactions 1 committed, 0 refused" in troupe(node, "status"))
    assert json.loads(troupe(node, "why", "order/1", "--json"))["lock"] is None


def locks(node: Node) -> None:
    def is_shown() -> bool:
        with ThreadPoolExecutor() as pool:
            call = pool.submit(node.call, "order/1", "stall")
            while not call.done():
                lock = troupe(node, "why", "order/1").partition("\nlocked       by a transaction for ")[2]
                if "; coordinator: order/1; " in lock:
                    return True
        return False

    wait("why shows the lock", is_shown)
    wait("status names the slow participant", lambda: "contended: bank/ann" in troupe(node, "status"))
    row = troupe(node, "top").partition("TRANSACTIONS")[2].splitlines()[1]
    assert row.endswith(" bank/ann"), row


def main() -> None:
    with Node(worker=f"'{sys.executable}' -m troupe app.py", files={"app.py": APP}) as node:
        outcomes(node)
        locks(node)


main()
