"""The worker's side of docs/reference/worker-protocol.md#indexes."""

import asyncio
import json
import logging
import unittest
from collections.abc import Callable
from datetime import UTC, date, datetime
from decimal import Decimal
from enum import Enum
from http import HTTPStatus
from typing import Any, Literal
from unittest.mock import Mock
from uuid import UUID

from troupe import Entity, Index, Log, Policy, RolesOf, durable, read
from troupe.entity import kind_of
from troupe.faults import Mistake
from troupe.frames import invocations_of
from troupe.invocations import Invocations
from troupe.kinds import Kind
from troupe.policy.rules import parent_warnings


class Gig(Entity, indexes={"list": Index(by="g", order="o", where="open", fields=["v"])}):
    g: Any = "x"
    o: Any
    v: Any
    open: bool = True
    history: Log[int]

    @durable(repeatable=True)
    def change(self, to: dict[str, Any]) -> None:
        vars(self).update(to)

    @read
    def look(self, tell: bool = False) -> None:
        if tell:
            self.publish(1)

    @property
    async def slow(self) -> None: ...


def declared(members: dict[str, Any] | None = None, **options: Any) -> Kind:
    return kind_of(type("Sub", (Gig,), members or {}, **options))


def computing(getter: Callable[[Gig], object], **options: Any) -> Kind:
    return declared({"p": property(getter)}, indexes={"a": Index(**options)})


def hook(type: str) -> list[Any]:
    return [type, "", None, 0, 1, {}]


def change(joins: bool = False, **to: Any) -> list[Any]:
    return ["call", "change", {"to": to}, 0, 1, {"joins": True} if joins else {}]


def invoke(kind: Kind, state: Any, *calls: list[Any]) -> Any:
    room = {"state": 1 << 20, "letter_bytes": 1 << 20}
    [invocation] = invocations_of([[1, "k", "7", state, 0, False, list(calls), {}, room]])
    return json.loads(Invocations({"k": kind}, Mock(), Mock(), Mock()).run(invocation))[1]


def rows(kind: Kind, state: Any, *calls: list[Any]) -> list[Any]:
    return [result[4] if result[4:] else None for result in invoke(kind, state, *calls)]


def only(group: str) -> list[Any]:
    return [[[group], [None], {"v": None}]]


class Declarations(unittest.TestCase):
    def test_hello_has_the_indexes_and_their_rules(self) -> None:
        kind = declared(
            renamed={"g": "old"},
            indexes={"list": None, "by_org": Index(by="g", order=["o", "id"], fields=["open"])},
            access=Policy(queries={"by_org": RolesOf("org", ["owner", "staff"])}),
        )
        expected = {
            "name": "by_org",
            "by": "old",
            "order": "o id",
            "order_types": "any string",
            "fields": "open",
            "version": 0,
            "value": {
                "type": "object",
                "properties": {"open": {"type": "boolean"}},
                "required": ["open"],
            },
            "roles": "owner staff",
            "roles_of": "org",
        }
        self.assertEqual([expected], kind.describe()["indexes"])
        self.assertIn("from org, which is not among", str(parent_warnings({"sub": kind})[0]))
        self.assertNotIn("indexes", declared(indexes={"list": None}).describe())

    def test_the_types_of_keys(self) -> None:
        def described(hint: object, **options: Any) -> Any:
            members = {"__annotations__": {"k": hint}}
            return declared(members, indexes={"a": Index(**options)}).describe()["indexes"][1]

        words = {datetime | None: "date", bool: "boolean", float: "number", int | str | None: "any"}
        for hint, word in words.items():
            self.assertEqual(word, described(hint, order="k")["order_types"])
        self.assertEqual("k", described(set[UUID] | None, by="k")["by"])
        for hint in Decimal | None, list[int]:
            self.assertRaisesRegex(Mistake, "cannot be sorted", described, hint, order="k")
        for hint in date | None, list[list[str]]:
            self.assertRaisesRegex(Mistake, "cannot be a group", described, hint, by="k")

    def test_a_hint_limits_the_groups(self) -> None:
        class Status(Enum):
            OPEN = "open"
            DONE = 2

        cases: list[tuple[object, dict[str, object]]] = [
            (bool | None, {"by_values": ["true", "false"]}),
            (Status | None, {"by_values": ["open", "2"]}),
            (list[Literal["a", "b"]], {"by_values": ["a", "b"]}),
            (int, {"by_type": "integer"}),
            (set[UUID], {"by_type": "uuid"}),
            (int | str | None, {}),
            (list[Any], {}),
        ]
        for hint, expected in cases:
            kind = declared({"__annotations__": {"k": hint}}, indexes={"a": Index(by="k")})
            about = kind.describe()["indexes"][1]
            self.assertEqual(expected, {k: v for k, v in about.items() if k.startswith("by_")})

    def test_a_return_annotation_gives_the_order_type(self) -> None:
        def due(_: object) -> datetime | None:
            return None

        kind = declared({"due": property(due)}, indexes={"a": Index(order="due")})
        self.assertEqual("date", kind.describe()["indexes"][1]["order_types"])

    def test_invalid_declarations_stop_the_worker(self) -> None:
        cases: dict[str, object] = {
            "invalid index a: `by` names cty, which is neither": {"a": Index(by="cty")},
            "names now, which is neither": {"a": Index(order="now")},
            "is a method": {"a": Index(where="look")},
            "must be synchronous": {"a": Index(where="slow")},
            "is a table or log": {"a": Index(fields=["history"])},
            "3 values at most": {"a": Index(order=["g", "o", "v", "id"])},
            "`version` must be": {"a": Index(version=-1)},
            "its name must": {"byCity": Index()},
            "expected Index": {"a": {"by": "g"}},
            "invalid `indexes`": [Index()],
            "9 indexes": {f"a{i}": Index() for i in range(8)},
        }
        for message, indexes in cases.items():
            self.assertRaisesRegex(Mistake, message, declared, indexes=indexes)
        for member in Index(), {"a": Index()}:
            self.assertRaisesRegex(Mistake, "no effect", declared, {"indexes": member})
        for message, queries in (
            ("not an index", {"lst": "@user"}),
            ("needs the kind", {"list": "owner"}),
            ("has no `by`", {"all": "@self"}),
        ):
            with self.assertRaisesRegex(Mistake, message):
                declared(indexes={"all": Index()}, access=Policy(queries=queries))


