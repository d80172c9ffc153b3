"""Nodes whose kinds are in a Python file of this folder. The SDK has to be on PYTHONPATH."""

import os
import shlex
import sys
from collections.abc import Callable, Iterable
from pathlib import Path

from children import wait
from tables_fixture import DEADLINE_S, Tables
from troupe import Client, Refused

HERE = Path(__file__).resolve().parent
PARTITIONS = 256


def start(t: Tables, name: str, app: str, *options: str, kinds: str | None = None) -> None:
    """Start a node. Its workers find its name in $NODE."""
    os.environ["TMPDIR"] = t.work  # killed nodes leave their sockets behind
    worker = shlex.join(["env", f"NODE={name}", sys.executable, "-B", "-m", "troupe", str(HERE / app)])
    t.node(name, "--partitions", str(PARTITIONS), "--worker", worker, "--worker-copies", "1", *options, kinds=kinds)


def connect(t: Tables) -> Client:
    return Client(",".join(t.address.values()), timeout=DEADLINE_S)


def wait_balanced(t: Tables) -> None:
    n = len(t.nodes)
    summary = f"{n} live nodes, {n} of them answered; {PARTITIONS} partitions, 0 unowned, 0 moving"
    wait("the nodes share the partitions", lambda: summary in t.troupe("status", codes=(0, 1, 3, 4)))


def find_on(client: Client, node: str, kind: str, ids: Iterable[str]) -> str:
    """Return the next ID whose entity is on a node. The kind needs the method `node`."""
    return next(id for id in ids if client.call(f"{kind}/{id}", "node") == node)


def refusal(action: Callable[..., object], *args: object, **named: object) -> Refused:
    try:
        result = action(*args, **named)
    except Refused as error:
        return error
    raise AssertionError(f"expected a refusal, got {result!r}")
