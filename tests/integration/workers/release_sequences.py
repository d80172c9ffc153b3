#!/usr/bin/env python3
"""Through a random sequence of releases, an entity ends up the same whichever releases it slept through.

    release_sequences.py SOURCE BUILD [NAME…]

Each release moves a field into a collection, changes the format of values, or both. There is one entity for each subset
of the releases, which is loaded in exactly those, and one for the export of each release. TEST_SEED chooses the sequences.
"""

import json
import os
import random
import subprocess
import sys
from pathlib import Path

from worker_node import BUILD, DEADLINE_S, Node, run_scenes, wait

RELEASES = 4
SEQUENCES = 6  # each is a kind of its own, so that they share the reloads
SEED = int(os.environ.get("TEST_SEED", "1"))
START = {"paid": [12, 7], "prices": {"tea": 3}}

PYTHON = """
class {title}(Entity, version={version}, idle=1):
    paid: {paid}[int]
    prices: {prices}int]
    visits: int
    @classmethod
    def upgrade(cls, state, version):
        for since, name, factor in {of_fields}:
            if version < since:
                old = state[name]
                state[name] = [n * factor for n in old] if name == "paid" else {{k: n * factor for k, n in old.items()}}
        {states}
        return state
    @classmethod
    def upgrade_entry(cls, name, value, version):
        for since, of, factor in {of_entries}:
            value *= factor if of == name and version < since else 1
        return value
    @durable
    def visit(self) -> None: self.visits += 1
    @read
    async def all(self): return {{"paid": [n for _, n in await self.paid.first(9)], "prices": dict(await self.prices.first(9))}}
"""
JAVASCRIPT = """
export class {title} extends Entity {{
  static calls = {{ visit: "durable", all: "read" }};
  static version = {version}; static idle = 1000;
  paid = {paid}; prices = {prices}; visits = 0;
  static upgrade(state, version) {{
    for (const [since, name, factor] of {of_fields})
      if (version < since) for (const key in state[name]) state[name][key] *= factor;
    {states}
    return state;
  }}
  static upgradeEntry(name, value, version) {{
    return {of_entries}.reduce((n, [since, of, factor]) => (of === name && version < since ? n * factor : n), value);
  }}
  visit() {{ this.visits++; }}
  async all() {{
    const prices = Object.fromEntries((await this.prices.first(9)).map(Object.values));
    return {{ paid: (await this.paid.first(9)).map((entry) => entry.value), prices }};
  }}
}}
"""
LANGUAGES = {
    "py": {
        "command": f"{sys.executable} -m troupe app.py",
        "head": "from troupe import *\n",
        "kind": PYTHON,
        "types": {"paid": ("list", "Log"), "prices": ("dict[str, ", "Table[")},
        "state": 'state["{0}"] = entries_of_version({1}, state.get("{0}")); ',
    },
    "mjs": {
        "command": f"node {BUILD}/share/troupe/typescript/dist/worker/main.js app.mjs",
        "head": 'import { Entity, entriesOfVersion, log, table } from "troupe";\n',
        "kind": JAVASCRIPT,
        "types": {"paid": ("[]", "log()"), "prices": ("{}", "table()")},
        "state": "state.{0} = entriesOfVersion({1}, state.{0}); ",
    },
}


class Sequence:
    """The releases of one kind. Each conversion multiplies by a prime of its own, so a value shows which have run."""

    def __init__(self, number, dice):
        self.name = f"wallet{number}"
        self.moves = {name: dice.randint(1, RELEASES) for name in START}
        primes = iter((2, 3, 5, 7, 11, 13, 17, 19))
        self.of_fields, self.of_entries = [], []
        for name, move in self.moves.items():
            for release in range(1, RELEASES + 1):
                if dice.random() < 0.5:
                    continue
                by_upgrade = release < move or (release == move and (move == 1 or dice.random() < 0.5))
                (self.of_fields if by_upgrade else self.of_entries).append([release, name, next(primes)])

    def source(self, language, version):
        of_fields = [step for step in self.of_fields if step[0] <= version]
        of_entries = [step for step in self.of_entries if step[0] <= version]
        states = ""  # as the error asks, once both hooks change the same items
        for name, move in self.moves.items():
            if all(any(step[1] == name for step in steps) for steps in (of_fields, of_entries)):
                states += language["state"].format(name, move - 1)
        types = {name: pair[version >= self.moves[name]] for name, pair in language["types"].items()}
        return language["kind"].format(
            title=self.name.title(),
            version=version,
            of_fields=json.dumps(of_fields),
            of_entries=json.dumps(of_entries),
            states=states,
            **types,
        )

    def expected(self):
        factors = dict.fromkeys(START, 1)
        for _, name, factor in self.of_fields + self.of_entries:
            factors[name] *= factor
        return {
            "paid": [n * factors["paid"] for n in START["paid"]],
            "prices": {key: n * factors["prices"] for key, n in START["prices"].items()},
        }


def troupe(node, *words, text=None):
    command = [f"{BUILD}/bin/troupe", "--node", node.address, *words]
    done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=3 * DEADLINE_S, check=False)
    assert done.returncode == 0, done
    return done.stdout


def export_of(node, kind, id, new_id):
    lines = map(json.loads, troupe(node, "export", kind, "--fresh").splitlines())
    return "".join(json.dumps({**line, "id": new_id}) + "\n" for line in lines if line["id"] == id)


def run_releases(extension):
    language, dice = LANGUAGES[extension], random.Random(f"{SEED} {extension}")
    sequences = [Sequence(number, dice) for number in range(SEQUENCES)]
    ids = [f"{subset:0{RELEASES - 1}b}" for subset in range(1 << (RELEASES - 1))]

    def source(version):
        return language["head"] + "".join(one.source(language, version) for one in sequences)

    untimed = ("--slow-call=0", "--slow-commit=0")  # a busy disk must not fail `troupe status`
    with Node(*untimed, worker=language["command"], files={f"app.{extension}": source(0)}) as node:
        for one in sequences:
            troupe(node, "import", one.name, "-", text="".join(json.dumps({"id": id, "state": START}) + "\n" for id in ids))
        exports = ""
        for release in range(1, RELEASES + 1):
            exports += "".join(export_of(node, one.name, ids[-1], f"export{release}") for one in sequences)
            wait("all entities sleep", lambda: " 0 resident" in troupe(node, "status"))
            Path(node.folder, f"app.{extension}").write_text(source(release), encoding="utf-8")
            troupe(node, "reload")
            for one in sequences:
                for id in (id for id in ids if id[release - 1 : release] == "1"):
                    node.ask(f"{one.name}/{id}", "visit")
        troupe(node, "import", "-", text=exports)
        for one in sequences:
            for id in ids + [f"export{release}" for release in range(1, RELEASES + 1)]:
                found = node.ask(f"{one.name}/{id}", "all")
                assert found == one.expected(), f"seed {SEED}: {id} has {found}, not {one.expected()}: {vars(one)}"


def python():
    run_releases("py")


def typescript():
    run_releases("mjs")


run_scenes([python, typescript])
