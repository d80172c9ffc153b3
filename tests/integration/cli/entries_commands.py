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
from typing import Any
from troupe import Entity, Log, Table, durable, soon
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
class Box(Entity):
    last: Any = None
    items: Log[Any]
    @soon
    def keep(self, text: str, depth: int = 0) -> None:
        self.last = {text: text}
        for _ in range(depth):
            self.last = [self.last]
        self.items.trim(self.items.push([self.last]))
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


def load(node: Node, lines: list, *options: str, kind: str = "chat", says: str = "", **counts: int) -> None:
    text = "".join((line if isinstance(line, str) else json.dumps(line)) + "\n" for line in lines)
    [report] = troupe(node, "import", kind, "-", *options, code=int("refused" in counts), says=says, stdin=text)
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


def lines_may_be_apart(node: Node) -> None:
    states, *entries = zip(*(chat(id, range(1, 4)) for id in ("p", "q", "r", "s")), strict=True)
    lines: list = [*states, *(line for group in entries for line in group), states[3]]
    lines[9] = json.dumps(lines[9])[:-3]  # of q
    lines[14] = json.dumps(lines[14]).replace("collection", "colection")  # of r
    troupe(node, "import", "chat", "-", code=2, says="line 2 may be an entry of any entity",
           stdin=f'{json.dumps(states[0])}\n{{"collection": "messages", "seq": 1, "value": ""}}\n')
    load(node, lines, "--errors", "errors", created=1, refused=3)
    errors = Path(node.folder, "errors").read_text()
    expect(errors.count("\n"), 13)
    expect([why for why in ("line 10: not JSON", "line 15: unknown key", "line 17: a second state") if why not in errors], [])
    expect([messages(node, id) for id in "pq"], [{1: "m1", 2: "m2", 3: "m3"}, {}])
    load(node, [line for line in lines if line not in (lines[9], lines[14])][:-1], same=1, created=3)
    load(node, [line for pair in zip(chat("t", range(1, 3)), chat("u", range(1, 3)), strict=True) for line in pair], created=2)
    expect([messages(node, id) for id in "tu"], [{1: "m1", 2: "m2"}] * 2)


def values_are_checked(node: Node) -> None:
    for count, at, options in ((1, 1, ()), (1, 1, ("--dry-run",)), (LARGE, 7, ()), (LARGE, LARGE, ())):
        lines = chat("v", range(1, count + 1))
        lines[at]["value"] = 12
        load(node, lines, *options, refused=1, says=f"Chat.messages[{at}]")
    expect(messages(node, "v"), {})


def duplicates_are_rejected(node: Node) -> None:
    for count in (1, LARGE):
        lines = chat("h", range(1, count + 1))
        load(node, [*lines, lines[1]], refused=1, says=f'lines 2 and {count + 2} have the same "seq"')
    lines = chat("h", range(2, 0, -1)) + [{"id": "h", "collection": "seen", "key": key, "value": 1} for key in ("k" * 512, "")]
    load(node, [*lines, lines[3]], refused=1, says='lines 4 and 6 have the same "key"')
    load(node, lines, created=1)


def an_older_client_is_refused(node: Node) -> None:
    load(node, [{"id": "z", "state": {}}], created=1)
    troupe(node, "call", "$node/n1", "export", '{"kind": "chat", "ids": ["eg=="]}')
    [error] = troupe(node, "call", "$node/n1", "export", '{"kind": "chat", "ids": ["eg==", "YQ=="]}', code=1)
    expect([text for text in ("FAILED_PRECONDITION", "use a newer troupe") if text not in str(error)], [])


def an_idle_entity_is_exported_and_imported_unchanged(node: Node) -> None:
    load(node, [{"id": "a", "state": {}}, {"id": "a", "collection": "items", "seq": 1, "value": 0}], kind="box", created=1)
    for request in ({"text": "x"}, {"text": "x", "depth": 98}, {"text": "\u2028\x85\u202e"}):
        node.ask("box/a", "keep", request)
        *entries, saved = troupe(node, "export", "box")
        expect([entry["value"] for entry in entries], [[saved["state"]["last"]]])
        load(node, [*entries, saved], kind="box", same=1)
    load(node, [entries[0] | {"value": [{"x": "x"}]}, saved], kind="box", refused=1, says="different entries")
    load(node, [entries[0] | {"value": json.loads("[" * 113 + "]" * 113)}, saved], kind="box", refused=1, says="too deep")


def an_upgrade_makes_entries(node: Node) -> None:
    old = [{"id": "old", "state_version": 1, "state": {"messages": ["x", "y"]}}]
    load(node, old, "--dry-run", created=1)
    load(node, old, created=1)
    load(node, old, same=1)
    node.ask("chat/old", "say", {"text": "z"})
    load(node, old, refused=1, says="different entries")
    load(node, old + chat("old", range(7, 8))[1:], "--replace", replaced=1)
    expect(messages(node, "old"), {7: "m7", 8: "x", 9: "y"})
    load(node, [old[0] | {"state": {}}], "--replace", refused=1, says="use --drop-entries")
    expect(messages(node, "old"), {7: "m7", 8: "x", 9: "y"})
    load(node, [old[0] | {"state": {}}], "--replace", "--drop-entries", replaced=1)
    expect(messages(node, "old"), {})


def new_code_is_checked(node: Node) -> None:
    node.write("new.py", CODE.replace("Log[str]", "Log[int]").replace("seen", "read_by"))
    for source in ((), ("--export", "all", "--sample", "1")):
        [report] = troupe(node, "reload", "--check", "--worker", WORKER.replace("app.py", "new.py"), *source, code=1)
        expect({(f["problem"], f["subject"]) for f in report["findings"]},
               {("entry_invalid", "chat.messages"), ("collection_gone", "chat.seen")})


def renamed_members_get_fitting_advice(node: Node) -> None:
    troupe(node, "call", "box/renamed", "keep", '{"text": "old"}')
    code = CODE.replace("class Box(", "from dataclasses import dataclass\n@dataclass\nclass Item:\n    new: str = ''\nclass Box(")
    node.write("new.py", code.replace("last: Any", "last: Item | None").replace("Log[Any]", "Log[list[Item]]"))
    [report] = troupe(node, "reload", "--check", "--fresh", "--worker", WORKER.replace("app.py", "new.py"), code=1)
    advice = {f["subject"]: f["advice"] for f in report["findings"] if f["problem"] == "field_gone"}
    expect("`version`" in advice["box.items.*.*.old"] and "`upgrade_entry`" in advice["box.items.*.*.old"], True)
    expect(advice["box.last.old"], "If you renamed it, increase `version` and convert it in `upgrade`.")


def a_retired_kind_is_exported_without_entries(node: Node) -> None:
    node.write("app.py", CODE[: CODE.index("class Chat")] + CODE[CODE.index("class Box") :])
    troupe(node, "reload")
    lines = troupe(node, "export", "chat", "--limit", "1", code=1, says="cannot read the entries")
    load(node, lines, refused=1, says="entries_error")


with Node("--name", "n1", worker=WORKER, files={"app.py": CODE}) as running:
    for check in (round_trip, an_entity_is_rejected_whole, an_upgrade_makes_entries, new_code_is_checked,
                  lines_may_be_apart, values_are_checked,
                  duplicates_are_rejected, an_older_client_is_refused, an_idle_entity_is_exported_and_imported_unchanged,
                  renamed_members_get_fitting_advice, a_retired_kind_is_exported_without_entries):
        check(running)
