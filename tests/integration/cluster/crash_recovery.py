"""Changes that were acknowledged from memory outlive the deaths of real nodes.

    crash_recovery.py BUILD sqlite|postgres [TEST ...]

Each test has a cluster and a folder of its own. Those of which the store makes no difference run on one store only."""
import concurrent.futures
import contextlib
import glob
import http.client
import json
import os
import resource
import signal
import sqlite3
import subprocess
import sys
import threading
from collections.abc import Iterator

from tables_fixture import DEADLINE_S, Tables, expect, read, tables, wait, write

SDK = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "sdk", "python", "src")
sys.path.insert(0, SDK)
from troupe import Client  # noqa: E402

WRITTEN, LOST, KEPT = "wrote the trail to the store", "changes in the trail are lost", "a trail was not written to the store; its file is kept"
NOT_WHOLE = "the trail is incomplete: changes may be lost in any partition"
ITEM = """
from troupe import Entity, soon

class Item(Entity):
    n: int = 0

    @soon
    def add(self, n: int) -> int:
        self.n += n
        return self.n

    @soon
    def plan(self) -> None:
        self.remind(self.add, after=3600, n=100)
"""
ITEM_MAP = """-- kind: item
-- out
INSERT INTO app.items SELECT id, (state->>'n')::int FROM state ON CONFLICT (id) DO UPDATE SET n = excluded.n;
DELETE FROM app.items i USING gone g WHERE i.id = g.id;
"""


