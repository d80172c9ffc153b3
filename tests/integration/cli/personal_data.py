"""`troupe data`, `troupe purge --everywhere`, and `--again` after a restored backup, on gigbook's tables.

    personal_data.py BUILD postgres|sqlite [all]

Each purge waits a second for its rows, so without `all` the two databases share the slow cases between them."""
import contextlib
import json
import os
import signal
import sqlite3
import subprocess
import sys
from typing import Any

from tables_fixture import Tables, expect, read, tables, wait, write

RECORD = "purged.jsonl"


def data(t: Tables, name: str) -> Any:
    return json.loads(t.troupe("data", name))


def purge(t: Tables, name: str, code: int = 0) -> str:
    return t.troupe("purge", name, "--everywhere", "--record", RECORD, "--yes", codes=(code,))


def is_forgotten(t: Tables, user: int) -> bool:
    return (t.sql(f"SELECT email, name FROM {t.app}users WHERE id = {user}") == f"{user}@users.invalid|"
            and t.sql(f"SELECT count(*) FROM {t.app}bookings WHERE user_id = {user} AND status <> 'cancelled'") == "0"
            and f'"user":"{user}"' not in t.troupe("export", "venue", "--fresh"))


def without_maps(t: Tables) -> None:
    t.troupe("call", "user/ann", "create", '{"name": "Ann"}')
    t.troupe("call", "user/ann", "booked", '{"venue": "1", "slot": "2099-01-01T10:00Z", "reference": "r"}')
    found = data(t, "user/ann")
    expect(f"state and reminder: {found}", found["state"]["profile"]["name"] == "Ann" and len(found["reminders"]) == 1)
    expect("the limits are said", any("kind venue: it has no map" in line for line in found["not_looked_at"]))
    expect("nobody", "no data found for user/bob" in t.troupe("data", "user/bob", codes=(1,)))
    export = write("export.jsonl", t.troupe("export", "user", "--fresh"))
    for record in (export, "missing/" + RECORD, "/dev/null"):
        expect("no record, no purge", "nothing was removed" in t.troupe("purge", "user/ann", "--record", record, "--yes", codes=(2,)))
    expect("an export is no record", "line 1" in t.troupe("purge", "--again", export, "--yes", codes=(2,)))
    expect("nor is an empty file", "lists no entities" in t.troupe("purge", "--again", write("empty.jsonl", ""), "--yes", codes=(2,)))
    t.troupe("purge", "usr/ann", "--record", RECORD, "--yes", codes=(1,))
    t.get("user/ann")
    t.troupe("purge", "user/ann", "--record", RECORD, "--yes")
    expect("the record", json.loads(read(RECORD))["everywhere"] is False and os.stat(RECORD).st_mode & 0o077 == 0)


def use_maps(t: Tables) -> None:
    t.sql(f"""ALTER TABLE {t.app}venues ADD manager text; UPDATE {t.app}venues SET manager = 'user/7' WHERE id = 2;
              CREATE TABLE {t.app}reviews (author bigint REFERENCES {t.app}users, words text);
              INSERT INTO {t.app}reviews VALUES (9, 'it''s "good"')""")
    t.troupe("map", "use", t.map("user"))
    # The tables are named without a schema, and only this command has the search path that finds them.
    venue = read(t.map("venue")).replace("app.", "").replace("-- forget:", "-- refers: user venues.manager\n-- forget:")
    t.troupe("map", "use", write("venue.sql", venue), "--store", t.url + ("&options=-csearch_path%3Dapp" if t.postgres else ""))


def data_follows_keys(t: Tables) -> None:
    found = data(t, "user/7")
    own = found["rows"]
    expect(f"his rows: {own}", own[t.app + "users"][0]["email"] == "user7@example.org" and len(own[t.app + "bookings"]) == 2)
    others = [(one["table"], one["column"], one["kind"], sorted(one["entities"])) for one in found["others"]]
    expect(f"what others have: {others}",
           others == [(t.app + "bookings", "user_id", "venue", ["6", "7"]), (t.app + "venues", "manager", "venue", ["2"])])
    reviews = [one for one in data(t, "user/9")["others"] if one["kind"] is None]
    expect("a table without a map", [one["rows"] for one in reviews] == [[{"author": 9, "words": "it's \"good\""}]])
    for name in ("user/007", "user/x' OR ''='"):
        expect("no row has that id", "no data found for" in t.troupe("data", name, codes=(1,)))


def odd_cells_leave_it_json(t: Tables) -> None:
    """SQLite keeps whatever it is given, such as Latin-1."""
    if t.postgres:
        return
    t.sql("INSERT INTO reviews VALUES (8, CAST(x'636166e9' AS text))")
    found = data(t, "user/8")
    expect(f"null, and said: {found}", found["others"][-1]["rows"] == [{"author": 8, "words": None}]
           and any("reviews.words" in line for line in found["not_looked_at"]))
    t.sql("DELETE FROM reviews WHERE author = 8")


def kept_by_tables_is_listed(t: Tables) -> None:
    out = purge(t, "user/7", 1)
    command = next(line for line in out.splitlines() if "troupe take" in line).split("troupe ")[1].split()
    expect("what to type: " + out, command[:2] == ["take", "venue"] and sorted(command[2:]) == ["2", "6", "7"])
    expect("he stays, and is on record", t.get("user/7")["profile"]["name"] == "User 7" and '"id":"7"' in read(RECORD))
    t.troupe("take", "venue,user")


