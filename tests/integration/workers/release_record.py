#!/usr/bin/env python3
"""A release is refused, or it keeps every stored value readable and every index row equal to its entity.

    release_record.py SOURCE BUILD [NAME…]

TEST_SEED chooses the random releases, and TEST_EXAMPLES their number.
"""

import contextlib
import copy
import json
import os
import random
import re
import sqlite3
import subprocess
import sys
import tempfile
from dataclasses import dataclass, field
from pathlib import Path

from developing import Dev, call, change, environment
from worker_node import BUILD, DEADLINE_S, WRONG_KINDS, Node, run_scenes, wait

SEED = int(os.environ.get("TEST_SEED", "1"))
RELEASES = int(os.environ.get("TEST_EXAMPLES", "16"))
COMMANDS = {
    "py": f"{sys.executable} -m troupe app.py",
    "ts": f"node {BUILD}/share/troupe/typescript/dist/worker/main.js app.mts",
    "js": f"node {BUILD}/share/troupe/typescript/dist/worker/main.js app.mjs",
}
HEADS = {"py": "from dataclasses import dataclass\nfrom troupe import *\n"} | dict.fromkeys(
    ("ts", "js"), 'import { Entity, index, table } from "troupe";\n'
)


class Site:
    """One node at a time on the same database. Code arrives by a reload, or with a new process."""

    def __init__(self, language, source):
        self.language, self.stack = language, contextlib.ExitStack()
        self.folder = Path(self.stack.enter_context(tempfile.TemporaryDirectory()))
        self.file = self.folder / COMMANDS[language].split()[-1]
        self.running = self.stack.enter_context(contextlib.ExitStack())
        assert self.start(source) is None

    def __enter__(self):
        return self

    def __exit__(self, *failure):
        return self.stack.__exit__(*failure)

    def write(self, source):
        self.file.write_text(HEADS[self.language] + source)

    def start(self, source):
        self.write(source)
        options = ("--store", f"sqlite:{self.folder}/db", "--slow-call=0", "--slow-commit=0")
        self.node = self.running.enter_context(
            Node(*options, worker=COMMANDS[self.language], cwd=self.folder, starts=False)
        )
        wait("the node serves or exits", lambda: self.node.process.poll() is not None or os.path.exists(self.node.ready))
        if self.node.process.poll() is None:
            self.node.wait_ready()
            self.source = source
            return None
        assert self.node.end() == WRONG_KINDS, self.node.log()
        return self.node.log()

    def restart(self, source):
        """Return None, or why the code was refused. The earlier code then starts again."""
        self.running.close()
        if refusal := self.start(source):
            assert "registered" not in refusal, refusal
            assert self.restart(self.source) is None
        return refusal

    def reload(self, source):
        """Return None, or why the code was refused."""
        self.write(source)
        done = self.troupe("reload", check=False)
        self.source = source if done.returncode == 0 else self.source
        return None if done.returncode == 0 else done.stdout + done.stderr

    def troupe(self, *words, check=True):
        command = [f"{BUILD}/bin/troupe", "--node", self.node.address, *words]
        done = subprocess.run(command, capture_output=True, text=True, timeout=3 * DEADLINE_S, check=False)
        assert done.returncode == 0 or not check, done
        return done

    def forget_layouts(self):
        """Make the database one that an earlier release of Troupe has written."""
        self.running.close()
        with contextlib.closing(sqlite3.connect(self.folder / "db")) as db, db:
            assert db.execute("DELETE FROM troupe_kind_layout").rowcount > 0


# ---- random releases ----