class Stage:
    """A cluster, and counters whose acknowledged values are known."""

    def __init__(self, t: Tables, cluster: str) -> None:
        self.t, self.cluster, self.folder = t, cluster, cluster + ".run"
        self.values: dict[str, int] = {}

    def start(self, *options: str, name: str = "n1", folder: bool = False) -> None:
        lib = os.path.join(self.t.build, "lib")
        self.t.node(name, "--cluster", self.cluster, "--kinds", f"{lib}/counter.so,{lib}/libfaulty.so", "--partitions", "256",
                    "--listen", f"ipc://{self.t.work}/{name}.socket", "--lease-renew", "200ms", "--stop-linger", "0s",
                    *(["--run-folder", self.folder] if folder else []), *options, kinds=None)

    def lines(self, message: str, name: str = "n1") -> list[dict[str, str]]:
        whole = read(name + ".log").rpartition("\n")[0].splitlines()
        return [line for line in map(json.loads, whole) if line["msg"] == message]

    def pid(self) -> int:
        return int(self.lines("starting")[-1]["pid"])

    def kill_node(self) -> None:
        """Kill the node, and wait for its next run to begin."""
        pid = self.pid()
        os.kill(pid, signal.SIGKILL)
        wait("the next run", lambda: self.pid() != pid)

    def kill_both(self) -> None:
        self.t.stop("n1", signal.SIGKILL)

    def client(self) -> Client:
        return Client(",".join(self.t.address.values()), timeout=DEADLINE_S)

    def call(self, *words: str) -> None:
        self.t.troupe("call", *words, "--timeout", f"{DEADLINE_S}s")

    def count(self, n: int) -> None:
        """Increment n counters. Each must go on from the value that was acknowledged last."""
        def increment(name: str) -> None:
            value = int(client.call(name, "incr")["value"])
            expect(f"{name} is {value} after {self.values.get(name, 0)}", value == self.values.get(name, 0) + 1)
            self.values[name] = value

        with self.client() as client, concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(increment, (f"counter/{i}" for i in range(n))))

    def burials(self) -> list[int]:
        guardian = self.t.nodes["n1"].pid
        children = read(f"/proc/{guardian}/task/{guardian}/children").split()
        return [int(pid) for pid in children if read(f"/proc/{pid}/comm") == "troupe-burial\n"]

    @contextlib.contextmanager
    def store_away(self) -> Iterator[None]:
        if self.t.postgres:
            self.t.server.stop()
            yield
            self.t.server.start()
            return
        with contextlib.closing(sqlite3.connect(self.t.file, timeout=DEADLINE_S, isolation_level=None)) as db:
            db.execute("BEGIN IMMEDIATE")
            yield

    @contextlib.contextmanager
    def row_blocked(self, lock: str = "SELECT FROM troupe.entity WHERE id = 'stuck' FOR UPDATE") -> Iterator[None]:
        """Leave counter/stuck at 2, with 1 in a row that cannot be written. SQLite has no row locks, so a trigger fails."""
        self.call("counter/stuck", "incr", "--ack", "durable")
        with contextlib.ExitStack() as stack:
            if self.t.postgres:
                session = stack.enter_context(subprocess.Popen(self.t.psql(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
                assert session.stdout is not None
                print(f"BEGIN; {lock}; SELECT 'locked';", file=session.stdin, flush=True)
                expect("locked", "locked\n" in session.stdout)
            else:
                self.t.sql("CREATE TRIGGER stuck BEFORE UPDATE ON entity WHEN CAST(new.id AS text) = 'stuck' BEGIN SELECT json('no'); END")
                stack.callback(self.t.sql, "DROP TRIGGER stuck")
            self.call("counter/stuck", "incr")
            yield

    def stuck(self) -> int:
        with self.client() as client:
            return int(client.call("counter/stuck", "read")["value"])

    def wait_for_status(self, text: str) -> None:
        wait(f"status says {text!r}", lambda: text in self.t.troupe("status", "--timeout", "1s", codes=range(5)))

    def change_trail(self, old: bytes, new: bytes) -> bytes:
        with open(self.folder + "/trail", "rb") as file:
            before = file.read()
        expect(f"the trail has {old!r}", old in before)
        write(self.folder + "/trail", before.replace(old, new, 1))
        return before.replace(old, new, 1)

    def trails(self) -> list[str]:
        return glob.glob(self.folder + "/trail*")


def kills_under_load_lose_nothing(s: Stage) -> None:
    s.start()
    s.start(name="n2")
    over = threading.Event()

    def load() -> None:
        while not over.is_set():
            s.count(200)

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        loading = pool.submit(load)
        try:
            for _ in range(3):
                before = sum(s.values.copy().values())
                wait("calls go on", lambda before=before: loading.done() or sum(s.values.copy().values()) > before + 450)
                s.kill_node()
        finally:
            over.set()
        loading.result()
    s.count(200)
    expect("the log", sum(int(line["entities"]) for line in s.lines(WRITTEN)) > 0 and not s.lines(LOST))


def a_wild_pointer_costs_only_its_own_entity(s: Stage) -> None:
    s.start()
    s.count(20)
    s.call("faulty/a", "good")
    s.call("faulty/b", "good")
    s.t.troupe("call", "faulty/a", "wild", "--no-id", codes=range(1, 5))
    s.count(20)
    expect("rows", s.t.sql(f"SELECT count(*) FROM {s.t.own}entity WHERE kind = 'faulty'") == "1")
    expect("the log", "faulty/a" in s.lines("discarded the unsaved changes of the entity that crashed the node")[0]["callback"])


def the_next_guardian_writes_the_trail(s: Stage) -> None:
    s.start(folder=True)
    s.count(50)
    status = os.stat(s.folder + "/trail")
    expect(f"private and small: {status}", status.st_mode & 0o777 == 0o600 and status.st_blocks * 512 < 4 << 20)
    flags = read(f"/proc/{s.pid()}/smaps").partition(s.folder + "/trail")[2].partition("VmFlags:")[2].splitlines()[0]
    expect("not in core dumps", "dd" in flags.split())
    s.kill_both()
    s.start(folder=True)
    s.count(50)
    expect("the log", [line["entities"] for line in s.lines(WRITTEN)] == ["50"])
    expect("a clean stop leaves none", s.t.stop("n1") == 0 and not s.trails())


def the_trail_waits_for_the_store(s: Stage) -> None:
    s.start()
    s.start(name="n2")
    s.count(100)
    with s.store_away():
        s.kill_node()
        first = wait("a burial", s.burials)
        os.kill(first[0], signal.SIGKILL)
        wait("another burial", lambda: s.burials() not in ([], first))
        s.kill_node()
    s.count(100)
    expect("written once", len(s.lines(WRITTEN)) == 1 and not s.lines(LOST))


def others_do_not_evict_a_run_that_is_being_buried(s: Stage) -> None:
    """Triggers reject the records and the holds, until the other node has renewed for longer than it would wait."""
    s.start()
    s.start(name="n2")
    wait("n2 has its share", lambda: s.t.sql("SELECT count(DISTINCT owner) FROM partition") == "2")
    s.count(100)
    renewals = "SELECT renew_seq FROM node_lease WHERE name = 'n2'"
    s.t.sql("CREATE TRIGGER held BEFORE INSERT ON entity BEGIN SELECT json('no JSON'); END")
    s.t.sql("CREATE TRIGGER no_hold BEFORE UPDATE ON partition BEGIN SELECT json('no JSON'); END")
    s.kill_node()
    before = int(s.t.sql(renewals))
    wait("n2 looks", lambda: int(s.t.sql(renewals)) > before + 8)
    expect("not yet", not s.lines(WRITTEN) and len(s.lines("registered")) == 1)
    s.t.sql("DROP TRIGGER held")
    s.t.sql("DROP TRIGGER no_hold")
    s.count(100)
    expect("not evicted", "evicted a node" not in read("n2.log"))


def who_waits_for_a_locked_row_names_the_session(s: Stage) -> None:
    def status(name: str) -> str:
        return s.t.troupe("status", "--node", s.t.address[name], "--timeout", "1s", codes=range(5))

    s.start()
    s.count(1)
    s.call("counter/0", "read", "--ack", "durable")
    s.start(name="n2")
    s.t.troupe("drain", "n2")
    with subprocess.Popen(s.t.psql(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as session:
        print("BEGIN; SELECT pg_backend_pid() FROM troupe.entity FOR UPDATE;", file=session.stdin, flush=True)
        pid = f"pid {session.stdout.readline().strip()},"
        s.count(1)
        s.t.troupe("drain", "n2", "--cancel")
        wait("drain tells", lambda: pid in s.t.troupe("drain", "n1", "--wait", "1s", codes=(1,)))
        s.kill_node()
        wait("the log tells", lambda: any(pid in line["why"] for line in s.lines("trail recovery is waiting for the store")))
        told = wait("its status tells", lambda: pid in (text := status("n1")) and text)
        expect(told, "cannot be reached" not in told)
        wait("the other's status tells", lambda: "troupe abandon n1" in status("n2"))
    s.count(1)


def only_the_partition_of_a_blocked_row_waits(s: Stage) -> None:
    s.start(folder=True)
    with s.row_blocked():
        for _ in range(2):
            s.count(5)
            s.kill_node()
        s.count(5)
        s.kill_both()
        s.start(folder=True)
        s.count(5)
        expect("nothing is dropped", not s.lines(LOST))
        s.wait_for_status("cannot write the unsaved changes of its previous run: ")
    expect("kept", s.stuck() == 2)
    expect("a clean stop", s.t.stop("n1") == 0 and not s.trails() and not s.lines(LOST))


def a_locked_table_holds_only_changed_partitions(s: Stage) -> None:
    s.start()
    with s.row_blocked("LOCK TABLE troupe.entity IN SHARE MODE"):
        s.kill_node()
        s.count(5)
    expect("kept", s.stuck() == 2)


def an_operator_abandons_a_blocked_row(s: Stage) -> None:
    s.start()
    with s.row_blocked():
        s.kill_node()
        s.wait_for_status("troupe abandon n1")
        s.wait_for_status("cannot write the unsaved changes of its previous run: ")
        expect("no advice to restart", "restart the nodes" not in s.t.troupe("status", codes=range(5)))
        s.t.troupe("abandon", "n1", codes=(2,))
        expect("one partition", "in 1 partition" in s.t.troupe("abandon", "--yes", "n1", "--timeout", "60s"))
        expect("the saved state", s.stuck() == 1)
        s.wait_for_status("abandoned by an operator")
        wait("the recovery ends", lambda: s.lines("no partition waits for the trail any more"))
        expect("the log names the entity", [line["among"] for line in s.lines(LOST)] == ["counter/stuck"])
        s.wait_for_status("acknowledged changes of 1 entity may be LOST")


def a_stop_waits_for_a_blocked_row(s: Stage) -> None:
    s.start("--stop-timeout", "200ms", "--drain-timeout", "100ms")
    s.count(5)
    with s.row_blocked():
        s.t.nodes["n1"].terminate()
        wait("the hold", lambda: s.lines("some partitions wait until the store accepts the rest of the trail"))
        s.start(name="n2")
        s.count(5)
        expect("the guardian waits", s.t.nodes["n1"].poll() is None)
    expect("kept", s.stuck() == 2)
    s.t.stop("n1")


def a_change_at_replica_is_durable(s: Stage) -> None:
    s.start()
    levels: list[str] = []
    with s.client() as client:
        client.call("counter/plain", "incr", on_ack=levels.append)
        client.call("counter/stuck", "incr", ack="replica", on_ack=levels.append)
    s.kill_both()  # without a run folder, so the trail is lost too
    expect(levels, levels == ["memory", "durable"])
    s.start()
    expect("kept", s.stuck() == 1)


def a_stop_waits_for_a_locked_file(s: Stage) -> None:
    s.start("--stop-timeout", "200ms", "--drain-timeout", "100ms")
    s.count(5)
    with s.store_away():
        s.t.nodes["n1"].terminate()
        wait("the log tells", lambda: s.lines("trail recovery is waiting for the store"))
        with contextlib.suppress(subprocess.TimeoutExpired):
            s.t.nodes["n1"].wait(3)  # longer than a guardian waits for an unreachable store
    s.t.stop("n1")
    s.start()
    s.count(5)


def a_late_trail_is_reported_in_short_lines(s: Stage) -> None:
    s.start(folder=True)
    s.count(500)
    s.kill_both()
    s.start(name="n2")
    wait("n2 has all", lambda: s.t.sql("SELECT count(*) FROM partition WHERE owner = 'n2'") == "256")
    s.start(folder=True)
    (lost,), rest = s.lines(LOST), s.lines("more partitions with lost trail changes")
    first, _, more = lost["by_partition"].partition(" and ")
    lists = [text.split() for text in (first, *(line["by_partition"] for line in rest))]
    expect(lost, len(lists[0]) == 8 and more == f"{int(lost['partitions']) - 8} more" and max(map(len, lists)) == 64)
    counts = dict(pair.split(":") for pairs in lists for pair in pairs)
    expect("all are named", len(counts) == int(lost["partitions"]) and sum(map(int, counts.values())) == int(lost["entities"]))


def a_stop_without_the_store_leaves_the_trail(s: Stage) -> None:
    s.start("--stop-timeout", "200ms", "--drain-timeout", "100ms", folder=True)
    s.count(20)
    with s.store_away():
        expect("a fault", s.t.stop("n1") == 70)
    expect("the file", s.trails() == [s.folder + "/trail.dead"] and "restart the node" in read("n1.log"))
    s.start(folder=True)
    s.count(20)


def damage_costs_one_record(s: Stage) -> None:
    s.start(folder=True)
    s.count(20)
    s.call("counter/victim", "incr")
    s.kill_both()
    s.change_trail(b"victim", b"vixtim")
    s.start(folder=True)
    s.count(20)
    expect("the log", s.lines(NOT_WHOLE)[0]["damaged_records"] == "1")


def a_trail_of_an_earlier_boot_is_written_but_not_whole(s: Stage) -> None:
    s.start(folder=True)
    s.count(20)
    s.kill_both()
    s.change_trail(read("/proc/sys/kernel/random/boot_id")[:8].encode(), b"xxxxxxxx")
    s.start(folder=True)
    s.count(20)
    expect("the log", "has rebooted" in s.lines(NOT_WHOLE)[0]["why"])


def strange_trails_are_kept(s: Stage) -> None:
    s.start(folder=True)
    s.count(1)
    s.kill_both()
    content = s.change_trail(b"format=1", b"format=9")
    s.start(folder=True)
    with open(s.lines(KEPT)[0]["file"], "rb") as file:
        expect("as it was", file.read() == content)
    s.values.clear()
    s.count(1)
    s.kill_both()
    other = ["--store", "sqlite:other.db"]
    s.start(*other)
    s.kill_both()
    s.start(*other, folder=True)  # the same names, generation and epochs
    s.values.clear()
    s.count(1)
    expect("named", "another cluster" in s.lines(KEPT)[1]["why"])
    expect("both stay", s.t.stop("n1") == 0 and len(s.trails()) == 2)


def a_trail_of_a_cluster_that_is_gone_is_kept(s: Stage) -> None:
    s.start(folder=True)
    s.count(1)
    s.kill_both()
    s.start("--store", "sqlite:empty.db", folder=True)
    expect("a clean stop", s.t.stop("n1") == 0)
    expect("named", [os.path.basename(name) for name in s.trails()] == [os.path.basename(s.lines(KEPT)[0]["file"])])


def a_full_trail_loses_nothing(s: Stage) -> None:
    s.start("--trail-max", "256KiB")
    s.count(2500)
    s.kill_node()
    s.count(2500)
    expect("it was full", int(s.lines(WRITTEN)[0]["entities"]) < 2500 and not s.lines(NOT_WHOLE))


def a_trail_that_has_shrunk_loses_nothing(s: Stage) -> None:
    def has_holes() -> bool:
        status = os.stat(s.folder + "/trail")
        return status.st_blocks * 512 < status.st_size - (128 << 10)

    s.start("--trail-max", "1M", folder=True)
    s.count(4200)  # more than half of it, so the node saves
    wait("memory is given back", has_holes)
    s.count(2500)
    s.kill_both()
    s.start(folder=True)
    s.count(4200)
    expect("the log", int(s.lines(WRITTEN)[0]["entities"]) > 0 and not s.lines(LOST) and not s.lines(NOT_WHOLE))


def a_file_that_cannot_grow_loses_nothing(s: Stage) -> None:
    s.start(folder=True)
    size = os.stat(s.folder + "/trail").st_size
    resource.prlimit(s.pid(), resource.RLIMIT_FSIZE, (size, size))
    s.count(100)
    s.kill_node()
    s.count(100)
    expect("one death", len(s.lines("starting")) == 2)


def ids_reminders_and_rows_follow(s: Stage) -> None:
    def add() -> int:
        with contextlib.closing(http.client.HTTPConnection(s.lines("ready")[-1]["http"], timeout=DEADLINE_S)) as web:
            web.request("POST", "/v1/call/item/a/add", '{"n": 7}', {"Content-Type": "application/json", "Idempotency-Key": "once"})
            return int(web.getresponse().read())

    s.t.sql("CREATE SCHEMA app; CREATE TABLE app.items (id text PRIMARY KEY, n int)")
    worker = f"env PYTHONPATH={SDK} {sys.executable} -m troupe {write('item.py', ITEM)}"
    s.start("--worker", worker, "--http-listen", "127.0.0.1:0")
    s.t.troupe("map", "use", write("item.sql", ITEM_MAP), "--cluster", s.cluster)
    s.call("item/a", "plan")
    expect("added", add() == 7)
    s.kill_node()
    wait("the row follows", lambda: s.t.sql("SELECT n FROM app.items") == "7")
    expect("by the trail", s.lines(WRITTEN)[0]["entities"] == "1")
    expect("the reminder", s.t.sql("SELECT count(*) FROM troupe.wake") == "1")
    wait("ready again", lambda: len(s.lines("ready")) == 2)
    expect("a retry is not executed", add() == 7)


BOTH = [kills_under_load_lose_nothing, a_wild_pointer_costs_only_its_own_entity, the_next_guardian_writes_the_trail,
        the_trail_waits_for_the_store, only_the_partition_of_a_blocked_row_waits, an_operator_abandons_a_blocked_row]
TESTS = {"sqlite": [*BOTH, others_do_not_evict_a_run_that_is_being_buried, damage_costs_one_record, strange_trails_are_kept,
                    a_trail_of_a_cluster_that_is_gone_is_kept, a_late_trail_is_reported_in_short_lines,
                    a_trail_of_an_earlier_boot_is_written_but_not_whole, a_full_trail_loses_nothing,
                    a_trail_that_has_shrunk_loses_nothing, a_stop_waits_for_a_locked_file, a_change_at_replica_is_durable],
         "postgres": [*BOTH, a_stop_without_the_store_leaves_the_trail, a_file_that_cannot_grow_loses_nothing,
                      ids_reminders_and_rows_follow, who_waits_for_a_locked_row_names_the_session,
                      a_locked_table_holds_only_changed_partitions, a_stop_waits_for_a_blocked_row]}


def main() -> None:
    build, sort, *chosen = sys.argv[1:]
    with tables(build, sort) as t:
        for number, test in enumerate(TESTS[sort]):
            if chosen and test.__name__ not in chosen:
                continue
            print(test.__name__, flush=True)
            if not t.postgres:
                t.file = f"{t.work}/{number}.db"
                t.url = "sqlite:" + t.file
            test(Stage(t, f"c{number}"))
            for name in list(t.nodes):
                t.stop(name, signal.SIGKILL)
            for log in glob.glob("n?.log"):
                os.remove(log)


main()
