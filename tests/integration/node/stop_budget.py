"""stop-budget: a stop fits into it, unless that would lose acknowledged changes.

stop_budget.py BUILD [long]
"""

from __future__ import annotations

import contextlib
import http.client
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from children import DEADLINE_S, wait
from node_launcher import Node
from ports import free_address
from postgres_launcher import Postgres

BIN = Path(sys.argv[1]).absolute() / "bin"
SDK = Path(__file__).absolute().parents[3] / "sdk/python/src"
BUDGET = "--stop-budget=2s"
LATE_S = 2.8  # a stop that ignores the budget takes longer than this
APP = """
import os, signal
from troupe import BlockingTask, Entity, durable, task

@task
def block(t: BlockingTask[None]) -> None:
    open("task-runs", "w").close()
    os.kill(os.getpid(), signal.SIGSTOP)

class Shop(Entity):
    n: int

    @durable
    def work(self) -> None:
        self.start_task(block)
"""


def call(address: str, *words: str) -> str:
    command = [str(BIN / "troupe"), "--node", address, "--timeout", "30s", "call", *words]
    return subprocess.check_output(command, text=True)


def start(database: Postgres, cluster: str, *options: str, name: str = "n1") -> Node:
    common = ("--kinds=counter.so", "--partitions=256", f"--store={database.url()}")
    options = (*common, f"--cluster={cluster}", *options)
    return Node(BIN / "troupe-node", *options, name=name, log=f"{cluster}.{name}", own_group=True)


def is_ready(probes: str) -> bool:
    with contextlib.closing(http.client.HTTPConnection(probes, timeout=DEADLINE_S)) as connection:
        connection.request("GET", "/readyz")
        return connection.getresponse().status == 200


def time_stop(node: Node) -> float:
    began = time.monotonic()
    node.terminate()
    node.wait(DEADLINE_S)
    return time.monotonic() - began


@contextlib.contextmanager
def frozen(database: Postgres) -> Iterator[None]:
    assert database.process is not None
    pids = [database.process.pid]
    pids += map(int, database.sql("SELECT pid FROM pg_stat_activity").split())

    def send(number: int) -> None:
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    send(signal.SIGSTOP)
    try:
        yield
    finally:
        send(signal.SIGCONT)


def a_frozen_task_and_database_do_not_delay_the_stop(database: Postgres) -> None:
    """The task's failure cannot be saved, but no acknowledged change is at stake."""
    Path("app.py").write_text(APP)
    worker = f"--worker=env PYTHONPATH={SDK} {sys.executable} -m troupe app.py"
    times: list[float] = []
    for attempt in range(4):  # a busy machine can make a stop late, but not early
        Path("task-runs").unlink(missing_ok=True)
        with start(database, f"frozen{attempt}", BUDGET, worker) as node:
            call(node.wait_ready(), "shop/1", "work")
            wait("the task runs", Path("task-runs").exists)
            with frozen(database):
                times.append(time_stop(node))
        if times[-1] < LATE_S:
            return
    raise AssertionError(f"the stops took {times} s")


def changes_are_written_after_the_budget(database: Postgres) -> None:
    with start(database, "unsaved", BUDGET) as node:
        address = node.wait_ready()
        call(address, "counter/a", "incr_durable")
        database.stop()
        acknowledged = call(address, "counter/a", "incr")
        node.terminate()
        wait("the node gives up", lambda: "entities_left_to_the_trail" in node.read_log())
        with contextlib.suppress(subprocess.TimeoutExpired):
            node.wait(3)  # longer than the budget, and than the least wait for a trail
        assert node.poll() is None, "the guardian has ended with unsaved changes"
        database.start()
        node.wait(DEADLINE_S)
    # Under another name, the node has only what is in the database.
    with start(database, "unsaved", name="n2").serving() as address:
        assert call(address, "counter/a", "read") == acknowledged


def a_crash_does_not_shorten_a_long_budget(database: Postgres) -> None:
    with start(database, "crashed", "--stop-budget=5m") as node:
        address = node.wait_ready()
        call(address, "counter/a", "incr_durable")
        database.stop()
        acknowledged = call(address, "counter/a", "incr")
        node.terminate()
        wait("the node stops", lambda: "SIGTERM" in node.read_log())
        child = Path(f"/proc/{node.pid}/task/{node.pid}/children").read_text().split()[0]
        os.kill(int(child), signal.SIGKILL)
        with contextlib.suppress(subprocess.TimeoutExpired):
            node.wait(65)  # longer than the guardian waits after the budget
        assert node.poll() is None, "the guardian has ended with unsaved changes"
        database.start()
        node.wait(DEADLINE_S)
    with start(database, "crashed", name="n2").serving() as address:
        assert call(address, "counter/a", "read") == acknowledged


def a_lingering_node_has_a_short_lease(database: Postgres) -> None:
    probes = free_address()
    query = """SELECT outage_ms FROM troupe.node_lease WHERE name = 'lingers'"""
    options = ("--stop-linger=10m", f"--probe-listen={probes}")
    with start(database, "two", *options, name="lingers") as node, start(database, "two") as other:
        status = [str(BIN / "troupe"), "--node", node.wait_ready(), "status", "--expect-nodes", "2"]
        other.wait_ready()
        wait("both nodes have joined", lambda: subprocess.call(status, stdout=subprocess.DEVNULL) == 0)
        assert int(database.sql(query)) > 0
        assert is_ready(probes)
        node.terminate()
        wait("the node lingers", lambda: "still serving until" in node.read_log())
        # The node lingers for as long as a load balancer probes it.
        wait("the lease is short", lambda: not is_ready(probes) and database.sql(query) == "0\n")
        assert "draining" not in node.read_log()


def main() -> None:
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        with Postgres(work) as database:
            if sys.argv[2:] == ["long"]:
                a_crash_does_not_shorten_a_long_budget(database)
                return
            a_frozen_task_and_database_do_not_delay_the_stop(database)
            changes_are_written_after_the_budget(database)
            a_lingering_node_has_a_short_lease(database)


if __name__ == "__main__":
    main()
