"""A cluster of real nodes on this machine, of the Troupe that is on the PATH."""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import sqlite3
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any, Self

from children import wait
from node_launcher import Node, print_unstructured_lines
from ports import free_address

from troupe import Client, Entity, Refused, Unanswered, durable, read, soon

needs_nodes = unittest.skipUnless(shutil.which("troupe-node"), "troupe-node is not on the PATH")


class Counter(Entity):
    """The kind of ``apps/counter``, as callers see it."""

    @soon
    def incr(self, by: int = 1) -> Any: ...

    @durable
    def incr_durable(self, by: int = 1) -> Any: ...

    @read
    def read(self) -> Any: ...


class Chat(Entity):
    """The kind of ``apps/chat``."""

    @durable
    def say(self, name: str, text: str) -> Any: ...


def troupe(*words: str, folder: Path) -> str:
    """Run the command in a folder, and return what it prints."""
    return subprocess.run(
        ["troupe", *words], cwd=folder, check=True, capture_output=True, text=True
    ).stdout


class Cluster:
    """Nodes with one store. All of them have ``options``."""

    def __init__(self, size: int, *options: str, folder: Path | None = None) -> None:
        self.folder = folder or Path(tempfile.mkdtemp(prefix="troupe-"))
        self.log = self.folder / "log"
        self.options = options
        self.addresses = [free_address() for _ in range(size)]
        self.nodes: list[Node | None] = [None] * size

    @property
    def address(self) -> str:
        """All addresses, as a client takes them."""
        return ",".join(self.addresses)

    def __enter__(self) -> Self:
        for i in range(len(self.nodes)):
            self.start(i)
        return self

    def __exit__(self, *_: object) -> None:
        for i in range(len(self.nodes)):
            self.kill(i)
        print_unstructured_lines(self.log)
        shutil.rmtree(self.folder)

    def start(self, i: int) -> None:
        """Start a node, and wait until it serves."""
        words = f"troupe-node --listen {self.addresses[i]} --guardian off"
        words += " --kinds counter.so,chat.so --store sqlite:store.db --log-level error"
        node = Node(*words.split(), *self.options, name=f"n{i + 1}", folder=self.folder, log="log")
        self.nodes[i] = node
        node.wait_ready()

    def signal(self, i: int, number: signal.Signals) -> None:
        node = self.nodes[i]
        if node is not None:
            node.send_signal(number)

    def pause(self, i: int) -> None:
        """Stop a node until SIGCONT, at a moment at which it does not hold the store's lock."""
        node = self.nodes[i]
        assert node is not None
        while True:
            node.send_signal(signal.SIGSTOP)
            os.waitpid(node.pid, os.WUNTRACED)
            with contextlib.closing(sqlite3.connect(self.folder / "store.db", timeout=0)) as store:
                try:
                    store.execute("BEGIN IMMEDIATE")
                    return
                except sqlite3.OperationalError:
                    node.send_signal(signal.SIGCONT)

    def kill(self, i: int) -> None:
        """End a node without a warning."""
        node, self.nodes[i] = self.nodes[i], None
        if node is not None:
            node.crash()

    def wait_shared(self) -> None:
        """Wait until each node has partitions."""

        def owns(address: str) -> bool:
            with Client(address) as client:
                try:
                    owned = client.call("$node/self", "status")["partitions_owned"]
                except Refused, Unanswered:
                    return False
                return 0 < int(owned) < 4096

        wait("that the nodes share the partitions", lambda: all(map(owns, self.addresses)))
