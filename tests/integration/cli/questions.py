"""docs/guides/reports.md and docs/guides/unique-values.md: `troupe find` and the kind `unique`, with a node and an application's tables.

    questions.py BUILD postgres|sqlite"""
import json
import os
import subprocess
import sys
from typing import Any

from tables_fixture import Refused, Tables, expect, read, tables, wait, write

ROOT = os.path.normpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", ".."))

BAND = """

class Band(Entity, persist_interval=3600):
    name: str = ""
    touring: bool = False
    tags: list[str]

    @soon
    def set(self, name: str, touring: bool, tags: list[str]) -> None:
        self.name, self.touring, self.tags = name, touring, tags
"""


def has(text: str, *parts: str) -> None:
    for part in parts:
        expect(f"{part!r} is in {text!r}", part in text)


def page(t: Tables, *words: str) -> Any:
    return json.loads(t.troupe("find", *words, "--json"))


def finds(t: Tables, wanted: str, *words: str) -> None:
    found = " ".join(one["id"] for one in page(t, *words)["entities"])
    expect(f"{words} finds {wanted!r}, not {found!r}", found == wanted)


def conditions(t: Tables) -> None:
    t.sql(f"""UPDATE {t.app}venues SET name = '100%_''; --', capacity = NULL WHERE id = 2;
              UPDATE {t.app}venues SET created_at = '2020-05-06 07:08:09' WHERE id = 3""")
    finds(t, "9 11", "venue", "Country=FR", "capacity >= 109", "capacity<113")
    finds(t, "1 10 11 12", "venue", "name^=Hall 1")
    finds(t, "2", "venue", "name^=100%_'", "capacity=", "capacity!=5")
    finds(t, "", "venue", "name^=H%")
    finds(t, "4 7", "venue", "id=7", "id=4", "latitude=48.50")
    finds(t, "3", "venue", "created_at=2020-05-06T09:08:09+02:00")
    finds(t, "10", "venue", "bookings.status=cancelled", "starts_at>2099-01-01T20:00Z")
    finds(t, "", "venue", "status=cancelled", "starts_at<=2099-01-01 20:00")  # of the same row
    finds(t, "user3@example.org", "email", "id^=user3")


def answers(t: Tables) -> None:
    first = page(t, "venue", "country=DE", "--limit", "4", "--columns", "capacity,name")
    expect(str(first), first["entities"][0] == {"id": "2", "columns": {"capacity": None, "name": "100%_'; --"}})
    expect(str(first), first["entities"][1]["columns"]["capacity"] == 104 and first["after"] == "8")
    last = page(t, "venue", "country=DE", "--limit", "2", "--after", first["after"])
    expect(str(last), [one["id"] for one in last["entities"]] == ["10", "12"] and last["after"] is None)
    has(t.troupe("find", "venue", "--limit", "1"), "ID", "Hall 1", "Paris", "--after '1'", "persist interval")


def mistakes(t: Tables) -> None:
    for typed, said in (("contry=FR", 'did you mean "country"?'), ("capacity", "'capacity>=200'"), ("capacity=many", "capacity=many: "),
                        ("capacity^=1", "requires a text column"), ("starts_at>2099-02-30", "starts_at>2099-02-30: ")):
        has(t.troupe("find", "venue", typed, codes=(2,)), said)
    has(t.troupe("find", "venue", "--after", "abc", codes=(2,)), "--after abc: ")
    has(t.troupe("find", "band", codes=(1,)), "troupe map draft band --new")
    has(t.troupe("find", "venue", "country='FR'", "city=NULL"), "values need no quotes", "omit the value to match NULL")


def the_map_means_what_it_did_for_use(t: Tables) -> None:
    """Under the search path of that command, and with a comment that only later programs read as a line."""
    t.troupe("map", "use", write("plain.sql", read(t.map("venue")).replace("app.", "")),
             "--store", t.url + ("&options=-csearch_path%3Dapp" if t.postgres else ""))
    finds(t, "10", "venue", "bookings.status=cancelled")
    t.sql(f"UPDATE {'troupe.map' if t.postgres else 'troupe_map'} SET source = '-- changes: none\n' || source WHERE kind = 'venue'")
    finds(t, "10", "venue", "bookings.status=cancelled")


def checks_the_map_of_addresses(t: Tables) -> None:
    """On a table so small that the planner would not use its index, with users who have no address."""
    t.sql(f"""CREATE TABLE {t.app}few (id integer PRIMARY KEY, email text);
              INSERT INTO {t.app}few VALUES (1, 'Ann@example.org'), (2, NULL), (3, ''); ANALYZE""")
    text = read("email.sql").replace(t.app + "users", t.app + "few")
    has(t.troupe("map", "check", write("few.sql", text)), "1 entity", "CREATE INDEX")
    t.sql(f"CREATE INDEX few_by_address ON {t.app}few (lower(email)); ANALYZE")
    expect("an index that exists is not advised", "CREATE INDEX" not in t.troupe("map", "check", "few.sql"))
    has(t.troupe("map", "check", write("few.sql", text.replace("WHERE email <> ''", "")), codes=(4,)), "NULL or empty")


def new_tables(t: Tables) -> None:
    t.troupe("map", "use", write("band.sql", t.troupe("map", "draft", "band", "--new", "reports")))
    t.troupe("call", "band/abba", "set", '{"name": "Abba", "touring": false, "tags": ["pop"]}')
    t.troupe("call", "band/who", "set", '{"name": "Who", "touring": true, "tags": ["rock", "pop"]}')
    finds(t, "", "band")
    found = page(t, "band", "touring=yes", "value=pop", "--fresh")
    expect(str(found), found["entities"] == [{"id": "who", "columns": {"name": "Who", "touring": True}}] and found["fresh"])


