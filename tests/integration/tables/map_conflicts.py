"""Lost takes and restores of the store alone, and `troupe map conflicts`.

    map_conflicts.py BUILD postgres|sqlite

Wallets are saved as JSON, which `recover` can compare. Venues are saved as protobuf, which only a node can.
"""
import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

from tables_fixture import Tables, expect, tables, wait, write

KIND = """
from troupe import Entity, durable, soon
class Wallet(Entity):
    note: str
    cents: int
    tags: list[str]
    @durable
    def set_note(self, note: str) -> None: self.note = note
    @soon
    def set_note_soon(self, note: str) -> None: self.note = note
    @durable
    def close(self) -> None: self.delete()
"""
WALLETS = 140  # with notes of every length, which covers the padding of the fingerprint's hash


def start(t: Tables) -> None:
    t.node("n1", "--worker", f"{sys.executable} -m troupe {write('app.py', KIND)}", "--worker-copies", "1")


def keeper_table(t: Tables) -> str:
    return "troupe.keeper" if t.postgres else "troupe_keeper"


def conflicts(t: Tables) -> dict[str, Any]:
    found = json.loads(t.troupe("map", "conflicts", "--json", codes=(0, 4)))["conflicts"]
    return {f"{one['kind']}/{one['id']}": one for one in found}


def row(t: Tables, wallet: int) -> str:
    return str(t.sql(f"SELECT note, cents FROM wallet WHERE id = {wallet}"))


def set_note(t: Tables, wallet: int, note: str, codes: tuple[int, ...] = (0,)) -> None:
    t.troupe("call", f"wallet/{wallet}", "set_note", json.dumps({"note": note}), "--timeout", "60s", codes=codes)


def set_note_soon(t: Tables, wallet: int, note: str) -> None:
    """Change the state even if its row cannot be written."""
    t.troupe("call", f"wallet/{wallet}", "set_note_soon", json.dumps({"note": note}), "--ack", "durable", "--timeout", "60s")


def set_up(t: Tables) -> None:
    start(t)
    t.sample(venues=3)
    t.sql("CREATE TABLE wallet (id integer PRIMARY KEY, note text NOT NULL, cents integer NOT NULL);"
          "CREATE TABLE tags (wallet_id integer NOT NULL REFERENCES wallet, position integer NOT NULL,"
          " tag text NOT NULL, PRIMARY KEY (wallet_id, position));"
          "INSERT INTO wallet VALUES " + ", ".join(f"({n}, '{'a' * n}', 100)" for n in range(1, WALLETS + 1)))
    if not t.postgres:  # a refusal shows that the rows differ from a restored state, whatever its message
        t.sql("CREATE TRIGGER floor BEFORE UPDATE ON wallet WHEN old.id = 3 AND old.cents = 600 AND new.cents < 600"
              " BEGIN SELECT RAISE(ABORT, 'the balance may not fall'); END")
    draft = subprocess.check_output([f"{t.build}/bin/troupe", "map", "draft", "wallet", "--table", "wallet",
                                     "--timeout", "60s"], env=t.environment())
    t.troupe("map", "use", write("wallet.sql", draft))
    t.troupe("map", "use", t.map("venue"))
    t.troupe("take", "wallet,venue")


def lost_takes_are_repeated_or_become_conflicts(t: Tables) -> None:
    t.sql(f"UPDATE {keeper_table(t)} SET keeper = 'tables' WHERE kind = 'wallet';"
          "UPDATE wallet SET cents = 600 WHERE id <= 2")
    set_note(t, 1, "b", codes=(1, 3))
    t.troupe("map", "rebuild", "wallet")
    found = conflicts(t)
    expect(f"only changed rows conflict: {found}", set(found) == {"wallet/1", "wallet/2"})
    expect("both sides are shown", [found["wallet/2"][side]["cents"] for side in ("tables", "troupe")] == [600, 100])
    wait("the owner reloads the rows", lambda: t.get("wallet/1")["cents"] == 600)
    expect("the application's write stays", row(t, 1) == "a|600")
    expect("the others are taken again", "Troupe" in t.refusal("UPDATE wallet SET cents = 0 WHERE id = 3"))
    wait("status reports it", lambda: "troupe map conflicts" in t.troupe("status", codes=range(6)))
    expect("map reports it", "2 conflicts" in t.troupe("map", codes=(1,)))
    expect("also in JSON", '"conflicts":2,' in t.troupe("map", "--json", codes=(1,)))
    expect("diff reports it", "wallet/2: has a conflict" in t.troupe("diff", "wallet/2", codes=(4,)))
    expect("the map stays", "unresolved" in t.troupe("map", "drop", "wallet", codes=(1,)))


