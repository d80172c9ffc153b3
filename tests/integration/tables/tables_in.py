"""Real nodes read gigbook's venues from an application's tables, and follow them.

    tables_in.py BUILD postgres|sqlite [--figures]

--figures prints how long first calls take, and how late changes show at 1,000 a second (PostgreSQL)."""
import http.client
import json
import os
import subprocess
import sys
import time

from ports import free_port
from tables_fixture import expect, tables, wait, write

SDK = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "sdk", "python", "src")
FAN = """
from troupe import Entity, read


class Fan(Entity):
    name: str = ""
    rereads: int = 0

    def on_start(self) -> None:
        self.remind(self.greet, after=3600)  # is dropped

    def on_reread(self, before) -> None:
        self.rereads = before.rereads + 1

    def greet(self) -> None:
        pass

    @read
    def shout(self) -> str:
        return self.name.upper()
"""


def name_of(t, venue):
    return t.get("venue/%d" % venue)["place"]["name"]


def scenario(t):
    t.node("n1")
    t.sample(venues=20)
    t.troupe("map", "use", t.map("venue"))
    expect("a venue is its rows", name_of(t, 1) == "Hall 1" and len(t.get("venue/1")["slots"]) == 2)
    expect("nothing is unread after `use`", '"unread":0,' in t.troupe("map", "--json"))
    t.troupe("call", "venue/2", "get", "{}")
    failing = range(1, 256)
    expect("no rows", "no rows" in t.troupe("get", "venue/abc", codes=failing))
    expect("a change says what to type", "troupe take venue" in t.troupe("call", "venue/1", "book", "{}", codes=failing))
    report = t.troupe("map", "check", t.map("venue"), codes=(0, 4))
    expect("a map in use can be checked: " + report, "rejected by the kind     0" in report)
    for venue in range(2, 9):
        name_of(t, venue)
    t.node("n2")
    t.sql(f"UPDATE {t.app}venues SET name = 'New ' || id")
    for venue in range(1, 9):
        wait("a change shows", lambda venue=venue: name_of(t, venue) == "New %d" % venue)
    expect("n2 stops", t.stop("n2") == 0)
    t.sql(f"DELETE FROM {t.app}bookings WHERE venue_id = 3")
    wait("rows vanish", lambda: not t.get("venue/3").get("slots"))
    if t.postgres:
        t.sql("TRUNCATE app.bookings")
        wait("TRUNCATE shows", lambda: not t.get("venue/4").get("slots"))
        t.sql("ALTER TABLE app.venues RENAME latitude TO lat")
        expect("a lost column is named", "latitude" in t.troupe("get", "venue/15", "--timeout", "2s", codes=failing))
        t.sql("ALTER TABLE app.venues RENAME lat TO latitude")
        wait("it is mended", lambda: "New 15" in t.troupe("get", "venue/15", codes=range(256)))
    expect("nothing is saved", t.sql(f"SELECT count(*) FROM {t.own}entity") == "0")
    t.troupe("map", "drop", "venue")
    wait("the map is gone", lambda: "does not exist" in t.troupe("get", "venue/1", codes=range(256)))


def scenario_of_a_worker(t):
    """A kind in Python, whose worker is asked for each state."""
    t.stop("n1")
    t.node("n1", "--worker", "env PYTHONPATH=%s %s -B -m troupe %s" % (SDK, sys.executable, write("fan.py", FAN)), "--worker-copies", "1")
    query = f"-- kind: fan\n-- rows: {t.app}users r: r.id\n-- in\nSELECT id, name FROM {t.app}users\n"
    t.troupe("map", "use", write("fan.sql", query))
    expect("a fan is its row", "USER 1" in t.troupe("call", "fan/1", "shout", "{}"))
    t.sql(f"UPDATE {t.app}users SET name = NULL WHERE id = 2")
    t.troupe("call", "fan/2", "shout", "{}")
    expect("the first state is judged, too", t.get("fan/2")["name"] == "" and t.get("fan/1")["rereads"] == 0)
    t.sql(f"UPDATE {t.app}users SET name = 'Ann' WHERE id = 1")
    wait("a fan follows", lambda: "ANN" in t.troupe("call", "fan/1", "shout", "{}"))
    expect("and is told", t.get("fan/1")["rereads"] == 1)
    notes = "troupe.changed" if t.postgres else "troupe_changed"
    wait("its note goes", lambda: t.sql(f"SELECT count(*) FROM {notes} WHERE id = '1'") == "0")


def tell(what, seconds):
    seconds.sort()
    print("%s: median %.2f ms, p99 %.2f ms" % (what, seconds[len(seconds) // 2] * 1000, seconds[len(seconds) * 99 // 100] * 1000))


def figures(t):
    port = free_port()
    t.sample(venues=5000)
    t.node("n1", "--http-listen", "127.0.0.1:%d" % port)
    t.troupe("map", "use", t.map("venue"))
    connection = http.client.HTTPConnection("127.0.0.1", port)

    def get(name):
        begun = time.monotonic()
        connection.request("GET", "/v1/state/" + name)
        body = connection.getresponse().read()
        return time.monotonic() - begun, body

    tell("first call, from tables", [get("venue/%d" % i)[0] for i in range(1, 1001)])
    tell("first call, without a map", [get("user/%d" % i)[0] for i in range(1, 1001)])
    script = write("change.sql", "\\set id random(2, 1000)\nUPDATE app.venues SET price_cents = price_cents + 1 WHERE id = :id;\n")
    with subprocess.Popen([os.path.join(t.bin, "pgbench"), "-n", "-f", script, "-R", "1000", "-c", "4", "-T", "6", t.url],
                          stdout=subprocess.PIPE, text=True) as writers:
        lags = []
        while writers.poll() is None:
            name = "Hall, %d" % len(lags)
            t.sql("UPDATE app.venues SET name = '%s' WHERE id = 1" % name)
            begun = time.monotonic()
            wait("it shows", lambda name=name: json.loads(get("venue/1")[1])["place"]["name"] == name)
            lags.append(time.monotonic() - begun)
        rate = next(line for line in writers.stdout if line.startswith("tps")).split()[2]
    tell("a change shows, at %.0f changes/s" % float(rate), lags)


if __name__ == "__main__":
    with tables(sys.argv[1], sys.argv[2]) as opened:
        for run in [figures] if "--figures" in sys.argv else [scenario, scenario_of_a_worker]:
            run(opened)