def large_tables(t: Tables) -> None:
    """Makes each index that is named, and asks again. Rows that `in` leaves out are no entities."""
    numbers = "WITH RECURSIVE g (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM g WHERE n < 10000) SELECT"
    t.sql(f"""CREATE TABLE {t.app}people (id integer PRIMARY KEY, name text, age int NOT NULL, hidden int);
              CREATE TABLE {t.app}pets (person int, sort text);
              INSERT INTO {t.app}people {numbers} n, 'p' || n, n, nullif(n, 2) FROM g;
              INSERT INTO {t.app}pets {numbers} n, 's' || n FROM g; ANALYZE""")
    t.troupe("map", "use", write("handle.sql", f"""-- kind: handle
-- rows: {t.app}people r: r.id; {t.app}pets r: r.person
-- in
SELECT id, name AS owner FROM {t.app}people WHERE hidden IS NOT NULL"""))
    finds(t, "1 3", "handle", "--limit", "2")
    finds(t, "1 3", "handle", "age<4", "--scan")
    has(t.troupe("find", "handle", "age!=4", codes=(1,)), "no index can serve")
    for wanted, column, words in (("1 3", "(age)", ["age<4"]), ("9999", "(name", ["name^=p9999"]),
                                  ("7", "(person)", ["age=7", "sort^=s"]), ("8", "(sort)", ["sort=s8"])):
        index = t.troupe("find", "handle", *words, codes=(1,)).splitlines()[-1]
        has(index, "CREATE INDEX", column)
        t.sql(index)
        finds(t, wanted, "handle", *words)


def old_addresses(t: Tables) -> None:
    def inserts(email: str) -> bool:
        try:
            t.sql(f"INSERT INTO {t.app}users (email) VALUES ('{email}')")
        except Refused as error:
            has(str(error), "Troupe")
            return False
        return True

    def updates() -> bool:
        try:
            t.sql(f"UPDATE {t.app}users SET bio = 'still here' WHERE id = 3")
        except Refused:
            return False
        return True

    has(t.troupe("call", "email/user3@example.org", "owner"), "user/3")
    has(t.troupe("call", "email/user3@example.org", "claim", '{"owner": "user/99"}', codes=(1,)), "ALREADY_EXISTS")
    wait("a refused claim leaves the row with the application", updates)

    t.troupe("call", "email/ann@example.org", "claim", '{"owner": "user/99"}')
    expect("a claimed address is refused", not inserts("Ann@example.org"))
    t.troupe("call", "handle/1", "owner")  # the other name of the plug-in is another kind
    t.troupe("call", "email/ann@example.org", "release", '{"owner": "user/99"}')
    wait("a released address can be inserted", lambda: inserts("Ann@example.org"))
    wait("the kind knows its owner", lambda: "user/" in t.troupe("call", "email/ann@example.org", "owner"))

    t.troupe("call", "email/bob@example.org", "claim", '{"owner": "user/99", "lapse_ms": 200}')
    wait("a lapsed address can be inserted", lambda: inserts("bob@example.org"))


def from_an_entity(t: Tables) -> None:
    t.troupe("call", "member/1", "set_email", '{"email": " Cy@Example.org"}')
    wait("it is confirmed", lambda: t.get("email/cy@example.org") == {"owner": "member/1", "lapses_at_ms": "0"})
    has(t.troupe("call", "member/2", "set_email", '{"email": "cy@example.org"}', codes=(1,)), "ALREADY_EXISTS")
    has(t.refusal(f"INSERT INTO {t.app}users (email) VALUES ('cy@example.org')"), "Troupe")


def bad_names(t: Tables) -> None:
    for kinds, said in (("E-Mail=unique.so", "'E-Mail' is not a valid name"), ("hall=gigbook.so", "remove 'hall='")):
        done = subprocess.run([os.path.join(t.build, "bin", "troupe-node"), "--store", "sqlite:other.db", "--listen", "127.0.0.1:0",
                               "--kinds", kinds], capture_output=True, text=True, timeout=60, check=False)
        has(done.stderr, said)


def main() -> None:
    with tables(sys.argv[1], sys.argv[2]) as t:
        t.sample(venues=12)
        subprocess.run([os.path.join(t.build, "bin", "troupe-node"), "migrate", "--store", t.url], capture_output=True, check=True)
        of_the_page = read(os.path.join(ROOT, "docs", "guides", "unique-values.md")).split("```python\n")[1].split("```")[0]
        write("members.py", "from troupe import Entity, durable, soon\n\n" + of_the_page + BAND)
        t.node("n1", "--kinds", "gigbook.so,email=unique.so, handle = unique.so", "--worker",
               f"env PYTHONPATH={ROOT}/sdk/python/src {sys.executable} -B -m troupe members.py", kinds=None)
        t.troupe("map", "use", t.map("venue"))
        t.troupe("map", "use", write("email.sql", read(os.path.join(ROOT, "apps", "unique", "email.sql")).replace("app.", t.app)))
        for step in (conditions, answers, mistakes, the_map_means_what_it_did_for_use, checks_the_map_of_addresses, new_tables,
                     large_tables, old_addresses, from_an_entity):
            step(t)
        if not t.postgres:
            bad_names(t)


main()
