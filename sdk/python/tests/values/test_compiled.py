"""Code that is made for a class does the same as the general way, whatever the values."""

import dataclasses
import json
import math
import random
import unittest
from dataclasses import dataclass, field
from enum import Enum
from typing import Any, Literal, TypedDict

from troupe import Entity, durable
from troupe.entity import kind_of
from troupe.values.jsontext import write
from troupe.values.records import Misfit


class Colour(str, Enum):
    RED = "red"


@dataclass
class Line:
    number: int
    text: str = ""
    tags: list[str] = field(default_factory=list)


class Alike(Line):
    pass


@dataclass(frozen=True)
class Frozen:
    n: int


@dataclass
class Checked:
    n: int

    def __post_init__(self) -> None:
        if self.n < 0:
            raise ValueError("below 0")


@dataclass
class Slots:
    __slots__ = ("n",)
    n: int


class Place(TypedDict, total=False):
    row: int


class Thing(Entity):
    n: int
    x: float
    text: str
    flag: bool
    anything: Any
    maybe: str | None
    lines: list[Line]
    by_number: dict[int, Line]
    by_name: dict[str, Frozen]
    plain: dict[str, list[int]]
    slots: Slots = Slots(1)
    checked: Checked = Checked(1)
    place: Place = {}  # noqa: RUF012
    colour: Colour = Colour.RED
    way: Literal["in", "out"] = "in"
    größe: tuple[int, str] = (1, "")

    @durable
    def do(self, n: int, x: float = 0.5, *, lines: list[Line] | None = None) -> Any: ...


class Plain(Entity):
    n: int = 0
    x: float = 0
    text: str = ""
    flag: bool = False

    @durable
    def do(self, n: int, x: float = 0.5, *, text: str = "") -> str:
        return f"{n} {x} {text}"


TEXTS = ("", "a", 'quoted "', "back\\slash", "ä€😀", "\x00\x1f\u2028", "{}'{0}", "\ud83c")
NUMBERS = (0, -1, 2**70, True, None, "1", 1.0, 1e300, -0.0, math.nan, math.inf)


def some_line(dice: random.Random) -> Any:
    line: Any = Line(dice.choice(NUMBERS[:3]), dice.choice(TEXTS), ["x"] * dice.randrange(3))
    if dice.random() < 0.1:
        line.colour = "red"  # of a newer version of the class
    if dice.random() < 0.05:
        del line.text
    return None if dice.random() < 0.05 else line


def some_fields(dice: random.Random) -> dict[str, Any]:
    """Return the fields of a thing, most of which fit."""
    odd = dice.random() < 0.3
    fields: dict[str, Any] = {
        "n": dice.choice(NUMBERS if odd else NUMBERS[:3]),
        "x": dice.choice(NUMBERS if odd else (1, 0.1, -0.0)),
        "text": dice.choice(TEXTS if odd else TEXTS[:-1]),
        "flag": dice.random() < 0.5,
        "anything": dice.choice((None, [1, {"a": None}], "x", Line(1))),
        "maybe": dice.choice((None, "x")),
        "lines": [some_line(dice) for _ in range(dice.randrange(3))],
        "by_number": {n: Line(n) for n in range(dice.randrange(3))},
        "by_name": {name: Frozen(1) for name in TEXTS[: dice.randrange(7)]},
        "plain": {"a": [1, 2]},
        "slots": Slots(2),
        "checked": Checked(3),
        "place": dice.choice(({}, {"row": 1})),
        "colour": Colour.RED,
        "way": dice.choice(("in", "out", "up") if odd else ("in", "out")),
        "größe": (1, "ä"),
    }
    if dice.random() < 0.05:
        fields.pop(dice.choice(list(fields)))
    return fields


def written(kind: Any, fields: dict[str, Any]) -> Any:
    """Return a state as the general way writes it; None: it cannot."""
    entity = object.__new__(kind.cls)
    entity.__dict__ = fields
    try:
        return json.loads(kind.fields.write(entity, None, {}))
    except TypeError, ValueError, AttributeError:
        return None


class Compiled(unittest.TestCase):
    def test_states_are_written_and_read_as_by_the_general_way(self) -> None:
        dice = random.Random(1)
        counts = {True: 0, False: 0}
        for cls in (Thing, Plain):
            kind = kind_of(cls)
            for _ in range(3000):
                fields = some_fields(dice)
                fields = {name: fields[name] for name in kind.fields.members if name in fields}
                wanted = written(kind, fields)
                try:
                    result = kind.methods["do"].answer("done", fields)
                except TypeError, ValueError, AttributeError:
                    result = None
                if result is not None and "\ud83c" not in result:  # callers look at that
                    self.assertEqual(["durable", "done", wanted, []], json.loads(result))
                    again, _ = kind.fields.load(json.loads(result)[2])
                    self.assertEqual(json.dumps(wanted), write_back(again))
                counts[result is None] += 1
        self.assertGreater(counts[False], 3000)
        self.assertGreater(counts[True], 300)

    def test_a_state_is_taken_over_only_if_it_fits(self) -> None:
        dice = random.Random(2)
        kind = kind_of(Plain)
        for _ in range(1000):
            fields = {
                name: value for name, value in some_fields(dice).items() if name in vars(Plain())
            }
            entity = kind.take_over(fields)
            self.assertEqual(kind.fields.record.fits(fields), entity is not None)
            if entity is not None:
                self.assertIs(fields, entity.__dict__)
        self.assertIsNone(kind.take_over(None))

    def test_an_object_of_another_class_does_not_fit(self) -> None:
        lines = kind_of(Thing).fields.members["lines"]
        self.assertEqual('[{"number":1,"text":"","tags":[]}]', lines.text([Line(1)]))
        self.assertIsNone(lines.text([Alike(1)]))

    def test_calls(self) -> None:
        do = kind_of(Plain).methods["do"].call
        thing = Plain()
        self.assertEqual("1 2 a", do(thing, {"n": 1, "x": 2, "text": "a"}))
        self.assertEqual("1 0.5 ", do(thing, {"n": 1}))
        self.assertEqual("1 0.5 ", do(thing, {"n": 1.0}))
        requests: list[Any] = [None, {}, [], {"n": 1, "y": 1}, {"n": True}, {"n": 1, "text": None}]
        requests.append({"n": 1, "x": 2, "text": "a", "y": 1})
        for wrong in requests:
            with self.subTest(wrong), self.assertRaises(Misfit):
                do(thing, wrong)

    def test_dataclasses_that_do_more_than_take_their_fields(self) -> None:
        for cls, state in ((Checked, {"n": -1}), (Frozen, {"n": 1}), (Slots, {"n": 1})):
            with self.subTest(cls):
                hint = kind_of(Thing).fields.members
                name = {Checked: "checked", Slots: "slots"}.get(cls, "by_name")
                if cls is Checked:
                    with self.assertRaises(Misfit):
                        hint[name].read(state)
                elif cls is Slots:
                    self.assertEqual(1, hint[name].read(state).n)
                else:
                    made = hint[name].read({"a": state})["a"]
                    with self.assertRaises(dataclasses.FrozenInstanceError):
                        made.n = 2


def write_back(entity: Any) -> str:
    return json.dumps(json.loads(write(entity.__dict__)))
