"""Values as their type hints say: in memory, in JSON, and in schemas."""

import enum
import unittest
from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from typing import Annotated, Any, Literal, NamedTuple, NewType, TypedDict
from uuid import UUID
from zoneinfo import ZoneInfo

from troupe.values.hints import hint_of
from troupe.values.jsontext import read, write
from troupe.values.records import Misfit, Unsuitable


class Colour(enum.Enum):
    RED = "red"
    BLUE = "blue"


class Rights(enum.Flag):
    READ = 1


class Pair(NamedTuple):
    x: int


class Size(str, enum.Enum):
    S = "s"


@dataclass
class Point:
    x: int
    y: int = 0


@dataclass(frozen=True)
class Node:
    name: str
    below: "list[Node]" = field(default_factory=list)


@dataclass
class Circle:
    kind: Literal["circle"]
    r: float


@dataclass
class Square:
    kind: Literal["square"]
    r: float


class Seat(TypedDict, total=False):
    row: int


Number = NewType("Number", int)
NOON = datetime(2030, 12, 24, 12, 0, 0, 250_000, tzinfo=UTC)
BERLIN = ZoneInfo("Europe/Berlin")
ID = "7f3b2f6e-58a1-4c1e-9f0a-0d6b1f1f2c11"

# A hint, a value in memory, and the same value in JSON.
SAME: list[tuple[Any, Any, Any]] = [
    (int, 5, 5),
    (float, 5.5, 5.5),
    (float, 5, 5),
    (str, "a\u2028ü\x00", "a\u2028ü\x00"),
    (bool, True, True),
    (type(None), None, None),
    (Any, {"a": [1, None]}, {"a": [1, None]}),
    (list, [1, "a"], [1, "a"]),
    (list[int], [1, 2], [1, 2]),
    (list[Point], [Point(1, 2)], [{"x": 1, "y": 2}]),
    (dict, {"a": 1}, {"a": 1}),
    (dict[str, int], {"a": 1}, {"a": 1}),
    (dict[int, list[str]], {-7: ["a"]}, {"-7": ["a"]}),
    (dict[Literal["a", "b"], int], {"b": 1}, {"b": 1}),
    (dict[Size, int], {Size.S: 1}, {"s": 1}),
    (tuple[int, str], (1, "a"), [1, "a"]),
    (tuple[int, ...], (1, 2, 3), [1, 2, 3]),
    (set[int], {3, 1}, [1, 3]),
    (frozenset[str], frozenset("ba"), ["a", "b"]),
    (int | str | None, "a", "a"),
    (Point | None, Point(1), {"x": 1, "y": 0}),
    (Circle | Square, Square("square", 2), {"kind": "square", "r": 2}),
    (Literal["a", 5], 5, 5),
    (Colour, Colour.BLUE, "blue"),
    (Size, Size.S, "s"),
    (datetime, NOON, "2030-12-24T12:00:00.250000+00:00"),
    (date, date(2030, 12, 24), "2030-12-24"),
    (Node, Node("a", [Node("b")]), {"name": "a", "below": [{"name": "b", "below": []}]}),
    (Seat, {"row": 5}, {"row": 5}),
    (Seat, {}, {}),
    (Number, 5, 5),
    (Annotated[int, []], 5, 5),
    (int | float, 5.0, 5.0),
    (Decimal | int, 5, 5),
    (Decimal, Decimal("12.50"), "12.50"),
    (Decimal, Decimal("1E-8"), "0.00000001"),
    (Decimal, Decimal("1E+40"), "1E+40"),
    (UUID, UUID(ID), ID),
    (dict[UUID, Decimal], {UUID(ID): Decimal(1)}, {ID: "1"}),
    (dict[Colour, int], {Colour.RED: 1}, {"red": 1}),
    (bytes, b"\xff\x00", "/wA="),
    (timedelta, timedelta(0), "PT0S"),
    (timedelta, timedelta(days=1), "P1D"),
    (timedelta, timedelta(days=1, hours=2, minutes=30, seconds=10.5), "P1DT2H30M10.5S"),
    (timedelta, timedelta(seconds=-10), "-PT10S"),
    (time, time(18, 0, tzinfo=UTC), "18:00:00+00:00"),
    (Pair, Pair(1), [1]),
    (
        datetime,
        datetime(2030, 10, 27, 2, 30, tzinfo=BERLIN, fold=1),
        "2030-10-27T02:30:00+01:00[Europe/Berlin]",
    ),
]

