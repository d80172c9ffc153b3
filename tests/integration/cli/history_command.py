"""`troupe history`, and the history in other commands: history_command.py BUILD postgres|sqlite"""

import json
import os
import signal
import sys
from pathlib import Path

from children import wait
from tables_fixture import tables, write

CODE = """
import asyncio
from troupe import Entity, Log, Table, Task, durable, keep_history, soon, task

@task
async def farewell(t: Task) -> None:
    await asyncio.sleep(3600)

class Booking(Entity, history=keep_history(changes=1200, redact=["card"])):
    cents: int = 0
    card: str = ""
    note: str = ""
    seats: Table[int]

    @durable
    def set_price(self, cents: int, card: str = "") -> None:
        self.cents, self.card = cents, card or self.card

    @soon
    def add(self) -> None:
        self.cents += 1

    @durable
    def annotate(self, text: str, times: int = 1) -> None:
        self.note = text * times

    @durable
    def fill(self, count: int) -> None:
        for seat in range(count):
            self.seats.set(str(seat), 1)

    @durable
    def refund(self) -> None:
        raise ValueError("too much")

class Gig(Entity, history=keep_history()):
    owner: str = ""
    notes: Table[str]

    @durable
    def note(self, key: str, text: str) -> None:
        self.notes.set(key, text)

    @soon
    def note_soon(self, key: str, text: str) -> None:
        self.notes.set(key, text)

    @durable
    def change(self, owner: str) -> None:
        self.owner = owner
        self.also(Booking, "7").set_price(cents=4000)

    @soon
    def assign(self, owner: str) -> None:
        self.owner = owner

    @durable
    async def forget_user(self, kind: str, id: str) -> None:
        if self.owner == id:
            self.owner = ""
        if await self.notes.get("buyer") == id:
            self.notes.delete("buyer")

class Stage(Entity, history=keep_history(redact=["id"])):
    owner: str = ""

    @durable
    def forget_user(self, kind: str, id: str) -> None:
        if self.owner == id:
            self.owner = ""

class Club(Entity, history=keep_history()):
    owner: str = ""
    cleanups: int = 88
    fees: str = "88"
    mood: str = "old"
    tags: list[str]
    asked: dict[str, str]
    guests: dict[str, str]
    ranks: list[str]
    members: Table[str]
    messages: Log[str]

    @durable
    def note(self, key: str, text: str) -> None:
        self.members.set(key, text)

    @durable
    def invite(self, guest: str, name: str) -> None:
        self.guests[guest] = name

    @durable
    def tag(self, tags: list[str]) -> None:
        self.tags = tags
        self.ranks = tags[:2]

    @durable
    def say(self, text: str) -> None:
        self.messages.push(text)

    @durable
    def forget_user(self, kind: str, id: str) -> None:
        self.cleanups += 1
        self.mood = "new"
        self.tags = [tag for tag in self.tags if tag != "temporary"]
        self.fees = "89.5"
        self.ranks.sort()
        if self.guests.get("chair") == "large":
            self.asked[id] = "x" * 70_000
        if self.guests.get("chair") == "notes":
            self.mood = f"asked about {kind}/{id}"
        if self.guests.get(id) == "moves":
            self.asked[id] = "moved"
        self.guests = {guest: name for guest, name in self.guests.items() if id not in (guest.split("/")[-1], name)}
        self.members.delete(id)
        self.messages.delete(11)
        self.members.set("last", "nobody")

class Coupon(Entity, history=keep_history(after_delete=True)):
    cents: int = 0

    @durable
    def issue(self, cents: int) -> None:
        self.cents = cents

    @durable
    def redeem(self) -> None:
        self.delete()

class User(Entity):
    name: str = ""

    @durable
    def visit(self, gig: str) -> None:
        self.also(Gig, gig).assign(owner="erin")

    @durable
    def leave(self) -> None:
        self.delete()
        self.start_task(farewell)
"""
MAP = """-- kind: gig
-- rows: gig r: r.id
-- refers: user gig.owner
-- forget: forget_user
-- in
SELECT id, owner FROM gig;
-- out
UPDATE gig SET owner = s.state->>'owner', writes = writes + 1 FROM state s WHERE gig.id = s.id;
"""
BIG = 2**70 + 1
CALLS = 1300