TYPES = {  # in Python and in TypeScript, and the classes of their values
    "int": ("int", "number", (int,)),
    "str": ("str", "string", (str,)),
    "list": ("list[int]", "number[]", (list,)),
    "int or str": ("int | str", "number | string", (int, str)),
}
PYTHON = """
import json
class Card(Entity, renamed={renamed}, removed={removed}, indexes={{"rows": Index(fields=["text"])}}):
    {fields}
    @property
    def text(self) -> str: return json.dumps(self.show())
    @durable
    def put(self, name: str, value: int | str | list[int]) -> None: setattr(self, name, value)
    @read
    def show(self): return {{name: getattr(self, name) for name in {names}}}
"""
TYPESCRIPT = """
export class Card extends Entity {{
  static override calls = {{ put: "durable", show: "read" }} as const;
  static override renamed = {renamed};
  static removed = {removed};
  static rows = index(this, {{ fields: ["text"] }});
  {fields}
  get text(): string {{ return JSON.stringify(this.show()); }}
  put({{ name, value }}: {{ name: string; value: number | string | number[] }}) {{ Reflect.set(this, name, value); }}
  show(): object {{ return Object.fromEntries({names}.map((name) => [name, Reflect.get(this, name)])); }}
}}
"""


@dataclass
class Field:
    name: str
    stored: str
    type: str
    default: object


@dataclass
class Code:
    fields: list[Field]
    removed: list[str] = field(default_factory=list)

    def source(self, language):
        is_python = language == "py"
        lines = [f"{f.name}: {TYPES[f.type][not is_python]} = {json.dumps(f.default)};" for f in self.fields]
        return (PYTHON if is_python else TYPESCRIPT).format(
            renamed=json.dumps({f.name: f.stored for f in self.fields if f.name != f.stored}),
            removed=json.dumps(self.removed),
            fields=" ".join(lines),
            names=json.dumps([f.name for f in self.fields]),
        )

    def show(self, state):
        return {f.name: state.get(f.stored, f.default) for f in self.fields}

    def reads(self, state):
        return all(isinstance(state.get(f.stored, f.default), TYPES[f.type][2]) for f in self.fields)


class Story:
    """Makes releases and calls, and knows what the entities must have stored."""

    def __init__(self, language):
        self.dice, self.names = random.Random(f"{SEED} {language}"), (f"f{n}" for n in range(10**6))
        self.accepted = [Code([self.new_field() for _ in range(3)])]
        self.states = {}

    def value(self, type):
        n = self.dice.randint(1, 99)
        return {int: n, str: f"s{n}", list: [n]}[self.dice.choice(TYPES[type][2])]

    def new_field(self):
        name, type = next(self.names), self.dice.choice(["int", "str", "list"])
        return Field(name, name, type, self.value(type))

    def next_release(self):
        """Return the change, the code, and the field for which it has to be refused, if any."""
        code, stored = copy.deepcopy(self.accepted[-1]), {name for state in self.states.values() for name in state}
        one = self.dice.choice(code.fields)
        at_risk = one.stored if one.stored in stored else None
        what = self.dice.choice(["add", "remove", "replace", "rename", "declared rename", "retype", "widen", "default", "back"])
        if what == "back":  # a narrower type cannot load the wider values, although its release is accepted
            return what, self.dice.choice([c for c in self.accepted if all(map(c.reads, self.states.values()))]), None
        if what in ("remove", "replace") and len(code.fields) > 1:
            code.fields.remove(one)
            code.removed += [one.stored] * (what == "replace")
        if what in ("add", "replace"):
            code.fields.append(self.new_field())
        if what in ("rename", "declared rename"):
            one.name = next(self.names)
            one.stored = one.name if what == "rename" else one.stored
        if what == "retype":
            one.type = self.dice.choice([type for type in ("int", "str", "list") if type != one.type])
        if what == "widen" and one.type != "list":
            one.type = "int or str"
        one.default = self.value(one.type) if what in ("default", "retype") else one.default
        return what, code, at_risk if what in ("rename", "retype") else None

    def write(self, site):
        code, id = self.accepted[-1], f"c{self.dice.randrange(6)}"
        one, state = self.dice.choice(code.fields), self.states.setdefault(id, {})
        state |= {f.stored: state.get(f.stored, f.default) for f in code.fields} | {one.stored: self.value(one.type)}
        site.node.ask(f"card/{id}", "put", {"name": one.name, "value": state[one.stored]})

    def check(self, site):
        shown = {id: self.accepted[-1].show(state) for id, state in self.states.items()}

        def rows():
            lines = site.troupe("query", "card", "rows", "--json", check=False).stdout or "{}"
            return {row["id"]: json.loads(row["value"]["text"]) for row in json.loads(lines).get("rows", [])}

        wait("the index agrees with the entities", lambda: rows() == shown)  # before a call can repair a row
        assert {id: site.node.ask(f"card/{id}", "show") for id in shown} == shown
        exported = map(json.loads, site.troupe("export", "card").stdout.splitlines())
        assert {line["id"]: line["state"] for line in exported} == self.states

    def declares_all(self, code):
        declared = {f.stored for f in code.fields} | set(code.removed)
        return all(declared >= state.keys() for state in self.states.values())


