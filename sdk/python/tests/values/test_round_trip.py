"""Generated types and values: each reads back the same, or is refused with the field's name."""

import dataclasses
import enum
import os
import unittest
from collections import Counter, namedtuple
from contextlib import suppress
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from typing import Any, Literal, NamedTuple, TypedDict, Union
from uuid import UUID
from zoneinfo import ZoneInfo

import packages  # noqa: F401
import pydantic
from hypothesis import HealthCheck, given, seed, settings
from hypothesis import strategies as st

from troupe import Entity, durable
from troupe.entity import kind_of
from troupe.values import conversions
from troupe.values.jsontext import read

SEED = int(os.environ.get("TEST_SEED", "1"))
SETTINGS = settings(
    max_examples=int(os.environ.get("TEST_EXAMPLES", "120")),
    database=None,
    deadline=None,
    suppress_health_check=list(HealthCheck),
)


class Colour(enum.Enum):
    RED = "red"
    BLUE = "a"


class Level(enum.IntEnum):
    LOW = 0
    HIGH = 1


TEXTS = st.text(max_size=5) | st.sampled_from(["a", "red", "1", "2030-12-24", "PT0S", "YQ=="])
ZONES = st.sampled_from([None, UTC, timezone(timedelta(hours=-3.5)), ZoneInfo("Europe/Berlin")])
CHANGES_OF_CLOCKS = [datetime(2030, 10, 27, 2, 30, fold=1), datetime(2030, 3, 31, 2, 30)]
KEYS = [
    (int, st.integers()),
    (str, TEXTS),
    (UUID, st.uuids()),
    (date, st.dates()),
    (bytes, st.binary(max_size=4)),
    (timedelta, st.timedeltas()),
    (Decimal, st.decimals(allow_nan=False, allow_infinity=False)),
    (Colour, st.sampled_from(Colour)),
    (Level, st.sampled_from(Level)),
    (Literal["a", "b"], st.sampled_from(["a", "b"])),
]
SCALARS = [
    *KEYS,
    (bool, st.booleans()),
    (type(None), st.none()),
    (float, st.floats(allow_nan=False, allow_infinity=False)),
    (time, st.times(timezones=st.sampled_from([None, UTC]))),
    (
        datetime,
        st.builds(
            lambda moment, zone: moment.replace(tzinfo=zone),
            st.datetimes(datetime(2, 1, 1), datetime(9998, 1, 1))
            | st.sampled_from(CHANGES_OF_CLOCKS),
            ZONES,
        ),
    ),
]
# Each of the following takes pairs of a type and a strategy for its values, and returns such a pair.


def list_of(item):
    return list[item[0]], st.lists(item[1], max_size=3)


def tuple_of(items):
    return tuple[tuple(t for t, _ in items)], st.tuples(*(values for _, values in items))


def set_of(item):
    return frozenset[item[0]], st.frozensets(item[1], max_size=3)


def dict_of(key, item):
    return dict[key[0], item[0]], st.dictionaries(key[1], item[1], max_size=3)


def optional(item):
    return Union[item[0], None], st.none() | item[1]  # noqa: UP007


def union_of(items):
    return Union[tuple(t for t, _ in items)], st.one_of(*(v for _, v in items))  # noqa: UP007


def untyped(item):
    return Any, item[1] | st.sampled_from([Counter("a"), namedtuple("P", "x")(1), float("nan")])


def record_of(style, items):
    types = {name: t for name, (t, _) in zip("xyz", items, strict=False)}
    values = {name: v for name, (_, v) in zip("xyz", items, strict=False)}
    if style == "TypedDict":
        in_order = st.fixed_dictionaries(values).map(lambda given: dict(sorted(given.items())))
        return TypedDict("Record", types), in_order
    if style == "NamedTuple":
        cls = NamedTuple("Record", list(types.items()))
    else:
        cls = dataclasses.make_dataclass("Record", types.items(), **style)
    return cls, st.fixed_dictionaries(values).map(lambda given: cls(**given))


