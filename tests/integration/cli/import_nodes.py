#!/usr/bin/env python3
"""$import on real nodes, with kinds in C and Python: outcomes, versions, memory, and a kill in the middle.

    import_nodes.py BUILD"""
import base64
import json
import os
import signal
import subprocess
import sys

from tables_fixture import DEADLINE_S, expect, read, tables, wait, write

SOURCES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "sdk", "python", "src")
PROGRAM = """
from troupe import Entity, durable

class Tab(Entity, version=2):
    total: int = 0
    taken: int = 0

    @durable
    def add(self) -> None:
        self.total += 1

    def on_taken(self) -> None:
        self.taken += 1

    @classmethod
    def upgrade(cls, state, version):
        return {"total": state["sum"]}
"""
OPTIONS = ("--worker", f"env PYTHONPATH={os.path.abspath(SOURCES)} {sys.executable} -B -m troupe tab.py")


def line(entity, state, **more):
    request = more if state is None else {"state_json": json.dumps(state), **more}
    return json.dumps({"entity": entity, "method": "$import", "payload": request}) + "\n"


def replies(name):
    """Return the answers that are whole so far, in the order of the lines."""
    return sorted((json.loads(text) for text in read(name).split("\n")[:-1]), key=lambda answer: answer["line"])


def outcome(answer):
    return answer["reply"].get("outcome", "CREATED") if answer["status"] == "OK" else answer["status"]


def load(t, lines):
    t.troupe("load", write("calls", "".join(lines)), "--replies", "replies", "--timeout", "60s", codes=range(5))
    return replies("replies")


def hall(name):
    return {"place": {"name": name}}


def outcomes(t):
    for name, first, second in (("venue/a", hall("Hall"), hall("Barn")), ("tab/a", {"total": 1}, {"total": 5})):
        cases = [
            (line(name, first, dry_run=True), "CREATED"),
            (line(name, first), "CREATED"),
            (line(name, first), "SAME"),
            (line(name, second), "ALREADY_EXISTS"),
            (line(name, second, replace=True, dry_run=True), "REPLACED"),
            (line(name, {"nothing": 1}, replace=True), "INVALID_ARGUMENT"),
            (line(name, second, replace=True, state_version_1=100), "FAILED_PRECONDITION"),
            (line(name, first, replace=True), "SAME"),
            (line(name, second, replace=True), "REPLACED"),
            (line(name, first, dry_run=True, judge_only=True), "CREATED"),
        ]
        answers = load(t, [text for text, _ in cases])
        expect(answers, [outcome(answer) for answer in answers] == [wanted for _, wanted in cases])
        judged = json.loads(answers[-1]["reply"]["state_json"])
        expect(judged, judged == {"total": 1, "taken": 1} or judged["place"]["name"] == "Hall")
    expect("the last state stays", t.get("tab/a") == {"total": 5, "taken": 1} and t.get("venue/a")["place"]["name"] == "Barn")
    t.troupe("call", "tab/a", "add")
    answers = load(t, [line("tab/a", {"total": 5}), line("tab/old", {"sum": 3}, state_version_1=2), line("tab/list", []),
                       line("venue/bytes", None, saved=base64.b64encode(b"\x0a\x03\x0a\x01x").decode())])
    wanted = ["ALREADY_EXISTS", "CREATED", "INVALID_ARGUMENT", "CREATED"]
    expect(answers, [outcome(answer) for answer in answers] == wanted)
    expect("states of other forms", t.get("tab/old")["total"] == 3 and t.get("venue/bytes")["place"]["name"] == "x")


def kill(t):
    """Every import that was answered is there after a kill, and a repetition does the rest, once."""
    lines = [line(f"venue/k{i}", hall(f"Hall {i}")) if i % 4 else line(f"tab/k{i}", {"total": i}) for i in range(2000)]
    with subprocess.Popen([os.path.join(t.build, "bin", "troupe"), "load", write("many", "".join(lines)), "--replies", "first",
                           "--batch", "16", "--in-flight", "2"], env=t.environment(), stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL) as loader:
        try:
            wait("some are imported", lambda: len(replies("first")) >= 100)
            t.stop("n1", signal.SIGKILL)
        finally:
            loader.kill()
            loader.wait(DEADLINE_S)
    start(t)
    answered = {answer["line"] for answer in replies("first") if answer["status"] == "OK"}
    for answer in load(t, lines):
        expect(answer, outcome(answer) == "SAME" or (outcome(answer) == "CREATED" and answer["line"] not in answered))
    expect("all are saved", t.sql("SELECT count(*) FROM entity WHERE CAST(id AS text) LIKE 'k%'") == "2000")
    wait("none stays in memory", lambda: entities(t) == 0)
    expect("the kind was told once", t.get("tab/k4") == {"total": 4, "taken": 1})


def entities(t):
    return int(json.loads(t.troupe("call", "$node/n1", "status")).get("entities_resident", 0))


def start(t):
    t.node("n1", *OPTIONS, "--warm-entities", "0")


def main():
    with tables(sys.argv[1], "sqlite") as t:
        write("tab.py", PROGRAM)
        start(t)
        outcomes(t)
        expect("refusals are no faults", "ERROR" not in read("n1.log") and "crash" not in read("n1.log"))
        kill(t)


main()
