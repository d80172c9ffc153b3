"""Nodes write an application's tables with their saves: on a real server, through refusals, deaths and a pooler.

    tables_out.py BUILD"""
import contextlib
import json
import os
import re
import signal
import subprocess
import sys

from tables_fixture import expect, read, tables, wait, write

SDK = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "sdk", "python", "src")
POOLER = "/usr/sbin/pgbouncer"

ITEM = """
from troupe import Entity, durable

class Item(Entity):
    n: int = 0
    text: str = ""

    @durable
    def put(self, n: int, text: str = "") -> None:
        self.n, self.text = n, text

    @durable
    def plan(self) -> None:
        self.remind(self.put, after=3600, n=0)
"""
UPGRADE = """
    @classmethod
    def upgrade(cls, state, version):
        return dict(state, n=state["n"] + 1000)
"""
ITEM_MAP = """-- kind: item
-- out
INSERT INTO app.items SELECT id, (state->>'n')::int, state->>'text' FROM state
    ON CONFLICT (id) DO UPDATE SET n = excluded.n, text = excluded.text, writes = items.writes + 1;
DELETE FROM app.items i USING gone g WHERE i.id = g.id;
"""
DIFFERENT = """SELECT count(*) FROM (SELECT encode(id, 'escape') AS id, (convert_from(state, 'UTF8')::json->>'n')::int AS n
FROM troupe.entity WHERE kind = 'item' AND NOT deleted) e FULL JOIN app.items i USING (id) WHERE e.n IS DISTINCT FROM i.n"""


def start(t, *options):
    t.node("n1", "--worker", f"env PYTHONPATH={SDK} {sys.executable} -m troupe item.py", *options)


def call(t, name, method, /, **request):
    return t.troupe("call", name, method, json.dumps(request), "--ack", "durable", "--timeout", "60s")


def row(t, id, column="n"):
    return t.sql(f"SELECT {column} FROM app.items WHERE id = '{id}'")


def settled(t):
    wait("nothing is behind", lambda: t.sql("SELECT count(*) FROM troupe.behind") == "0")


def use(t, text):
    t.troupe("map", "use", write("map.sql", text), "--overwrite")
    settled(t)


def rows_are_there_before_the_reply(t):
    call(t, "item/early", "put", n=1)
    use(t, ITEM_MAP)
    expect("what was saved before the map is written", row(t, "early") == "1")
    for n in range(3):
        call(t, "item/a", "put", n=n, text="'; DROP TABLE app.items; -- ü")
        expect("the row", row(t, "a", "n, text") == "%d|'; DROP TABLE app.items; -- ü" % n)


def nothing_new_writes_nothing(t):
    version = "SELECT version FROM troupe.entity WHERE id = 'a'"
    writes, before = row(t, "a", "writes"), t.sql(version)
    call(t, "item/a", "plan")
    expect("saved, but not written", t.sql(version) != before and row(t, "a", "writes") == writes)


def a_refusal_stops_nobody_and_is_named(t):
    call(t, "item/b", "put", n=12)
    call(t, "item/b", "put", n=13)
    expect("saved, with the older row", t.get("item/b")["n"] == 13 and row(t, "b") == "12")
    call(t, "item/b", "put", n=12)
    expect("the state of before is new again", t.sql("SELECT count(*) FROM troupe.behind") == "0")
    call(t, "item/b", "put", n=13)
    wait("the log tells", lambda: "a table rejects their rows" in read("n1.log"))
    expect("no trouble yet", "item/b" not in t.troupe("status", codes=range(9)))
    wait("status names it", lambda: t.sql("UPDATE troupe.behind SET refused_at = now() - interval '1 min'") == "" and re.search(
        r"(?s)DEGRADED.*item/b\s+in\s+app\.items:.*items_n_check", t.troupe("status", codes=range(9))))
    t.sql("ALTER TABLE app.items DROP CONSTRAINT items_n_check; UPDATE troupe.behind SET due_at = now()")
    wait("it is tried again", lambda: row(t, "b") == "13")
    wait("the trouble is over", lambda: "item/b" not in t.troupe("status", codes=range(9)))


def a_purge_takes_the_rows(t):
    t.troupe("purge", "item/b", "--yes")
    wait("the row goes", lambda: row(t, "b") == "")
    settled(t)


