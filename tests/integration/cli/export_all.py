"""--fresh on two nodes; `troupe export --all` from SQLite, and `troupe import DIR` into a cluster of another store and size.

    export_all.py BUILD"""
import contextlib
import hashlib
import json
import os
import shutil
import signal
import sqlite3
import subprocess
import sys

from tables_fixture import Tables, expect, read, tables, wait, write

N = 300


def states(t: Tables, kind: str, *options: str) -> dict[str, object]:
    lines = map(json.loads, t.troupe("export", kind, "--json", *options).splitlines())
    return {line["id"]: line["state"] for line in lines}


def fill(t: Tables) -> None:
    calls = [{"entity": f"{kind}/{n}", "method": "create", "payload": {"name": f"Näme \"{n}\""}}
             for n in range(N) for kind in ("user", "venue")]
    t.troupe("load", "-", stdin="".join(json.dumps(call) + "\n" for call in calls))


def fresh_saves_on_all_nodes(t: Tables) -> None:
    fill(t)
    expect("changes wait for their interval", len(states(t, "user")) < N)
    expect("--fresh has all", len(states(t, "user", "--fresh")) == N)


def export(t: Tables) -> None:
    t.troupe("call", "user/7", "set_profile", '{"name": "Late"}')
    out = t.troupe("export", "--all", "all")
    expect("what is left out is said: " + out, all(word in out for word in ("600 states", "owned by SQL tables", "reminders", "request ids")))
    expect("the last change is in it", "Late" in read("all/user.jsonl"))
    expect("the files", sorted(os.listdir("all")) == ["manifest.json", "user.jsonl", "venue.jsonl"])
    expect("private", not any(os.stat("all/" + name).st_mode & 0o077 for name in [".", *os.listdir("all")]))
    for kind in json.loads(read("all/manifest.json"))["kinds"]:
        digest = hashlib.sha256(read(f"all/{kind['kind']}.jsonl").encode()).hexdigest()
        expect("count and checksum", (kind["entities"], kind["sha256"]) == (N, digest))
    expect("an export is not overwritten", "not empty" in t.troupe("export", "--all", "all", codes=(2,)))


def copy_with(name: str, text: str | None) -> str:
    """Return a copy of the export in which one file has another text, or is missing."""
    shutil.rmtree("copy", ignore_errors=True)
    shutil.copytree("all", "copy")
    if text is None:
        os.remove("copy/" + name)
    else:
        write("copy/" + name, text)
    return "copy"


def damage_is_refused(t: Tables) -> None:
    venues, manifest = read("all/venue.jsonl"), read("all/manifest.json")
    short = json.loads(manifest)
    del short["kinds"][1]
    for name, text, words in [("manifest.json", None, "no manifest.json"), ("manifest.json", manifest[:-20], "damaged"),
                              ("manifest.json", json.dumps(short), "do not add up"),
                              ("manifest.json", manifest.replace('"venue"', '"../venue"'), "a kind is"),
                              ("venue.jsonl", None, "No such file"), ("venue.jsonl", venues[:-5], "299 complete lines"),
                              ("venue.jsonl", venues.replace("Näme", "Name", 1), "checksum"),
                              ("venue.jsonl", venues.replace("\n", "\r\n"), "CR LF")]:
        out = t.troupe("import", copy_with(name, text), codes=(2,))
        expect(f"{words}: {out}", words in out)
    expect("--errors spares the export", "would overwrite" in t.troupe("import", "all", "--errors", "all/venue.jsonl", codes=(2,)))
    copy_with("manifest.json", "\ufeff" + manifest.replace('"venue"', '"waitlist"').replace("\n", "\r\n"))
    os.rename("copy/venue.jsonl", "copy/waitlist.jsonl")
    expect("a kind that is lacking is named", "--skip waitlist" in t.troupe("import", "copy", codes=(1,)))
    expect("and can be left out", "300 created" in t.troupe("import", "copy", "--skip", "waitlist", "--dry-run"))
    expect("nothing has changed", states(t, "user", "--fresh") == {})


def import_twice(t: Tables, before: dict[str, object]) -> None:
    expect("all is created", t.troupe("import", "all").count("300 created") == 2)
    expect("the states are the same", {kind: states(t, kind) for kind in before} == before)
    again = [json.loads(line) for line in t.troupe("import", "all", "--json").splitlines()]
    expect("a repetition changes nothing", [(one["kind"], one["same"]) for one in again] == [("user", N), ("venue", N)])
    t.troupe("call", "user/7", "set_profile", '{"name": "Other"}')
    t.troupe("call", "venue/7", "close_slot", '{"slot": "2099-01-01T20:00Z"}')
    t.troupe("import", "all", "--errors", "refused.jsonl", codes=(1,))
    expect("--errors has all kinds", [json.loads(line)["kind"] for line in read("refused.jsonl").splitlines()] == ["user", "venue"])
    t.troupe("import", "refused.jsonl", "--replace")


def catches_sigint(pid: int) -> bool:
    mask = next(line.split()[1] for line in read(f"/proc/{pid}/status").splitlines() if line.startswith("SigCgt"))
    return int(mask, 16) >> (signal.SIGINT - 1) & 1 == 1


def late_interrupt_cuts_nothing(t: Tables) -> None:
    """The write lock holds the commit back, so Ctrl-C comes when all is sent and nothing is answered."""
    write("late.jsonl", '{"kind": "user", "id": "late", "state": {"profile": {"name": "L"}}}\n')
    with contextlib.closing(sqlite3.connect(t.file, timeout=60, isolation_level=None)) as db:
        db.execute("BEGIN IMMEDIATE")
        run = subprocess.Popen([os.path.join(t.build, "bin", "troupe"), "import", "late.jsonl"], env=t.environment(),
                               stderr=subprocess.PIPE, text=True)
        wait("it is sent", lambda: any(t.troupe("call", "$node/" + node, "inspect", '{"kind": "user", "id": "bGF0ZQ=="}')
                                       .count("absent") == 0 for node in t.nodes))
        run.send_signal(signal.SIGINT)
        wait("the signal has come", lambda: not catches_sigint(run.pid))
    out = run.communicate(timeout=60)[1]
    expect("all is imported: " + out, run.returncode == 0 and "1 created" in out and "are incomplete" not in out)


def main() -> None:
    with tables(sys.argv[1], "sqlite") as t:
        for name in ("n1", "n2"):
            t.node(name, "--partitions", "256")
        wait("both have partitions", lambda: [one["owned"] > 0 for one in json.loads(t.troupe("members", "--json"))["members"]] == [True] * 2)
        fresh_saves_on_all_nodes(t)
        export(t)
        before: dict[str, object] = {kind: states(t, kind) for kind in ("user", "venue")}
        late_interrupt_cuts_nothing(t)
        for name in ("n1", "n2"):
            t.stop(name, signal.SIGKILL)
        t.url = "memory:"
        t.node("other", "--partitions", "1024")
        damage_is_refused(t)
        import_twice(t, before)
        data = json.loads(t.troupe("data", "user/7"))
        expect("`data` needs no tables", data["state"]["profile"]["name"] == "Late" and "the tables" in data["not_looked_at"][0])


if __name__ == "__main__":
    main()
