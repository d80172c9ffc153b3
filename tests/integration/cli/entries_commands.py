"""Collections in `troupe import`, `export`, `get`, `data` and `reload --check`.

    entries_commands.py python BUILD
"""

import json
import os
import subprocess
import sys
from pathlib import Path

from worker_node import BUILD, DEADLINE_S, SDK, Node, fail

CODE = """
from troupe import Entity, Log, Table, durable
class Chat(Entity, version=2):
    title: str = ""
    messages: Log[str]
    seen: Table[int]
    @classmethod
    def upgrade(cls, state, version):
        return state
    @durable
    def say(self, text: str) -> int:
        return self.messages.push(text)
"""
WORKER = f"'{sys.executable}' -m troupe app.py"
LARGE = 5100  # entries: more than one request of an import


def expect(found: object, wanted: object) -> None:
    if found != wanted:
        fail(f"expected {wanted!r:.500}, found {found!r:.500}")


def troupe(node: Node, *words: str, code: int = 0, says: str = "", stdin: str = "") -> list[dict]:
    done = subprocess.run([f"{BUILD}/bin/troupe", "--node", node.address, "--timeout", f"{DEADLINE_S}s", *words, "--json"],
                          check=False, cwd=node.folder, env=dict(os.environ, PYTHONPATH=SDK), text=True, input=stdin,
                          capture_output=True)
    if done.returncode != code or says not in done.stderr:
        fail(f"{words} exited with {done.returncode}: {done.stdout[-2000:]}{done.stderr}")
    return [json.loads(line) for line in done.stdout.splitlines()]


def load(node: Node, lines: list, *options: str, says: str = "", **counts: int) -> None:
    text = "".join((line if isinstance(line, str) else json.dumps(line)) + "\n" for line in lines)
    [report] = troupe(node, "import", "chat", "-", *options, code=int("refused" in counts), says=says, stdin=text)
    expect({name: report[name] for name in ("created", "same", "replaced", "refused") if report[name]}, counts)


def messages(node: Node, id: str) -> dict[int, str]:
    return {entry["seq"]: entry["value"] for entry in node.ask(f"chat/{id}", "$entries", {"name": "messages"})["entries"]}


def chat(id: str, seqs: range, **more: object) -> list:
    return [{"id": id, "state": {}, **more}] + [{"id": id, "collection": "messages", "seq": n, "value": f"m{n}"} for n in seqs]


def round_trip(node: Node) -> None:
    seen = [{"key": key, "value": 1, "version": 2} for key in ("", "a\0b", "é")]
    small = chat("a", range(5, 7), collections=[{"name": "messages", "type": "log", "first": 5, "next": 9}])
    small += [{"id": "a", "collection": "seen", **entry} for entry in seen]
    load(node, small + chat("b", range(1, LARGE + 1)), created=2)
    troupe(node, "export", "--all", "all")
    expect(troupe(node, "import", "all")[0]["same"], 2)
    expect(node.ask("chat/a", "say", {"text": "later"}), 9)
    troupe(node, "import", "all", code=1, says="chat/a already exists with different entries")
    expect(troupe(node, "import", "all", "--replace")[0]["replaced"], 2)
    load(node, [{"id": "a", "state": {"title": "keeps its entries"}}], "--replace", replaced=1)
    expect(messages(node, "a"), {5: "m5", 6: "m6"})
    expect(troupe(node, "data", "chat/a")[0]["collections"]["seen"], seen)
    page = troupe(node, "get", "chat/b", "messages", "--reverse", "--limit", "5000", says="continue with --before 101")
    expect([entry["seq"] for entry in page], list(range(LARGE, 100, -1)))


def an_entity_is_rejected_whole(node: Node) -> None:
    damaged = chat("c", range(1, 4))
    damaged[2] = json.dumps(damaged[2])[:-3]
    rejected = [*damaged, *chat("d", range(1, 3))[1:], *chat("e", range(1, 3), entries=3),
                {"id": "f", "state": {}}, {"id": "f", "collection": "mesages", "seq": 1, "value": ""}]
    load(node, rejected + chat("g", range(1, 2)), "--errors", "errors", created=1, refused=4)
    errors = Path(node.folder, "errors").read_text()
    expect(errors.count("\n"), len(rejected))
    expect([why for why in ("line 3: not JSON", "without a state", "found 2 of", "not declared") if why not in errors], [])
    expect(messages(node, "c"), {})


def an_upgrade_makes_entries(node: Node) -> None:
    old = [{"id": "old", "state_version": 1, "state": {"messages": ["x", "y"]}}]
    load(node, old, "--dry-run", created=1)
    load(node, old, created=1)
    load(node, old, same=1)
    node.ask("chat/old", "say", {"text": "z"})
    load(node, old, refused=1, says="different entries")
    load(node, old + chat("old", range(7, 8))[1:], "--replace", replaced=1)
    expect(messages(node, "old"), {7: "m7", 8: "x", 9: "y"})


def new_code_is_checked(node: Node) -> None:
    node.write("new.py", CODE.replace("Log[str]", "Log[int]").replace("seen", "read_by"))
    for source in ((), ("--export", "all", "--sample", "1")):
        [report] = troupe(node, "reload", "--check", "--worker", WORKER.replace("app.py", "new.py"), *source, code=1)
        expect({(f["problem"], f["subject"]) for f in report["findings"]},
               {("entry_invalid", "chat.messages"), ("collection_gone", "chat.seen")})


def a_retired_kind_is_exported_without_entries(node: Node) -> None:
    node.write("app.py", CODE.replace("Chat", "Other"))
    troupe(node, "reload")
    lines = troupe(node, "export", "chat", "--limit", "1", code=1, says="cannot read the entries")
    load(node, lines, refused=1, says="entries_error")


with Node(worker=WORKER, files={"app.py": CODE}) as running:
    for check in (round_trip, an_entity_is_rejected_whole, an_upgrade_makes_entries, new_code_is_checked,
                  a_retired_kind_is_exported_without_entries):
        check(running)
