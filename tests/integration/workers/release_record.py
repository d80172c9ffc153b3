#!/usr/bin/env python3
"""Code that would hide stored data is refused, and the refusal's advice cures it.

    release_record.py SOURCE BUILD [NAME…]
"""

import re
import tempfile
from pathlib import Path

from developing import Dev, call, change, environment
from release_site import COMMANDS, HEADS, Site
from worker_node import BUILD, run_scenes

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


def only_accepted_code_may_narrow_a_type():
    with Site("py", WALLETS["py"].replace("500", "400")) as site:
        assert site.reload(WALLETS["py"]) is None
        assert site.reload(WALLETS["py"].replace("cents: int", "cents: int | None")) is None
        site.node.ask("wallet/ann", "add")
        assert "wallet.cents: it can be null" in site.reload(WALLETS["py"].replace("500", "600"))
        assert site.restart(WALLETS["py"]) is None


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
        the_line_of_a_refusal_cures_it,
        a_version_settles_only_what_a_hook_converts,
        a_new_member_of_entries_needs_a_constant_default,
        only_accepted_code_may_narrow_a_type,
        a_cluster_without_a_record_checks_its_states,
        development_judges_by_the_states,
    ]
)
