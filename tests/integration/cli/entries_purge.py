"""`troupe purge --everywhere` searches the collections of other entities: entries_purge.py BUILD postgres|sqlite"""

import json
import os
import sys

from tables_fixture import Tables, expect, tables, write

CODE = """
import time
from typing import Any
from troupe import Index, Entity, Log, Table, durable, soon
class User(Entity):
    name: str
class Org(Entity):
    owner: str
    members: Table[Any]
    notes: Log[Any]
    @soon
    def note(self, value: Any) -> None:
        self.notes.trim(self.notes.push(value))
    @durable
    def forget_user(self, kind: str, id: str) -> None:
        if id.startswith("slow"):
            time.sleep(0.7)
        self.members.delete(id)

class Booking(Entity, indexes={"mine": Index(by="group")}):
    user: str
    seats: int
    buyer_id: int
    @property
    def group(self) -> str:
        return self.user.lower()
"""
MAP = """-- kind: org
-- refers: user org.owner
-- forget: forget_user
-- out
UPDATE org SET owner = s.state->>'owner' FROM state s WHERE org.id = s.id;
"""
MANY = 230  # entries: several pages of the search
BOOKINGS = 4000  # several pages in each slice of the partitions


def purge(t: Tables, name: str, code: int) -> dict[tuple[str, str, bool], tuple[int, list[str]]]:
    report = json.loads(t.troupe("purge", name, "--everywhere", "--yes", "--json", codes=(code,)))
    expect(f"all was searched: {report}", report["entries_not_looked_at"] is None)
    return {(e["collection"] or e["in"], e["match"], e["cared_for"]): (e["entries"], sorted(e["examples"])) for e in report["entries"]}


def states_and_indexes_are_searched(t: Tables) -> None:
    states = {f"{n:04}": {"user": "bob"} for n in range(BOOKINGS)}
    states |= {"a": {"user": "Ann"}, "b": {"user": "annabel"}, "c": {"seats": 41}, "d": {"buyer_id": 42}, "e": {"user": "user/cy"}}
    t.troupe("import", "booking", write("bookings.jsonl", "\n".join(json.dumps({"id": id, "state": s}) for id, s in states.items())))
    for name, code, wanted in (
        ("user/ann", 4, {("index", "id", False): (1, ["a"])}),
        ("user/cy", 4, {("state", "name", False): (1, ["e"]), ("index", "name", False): (1, ["e"])}),
        ("user/41", 0, {("state", "number", False): (1, ["c"])}),
        ("user/42", 4, {("state", "id", False): (1, ["d"])}),
        ("user/an", 0, {}),
    ):
        found = purge(t, name, code)
        expect(f"{name}: {found}", found == wanted)
    found = purge(t, "user/bob", 4)
    expect(f"each is counted once: {found}", [n for n, _ in found.values()] == [BOOKINGS, BOOKINGS])
    said = t.troupe("purge", "user/42", "--everywhere", "--yes", codes=(4,))
    expect(said, "1 state of booking with its id, in booking/d" in said)


def failed_search_is_not_done(t: Tables) -> None:
    rename = "ALTER FUNCTION pg_catalog.{0}(float8) RENAME TO {1}; ALTER FUNCTION pg_catalog.{0}(numeric) RENAME TO {1}"
    t.sql(rename.format("sign", "missing"))  # only the search uses this function
    report = json.loads(t.troupe("purge", "user/8", "--everywhere", "--yes", "--json", "--record", "failed.jsonl", codes=(1,)))
    expect(f"it is not done: {report}", report["purged"] and not report["done"] and report["entries_not_looked_at"])
    said = t.troupe("purge", "--again", "failed.jsonl", "--yes", codes=(1,))
    expect(said, "0 of 1 done" in said and "not searched" in said)
    t.sql(rename.format("missing", "sign"))
    t.troupe("purge", "--again", "failed.jsonl", "--yes")


def each_search_has_its_own_deadline(t: Tables) -> None:
    users = [f"slow{n}" for n in range(6)]  # together, their forget calls take longer than the timeout
    for user in users:
        t.troupe("purge", f"user/{user}", "--everywhere", "--yes", "--record", "slow.jsonl")
    lines = [{"id": "slow", "state": {}}, *({"id": "slow", "collection": "members", "key": user, "value": 0} for user in users)]
    t.troupe("import", "org", write("restored.jsonl", "\n".join(map(json.dumps, lines))))
    said = t.troupe("purge", "--again", "slow.jsonl", "--yes", "--timeout", "3s")
    expect(said, "6 of 6 done" in said and "not searched" not in said)


def main() -> None:
    with tables(sys.argv[1], sys.argv[2]) as t:
        os.environ["PYTHONPATH"] = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../sdk/python/src")
        t.node("n1", "--partitions", "256", "--worker", f"'{sys.executable}' -m troupe {write('app.py', CODE)}", kinds=None)
        members = {"a": {"7": 1, "x": {"by": "see user/7."}, "user/7": 1, "y": "user/é"},
                   "d": {"x": 7, "y": {"by": [1, 7]}}, "b": {"71": [71, -7, 7.5, 0.7], "band/7": "user/71", "x": "superuser/7"}, "c": {f"{n:03}": ["7"] for n in range(MANY)}}
        lines = [{"id": org, "state": {}} for org in members]
        lines += [{"id": org, "collection": "members", "key": key, "value": value}
                  for org, entries in members.items() for key, value in entries.items()]
        t.troupe("import", "org", write("orgs.jsonl", "\n".join(map(json.dumps, lines))))
        for org, value in ("a", "user/7"), ("a", "trims the first"), ("b", "user/7"):
            t.troupe("call", f"org/{org}", "note", json.dumps({"value": value}))

        found = purge(t, "user/7", 4)
        expect(f"by name and by id: {found}", found == {("members", "name", False): (2, ["a"]), ("notes", "name", False): (1, ["b"]),
                                                        ("members", "id", False): (MANY + 2, ["a", "c", "d"]),
                                                        ("members", "number", False): (1, ["d"])})
        said = t.troupe("purge", "user/é", "--everywhere", "--yes", codes=(4,))
        expect(said, "1 entry of org.members with its name, in org/a" in said and "Not searched: " in said)

        states_and_indexes_are_searched(t)

        t.sql("CREATE TABLE org (id text PRIMARY KEY, owner text)")
        t.troupe("map", "use", write("org.sql", MAP))
        found = purge(t, "user/7", 0)
        expect(f"the owners have forgotten the key: {found}", found["members", "id", True] == (MANY + 1, ["c", "d"]))
        (failed_search_is_not_done if t.postgres else each_search_has_its_own_deadline)(t)

        saved = f"SELECT count(*) FROM {t.own}entity WHERE kind = 'org' AND id = 'b'"
        t.troupe("purge", "org/b", "--record", "purged.jsonl", "--yes")
        said = t.troupe("import", "org", write("old.jsonl", '{"id": "b", "state": {}}'), codes=(1,))
        expect(said, "org/b has been purged" in said)
        t.troupe("call", "org/b", "note", '{"value": "a new entity with the same id"}')
        said = t.troupe("purge", "--again", "purged.jsonl", "--yes", codes=(1,))
        expect(said, "org/b is not purged" in said and "--newer" in said and t.sql(saved) == "1")
        t.troupe("purge", "--again", "purged.jsonl", "--yes", "--newer")
        expect("--newer purges it", t.sql(saved) == "0")


main()
