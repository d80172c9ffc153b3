#!/usr/bin/env python3
"""A release is refused, or it keeps every stored value readable and every index row equal to its entity.

    random_releases.py SOURCE BUILD [NAME…]

TEST_SEED chooses the random releases, and TEST_EXAMPLES their number.
"""

import copy
import json
import os
import random
import re
from dataclasses import dataclass, field

from release_site import Site
from worker_node import run_scenes, wait

SEED = int(os.environ.get("TEST_SEED", "1"))
RELEASES = int(os.environ.get("TEST_EXAMPLES", "18"))
CHANGES = ["add", "remove", "replace", "rename", "declared rename", "retype", "widen", "default", "back"]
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


class Scenario:
    """Makes releases and calls, and knows what the entities must have stored."""

    def __init__(self, language):
        self.dice, self.names = random.Random(f"{SEED} {language}"), (f"f{n}" for n in range(10**6))
        self.accepted = [Code([self.new_field() for _ in range(3)])]
        self.states, self.deck = {}, []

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
        self.deck = self.deck or self.dice.sample(CHANGES, len(CHANGES))
        what = self.deck.pop()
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
    scenario, refused_n = Scenario(language), 0
    with Site(language, scenario.accepted[0].source(language)) as site:
        for number in range(RELEASES):
            for _ in range(scenario.dice.choice([0, 1, 2, 2]) if number > 0 else 3):
                scenario.write(site)
            what, code, at_risk = scenario.next_release()
            refusal = scenario.dice.choice([site.reload, site.reload, site.restart])(code.source(language))
            print(f"seed {SEED}, {language}: {what}: {'accepted' if refusal is None else 'refused'}")
            if refusal is None:
                assert at_risk is None or code in scenario.accepted, f"{at_risk} is hidden by {code}"
                scenario.accepted.append(code)
            else:
                is_doubtful = what in ("retype", "widen") or (what in ("add", "replace", "rename") and not scenario.declares_all(code))
                has_narrowed = any(f.type == "int or str" for earlier in scenario.accepted for f in earlier.fields)
                assert is_doubtful or (has_narrowed and "cannot read" in refusal), f"{what} is refused: {refusal}"
                assert re.search(r"card\.f\d+", refusal), refusal
                refused_n += 1
            scenario.check(site)
    return f"{refused_n} of {RELEASES} refused"


def random_python():
    return run_releases("py")


def random_typescript():
    return run_releases("ts")


run_scenes([random_python, random_typescript])