# A hint, another spelling that callers may use, and the value.
SPELLINGS: list[tuple[Any, Any, Any]] = [
    (Decimal, 19.99, Decimal("19.99")),
    (Decimal, 10**30, Decimal(10**30)),
    (UUID, ID.upper().replace("-", ""), UUID(ID)),
    (bytes, "_wA", b"\xff\x00"),
    (bytes, "/w\r\nA=\n", b"\xff\x00"),
    (timedelta, "p1w1dt-2h0,5s", timedelta(days=8, hours=-2, seconds=0.5)),
    (time, "18:00Z", time(18, tzinfo=UTC)),
    (datetime, "2030-07-01T10:00:00Z[Europe/Berlin]", datetime(2030, 7, 1, 12, tzinfo=BERLIN)),
    (Pair, {"x": 1}, Pair(1)),
]

# A hint, JSON that is not of it, and why.
WRONG: list[tuple[Any, Any, str]] = [
    (int, True, "true is not an integer"),
    (int, 5.5, "5.5 is not an integer"),
    (int, "5", '"5" is not an integer'),
    (str, None, "null is not a string"),
    (bool, 1, "1 is not true or false"),
    (list[int], {"a": 1}, '{"a": 1} is not a list'),
    (list[int], [1, "a"], '[1]: "a" is not an integer'),
    (list[Point], [{"x": 1}, {}], "[1].x: is missing; expected an integer"),
    (dict[str, list[int]], {"a": [None]}, '["a"][0]: null is not an integer'),
    (dict[int, str], {"07a": ""}, '"07a" is not an integer'),
    (tuple[int, str], [1], "[1] is not a list of 2"),
    (int | None, "a", '"a" is not an integer or null'),
    (Point | None, {"x": "a"}, 'x: "a" is not an integer'),
    (Circle | Square, {"kind": "oval", "r": 1}, "is not an object (Circle) or an object (Square)"),
    (Literal["a", "b"], "c", '"c" is not one of "a", "b"'),
    (Colour, "green", '"green" is not one of "red", "blue"'),
    (datetime, "soon", '"soon" is not a time such as 2030-12-24T18:00:00Z'),
    (Seat, {"rwo": 1}, 'there is no field "rwo"; did you mean row?'),
    (Point, 5, "5 is not an object"),
    (str | int, ["a" * 100], "…"),
    (int, 1e300, "is not an integer"),
    (dict[int, str], {"7": "a", "07": "b"}, "two spellings of the same key"),
    (dict[int, str], {"7" * 5000: ""}, "is not an integer"),
    (set[Any], [[1]], "an item that cannot be in a set"),
    (Decimal, "1,50", 'is not a decimal number such as "12.50"'),
    (Decimal, "NaN", "is not a decimal number"),
    (Decimal, "1e1000000", "is not a decimal number"),
    (Decimal, 0.1 + 0.2, "put it in quotes"),
    (bytes, "no base64!", "is not a base64 string"),
    (bytes, "YQ==YQ==", "is not a base64 string"),
    (timedelta, "P1M", "without months and years"),
    (timedelta, "PT", "is not a duration"),
    (timedelta, "P9999999999D", "is not a duration"),
    (timedelta, 90, "is not a duration"),
    (datetime, "2030-07-01T10:00:00Z[Mars/Olympus]", "is not a time"),
    (datetime, "2030-07-01T10:00:00Z[../../etc/passwd]", "is not a time"),
    (Pair, [1, 2], "is not a list of x (Pair)"),
    (Pair, [], "x: is missing"),
]


