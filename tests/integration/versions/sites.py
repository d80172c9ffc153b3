"""Stores and nodes of any release, for the tests in this folder."""

import contextlib
import json
import os
import sqlite3
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from children import DEADLINE_S, wait
from node_launcher import Node
from postgres_launcher import Postgres
from troupe import AlreadyExists, Client, NotFound

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
WORKER = ("--worker", f"{sys.executable} -B -m troupe {HERE / 'app.py'}")


@dataclass(frozen=True)
class Version:
    source: Path
    build: Path

    def program(self, name: str) -> str:
        return str(self.build / "bin" / name)


def current(build: str) -> Version:
    return Version(ROOT, Path(build).resolve())


def release(name: str) -> Version:
    """Return an earlier release, or skip the test if it is not built."""
    source = ROOT / "build/old-release" / name
    if not (source / "built").exists():
        print("skipped: run tools/dev/old-release first")
        sys.exit(77)
    return Version(source, source / "build/release")


class Site:
    """A store, and the folder that its nodes share."""

    def __init__(self, folder: Path, database: Postgres | None, stack: contextlib.ExitStack) -> None:
        self.folder, self.database, self.stack = folder, database, stack
        self.store = database.url() if database else f"sqlite:{folder}/troupe.db"
        self.closed = folder / "closed"

    def run(self, *command: str) -> subprocess.CompletedProcess[str]:
        env = os.environ | {"TROUPE_STORE": self.store}
        return subprocess.run(
            command, cwd=self.folder, env=env, capture_output=True, text=True, check=False, timeout=2 * DEADLINE_S
        )

    def migrate(self, version: Version) -> None:
        done = self.run(version.program("troupe-node"), "migrate")
        assert done.returncode == 0, done

    def launch(self, version: Version, *options: str, name: str = "n1") -> Node:
        """Start a node, whose workers use the Python SDK of its own version."""
        node = Node(
            version.program("troupe-node"), "--store", self.store, "--partitions", "256", *options,
            name=name, folder=self.folder, own_group=True,
            env=os.environ | {"PYTHONPATH": str(version.source / "sdk/python/src"), "PWD": str(self.folder)},
        )  # fmt: skip
        return self.stack.enter_context(node)

    def start(self, version: Version, *options: str, name: str = "n1", token: str | None = None) -> Member:
        return Member(self, version, options, name, token)

    def sql(self, statement: str) -> str:
        """Return a line for each row. `@` stands for the prefix of Troupe's tables."""
        if self.database:
            return self.database.sql(statement.replace("@", "troupe.")).strip()
        with contextlib.closing(sqlite3.connect(self.folder / "troupe.db", timeout=DEADLINE_S)) as file, file:
            rows = file.execute(statement.replace("@entity", "entity").replace("@", "troupe_")).fetchall()
        return "\n".join("|".join(map(str, row)) for row in rows)

    def entries(self) -> int:
        """Return the number of stored entries, without those of the kinds' own collections."""
        return int(self.sql("SELECT (SELECT count(*) FROM @entry) - (SELECT count(*) FROM @entries)"))


@contextlib.contextmanager
def new_site(store: str) -> Iterator[Site]:
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        yield Site(folder, stack.enter_context(Postgres(folder)) if store == "postgres" else None, stack)


class Member:
    """A node that serves, and a client of it."""

    def __init__(self, site: Site, version: Version, options: tuple[str, ...], name: str, token: str | None) -> None:
        self.site, self.version, self.options, self.name, self.token = site, version, options, name, token
        self.restart()

    def restart(self) -> None:
        """Start the node again after it has ended."""
        self.node = self.site.launch(self.version, *self.options, name=self.name)
        self.address = self.node.wait_ready()
        self.client = self.site.stack.enter_context(Client(self.address, timeout=DEADLINE_S, token=self.token))

    def run(self, *words: str, cli: Version | None = None) -> subprocess.CompletedProcess[str]:
        token = ["TROUPE_TOKEN_FILE=token"] if (self.site.folder / "token").exists() else []
        return self.site.run("env", f"TROUPE_NODE={self.address}", *token, (cli or self.version).program("troupe"), *words)

    def troupe(self, *words: str, cli: Version | None = None) -> str:
        done = self.run(*words, "--timeout", f"{DEADLINE_S}s", cli=cli)
        assert done.returncode == 0, done
        return done.stdout

    def call(self, source: str, method: str, **arguments: object) -> Any:
        return self.client.call(f"source/{source}", method, arguments)

    def state(self, entity: str, field: str) -> Any:
        try:
            return self.client.get(entity).get(field)
        except NotFound:
            return None

    def plans(self, entity: str, field: str) -> list[dict[str, Any]]:
        command = "outbox" if field == "messages" else field
        return list(json.loads(self.troupe(command, entity, "--json")).get(field, []))

    def retry(self, command: str, entity: str) -> None:
        """End the backoffs. The exit code is 1 if nothing had one."""
        assert self.run(command, entity, "--retry").returncode in (0, 1)

    def call_with_keys(self, entity: str, method: str, count: int) -> None:
        def call(n: int) -> None:
            with contextlib.suppress(AlreadyExists):  # a retry whose reply has been dropped
                self.client.call(entity, method, key=f"key-{n}")

        with ThreadPoolExecutor(32) as pool:
            list(pool.map(call, range(count)))

    def expect(self, entity: str, field: str, expected: object, form: Callable[[Any], object] = lambda x: x) -> None:
        try:
            wait(f"{field} of {entity}", lambda: form(self.state(entity, field) or []) == expected)
        except AssertionError as error:
            raise AssertionError(f"expected {expected}, but found {self.state(entity, field)}") from error

    def expect_rung(self, source: str, count: int) -> None:
        self.expect(f"source/{source}", "rung", list(range(count)), sorted)

    def expect_finished(self, source: str, count: int) -> None:
        outcomes = sorted(f"{n}: first {n}, second {n}" for n in range(count))
        self.expect(f"source/{source}", "finished", outcomes, sorted)

    def expect_noted(self, journal: str, count: int) -> None:
        def entries() -> list[list[int]]:
            return sorted(self.client.call(f"journal/{journal}", "entries", {"count": count}))

        wait(f"the entries of {journal}", lambda: entries() == [[n, n + 1] for n in range(count)])
