"""Moves money at random on three nodes and PostgreSQL, while nodes are killed, paused and drained, and workers reloaded.

    transaction_chaos.py BUILD [SEED]

Money stays in its group: the accounts have a mapped table, and the purses have none. Some transfers move money in both groups.
The sums must hold in every joint read and SQL snapshot, each acknowledged transfer must be applied exactly once, and no lock
may last longer than 2 s."""

import collections
import itertools
import random
import re
import signal
import sys
import threading
import time
import urllib.request
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor

from bank_app import Leg
from node_faults import descendants, kill, kind_worker, node_process
from ports import free_address
from python_nodes import start, wait_balanced
from tables_fixture import Tables, read, tables, wait, write
from troupe import Client, Refused, Unanswered

NODES, KILLS, PAYERS, DEADLINE_S = ("n1", "n2", "n3"), 20, 6, 120
GROUPS = [[f"{kind}/{i}" for i in range(8)] for kind in ("account", "purse")]
OPENING_CENTS, LOCK_S_MAX = 100, 2.0
GROUP_CENTS = OPENING_CENTS * len(GROUPS[0])
MAP = """-- kind: account
-- create
CREATE TABLE IF NOT EXISTS accounts (id text PRIMARY KEY, cents bigint NOT NULL CONSTRAINT no_overdraft CHECK (cents >= 0));
-- out
INSERT INTO accounts SELECT id, CAST(state->>'cents' AS bigint) FROM state ON CONFLICT (id) DO UPDATE SET cents = excluded.cents;
"""
NO_PROXY = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Cluster:
    """The nodes, which keep their addresses across restarts, and their faults."""

    def __init__(self, t: Tables, rng: random.Random) -> None:
        self.t, self.rng = t, rng
        self.rpc = {name: free_address() for name in NODES}
        self.http = {name: free_address() for name in NODES}
        self.paused: dict[str, list[tuple[float, float]]] = {name: [] for name in NODES}
        for name in NODES:
            self.start(name)

    def start(self, name: str) -> None:
        start(self.t, name, "bank_app.py", "--lease-ttl", "5s", "--listen", self.rpc[name], "--http-listen", self.http[name])

    def starts(self, name: str) -> int:
        return read(f"{name}.log").count('"msg":"starting"')

    def metrics(self, name: str) -> dict[str, float]:
        """Return the metrics without labels, or none if the node does not answer."""
        try:
            with NO_PROXY.open(f"http://{self.http[name]}/metrics", timeout=1) as answer:
                return {key: float(value) for key, value in re.findall(r"^(\w+) (\S+)$", answer.read().decode(), re.MULTILINE)}
        except OSError:
            return {}

    def kill_process(self, name: str) -> None:
        starts = self.starts(name)
        node_process(self.t, name)
        wait(f"the guardian restarts {name}", lambda: self.starts(name) > starts)

    def kill_machine(self, name: str) -> None:
        kill(descendants(self.t.nodes[name].pid), signal.SIGSTOP)
        self.t.nodes[name].send_signal(signal.SIGSTOP)
        kill(descendants(self.t.nodes[name].pid))
        self.t.stop(name, signal.SIGKILL)
        self.start(name)

    def kill_worker(self, name: str) -> None:
        kind_worker(self.t, name)

    def pause(self, name: str) -> None:
        """Pause a node for a moment, or until its lease has expired."""
        pids, began = [self.t.nodes[name].pid, *descendants(self.t.nodes[name].pid)], time.monotonic()
        self.paused[name].append((began, float("inf")))
        kill(pids, signal.SIGSTOP)
        time.sleep(self.rng.choice([0.5, 3, 7]))
        kill(pids, signal.SIGCONT)
        self.paused[name][-1] = began, time.monotonic()

    def drain(self, name: str) -> None:
        self.t.troupe("drain", name, "--wait", "60s", "--timeout", "60s")
        self.t.troupe("drain", "--cancel", name, "--timeout", "60s")

    def reload(self, name: str) -> None:
        self.t.troupe("reload", "--node", self.rpc[name], "--timeout", "60s")

    def schedule(self) -> list[Callable[[str], None]]:
        faults = [self.kill_process, self.kill_machine] * (KILLS // 2) + [self.pause] * 5
        faults += [self.drain, self.reload, self.kill_worker] * 3
        return self.rng.sample(faults, len(faults))


class Load:
    """The clients and observers. Each runs in a thread until `stops` is set."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.stops = cluster, threading.Event()
        self.transfers: dict[str, tuple[list[Leg], str]] = {}  # the legs, and "ok", "refused" or an unclear error
        self.acknowledged = [0] * PAYERS
        self.joint_reads = self.snapshots = 0
        self.locks: list[tuple[float, str, float]] = []  # age, node, and the time of the sample

    def connect(self, first: int = 0) -> Client:
        addresses = list(self.cluster.rpc.values())
        return Client(",".join(addresses[first:] + addresses[:first]), timeout=DEADLINE_S)

    def pay(self, payer: int, seed: int) -> None:
        rng = random.Random(seed)
        with self.connect(payer % len(NODES)) as client:
            for n in itertools.takewhile(lambda _: not self.stops.is_set(), itertools.count()):
                name, legs, outcome = f"{payer}.{n}", random_legs(rng), "ok"
                try:
                    rng.choice([transfer_by_also, transfer_by_client])(client, name, legs)
                    self.acknowledged[payer] += 1
                except Refused as error:
                    outcome = "refused" if re.search("no funds|no_overdraft", error.text) else f"{error.status}: {error}"
                except Unanswered as error:
                    outcome = f"unanswered: {error}"
                self.transfers[name] = legs, outcome
                time.sleep(rng.uniform(0, 0.02))

    def read_jointly(self) -> None:
        with self.connect() as client:
            while not self.stops.wait(0.1):
                check_sums(balances(client))
                self.joint_reads += 1

    def read_table(self) -> None:
        while not self.stops.wait(0.2):
            total = int(self.cluster.t.sql("SELECT sum(cents) FROM accounts"))
            assert total == GROUP_CENTS, f"the table has {total} cents"
            self.snapshots += 1

    def watch_locks(self, name: str) -> None:
        while not self.stops.wait(0.1):
            if metrics := self.cluster.metrics(name):
                self.locks.append((metrics["troupe_transaction_oldest_lock_seconds"], name, time.monotonic()))

    def wait_progress(self, threads: list[Future[None]]) -> None:
        """Wait until each client has succeeded again. Raises the error of a thread that has failed."""
        acknowledged, joint_reads = list(self.acknowledged), self.joint_reads

        def has_progressed() -> bool:
            for thread in threads:
                if thread.done():
                    thread.result()
            return self.joint_reads > joint_reads + 1 and all(now > then + 5 for now, then in zip(self.acknowledged, acknowledged))

        wait("all clients make progress", has_progressed, DEADLINE_S)


def random_legs(rng: random.Random) -> list[Leg]:
    legs: list[Leg] = []
    for group in rng.sample(GROUPS, rng.choice([1, 1, 2])):
        payer, *payees = rng.sample(group, rng.choice([2, 2, 3]))
        cents = rng.randint(1, 30)
        legs += [(payer, -cents * len(payees)), *((payee, cents) for payee in payees)]
    return rng.sample(legs, len(legs))


def transfer_by_also(client: Client, name: str, legs: list[Leg]) -> None:
    client.call(legs[0][0], "move", {"transfer": name, "cents": legs[0][1], "rest": legs[1:]})


def transfer_by_client(client: Client, name: str, legs: list[Leg]) -> None:
    with client.transaction() as t:
        for entity, cents in legs:
            t.call(entity, "move", {"transfer": name, "cents": cents})


def balances(client: Client) -> dict[str, int]:
    with client.transaction() as t:
        calls = {entity: t.call(entity, "balance") for entity in itertools.chain(*GROUPS)}
    return {entity: t.result(call) for entity, call in calls.items()}


def check_sums(cents: dict[str, int]) -> None:
    assert all(sum(cents[entity] for entity in group) == GROUP_CENTS for group in GROUPS) and min(cents.values()) >= 0, cents


def check_histories(t: Tables, client: Client, load: Load) -> None:
    cents = balances(client)
    check_sums(cents)
    rows = t.sql("SELECT 'account/' || id, cents FROM accounts ORDER BY id")
    assert rows.splitlines() == [f"{entity}|{cents[entity]}" for entity in GROUPS[0]], (rows, cents)
    applied: dict[str, list[Leg]] = collections.defaultdict(list)
    for entity, balance in cents.items():
        after = total = 0
        while page := client.call(entity, "page", {"after": after}):
            for after, (name, amount) in page:
                applied[name].append((entity, amount))
                total += amount
        assert total == balance, f"{entity} has {balance} cents, but its history adds up to {total}"
    assert applied.keys() - load.transfers.keys() == {"opening"}
    for name, (legs, outcome) in load.transfers.items():
        allowed = {"ok": [sorted(legs)], "refused": [[]]}.get(outcome, [sorted(legs), []])
        assert sorted(applied[name]) in allowed, f"transfer {name} of {legs} was {outcome}, but {applied[name]} is applied"


def check_locks(load: Load) -> None:
    """Check the sampled lock ages. A node cannot release its locks while it is paused itself."""
    ages = [
        (age - sum(max(0, min(end, at) - max(began, at - age)) for began, end in load.cluster.paused[name]), name, at)
        for age, name, at in load.locks
    ]
    age, name, at = max(ages)
    print(f"the oldest lock in {len(ages)} samples was {age:.2f} s old, on {name} at {at:.1f}")
    assert 0 < age <= LOCK_S_MAX
    for name in NODES:
        wait(f"{name} has no locks", lambda name=name: load.cluster.metrics(name).get("troupe_transaction_locks") == 0)


def run(cluster: Cluster, load: Load) -> None:
    with ThreadPoolExecutor(PAYERS + 2 + len(NODES)) as pool:
        threads = [pool.submit(load.pay, payer, cluster.rng.getrandbits(32)) for payer in range(PAYERS)]
        threads += [pool.submit(load.read_jointly), pool.submit(load.read_table)]
        threads += [pool.submit(load.watch_locks, name) for name in NODES]
        try:
            for fault in cluster.schedule():
                wait_balanced(cluster.t)
                load.wait_progress(threads)
                name = cluster.rng.choice(NODES)
                print(f"{time.monotonic():.1f} {fault.__name__} {name}", flush=True)
                fault(name)
            load.wait_progress(threads)
        finally:
            load.stops.set()
    for thread in threads:
        thread.result()


def main() -> None:
    with tables(sys.argv[1], "postgres") as t:
        cluster = Cluster(t, random.Random(int(sys.argv[2]) if sys.argv[2:] else 1))
        t.troupe("map", "use", write("account.sql", MAP))
        load = Load(cluster)
        with load.connect() as client:
            transfer_by_client(client, "opening", [(entity, OPENING_CENTS) for entity in itertools.chain(*GROUPS)])
        run(cluster, load)
        outcomes = collections.Counter(outcome for _, outcome in load.transfers.values())
        print(f"transfers: {dict(outcomes)}; {load.joint_reads} joint reads, {load.snapshots} SQL snapshots")
        assert outcomes["refused"] > 0 and load.snapshots > 0
        with load.connect() as client:
            check_histories(t, client, load)
        check_locks(load)
        for name in NODES:
            assert "invariant" not in read(f"{name}.log").lower(), f"{name} has broken an invariant"
            assert t.stop(name) == 0


main()
