"""Tables and logs as authors use them: types, limits, mistakes, upgrades and the examples."""

import asyncio
import inspect
import json
import re
import sys
import unittest
from datetime import date
from pathlib import Path
from typing import Any
from unittest.mock import Mock

sys.path.insert(0, str(Path(__file__).parents[2] / "examples"))

from chat import Chat, Line
from fastapi_shop.wallets import Wallet

from troupe import Entity, Internal, Log, Refused, Table, durable, read
from troupe.entity import kind_of
from troupe.faults import Mistake
from troupe.frames import invocations_of
from troupe.invocations import Invocations
from troupe.test import World

# Saved by the chat example of commit 911d6b79.
OLD_CHAT = (
    '{"last":2,"lines":[{"number":1,"name":"ann","text":"hello"},'
    '{"number":2,"name":"bob","text":"grüß dich"}]}'
)


class Diary(Entity, version=1, renamed={"texts": "notes"}):
    texts: Log[str]
    days: Table[set[date]]
    other: Any

    @durable
    async def run(self, code: str) -> Any:
        result = eval(code, {"self": self, "date": date})
        return str(await result) if inspect.isawaitable(result) else result

    @durable
    async def copies(self) -> bool:
        days = {date.min}
        self.days.set("a", days)
        again = await self.days.get("a")
        return again == days and again is not days

    @read
    def look(self, code: str) -> Any:
        return eval(code)

    def view(self) -> Any:
        return eval(self.other) if self.other else self.texts.next

    @classmethod
    def upgrade_entry(cls, name: str, value: Any, version: int) -> Any:
        return f"{value} of {version}" if name == "texts" and isinstance(value, int) else value


def kind(hints: dict[str, Any], members: Any = None, **options: Any) -> Any:
    return type("Some", (Entity,), {"__annotations__": hints, **(members or {})}, **options)


class InWorld(unittest.TestCase):
    def setUp(self) -> None:
        self.world = World(Diary, Chat, Wallet)
        self.addCleanup(self.world.close)
        self.diary: Any = self.world(Diary, "a")

    def test_values_are_typed_copies(self) -> None:
        self.assertTrue(self.diary.copies())
        self.world.repeat()
        self.assertEqual(1, self.diary.run("self.texts.push('a')"))
        self.world.crash()
        self.assertEqual(str({date.min}), self.diary.run("self.days.get('a')"))
        self.assertEqual(2, self.world.view(self.diary))
        self.assertEqual([(1, "a")], self.world.entries(self.diary, "texts"))
        with self.assertRaisesRegex(RuntimeError, "world.entries"):
            self.world.state(self.diary).texts.clear()

    def test_mistakes_and_limits_change_nothing(self) -> None:
        for code, expected in {
            "self.texts.push(1)": r"INTERNAL .*Diary.texts\[2\] = 1 is not of type str",
            "setattr(self, 'texts', [])": "INTERNAL .*cannot be assigned",
            "setattr(self, 'other', self.days)": "INTERNAL .*collection Diary.days",
            "self.days": "INTERNAL .*collection Diary.days",
            "bool(self.days.has('a'))": r"INTERNAL .*has\(\) is async: `await` is missing",
            "self.days.get(1)": "INVALID_ARGUMENT .*must be a string",
            "self.days.delete(chr(0xd800))": "INVALID_ARGUMENT .*surrogate",
            "self.texts.last(1, before='2')": "INVALID_ARGUMENT .*`before`",
            "self.texts.last(-1)": "INVALID_ARGUMENT",
            "self.texts.set(3, '')": "OUT_OF_RANGE .*from 1 to 2",
            "self.texts.last(1001)": "RESOURCE_EXHAUSTED .*1,000",
            "self.days.delete('é' * 257)": "RESOURCE_EXHAUSTED .*512",
            "self.texts.push('x' * 2**20)": "RESOURCE_EXHAUSTED .*1,048,576",
            "[self.texts.push('x' * 10**6) for _ in range(9)]": "RESOURCE_EXHAUSTED .*8 MiB",
        }.items():
            with self.assertRaises(Refused, msg=code) as caught:
                self.diary.run(f"self.texts.push('') and {code}")
            self.assertRegex(f"{caught.exception.status} {caught.exception}", expected)
        self.assertRaisesRegex(Internal, "is @read", self.diary.look, "self.days.clear()")
        self.assertRaisesRegex(Internal, "async def", self.diary.look, "self.days.has('')")
        self.assertEqual([], self.world.entries(self.diary, "texts"))

    def test_a_view_can_neither_return_nor_change_a_collection(self) -> None:
        for code, expected in {
            "self.days": "collection Diary.days",
            "self.days.clear()": "`view` cannot change",
        }.items():
            run = f"setattr(self, 'other', {code!r})"
            self.assertRaisesRegex(Internal, f"view: .*{expected}", self.diary.run, run)

    def test_a_truncated_read_is_an_error(self) -> None:
        self.diary.run("[self.texts.push('x' * 850_000) for _ in range(5)]")
        self.assertRaisesRegex(Refused, "4 MiB", self.diary.run, "self.texts.last(9)")

    def test_a_new_version_moves_data_out_of_the_state(self) -> None:
        self.world.put(self.diary, {"notes": ["a"], "days": {"": ["0001-01-01"]}})
        self.assertEqual("[(1, 'a')]", self.diary.run("self.texts.last(5, before=10**30)"))
        self.assertEqual([("", {date.min})], self.world.entries(self.diary, "days"))
        with self.assertRaisesRegex(Refused, "notes: is now a collection.*own line") as caught:
            self.world.import_state(self.diary, {"notes": ["a"]})
        self.assertEqual("INVALID_ARGUMENT", caught.exception.status)

    def test_an_old_chat_is_upgraded_once(self) -> None:
        chat = self.world(Chat, "a", caller="cat")
        self.world.put(chat, json.loads(OLD_CHAT))
        self.assertEqual(3, chat.say("hi"))
        self.world.crash()
        lines = [Line("ann", "hello"), Line("bob", "grüß dich"), Line("cat", "hi")]
        self.assertEqual(list(enumerate(lines, 1)), chat.page())

    def test_a_wallet_remembers_payments_for_days(self) -> None:
        world, wallet = self.world, self.world(Wallet, "ann", trusted=True)
        for day in range(4):
            wallet.top_up("p0", 100)
            wallet.top_up(f"p{day}", 100)
            world.crash()
            world.advance(hours=25)
        self.assertEqual(400, wallet.balance())
        self.assertEqual(["p1", "p2", "p3"], [key for key, _ in world.entries(wallet, "seen")])
        world.advance(days=4)
        self.assertEqual([], world.entries(wallet, "seen") + world.entries(wallet, "expiries"))
        self.assertEqual([], world.reminders(wallet))


