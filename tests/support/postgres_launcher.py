"""Starts a PostgreSQL server for a test, or skips the test if none is installed.

with Postgres(work) as database:
    store = database.url()
"""

from __future__ import annotations

import glob
import os
import pwd
import shutil
import signal
import subprocess
from pathlib import Path
from typing import Any, Self

from children import DEADLINE_S, Child, wait
from ports import free_port

DEFAULT_PORT = 5432
PASSWORD = "admin"  # of the role postgres


class SqlError(Exception):
    """A statement failed. The message is the server's."""


def find_programs() -> str:
    """Return the folder of initdb: $POSTGRES_PROGRAMS, the one on the PATH, or Debian's newest."""
    on_path = os.path.dirname(os.path.realpath(shutil.which("initdb") or "/"))
    debian = glob.glob("/usr/lib/postgresql/*/bin")
    debian.sort(key=lambda folder: float(Path(folder).parent.name), reverse=True)
    for folder in (os.environ.get("POSTGRES_PROGRAMS"), on_path, *debian):
        if folder and Path(folder, "initdb").exists():
            return folder
    print("skipped: no Postgres server is installed (tools/setup --for test installs it)")
    raise SystemExit(77)


class Postgres:
    """A new server in WORK/database. It runs after ``start``, or inside a ``with`` block.

    ``host``: the address to listen on; with "", the server has only its Unix socket.
    ``trust``: roles need no password.
    ``primary``: a running server, of which this one becomes an asynchronous standby.
    """

    def __init__(
        self,
        work: str | Path,
        *,
        host: str = "127.0.0.1",
        port: int | None = None,
        trust: bool = False,
        primary: Postgres | None = None,
    ) -> None:
        self.bin = find_programs()
        self.host, self.trust = host, trust
        self.port = port or (free_port() if host else DEFAULT_PORT)
        self.folder = Path(work, "database").absolute()
        self.data, self.log = self.folder / "data", self.folder / "log"
        self.process: Child | None = None
        self.as_owner: dict[str, Any] = {}  # options for Popen: PostgreSQL refuses to run as root
        self.folder.mkdir()
        if os.geteuid() == 0:
            user = pwd.getpwnam("postgres")
            os.chown(self.folder, user.pw_uid, user.pw_gid)
            os.chmod(work, 0o755)
            self.as_owner = {"user": user.pw_uid, "group": user.pw_gid, "extra_groups": []}
        if primary is not None:
            self._create("pg_basebackup", "-R", "-c", "fast", "-d", primary.url())
        else:
            (self.folder / "password").write_text(PASSWORD)
            auth = ["-A", "trust"] if trust else ["-A", "scram-sha-256", "--pwfile", "password"]
            self._create("initdb", "-U", "postgres", "-E", "UTF8", "--no-locale", *auth)

    def _create(self, program: str, *options: str) -> None:
        command = [f"{self.bin}/{program}", "-D", "data", "--no-sync", *options]
        subprocess.check_call(command, cwd=self.folder, stdout=subprocess.DEVNULL, **self.as_owner)

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def configure(self, file: str, lines: str) -> None:
        """Append lines to a configuration file, for the next start."""
        with (self.data / file).open("a") as out:
            print(lines, file=out)

    def start(self) -> None:
        """Start the server, and wait until it accepts connections."""
        folder, port = str(self.folder), str(self.port)
        command = [f"{self.bin}/postgres", "-D", "data", "-h", self.host, "-p", port, "-k", folder]
        with self.log.open("ab") as log:
            self.process = Child(
                command, self.log, cwd=folder, stdout=log, stderr=log, **self.as_owner
            )
        probe = [f"{self.bin}/pg_isready", "-q", "-U", "postgres", "-h", folder, "-p", port]
        try:
            wait("PostgreSQL is ready", lambda: subprocess.call(probe) == 0)
        except BaseException:
            self.stop()
            raise

    def stop(self) -> None:
        """Stop the server at once, as in a crash."""
        if self.process is not None:
            self.process.send_signal(signal.SIGQUIT)
            self.process.wait(DEADLINE_S)
            self.process = None

    def url(
        self, role: str = "postgres", password: str = PASSWORD, database: str = "postgres"
    ) -> str:
        login = role if self.trust else f"{role}:{password}"
        if self.host:
            return f"postgres://{login}@{self.host}:{self.port}/{database}"
        return f"postgres://{login}@/{database}?host={self.folder}"

    def psql(self, url: str) -> list[str]:
        """Return a psql command that prints only rows, and stops at the first error."""
        return [f"{self.bin}/psql", "-XqAt", "-v", "ON_ERROR_STOP=1", url]

    def sql(
        self,
        text: str,
        role: str = "postgres",
        password: str = PASSWORD,
        database: str = "postgres",
    ) -> str:
        """Run statements, and return a line for each row. Raises SqlError."""
        command = self.psql(self.url(role, password, database))
        done = subprocess.run(
            command, input=text, capture_output=True, text=True, timeout=DEADLINE_S, check=False
        )
        if done.returncode != 0:
            raise SqlError(done.stderr)
        return done.stdout