def run_releases(language):
    story, refused_n = Story(language), 0
    with Site(language, story.accepted[0].source(language)) as site:
        for number in range(RELEASES):
            for _ in range(story.dice.choice([0, 1, 2, 2]) if number > 0 else 3):
                story.write(site)
            what, code, at_risk = story.next_release()
            refusal = story.dice.choice([site.reload, site.reload, site.restart])(code.source(language))
            print(f"seed {SEED}, {language}: {what}: {'accepted' if refusal is None else 'refused'}")
            if refusal is None:
                assert at_risk is None or code in story.accepted, f"{at_risk} is hidden by {code}"
                story.accepted.append(code)
            else:
                is_doubtful = what in ("retype", "widen") or (what in ("add", "replace", "rename") and not story.declares_all(code))
                has_narrowed = any(f.type == "int or str" for earlier in story.accepted for f in earlier.fields)
                assert is_doubtful or (has_narrowed and "cannot read" in refusal), f"{what} is refused: {refusal}"
                assert re.search(r"card\.f\d+", refusal), refusal
                refused_n += 1
            story.check(site)
    return f"{refused_n} of {RELEASES} refused"


def random_python():
    return run_releases("py")


def random_typescript():
    return run_releases("ts")


# ---- refusals ----

WALLETS = {
    "py": """
@dataclass
class Item:
    price: int = 0
class Wallet(Entity, ):
    cents: int = 0
    items: Table[Item]
    @durable
    def add(self) -> int:
        self.items.set("tea", Item(3))
        self.cents += 500
        return self.cents
""",
    "ts": """
export class Wallet extends Entity {
  static override calls = { add: "durable" } as const;
  cents = 0;
  items = table<{ price?: number }>();
  add() { this.items.set("tea", { price: 3 }); return (this.cents += 500); }
}""",
    "js": """
export class Wallet extends Entity {
  static calls = { add: "durable" };
  cents = 0;
  items = table();
  add() { this.items.set("tea", { price: 3 }); return (this.cents += 500); }
}""",
}


def with_advice(source, refusal, word):
    """Add the line that the refusal gives."""
    (line,) = re.findall(rf"add `([^`]*{word}[^`]*)`", refusal)
    return source.replace("(Entity, ", f"(Entity, {line}, ").replace("extends Entity {", f"extends Entity {{ {line}")


def follow_refusals(language):
    source = WALLETS[language]
    with Site(language, source.replace("cents", "typo")) as site:
        assert site.reload(source) is None  # `typo` was never saved
        total = site.node.ask("wallet/ann", "add")
        changes = [("cents", "funds", "wallet.cents", "renamed"), ("Wallet", "Purse", "kind wallet", "kind")]
        changes += [("price", "cost", "wallet.items.*.price", "removed")] * (language != "js")
        for (old, new, subject, word), release in zip(changes, (site.reload, site.restart, site.reload), strict=False):
            source = re.sub(rf"\b{old}\b", new, source)
            refusal = release(source)
            assert subject in refusal, refusal
            assert site.node.ask("wallet/ann", "add") == total + 500  # the old code keeps serving
            source = with_advice(source, refusal, word)
            assert release(source) is None
            total += 1000
            assert site.node.ask("wallet/ann", "add") == total


def the_line_of_a_refusal_cures_it():
    for language in COMMANDS:
        follow_refusals(language)


