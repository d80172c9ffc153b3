#!/usr/bin/env python3
"""Several nodes with external workers: each needs its own, and one for all is noticed at once.

nodes_and_workers.py SOURCE BUILD FOUR_CORES_LIBRARY
"""

from __future__ import annotations

import contextlib
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from children import DEADLINE_S, Child
from node_launcher import Node
from postgres_launcher import Postgres

SOURCE, BUILD = (Path(argument).absolute() for argument in sys.argv[1:3])
APP = """from troupe import Entity, durable

class Shop(Entity):
    count: int

    @durable
    def add(self) -> int:
        self.count += 1
        return self.count
"""


@contextlib.contextmanager
def worker(work: str, socket: str) -> Iterator[None]:
    env = {**os.environ, "PYTHONPATH": f"{SOURCE}/sdk/python/src", "TROUPE_WORKER_SOCKET": socket}
    log = Path(socket + ".log")
    command = [sys.executable, "-m", "troupe", "--reconnect", "app.py"]
    with log.open("ab") as stderr:
        child = Child(command, log, cwd=work, env=env, stderr=stderr)
    try:
        yield
    finally:
        child.kill()
        child.wait(DEADLINE_S)


def start(work: str, store: str, nodes: str) -> Node:
    options = (f"--store={store}", f"--nodes={nodes}", "--partitions=256", "--worker-kinds=shop")
    listen = f"--worker-listen={work}/workers"
    env = {**os.environ, "LD_PRELOAD": sys.argv[3]}
    env["ASAN_OPTIONS"] = env.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    program = BUILD / "bin/troupe-node"
    return Node(program, *options, listen, name="box", folder=work, env=env)


def add(address: str) -> None:
    command = [f"{BUILD}/bin/troupe", "--node", address, "call", "shop/1", "add"]
    subprocess.run(command, check=True)


def main() -> None:
    with tempfile.TemporaryDirectory() as work, Postgres(work) as database:
        Path(work, "app.py").write_text(APP)
        with worker(work, f"{work}/workers"):
            with start(work, database.url(), "2") as node:
                assert node.wait(DEADLINE_S) == 2
                assert "each node needs its own worker" in node.read_log()
            node = start(work, database.url(), "auto")
            with node.serving() as address:
                add(address)
        if "waiting for a worker to choose" not in node.read_log():
            print("n/a: a CPU or memory quota allows only one node here")
            return
        assert "running one node" in node.read_log()
        with worker(work, f"{work}/workers-0"), worker(work, f"{work}/workers-1"):
            with start(work, database.url(), "auto").serving() as address:
                add(address)
        assert "all nodes are ready" in node.read_log()


main()
