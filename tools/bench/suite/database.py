"""A PostgreSQL server with default settings, so with fsync on, at a chosen distance."""

import os
import pwd
import re
import signal
import socket
from statistics import median
from typing import Any

from install import postgres_programs
from machine import cpu_seconds
from ports import free_port
from sandbox import HOST, Sandbox

PINGS = 50


def delayed(box: Sandbox, port: int, delay_ms: float) -> int:
    """Return a port that leads to the given one, with a longer round trip."""
    if not delay_ms:
        return port
    near = free_port()
    command = [box.program("delay"), near, port, round(delay_ms * 1000)]
    box.start(*command, probe=lambda: socket.create_connection((HOST, near)).close())
    return near


def url_of(port: int) -> str:
    return f"postgres://bench@{HOST}:{port}/postgres?sslmode=disable"


class Database:
    """Measured programs connect to `url`. Setup and checks use `sql`, without delay."""

    def __init__(self, box: Sandbox, delay_ms: float | None = None) -> None:
        self.box, self.programs, port = box, postgres_programs(), free_port()
        box.record_version("PostgreSQL", self.programs / "postgres")
        data = box.folder / f"postgres-{port}"
        data.mkdir(0o700)
        user: dict[str, Any] = {}
        if os.getuid() == 0:  # PostgreSQL refuses to run as root
            nobody = pwd.getpwnam("nobody")
            user = {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
            os.chown(data, nobody.pw_uid, nobody.pw_gid)
        settings = ["--username=bench", "--auth=trust", "--encoding=UTF8", "--locale=C"]
        box.run(self.programs / "initdb", *settings, data, **user)
        self.direct_url = url_of(port)
        box.start(
            *(self.programs / "postgres", "-D", data, "-h", HOST, "-p", port, "-k", ""),
            probe=lambda: self.sql("SELECT 1"),
            stop_by=signal.SIGQUIT,
            **user,
        )
        if delay_ms is None:
            delay_ms = box.options.delay_ms or 0
        self.url = url_of(delayed(box, port, delay_ms))
        box.notes.round_trips_ms.setdefault(delay_ms, []).append(self.round_trip_ms())

    def psql(self, url: str, script: str) -> str:
        command = [self.programs / "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", url]
        return self.box.run(*command, stdin=script).strip()

    def sql(self, script: str) -> str:
        return self.psql(self.direct_url, script)

    def number(self, query: str) -> int:
        return int(self.sql(query))

    def round_trip_ms(self) -> float:
        output = self.psql(self.url, "\\timing on\n" + "SELECT 1;\n" * PINGS)
        times = re.findall(r"(\d+)[.,](\d+) ms", output)
        return median(float(".".join(parts)) for parts in times)

    def wal_bytes(self) -> int:
        return self.number("SELECT pg_current_wal_insert_lsn() - '0/0'")

    def sessions_cpu_s(self) -> float:
        others = "backend_type = 'client backend' AND pid <> pg_backend_pid()"
        pids = self.sql(f"SELECT pid FROM pg_stat_activity WHERE {others}").split()
        return sum(cpu_seconds(int(pid)) for pid in pids)

    def quiet_down(self) -> None:
        """Do the maintenance that would otherwise run during a measurement."""
        self.sql("VACUUM ANALYZE; CHECKPOINT")
