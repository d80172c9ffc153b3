"""Kills task workers, kind workers, node processes and whole machines of a three-node cluster under 200 streams.

    task_chaos.py BUILD [SEED]

Each task must have exactly one outcome, with its complete output. Its key must be stable, and no attempt may run twice."""
import collections
import glob
import os
import random
import shlex
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from children import wait
from node_faults import (
    descendants,
    kill,
    kind_worker,
    node_process,
    task_worker,
    workers,
)
from tables_fixture import Tables, read, tables

HERE = Path(__file__).resolve().parent
SDK = str(HERE.parents[2] / "sdk/python/src")
sys.path.insert(0, SDK)
from troupe import Client

NODES, STREAMS, ROUNDS, DEADLINE_S = ("n1", "n2", "n3"), 200, 3, 180


def start(t: Tables, name: str) -> None:
    t.node(name, "--partitions", "256", "--lease-ttl", "5s",
           "--worker", shlex.join([sys.executable, "-m", "troupe", str(HERE / "stream_app.py")]), kinds=None)


def machine(t: Tables, name: str) -> None:
    """Freeze all processes first, so that none can react. The trail is in the guardian's memory."""
    pids = [t.nodes[name].pid, *descendants(t.nodes[name].pid)]
    kill(pids, signal.SIGSTOP)
    time.sleep(7)  # a dead machine closes no connection, so its lease has to expire
    kill(pids[::-1])
    t.stop(name, signal.SIGKILL)
    start(t, name)


def inject_faults(t: Tables, rng: random.Random) -> None:
    def busy_nodes() -> list[str]:
        return [name for name in NODES if any(read(f"attempts.{pid}") for pid in workers(t, name, "tasks"))]

    for _ in range(ROUNDS):
        for fault in rng.sample([task_worker, kind_worker, node_process, machine], 4):
            time.sleep(rng.uniform(1, 3))
            name = rng.choice(wait("a node runs tasks", busy_nodes, DEADLINE_S))
            print(f"killing the {fault.__name__.replace('_', ' ')} of {name}", flush=True)
            fault(t, name)


def length_of(stream: int) -> int:
    return 30 + stream % 40


def check_outcomes(client: Client, stream: int, started: int) -> None:
    names = [f"{stream}.{n}" for n in range(started)]
    expected = [["ok", name, " ".join(f"{name}:{i}" for i in range(length_of(stream)))] for name in names]
    outcomes = client.call(f"stream/{stream}", "results")
    assert outcomes == expected, (stream, started, outcomes)


def check_attempts(started: list[int]) -> None:
    attempts = [tuple(line.split()) for path in glob.glob("attempts.*") for line in read(path).splitlines()]
    runs = collections.Counter(name for name, _, _ in attempts)
    assert set(runs) == {f"{stream}.{n}" for stream in range(STREAMS) for n in range(started[stream])}, "an uncommitted task ran"
    assert len(set(attempts)) == len(attempts), "an attempt ran twice"
    assert len({one[:2] for one in attempts}) == len({one[1] for one in attempts}) == len(runs), "keys are not stable and unique"
    retried = sum(n > 1 for n in runs.values())
    assert retried > 0, "no fault hit a task"
    print(f"{len(runs)} tasks with one outcome each, {sum(n * length_of(i) for i, n in enumerate(started))} items, "
          f"{len(attempts)} attempts; {retried} tasks were retried, with up to {max(runs.values())} attempts")


def main() -> None:
    os.environ.update(PYTHONPATH=SDK, PYTHONDONTWRITEBYTECODE="1")
    with tables(sys.argv[1], "postgres") as t, ThreadPoolExecutor(8) as pool:
        os.environ["TMPDIR"] = t.work  # killed nodes leave their sockets behind
        for name in NODES:
            start(t, name)
        with Client(",".join(t.address.values()), timeout=DEADLINE_S) as client:
            list(pool.map(lambda i: client.call(f"stream/{i}", "begin", {"prefix": str(i), "length": length_of(i)}), range(STREAMS)))
        inject_faults(t, random.Random(int(sys.argv[2]) if sys.argv[2:] else 1))
        with Client(",".join(t.address.values()), timeout=DEADLINE_S) as client:
            started = list(pool.map(lambda i: client.call(f"stream/{i}", "halt"), range(STREAMS)))
            for i in range(STREAMS):
                wait(f"stream {i} ends", lambda i=i: len(client.call(f"stream/{i}", "results")) >= started[i], DEADLINE_S)
            for i in range(STREAMS):
                check_outcomes(client, i, started[i])
        check_attempts(started)
        deaths = sum(read(f"{name}.log").count('"msg":"the node died') for name in NODES)
        assert deaths == ROUNDS, f"{deaths} node processes died, but {ROUNDS} were killed"
        for name in NODES:
            assert t.stop(name) == 0


main()