def start(t, *options):
    t.node("n1", "--partitions", "256", "--worker", f"'{sys.executable}' -m troupe app.py", *options, kinds=None)


def call(t, entity, method, **request):
    t.troupe("call", entity, method, json.dumps(request), "--timeout", "60s")


def records(t, entity, *options):
    lines = t.troupe("history", entity, "--json", "--timeout", "60s", *options).splitlines()
    return [json.loads(line) for line in lines if line.startswith("{")]


def stored(t):
    value = "encode(value, 'escape')" if t.postgres else "CAST(value AS text)"
    return t.sql(f"SELECT {value} FROM {t.own or 'troupe_'}entry")


def listing_and_going_back(t):
    call(t, "booking/7", "set_price", cents=BIG, card="visa-4111")
    call(t, "gig/0", "change", owner="zoe")
    call(t, "booking/7", "annotate", text="\x1b[31m\n")
    t.troupe("call", "booking/7", "refund", codes=(1,))
    table = t.troupe("history", "booking/7")
    for part in "also from gig/0", f"/cents {BIG} → 4000", "too much", "[redacted]":
        assert part in table, table
    assert "\x1b" not in table
    assert "set_price" in stored(t)
    assert "visa" not in stored(t)
    assert [r["change"] for r in records(t, "booking/7", "--field", "\ufeffCents\r", "--method", " setPrice")] == [2, 1]
    assert records(t, "booking/7", "--trace", " 0xAB-CD\r") == []
    assert records(t, "booking/7", "--at", "1") == [{"cents": BIG, "card": "[redacted]", "note": ""}]
    assert "Only fields" in t.troupe("history", "booking/7", "--at", "1")
    assert "newest change is 4" in t.troupe("history", "booking/7", "--at", "5", codes=(1,))
    assert "change number" in t.troupe("history", "booking/7", "--at", "2027-01-01", codes=(2,))
    assert "keep_history" in t.troupe("history", "user/ann")
    call(t, "booking/7", "annotate", text="x", times=70000)
    assert "change 5 was too large" in t.troupe("history", "booking/7", "--at", "4", codes=(1,))
    call(t, "booking/6", "fill", count=130)
    assert "and 30 more" in t.troupe("history", "booking/6")
    assert "0 errors" in t.troupe("reload", "--check")


def going_back_over_a_deletion(t):
    call(t, "coupon/1", "issue", cents=5)
    call(t, "coupon/1", "redeem")
    call(t, "coupon/1", "issue", cents=9)
    assert records(t, "coupon/1", "--at", "1") == [{"cents": 5}]
    assert "change 2 deleted the entity" in t.troupe("history", "coupon/1", "--at", "2", codes=(1,))


def a_long_history_survives_a_kill(t):
    line = json.dumps({"entity": "booking/8", "method": "add"})
    t.troupe("load", write("calls.jsonl", f"{line}\n" * CALLS))
    call(t, "booking/8", "set_price", cents=0)
    t.stop("n1", signal.SIGKILL)
    start(t)
    assert len(records(t, "booking/8")) == 100
    assert [r["change"] for r in records(t, "booking/8", "--limit", "0")] == list(range(CALLS + 1, 101, -1))
    assert records(t, "booking/8", "--at", "102")[0]["cents"] == 102
    assert "no longer kept" in t.troupe("history", "booking/8", "--at", "101", codes=(1,))


def imports_exports_and_purges(t):
    t.troupe("import", "booking", write("in.jsonl", '{"id": "8", "state": {"cents": 5}}'), "--replace")
    (imported,) = records(t, "booking/8", "--limit", "1")
    assert imported["via"] == "import" and not {"request", "request_omitted"} & set(imported), imported
    assert records(t, "booking/8", "--at", str(CALLS))[0]["cents"] == CALLS
    assert "set_price" not in t.troupe("export", "booking")
    assert len(json.loads(t.troupe("data", "booking/7", "--json"))["history"]) == 5
    t.troupe("purge", "booking/8", "--yes")
    assert '"add"' not in stored(t)