HOOKS = {
    "upgrade": "def upgrade(cls, state, version): return {'funds': state['cents']}",
    "upgrade_entry": "def upgrade_entry(cls, name, value, version): return {'cost': value['price']}",
}


def a_version_settles_only_what_a_hook_converts():
    def source(*hooks):
        renamed = WALLETS["py"].replace("cents", "funds").replace("price", "cost").replace("(Entity, ", "(Entity, version=1")
        return renamed + "".join(f"    @classmethod\n    {HOOKS[hook]}\n" for hook in hooks)

    with Site("py", WALLETS["py"]) as site:
        for id in ("ann", "bob"):
            site.node.ask(f"wallet/{id}", "add")
        assert "wallet.cents" in site.reload(source("upgrade_entry"))
        assert re.search(r"wallet\.items\.\*\.price.*`upgrade_entry`", site.reload(source("upgrade")))
        assert site.reload(source(*HOOKS)) is None
        assert site.node.ask("wallet/ann", "add") == 1000
        assert "its states have version 1" in site.restart(WALLETS["py"])
        assert re.search("wallet/bob.*Restore the class's `upgrade`", site.reload(source("upgrade_entry")))
        assert site.node.ask("wallet/bob", "add") == 1000
        assert site.reload(source("upgrade_entry")) is None
        assert '{"NEW_NAME": "funds"}' in site.reload(source("upgrade_entry").replace("funds: int = 0", "a: int; b: int"))


def a_new_member_of_entries_needs_a_constant_default():
    def source(default):
        member = f"price: int = 0\n    code: str = {default}"
        return "import dataclasses, secrets\n" + WALLETS["py"].replace("price: int = 0", member)

    with Site("py", WALLETS["py"]) as site:
        site.node.ask("wallet/ann", "add")
        assert re.search(r"wallet\.items\.\*\.code.*`upgrade_entry`", site.reload(source("dataclasses.field(default_factory=secrets.token_hex)")))
        assert site.reload(source('""')) is None


def a_cluster_without_a_record_checks_its_states():
    source = WALLETS["py"]
    with Site("py", source) as site:
        site.node.ask("wallet/ann", "add")
        site.forget_layouts()
        for old, new, why in (
            ("cents", "funds", "hide the stored data of wallet.cents"),
            ("cents: int = 0", "cents: list[int]", "wallet.cents: it is an integer in wallet/ann"),
            ("price", "cost", "hide the stored data of wallet.items.*.price"),
            ("Wallet", "Purse", "hide the stored entities of the kind wallet"),
        ):
            assert why in site.start(source.replace(old, new))
        assert site.restart(source) is None
        assert "can be an integer" in site.reload(source.replace("cents: int = 0", "cents: list[int]"))


def development_judges_by_the_states():
    env = environment(BUILD)
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder, "app.py")
        file.write_text(HEADS["py"] + WALLETS["py"].replace("cents: int = 0", "cents: int = 0\n    note: str"))
        dev = Dev("app.py", env=env, cwd=folder)
        try:
            add = dev.wait_for(r"troupe .*call wallet/1 add").group()
            assert call(add, env) == "500"
            change(file, "note", "remark")  # the field is saved, but empty
            dev.wait_for("the new code has taken over")
            change(file, "cents", "funds")
            dev.wait_for(r"rejected the new code: .*wallet\.cents.*delete \.troupe/")
            assert call(add, env) == "1000"
        finally:
            dev.stop()
        dev = Dev("app.py", env=env, cwd=folder)
        try:
            dev.wait_for(r"wallet\.cents.*delete \.troupe/")
            dev.wait_for("save the file to try again")
        finally:
            dev.stop()


run_scenes(
    [
        random_python,
        random_typescript,
        the_line_of_a_refusal_cures_it,
        a_version_settles_only_what_a_hook_converts,
        a_new_member_of_entries_needs_a_constant_default,
        a_cluster_without_a_record_checks_its_states,
        development_judges_by_the_states,
    ]
)