class Hints(unittest.TestCase):
    def test_values_become_json_and_come_back(self) -> None:
        for hint, value, json in SAME:
            for open in (True, False):
                with self.subTest(hint=hint, value=value):
                    about = hint_of(hint, open=open)
                    self.assertTrue(about.fits(value))
                    self.assertEqual(json, read(write(value)))
                    again = about.read(json)
                    self.assertEqual(value, again)
                    self.assertIs(type(value), type(again))

    def test_other_spellings(self) -> None:
        for hint, json, value in SPELLINGS:
            with self.subTest(hint=hint, json=json):
                self.assertEqual(repr(value), repr(hint_of(hint, open=False).read(json)))

    def test_json_that_does_not_fit(self) -> None:
        for hint, json, why in WRONG:
            with self.subTest(hint=hint, json=json):
                with self.assertRaises(Misfit) as caught:
                    hint_of(hint, open=False).read(json)
                self.assertIn(why, str(caught.exception))

    def test_values_that_do_not_fit(self) -> None:
        for hint, value in (
            (list[str], ["a", 5]),
            (dict[int, str], {"7": "a"}),
            (Point, Point("a")),  # type: ignore[arg-type]  # pyright: ignore
            (Colour, "red"),
            (set[int], [1]),
            (tuple[int, ...], [1]),
            (datetime, date(2030, 12, 24)),
        ):
            with self.subTest(hint=hint):
                self.assertFalse(hint_of(hint, open=True).fits(value))

    def test_numbers_without_a_fraction_are_integers(self) -> None:
        self.assertIs(int, type(hint_of(int, open=False).read(5.0)))
        self.assertIs(int, type(hint_of(list[int], open=False).read([5.0])[0]))

    def test_times_end_with_z(self) -> None:
        self.assertEqual(NOON, hint_of(datetime, open=False).read("2030-12-24T12:00:00.250Z"))
        self.assertEqual(NOON, hint_of(datetime, open=False).read("2030-12-24 12:00:00.250z"))

    def test_unknown_members_are_kept_in_what_the_program_wrote(self) -> None:
        json = {"x": 1, "y": 2, "z": 3}
        self.assertEqual(json, read(write(hint_of(Point, open=True).read(json))))
        with self.assertRaises(Misfit):
            hint_of(Point, open=False).read(json)

    def test_a_union_takes_the_class_with_all_members(self) -> None:
        @dataclass
        class Line:
            x: int
            z: int = 0

        line = hint_of(Point | Line, open=True).read({"x": 1, "z": 2})
        self.assertEqual(Line(1, 2), line)

    def test_schemas(self) -> None:
        for hint, schema in (
            (int | None, {"anyOf": [{"type": "integer"}, {"type": "null"}]}),
            (set[str], {"type": "array", "items": {"type": "string"}, "uniqueItems": True}),
            (Colour, {"enum": ["red", "blue"]}),
            (
                Point,
                {
                    "type": "object",
                    "properties": {"x": {"type": "integer"}, "y": {"type": "integer"}},
                    "required": ["x"],
                    "additionalProperties": False,
                },
            ),
        ):
            with self.subTest(hint=hint):
                self.assertEqual(schema, hint_of(hint, open=False).schema)

    def test_what_cannot_be_json(self) -> None:
        for hint, why in (
            (bytearray, "bytearray; use bytes"),
            (list[complex], "complex; use a dataclass"),
            (Callable[[], None], "Callable"),
            (dict[float, int], "keys that are a number; they can be str, int, or an Enum"),
            (Sequence[int], "Sequence; use a list"),
            (defaultdict[str, int], "defaultdict; use a dict"),
            (Rights, "Rights, whose members can be combined"),
            (Literal[b"a"], "a Literal or Enum with values other than"),
        ):
            with self.subTest(hint=hint):
                with self.assertRaises(Unsuitable) as caught:
                    hint_of(hint, open=False)
                self.assertIn(why, str(caught.exception))


if __name__ == "__main__":
    unittest.main()