class Guide(unittest.TestCase):
    def test_the_code_blocks(self) -> None:
        root = Path(__file__).parents[4]
        guide = (root / "docs/guides/collections.md").read_text()
        names: dict[str, Any] = {"__name__": __name__}
        for path, block in re.findall(r"```python ?(\S*)\n(.*?)```", guide, re.DOTALL):
            if path:
                self.assertIn(block, (root / path).read_text())
            else:
                exec(block, names)  # noqa: S102
        with World(names["Chat"]) as world:
            chat = world(names["Chat"], "7")
            for id in "aab":
                chat.say(id, f"from {id}")
            self.assertEqual([(1, "from a"), (2, "from b")], chat.page())


class Classes(unittest.TestCase):
    def result(self, state: Any, *call: Any) -> Any:
        (invocation,) = invocations_of([[1, "k", "a", state, 1, False, [[*call, 0, 1, {}]]]])
        return json.loads(Invocations({"k": kind_of(Diary)}, Mock(), Mock()).run(invocation))[1][0]

    def test_data_without_an_upgrade_is_not_dropped(self) -> None:
        with self.assertLogs("troupe"):
            result = self.result({"notes": ["a"]}, "call", "look", {"code": "1"})
        self.assertRegex(result[1], "notes: is now a collection.*`version`")
        self.assertEqual(1, self.result({"notes": []}, "call", "look", {"code": "1"})[1])

    def test_the_pre_deploy_check(self) -> None:
        for item, name, value, version, expected in (
            ("entry", "notes", 5, 0, "^$"),
            ("entry", "notes", 5, 1, "entry_invalid notes"),
            ("entry", "gone", 5, 1, "collection_gone gone"),
            ("state", "", {"notes": ["a"]}, 0, "^$"),
            ("state", "", {"notes": ["a"]}, 1, "state_invalid notes .*now a collection"),
            ("state", "", {"notes": [], "texts": ["a"], "days": []}, 0, "^$"),
            ("state", "", {"notes": ["a"], "texts": ["A"]}, 0, "state_invalid texts .*old name"),
            ("state", "", {"notes": [1.5]}, 0, "state_invalid notes .*entry 1: 1.5 is not a str"),
            ("state", "", {"notes": ["x" * 10**6] * 9}, 0, "state_invalid notes .*8 MiB"),
            ("state", "", {"days": {"k" * 513: []}}, 0, "state_invalid days .*512"),
        ):
            request = {"item": item, "name": name, "json": json.dumps(value), "version": version}
            findings = self.result(None, "check", "$check", request)[1]
            self.assertRegex("".join(map(" ".join, findings)), expected)

    def test_upgrade_entry_can_be_a_static_method(self) -> None:
        members = {"upgrade_entry": staticmethod(lambda name, value, version: value + 1)}
        decode = kind_of(kind({"a": Log[int]}, members, version=1)).collections["a"].decode
        self.assertEqual([6, 5], [decode(1, 5, version) for version in (0, 1)])

    def test_an_upgrade_entry_of_another_form_is_refused(self) -> None:
        for hints in {"a": Log[int]}, {}:
            for member in (
                7,
                staticmethod(lambda value: value),
                lambda self, name, value, version: 1,
            ):
                cls = kind(hints, {"upgrade_entry": member})
                self.assertRaisesRegex(Mistake, "@classmethod def upgrade_entry", kind_of, cls)

    def test_invalid_declarations(self) -> None:
        for cls, text in (
            (kind({"a": list[Log[int]]}), "whole type of an entity's field"),
            (kind({"a": Log[int]}, {"a": [1]}), "remove its default"),
            (kind({f"a{i}": Table for i in range(17)}), "16 collections"),
        ):
            self.assertRaisesRegex(Mistake, text, kind_of, cls)
        self.assertRaisesRegex(TypeError, "as a field", Log[int])

    def test_a_standalone_instance(self) -> None:
        cls: Any = Chat
        chat = cls(lines=[Line("ann", "a")])
        self.assertEqual(2, chat.say("b"))
        self.assertEqual([(1, Line("ann", "a"))], asyncio.run(chat.page(before=2)))
