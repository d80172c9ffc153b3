"""Tests what a state and its entries keep when code with other members loads them."""

import copy
import itertools
import random
import unittest
from dataclasses import dataclass, field
from datetime import date, datetime
from decimal import Decimal
from typing import Annotated, Any, Literal, TypedDict
from uuid import UUID, uuid4

import packages  # noqa: F401

# isort: split
import pydantic
from pydantic import BaseModel, ConfigDict, Field, RootModel
from pydantic.alias_generators import to_camel

from troupe import Entity, Index, Table, read
from troupe.entity import kind_of
from troupe.test import World
from troupe.values import jsontext, unknown
from troupe.values.hints import hint_of, public_hint_of
from troupe.values.saved import write_checked
from troupe.values.tags import restore


@dataclass
class Plain:
    a: int


@dataclass(slots=True, frozen=True)
class Slotted:
    a: int


@dataclass
class Shadowing:
    a: int

    @property
    def new(self) -> int:
        return 0


class Typed(TypedDict):
    a: int


class Model(BaseModel):
    a: int


class Closed(BaseModel, extra="forbid", frozen=True):
    a: int


class Allowing(BaseModel, extra="allow"):
    a: int


class Checked(BaseModel, validate_assignment=True):
    a: int


@pydantic.dataclasses.dataclass(config=ConfigDict(extra="forbid"))
class Validated:
    a: int


class Aliased(BaseModel, alias_generator=to_camel):
    first_item: Model


class Converting(BaseModel):
    a: int

    @pydantic.model_validator(mode="before")
    @classmethod
    def rename(cls, data: Any) -> Any:
        return data | {"a": data["old"]} if "old" in data else data


def of(generic: Any, *arguments: Any) -> Any:
    return generic[arguments]


def model_around(inner: Any) -> Any:
    return pydantic.create_model("Outer", item=(inner, ...))


def dataclass_around(inner: Any, decorate: Any = dataclass) -> Any:
    return decorate(type("Outer", (), {"__annotations__": {"item": inner}}))


def saved_again(annotation: Any, stored: Any) -> Any:
    hint = hint_of(annotation, open=True)
    value = hint.read(restore(jsontext.read(jsontext.write(stored))))
    return jsontext.read(write_checked("value", hint, value))


class UnknownMembers(unittest.TestCase):
    def test_every_class_keeps_them_in_every_container(self) -> None:
        classes = Plain, Slotted, Shadowing, Typed, Model, Closed, Allowing, Validated, Converting
        containers: list[Any] = [
            lambda t, v: (t, v),
            lambda t, v: (of(list, t), [v, v | {"a": 2}]),
            lambda t, v: (of(dict, int, t), {"7": v}),
            lambda t, v: (of(dict, str, t | None), {"x": v, "y": None}),
            lambda t, v: (of(tuple, int, t), [1, v]),
            lambda t, v: (t | str, v),
            lambda t, v: (of(list, t) | int, [v]),
            lambda t, v: (of(RootModel, of(list, t)), [v]),
        ]
        owners: list[Any] = [
            lambda t, v: (t, v),
            lambda t, v: (model_around(t), {"item": v, "more": 1}),
            lambda t, v: (dataclass_around(t) | int, {"item": v}),
            lambda t, v: (dataclass_around(t, pydantic.dataclasses.dataclass), {"item": v}),
        ]
        for cls, container, owner in itertools.product(classes, containers, owners):
            annotation, stored = owner(*container(cls, {"a": 1, "new": {"b": [2]}}))
            with self.subTest(cls=cls, stored=stored, annotation=annotation):
                self.assertEqual(stored, saved_again(annotation, stored))

    def test_sets_aliases_and_tagged_values(self) -> None:
        items = [{"a": n, "new": -n} for n in range(9)]
        for cls in (Closed, Slotted):
            saved = saved_again(model_around(of(set, cls)), {"item": items})
            self.assertCountEqual(items, saved["item"])
        aliased = {"firstItem": {"a": 1, "new": 2}, "lastItem": 3}
        self.assertEqual(aliased, saved_again(Aliased, aliased))
        tagged = {"a": 1, "new": {"$py.decimal": "1.50"}}
        self.assertEqual(tagged, saved_again(Slotted, tagged))

    def test_a_member_that_a_validator_converts_is_not_kept(self) -> None:
        self.assertEqual({"a": 1, "new": 2}, saved_again(Converting, {"old": 1, "new": 2}))

    def test_they_survive_changes_and_copies_and_stay_out_of_replies(self) -> None:
        value = hint_of(Checked, open=True).read({"a": 1, "new": 2})
        value.a = 3
        self.assertEqual(Checked(a=3), value)
        for each in value, copy.deepcopy(value), value.model_copy(update={"a": 3}):
            self.assertEqual('{"a":3,"new":2}', jsontext.write(each))
        self.assertEqual('[{"a":3}]', public_hint_of(list[Checked]).text([value]))

    def test_objects_with_slots_are_released(self) -> None:
        hint = hint_of(Slotted, open=True)
        alive = hint.read({"a": 1, "new": 2})
        for _ in range(5000):
            hint.read({"a": 1, "new": 3})
        self.assertEqual({"new": 2}, unknown.kept(alive))
        self.assertLess(len(vars(unknown)["_slotted"]), 1000)