def purges_clear_only_the_histories_of_forget_calls(t):
    # The records of gig/3 have user/1 as a sender, and 1 as a number.
    call(t, "user/1", "visit", gig="3")
    kept = records(t, "gig/3")
    report = json.loads(t.troupe("purge", "user/1", "--everywhere", "--yes", "--json", codes=(4,)))  # a seat has the key "1"
    assert {found["collection"] for found in report["entries"]} == {"seats"}
    assert records(t, "gig/3") == kept
    # An interrupted purge has called the method, and has not cleared the history.
    call(t, "gig/3", "forget_user", kind="user", id="erin")
    t.troupe("purge", "user/frank", "--everywhere", "--yes")
    assert len(records(t, "gig/3")) == len(kept) + 1
    said = t.troupe("purge", "user/erin", "--everywhere", "--yes", codes=(4,))
    assert "forgotten by" not in said and "the history of gig/3" in said, said
    assert len(records(t, "gig/3")) == len(kept) + 1
    t.troupe("history", "gig/3", "--clear", "--yes")


def purges_report_unfinished_tasks(t):
    for options in (), ("--everywhere",):
        call(t, "user/leaving", "leave")
        said = t.troupe("purge", "user/leaving", "--yes", *options)
        assert "1 unfinished task or reminder" in said, said


def purges_spare_histories_without_a_reference(t):
    t.sql("INSERT INTO gig SELECT column1, 'bob', 0 FROM (VALUES ('4'), ('5'), ('6')) v")
    t.troupe("take", "gig", "--discard")
    call(t, "gig/4", "note", key="row", text="77")
    call(t, "gig/5", "note", key="buyer", text="77")
    call(t, "gig/6", "note", key="a", text="77")
    call(t, "gig/6", "note", key="b", text="user/77")
    call(t, "gig/6", "note", key="c", text="77")
    kept = records(t, "gig/4")
    report = json.loads(t.troupe("purge", "user/77", "--everywhere", "--yes", "--json", codes=(4,)))
    assert report["histories_to_check"] == ["gig/5"] and len(records(t, "gig/5")) == 2
    assert [records(t, f"gig/{n}") for n in (4, 6)] == [kept, []] and kept
    t.troupe("map", "use", write("gig.sql", MAP.replace("-- in", "-- changes: take\n-- in")))
    line = json.dumps({"entity": "gig/4\0x", "method": "note_soon", "ack": "durable", "payload": {"key": "a", "text": "user/78"}})
    t.troupe("load", write("calls.jsonl", line))
    assert "gig/4?x" in t.troupe("purge", "user/78", "--everywhere", "--yes", codes=(4,))
    assert records(t, "gig/4") == kept


def purges_only_list_redacted_forget_calls(t):
    t.sql("CREATE TABLE stage (id text PRIMARY KEY, owner text NOT NULL, writes int)")
    t.sql("INSERT INTO stage VALUES ('1', 'gina', 0), ('2', 'hugo', 0)")
    t.troupe("map", "use", write("stage.sql", MAP.replace("gig", "stage")))
    t.troupe("take", "stage", "--discard")
    call(t, "stage/1", "forget_user", kind="user", id="gina")
    kept = records(t, "stage/1")
    assert kept[0]["request"] == {"kind": "user", "id": "[redacted]"}
    report = json.loads(t.troupe("purge", "user/hugo", "--everywhere", "--yes", "--json", codes=(4,)))
    assert (report["forgotten_by"], report["histories_to_check"]) == (1, ["stage/1"])
    assert (records(t, "stage/1"), records(t, "stage/2")) == (kept, [])
    assert "the history of stage/1 has a forget call" in t.troupe("purge", "user/gina", "--everywhere", "--yes", codes=(4,))
    t.troupe("history", "stage/1", "--clear", "--yes")
    assert "histories_to_check" not in t.troupe("purge", "user/gina", "--everywhere", "--yes", "--json")