def backup(t: Tables) -> None:
    if t.postgres:
        subprocess.run([os.path.join(t.bin, "pg_dump"), "-f", "backup.sql", t.url], check=True)
        return
    with contextlib.closing(sqlite3.connect(t.file)) as db:
        db.execute("VACUUM INTO 'backup.db'")


def restore(t: Tables) -> None:
    t.stop("n1")
    if t.postgres:
        t.sql("DROP SCHEMA app, troupe CASCADE;\n" + read("backup.sql"))
    else:
        for end in ("-wal", "-shm"):
            with contextlib.suppress(FileNotFoundError):
                os.remove(t.file + end)
        os.replace("backup.db", t.file)
    subprocess.run([os.path.join(t.build, "bin", "troupe-node"), "recover", "--store", t.url], check=True, stdout=subprocess.DEVNULL)
    t.node("n1", "--partitions", "256")


def everywhere(t: Tables) -> None:
    t.troupe("call", "venue/3", "book", '{"slot": "2099-02-01T20:00Z", "user": "7"}')
    out = purge(t, "user/7")
    expect("four venues: " + out, "user/7 is purged\n" in out and "4 entities" in out and is_forgotten(t, 7))
    expect("others keep their bookings", [slot["booking"]["user"] for slot in t.get("venue/7")["slots"]] == ["8"])
    t.troupe("call", "venue/3", "book", '{"slot": "2099-02-02T20:00Z", "user": "7"}')
    wait("a venue's message is refused, though his row is there", lambda: "user/7 has been purged" in read("n1.log"))
    expect("he has not come back", '"id":"7"' not in t.troupe("export", "user", "--fresh"))
    purge(t, "user/7")
    expect("one line for each name", read(RECORD).count('"id":"7"') == 1)
    out = purge(t, "user/9", 4)
    expect("rows that nobody was asked about: " + out, f"1 row of {t.app}reviews" in out and is_forgotten(t, 9))
    t.sql(f"DELETE FROM {t.app}reviews")


def refused_rows_are_not_done(t: Tables) -> None:
    t.sql("ALTER TABLE app.bookings ADD CONSTRAINT unwritten CHECK (user_id <> 4 OR venue_id <> 10)" if t.postgres else
          "CREATE TRIGGER unwritten BEFORE INSERT ON bookings WHEN new.user_id = 4 AND new.venue_id = 10 BEGIN SELECT RAISE(ABORT, 'no'); END")
    t.troupe("call", "venue/10", "book", '{"slot": "2099-02-01T20:00Z", "user": "4"}', codes=(1,))
    if t.postgres:
        t.sql("ALTER TABLE app.bookings ADD CONSTRAINT stays CHECK (user_id <> 4 OR status <> 'cancelled')")
    else:
        t.sql("CREATE TRIGGER stays BEFORE UPDATE ON bookings WHEN new.user_id = 4 BEGIN SELECT RAISE(ABORT, 'stays'); END")
    out = purge(t, "user/4", 1)
    expect("the table's words: " + out, "is not purged yet" in out and "venue/4" in out and "stays" in out)
    t.sql("ALTER TABLE app.bookings DROP CONSTRAINT stays" if t.postgres else "DROP TRIGGER stays")
    purge(t, "user/4")
    expect("then it is done", is_forgotten(t, 4))


def killed_and_typed_again(t: Tables) -> None:
    moments = {11: lambda: '"id":"11"' in read(RECORD), 12: lambda: '"12"' not in json.dumps(t.get("venue/12")["slots"])}
    for user, has_come in moments.items():
        run = subprocess.Popen([os.path.join(t.build, "bin", "troupe"), "purge", f"user/{user}", "--everywhere", "--record", RECORD, "--yes"],
                               env=t.environment(), stdout=subprocess.DEVNULL)
        wait("the step is reached", has_come)
        run.send_signal(signal.SIGKILL)
        run.wait()
        purge(t, f"user/{user}")
        expect("all is done", is_forgotten(t, user))


def again_after_restore(t: Tables) -> None:
    restore(t)
    expect("the backup has him", t.get("user/7")["profile"]["name"] == "User 7" and not is_forgotten(t, 7))
    t.sql(f"DELETE FROM {t.app}reviews")
    t.troupe("give-back", "user", "7", "--drop-pending")
    users = [int(line["id"]) for line in map(json.loads, read(RECORD).splitlines()) if line["everywhere"]]
    write(RECORD, "\ufeff" + read(RECORD).replace("\n", "\r\n") + "\r\n")
    out = t.troupe("purge", "--again", RECORD, "--yes")
    expect("all again: " + out, f"{len(users) + 1} of {len(users) + 1} done" in out and all(is_forgotten(t, user) for user in users))
    expect("nobody else", t.sql(f"SELECT count(*) FROM {t.app}users WHERE name IS NULL") == str(len(users)))


def main() -> None:
    with tables(sys.argv[1], sys.argv[2]) as t:
        t.sample(venues=14)
        if not t.postgres:
            subprocess.run([os.path.join(t.build, "bin", "troupe-node"), "migrate", "--store", t.url], check=True, stdout=subprocess.DEVNULL)
        t.node("n1", "--partitions", "256")
        slow = [refused_rows_are_not_done, killed_and_typed_again]
        if sys.argv[3:] != ["all"]:
            del slow[not t.postgres]
        for step in (without_maps, use_maps, data_follows_keys, odd_cells_leave_it_json, kept_by_tables_is_listed, backup, everywhere,
                     *slow, again_after_restore):
            step(t)


if __name__ == "__main__":
    main()