def a_person_chooses(t: Tables) -> None:
    for words in (["--keep", "tables"], ["wallet/", "--keep", "tables"], ["wallet", "--keep", "both"]):
        t.troupe("map", "conflicts", *words, codes=(2,))
    t.troupe("map", "conflicts", "wallet/3", "--keep", "troupe", codes=(1,))
    t.troupe("take", "wallet/1")
    expect("a newer state is not replaced",
           "taken again" in t.troupe("map", "conflicts", "wallet", "--keep", "troupe", codes=(1,)))
    t.troupe("map", "conflicts", "wallet/1", "--keep", "tables")
    wait("the rows are served", lambda: t.get("wallet/2")["cents"] == 600)
    t.troupe("map", "conflicts", "wallet/2", "--keep", "troupe")
    wait("the state is back", lambda: row(t, 2) == "aa|100" and t.get("wallet/2")["cents"] == 100)
    set_note(t, 2, "c")
    wait("the change is written", lambda: row(t, 2) == "c|100")
    expect("both choices hold", (row(t, 1), row(t, 2)) == ("a|600", "c|100") and not conflicts(t))
    wait("status recovers", lambda: "troupe map conflicts" not in t.troupe("status", codes=range(6)))


def a_deleted_entity_can_be_swept(t: Tables) -> None:
    t.troupe("call", "wallet/9", "close", "--timeout", "60s")
    wait("its tombstone has no plans", lambda: t.sql(f"SELECT length(plans) FROM {t.own}entity WHERE id = '9'") == "0")


def restore_store_only(t: Tables, newer_writes: str) -> None:
    """Leave the store as it is, the tables newer, and the triggers missing."""
    t.stop("n1")
    if t.postgres:
        dump = subprocess.check_output([f"{t.bin}/pg_dump", "--schema=troupe", t.url], text=True)
        t.sql("DROP SCHEMA troupe CASCADE;\n" + dump)
    else:
        t.sql(t.sql("SELECT 'DROP TRIGGER \"' || name || '\";' FROM troupe_trigger"))
    t.sql(newer_writes)


def recover_compares(t: Tables) -> None:
    restore_store_only(t, "UPDATE wallet SET cents = 600 WHERE id = 3; INSERT INTO tags VALUES (4, 1, 'new');"
                          f"DELETE FROM wallet WHERE id = 5; UPDATE {t.app}venues SET name = 'New' WHERE id = 1")
    said = subprocess.check_output([f"{t.build}/bin/troupe-node", "recover", "--store", t.url], text=True,
                                   stderr=subprocess.STDOUT)
    for part in (f"{WALLETS - 3} match their rows, 3 differ", "3 can only be compared", "triggers are missing"):
        expect(f"{part} is in: {said}", part in said)
    start(t)
    set_note(t, 6, "refused", codes=(1,))
    set_note_soon(t, 6, "held")
    changed = {"wallet/3", "wallet/4", "wallet/5", "venue/1"}
    wait("the conflicts are recorded", lambda: set(conflicts(t)) == changed)
    expect("no rows are written without triggers", row(t, 6) == "aaaaaa|100")
    t.sql("UPDATE wallet SET cents = 600 WHERE id = 7")
    t.troupe("map", "use", "-", stdin=t.troupe("map", "--print", "wallet"))
    t.troupe("map", "use", t.map("venue"))
    wait("all are compared", lambda: t.sql(f"SELECT count(*) FROM {keeper_table(t)[:7]}behind") == "0")
    expect("the unguarded write is found", set(conflicts(t)) == changed | {"wallet/7"})
    expect("only equal rows are written", [row(t, n) for n in (3, 5, 6)] == ["aaa|600", "", "held|100"])
    expect("a protobuf state is shown", conflicts(t)["venue/1"]["troupe"]["place"]["name"] == "Hall 1")


def a_restored_dump_is_noticed_without_recover(t: Tables) -> None:
    restore_store_only(t, "UPDATE wallet SET cents = 600 WHERE id = 8")
    start(t)
    set_note_soon(t, 8, "later")
    wait("it conflicts", lambda: "wallet/8" in conflicts(t))
    expect("both writes exist", row(t, 8).endswith("a|600") and conflicts(t)["wallet/8"]["troupe"]["note"] == "later")
    wait("the owner reloads it", lambda: '600' in t.troupe("get", "wallet/8", codes=(0, 1)))


def main() -> None:
    os.environ["PYTHONPATH"] = str(Path(__file__).resolve().parents[3] / "sdk/python/src")
    with tables(sys.argv[1], sys.argv[2]) as t:
        set_up(t)
        lost_takes_are_repeated_or_become_conflicts(t)
        a_person_chooses(t)
        a_deleted_entity_can_be_swept(t)
        recover_compares(t)
        if t.postgres:
            a_restored_dump_is_noticed_without_recover(t)


main()