def bookings_end_only_by_the_condition(t):
    """A venue forgets past slots. The map must not take them for cancelled."""
    venue = re.sub(r"(?s)-- rows:.*-- out", "-- out", read(t.map("venue")))
    past = "SELECT status FROM app.bookings WHERE venue_id = 1 AND starts_at < now()"
    t.sql("INSERT INTO app.bookings (venue_id, user_id, starts_at, status) VALUES (1, 1, '2020-01-01 19:00+00', 'paid')")
    use(t, venue)
    call(t, "venue/1", "create", name="Hall", country="FR")
    call(t, "venue/1", "book", slot="2099-02-01T19:00Z", user="1")
    future = "SELECT status FROM app.bookings WHERE starts_at = '2099-02-01 19:00+00'"
    expect("booked", t.sql(future) == "booked")
    call(t, "venue/1", "cancel", slot="2099-02-01T19:00Z", user="1")
    expect("cancelled, and the past stays", t.sql(future) == "cancelled" and t.sql(past) == "paid")
    use(t, venue.replace(" AND b.starts_at > now()", ""))
    expect("the mutant without the condition is caught", t.sql(past) != "paid")


@contextlib.contextmanager
def load(t, first):
    """Have 40 items changed over and over, and go on when some of that is saved."""
    write("calls", "".join(json.dumps({"entity": "item/%d" % (i % 40), "method": "put", "payload": {"n": first + i}}) + "\n"
                           for i in range(20000)))
    with subprocess.Popen([t.build + "/bin/troupe", "load", "calls", "--batch", "8", "--in-flight", "4"], env=t.environment(),
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            wait("the load runs", lambda: int(t.sql("SELECT max(n) FROM app.items")) >= first + 80)
            yield
        finally:
            process.kill()


def rows_and_states_never_differ(t):
    with load(t, 100000):
        for _ in range(3):
            t.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE '%troupe%tables%' AND pid <> pg_backend_pid()")
            expect("in any snapshot", t.sql(DIFFERENT) == "0")
        t.stop("n1", signal.SIGKILL)
    expect("after kill -9", t.sql(DIFFERENT) == "0")


@contextlib.contextmanager
def pooler(t):
    """Put a pooler with two server connections before the store, where one is installed."""
    if not os.path.exists(POOLER):
        yield []
        return
    folder = str(t.server.folder)
    config = write(folder + "/pooler.ini", f"[databases]\n* = host={folder} user=postgres\n[pgbouncer]\npool_mode = transaction\n"
                   f"listen_addr =\nlisten_port = 6432\nunix_socket_dir = {folder}\nauth_type = any\ndefault_pool_size = 2\n")
    with subprocess.Popen([POOLER, "-q", config], **t.server.as_owner) as process:
        try:
            wait("the pooler listens", lambda: os.path.exists(folder + "/.s.PGSQL.6432"))
            yield ["--store", t.url + "&port=6432", "--prepared-statements", "off"]
        finally:
            process.kill()


def a_rebuild_upgrades_older_states(t):
    """Behind a pooler, and by a node that has none of the entities in memory."""
    write("item.py", ITEM.replace("(Entity)", "(Entity, version=2)") + UPGRADE)
    t.sql("UPDATE troupe.entity SET saved_at = '-infinity'")
    with pooler(t) as options:
        start(t, *options)
        call(t, "item/new", "put", n=5)
        expect("through the pooler", row(t, "new") == "5")
        t.troupe("map", "rebuild", "item")
        settled(t)
        expect("as the kind reads them now", (row(t, "early"), row(t, "new")) == ("1001", "5"))
        expect("the node stops well", t.stop("n1") == 0)


def a_cluster_with_a_map_is_neither_copied_nor_dropped(t):
    for words in (["copy", "--from", t.url, "--to", "sqlite:copy.db"], ["drop-cluster", "troupe", "--store", t.url, "--yes"]):
        done = subprocess.run([t.build + "/bin/troupe-node", *words], capture_output=True, text=True, check=False)
        expect(done, done.returncode != 0 and "troupe map drop " in done.stderr)


def main():
    with tables(sys.argv[1], "postgres") as t:
        t.sample(venues=2)
        t.sql("CREATE TABLE app.items (id text PRIMARY KEY, n int CHECK (n <> 13), text text, writes int DEFAULT 1)")
        write("item.py", ITEM)
        start(t)
        for test in (rows_are_there_before_the_reply, nothing_new_writes_nothing, a_refusal_stops_nobody_and_is_named,
                     a_purge_takes_the_rows, bookings_end_only_by_the_condition, rows_and_states_never_differ,
                     a_rebuild_upgrades_older_states, a_cluster_with_a_map_is_neither_copied_nor_dropped):
            print(test.__name__, flush=True)
            test(t)


main()
