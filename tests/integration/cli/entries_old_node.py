#!/usr/bin/env python3
"""Collections and a node of an earlier release: entries_old_node.py BUILD OLD_BUILD

The old node has the kind `counter`. The new one runs the chat example, which has a log, under that name.
"""

import contextlib
import itertools
import json
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from children import wait
from installed_tree import DEADLINE_S
from node_launcher import Node
from ports import free_address
from postgres_launcher import Postgres

NEW, OLD = sys.argv[1:3]
COUNTER, CHAT = f"{OLD}/lib/counter.so", "counter=chat.so"
LINE = '{"name": "ann", "text": "hello"}'
numbers = itertools.count()


@contextlib.contextmanager
def node(build: str, kinds: str, store: str) -> Iterator[str]:
    with tempfile.TemporaryDirectory() as folder, Node(
        f"{build}/bin/troupe-node", "--kinds", kinds, "--store", store, "--partitions", "256",
        "--listen", free_address(), "--gossip-listen", free_address(), "--peer-listen", free_address(),
        name=f"n{next(numbers)}", folder=folder, any_ports=False,
    ).serving() as address:
        yield address


def troupe(address: str, *words: str, timeout_s: int = DEADLINE_S) -> str:
    return subprocess.run(
        [f"{NEW}/bin/troupe", "--node", address, *words, "--timeout", f"{timeout_s}s"],
        text=True, check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
    ).stdout


def check(store: str) -> None:
    with node(NEW, COUNTER, store) as new:
        assert '"1"' in troupe(new, "call", "counter/a", "incr")
    with contextlib.ExitStack() as stack:
        with node(OLD, COUNTER, store) as old:  # a rollback
            assert '"2"' in troupe(old, "call", "counter/a", "incr")
            new = stack.enter_context(node(NEW, CHAT, store))
            wait("a write is refused beside the old node",
                 lambda: "cannot append" in troupe(new, "call", f"counter/{next(numbers)}", "say", LINE, timeout_s=2))
        wait("a write works", lambda: '"number"' in troupe(new, "call", "counter/room", "say", LINE))
        with node(OLD, COUNTER, store) as old:
            wait("the old node stands aside", lambda: "$entries" in troupe(old, "status"))
            page = json.loads(troupe(new, "call", "counter/room", "$entries", '{"name": "lines"}'))
            assert [entry["value"]["text"] for entry in page["entries"]] == ["hello"]


if not Path(COUNTER).exists():
    print("skipped: run tools/dev/old-release first")
    sys.exit(77)
with tempfile.TemporaryDirectory() as work, Postgres(work) as database:
    check(database.url())