class Rows(unittest.TestCase):
    def setUp(self) -> None:
        logging.disable()
        self.addCleanup(logging.disable, logging.NOTSET)

    def converted(self, value: object, **options: Any) -> Any:
        return rows(computing(lambda _: value, **options), {}, hook("index"))[0][1]

    def test_groups(self) -> None:
        given = ["a", "a", "", None, 0, "0", False, HTTPStatus.OK, UUID(int=0)]
        expected = ["0", str(UUID(int=0)), "200", "a", "false"]
        self.assertEqual([expected, [], {}], self.converted(given, by="p"))
        for empty in None, "", ():
            self.assertIsNone(self.converted(empty, by="p"))
        self.assertIsNone(self.converted(False, where="p"))
        for wrong in 1.5, float("nan"), Decimal(1), date(2030, 1, 1):
            self.assertIn("a group must be", self.converted(wrong, by="p"))

    def test_order_values(self) -> None:
        day = datetime(1970, 1, 2, tzinfo=UTC)
        for at in day, day.replace(tzinfo=None), day.date():
            item = self.converted(at, order="p", fields=["p"])
            self.assertEqual([[""], [86_400_000], {"p": at.isoformat()}], item)
        exact = day.replace(microsecond=1)
        for given, sent in (exact, {"$date": exact.isoformat()}), (2**53 + 1, 2**53 + 1):
            self.assertEqual([sent], self.converted(given, order="p")[1])
        for wrong in Decimal(1), [1]:
            self.assertIn("an order value must be", self.converted(wrong, order="p"))

    def test_derived_values_are_repaired(self) -> None:
        for given, repaired in ("a\ud83c", "a\ufffd"), (float("nan"), None):
            item = self.converted(given, order="p", fields=["p"])
            self.assertEqual([[""], [repaired], {"p": repaired}], item)

    def test_rows_accompany_every_state(self) -> None:
        kind = declared(
            {
                "upgrade": classmethod(lambda cls, state, version: {"g": "upgraded"}),
                "on_start": lambda self: setattr(self, "g", "started"),
                "on_taken": lambda self: setattr(self, "g", "taken"),
            }
        )
        self.assertEqual(
            list(map(only, ["upgraded"] * 3 + ["started", "taken"])),
            rows(kind, {}, *map(hook, ["upgrade", "index", "judge", "start", "taken"])),
        )
        self.assertEqual(
            [["read", None, None, [], only("a")]], invoke(kind, {"g": "a"}, hook("index"))
        )
        batch = change(), change(joins=True, g="b")
        runs = (invoke(kind, {}, *batch) for _ in range(1000))  # only quick calls are batched
        self.assertEqual(only("b"), next(b[4] for a, b in runs if a == ["batched", None, []]))

    def test_a_check_has_the_rows_of_a_state_that_loads(self) -> None:
        upgrade: Any = classmethod(lambda cls, state, version: state | {"g": "new"})
        requests = ({"item": "state", "json": state} for state in ("{}", '{"open":7}'))
        calls = (["check", "$check", request, 0, 1, {}] for request in requests)
        valid, invalid = rows(declared({"upgrade": upgrade}, version=1), None, *calls)
        self.assertEqual((only("new"), None), (json.loads(valid), invalid))

    def test_rows_accompany_results_that_could_create_the_entity(self) -> None:
        looks = (["call", "look", {"tell": tell}, 0, 1, {}] for tell in (False, True))
        calls = [hook("start"), *looks]
        self.assertEqual([only("x"), None, only("x")], rows(declared(), None, *calls))
        self.assertEqual([None] * 3, rows(declared(), {}, *calls))

    def test_a_faulty_property_fails_only_its_index(self) -> None:
        cases: list[tuple[Callable[[Gig], object], str]] = [
            (lambda _: 1 / 0, "ZeroDivisionError"),
            (lambda _: asyncio.sleep(0), "must be synchronous"),
            (lambda gig: gig.now, "can only read"),
            (lambda gig: gig.publish(1), "can only read"),
            (lambda gig: gig.history.clear(), "can only read"),
        ]
        for getter, message in cases:
            kind = computing(getter, where="p")
            for first, why in rows(kind, {}, hook("upgrade"), hook("index"), change()):
                self.assertEqual(only("x"), [first])
                self.assertIn(message, why)

    def test_a_property_cannot_change_the_state(self) -> None:
        kind = computing(lambda gig: gig.v.pop(), order=["p", "id"])
        self.assertIn("cannot change the fields", rows(kind, {"v": [1]}, change())[0][1])