def model_of(item):
    cls = pydantic.create_model("Model", x=(item[0], ...))
    return cls, item[1].map(lambda x: cls.model_construct(x=x))


def types(*, risky):
    """Return a strategy for pairs. Without ``risky``, all values have to survive."""
    keys, scalars = st.sampled_from(KEYS), st.sampled_from(SCALARS)
    styles = st.sampled_from([{}, {"frozen": True}, {"slots": True}, "TypedDict", "NamedTuple"])

    def extend(inner):
        some = st.lists(inner, min_size=1, max_size=3)
        ways = [
            inner.map(list_of),
            inner.map(optional),
            some.map(tuple_of),
            st.builds(dict_of, keys, inner),
            st.builds(record_of, styles, some),
        ]
        unions = st.lists(inner, min_size=2, max_size=3).map(union_of)
        return st.one_of(*ways, *([unions, unions, inner.map(untyped)] if risky else []))

    leaves = scalars | keys.map(set_of)
    return st.recursive(leaves | scalars.map(model_of) if risky else leaves, extend, max_leaves=6)


def picture(value):
    """Return all that a program can tell of a value. Independent of the package's comparison."""
    if dataclasses.is_dataclass(value):
        parts = [picture(getattr(value, field.name)) for field in dataclasses.fields(value)]
    elif isinstance(value, pydantic.BaseModel):
        parts = picture(value.x)
    elif isinstance(value, dict):
        parts = [(picture(key), picture(item)) for key, item in value.items()]
    elif isinstance(value, (list, tuple)):
        parts = [picture(item) for item in value]
    elif isinstance(value, frozenset):
        parts = value, {type(item) for item in value}
    elif isinstance(value, (datetime, time)):
        parts = value.isoformat(), getattr(value.tzinfo, "key", None)
    else:
        parts = repr(value) if isinstance(value, float) else value
    return type(value), parts


def kind_with(hint):
    def put(self, item): ...

    put.__annotations__ = {"item": hint}
    body = {"__annotations__": {"items": list[hint]}, "put": durable(put)}
    return kind_of(type("Box", (Entity,), body))


class RoundTrip(unittest.TestCase):
    def check(self, data, *, risky):
        hint, values = data.draw(types(risky=risky))
        value, kind = data.draw(values), kind_with(hint)
        entity, put = kind.cls(items=[value]), kind.methods["put"]
        try:
            state = kind.fields.write(entity, None, {})
        except TypeError as error:
            self.assertTrue(risky, error)
            self.assertIn("Box.items", str(error))
            with suppress(TypeError, ValueError):  # the compiled writer refuses in either way
                self.assertIsNone(kind.fields.text(entity.__dict__))
            self.check_refused_or_converted(put, value)
            return
        self.assertEqual(picture([value]), picture(kind.fields.load(read(state))[0].items))
        kind.fields.verify(entity, state)
        if '{"$py.' in state:  # only stored values have tags
            self.assertRaises(TypeError, kind.fields.text, entity.__dict__)
            self.check_refused_or_converted(put, value)
            return
        self.assertIn(kind.fields.text(entity.__dict__), (state, None))
        request = put.request.read(read(put.bind((value,), {})))
        self.assertEqual(picture(value), picture(request["item"]))

    def check_refused_or_converted(self, put, value):
        """An argument that would not survive leaves only if it is under Any, and with a warning."""
        conversions._warned.clear()
        try:
            with self.assertLogs("troupe") as logs:
                put.bind((value,), {})
        except (TypeError, ValueError) as error:
            self.assertIn("item", str(error))
        else:
            self.assertRegex(logs.output[0], "Box.put: item: .* use a type without Any")

    @seed(SEED)
    @SETTINGS
    @given(st.data())
    def test_values_of_unambiguous_types_survive(self, data):
        self.check(data, risky=False)

    @seed(SEED)
    @SETTINGS
    @given(st.data())
    def test_other_values_survive_or_are_refused(self, data):
        self.check(data, risky=True)