@dataclass
class Line:
    item: str
    code: UUID = field(default_factory=uuid4)


class Note(BaseModel):
    day: date = Field(default_factory=date.today)


class Book(BaseModel):
    notes: dict[str, Note]


@dataclass
class Coupon:
    code: str = ""
    percent: int = 0


@dataclass
class Basket:
    coupon: Coupon = field(default_factory=Coupon)
    code: UUID = field(default_factory=uuid4)


class Team(
    Entity,
    indexes={"by_code": Index(by="code")},
):
    code: str = field(default_factory=lambda: uuid4().hex)
    lines: list[Line]
    price: Decimal = Decimal(1)
    archive: Table[Line]

    @read
    def show(self) -> list[str]:
        return [self.code, *(str(line.code) for line in self.lines)]

    def view(self) -> str:
        return self.code


class VaryingDefaults(unittest.TestCase):
    def test_which_defaults_vary(self) -> None:
        @dataclass
        class Late:
            code: str = ""

            def __post_init__(self) -> None:
                self.code = self.code or uuid4().hex

        class Drawn(Entity):
            code: str = uuid4().hex

        def varies(annotation: Any, default: Any) -> bool:
            body = {"__annotations__": {"x": annotation}, "x": default}
            return kind_of(type("Sub", (Entity,), body)).fields.varies

        annotation: Any
        default: Any
        self.assertTrue(kind_of(Drawn).fields.varies)
        for annotation, default in (
            (datetime, field(default_factory=datetime.now)),
            (int, field(default_factory=lambda: date.today().year)),
            (bool, Field(default_factory=lambda: random.random() < 1e-9)),
            (int, field(default_factory=itertools.count().__next__)),
            (Book | None, None),
            (Annotated[list[Late], "text"], []),
        ):
            self.assertTrue(varies(annotation, default), annotation)
        for annotation, default in (
            (list[str], field(default_factory=lambda: ["a"])),
            (Plain, field(default_factory=lambda: Plain(1))),
            (Literal["a"], "a"),
            (Model | None, None),
        ):
            self.assertFalse(varies(annotation, default), annotation)

    def test_what_was_shown_survives_a_crash(self) -> None:
        stored: dict[str, Any]
        for stored in {"lines": []}, {"code": "c", "lines": [{"item": "tea"}]}:
            with World(Team) as world:
                team = world(Team, "a")
                world.put(team, stored | {"later": 1})
                shown = team.show()
                world.crash()
                self.assertEqual(shown[0], world.view(team))
                self.assertEqual(shown, team.show())
                self.assertEqual(1, len(world.query(Team, "by_code", eq=shown[0]).rows))

    def test_a_read_creates_no_entity(self) -> None:
        with World(Team) as world:
            world(Team, "a").show()
            self.assertFalse(world.exists(world(Team, "a")))

    def test_a_model_reports_its_nested_defaults(self) -> None:
        class Shelf(Entity):
            book: Book | None

        fill = kind_of(Shelf).fields.with_varying_defaults
        self.assertIn('"day":', fill('{"book":{"notes":{"a":{}}}}') or "")
        self.assertIsNone(fill('{"book":{"notes":{"a":{"day":"2020-01-01"}}}}'))

    def test_an_entry_that_lacks_one_is_not_shown(self) -> None:
        archive = kind_of(Team).collections["archive"]
        self.assertEqual("a", archive.decode("k", {"item": "a", "code": str(uuid4())}, 0).item)
        with self.assertRaisesRegex(TypeError, r"lacks Line\.code, whose default varies"):
            archive.decode("k", {"item": "a"}, 0)

    def test_the_layout_of_entries_requires_only_those_members(self) -> None:
        class Shop(Entity):
            baskets: Table[Basket]
            books: Table[Book]

        layout = kind_of(Shop).collections["baskets"].layout()
        self.assertEqual(["code"], layout["required"])
        self.assertNotIn("required", layout["properties"]["coupon"])
        notes = kind_of(Shop).collections["books"].layout()["properties"]["notes"]
        self.assertEqual(["day"], notes["additionalProperties"]["required"])