def purges_spare_histories_whose_method_always_writes(t):
    t.sql("CREATE TABLE club (id text PRIMARY KEY, owner text NOT NULL, writes int)")
    t.sql("INSERT INTO club SELECT column1, 'bob', 0 FROM (VALUES ('0'), ('1'), ('2'), ('3'), ('4'), ('5'), ('6'), ('7'), ('8'), ('9')) v")
    t.troupe("map", "use", write("club.sql", MAP.replace("gig", "club")))
    t.troupe("take", "club", "--discard")
    call(t, "club/1", "note", key="row", text="88")
    call(t, "club/1", "note", key="last", text="88")
    call(t, "club/1", "tag", tags=["temporary", "88", "temporary"])
    call(t, "club/2", "note", key="88", text="Ida")
    call(t, "club/3", "note", key="88", text="Ida")
    call(t, "club/3", "note", key="row", text="88")
    for text in ["hello"] * 10 + ["88"]:
        call(t, "club/7", "say", text=text)
    for club, guest, name in (("club/4", "88", "Ida"), ("club/5", "user/88", "Ida"), ("club/6", "chair", "88"),
                              ("club/8", "88", "moves"), ("club/9", "chair", "large"), ("club/0", "chair", "notes")):
        call(t, club, "invite", guest=guest, name=name)
        call(t, club, "forget_user", kind="user", id="88")  # as in an interrupted purge
    kept = records(t, "club/1")
    report = json.loads(t.troupe("purge", "user/88", "--everywhere", "--yes", "--json", codes=(4,)))
    assert sorted(report["histories_to_check"]) == [f"club/{n}" for n in range(10) if n != 5]
    assert len(kept) == 3 and all(record in records(t, "club/1") for record in kept)
    assert [n for n in range(10) if not records(t, f"club/{n}")] == [5]  # only user/88 proves a reference


def mapped_entities(t):
    t.troupe("purge", "gig/0", "--yes")
    t.sql("CREATE TABLE gig (id text PRIMARY KEY, owner text NOT NULL CHECK (owner <> 'bad'), writes int)")
    t.sql("INSERT INTO gig VALUES ('1', 'bob', 0), ('2', 'bob', 0), ('3', 'bob', 0)")
    t.troupe("map", "use", write("gig.sql", MAP))
    t.troupe("take", "gig", "--discard")
    call(t, "gig/1", "change", owner="annabel")
    call(t, "gig/2", "change", owner="carlos")
    assert records(t, "gig/2")[0]["changes"] == [{"path": "/owner", "before": "bob", "after": "carlos"}]
    call(t, "gig/3", "change", owner="dora")
    t.stop("n1")
    start(t)
    t.troupe("history", "gig/3", "--clear", "--yes")
    assert t.sql("SELECT writes FROM gig WHERE id = '3'") == "1"
    # A purge also calls entities whose rows are behind.
    t.troupe("call", "gig/3", "assign", '{"owner": "bad"}', "--ack", "durable", "--timeout", "60s")
    assert "until their records expire" in t.troupe("purge", "user/annabel", "--everywhere", "--yes")
    assert records(t, "gig/1") == []
    assert len(records(t, "gig/3")) == 1
    t.troupe("call", "gig/3", "assign", '{"owner": "dora"}', "--ack", "durable", "--timeout", "60s")
    purges_clear_only_the_histories_of_forget_calls(t)
    purges_only_list_redacted_forget_calls(t)
    purges_report_unfinished_tasks(t)
    t.troupe("give-back", "gig")
    assert records(t, "gig/2") == []
    wait("the records leave the database", lambda: "annabel" not in stored(t) and "carlos" not in stored(t))


def access(t):
    t.stop("n1")
    rules = "bind app @anybody\nallow app * *\nallow app booking 7 $history\nallow app booking 9 $purge\n"
    start(t, "--acl", write("acl", rules), "--audit-file", "audit")
    assert len(records(t, "booking/7")) == 5
    assert "UNAUTHENTICATED" in t.troupe("history", "booking/9", codes=(1,))
    t.troupe("history", "booking/7", "--clear", "--yes", codes=(1,))
    call(t, "booking/9", "add")
    assert json.loads(t.troupe("history", "booking/9", "--clear", "--yes")) == {"removed": 1}
    wait("the calls are audited", lambda: any(
        "$clear_history" in line and "booking/9" in line for line in Path("audit").read_text().splitlines()))


def main():
    os.environ["PYTHONPATH"] = str(Path(__file__).absolute().parents[3] / "sdk/python/src")
    with tables(sys.argv[1], sys.argv[2]) as t:
        write("app.py", CODE)
        start(t)
        listing_and_going_back(t)
        going_back_over_a_deletion(t)
        a_long_history_survives_a_kill(t)
        imports_exports_and_purges(t)
        mapped_entities(t)
        purges_spare_histories_without_a_reference(t)
        purges_spare_histories_whose_method_always_writes(t)
        access(t)


main()
