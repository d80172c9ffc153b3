"""Values that JSON changes: which are stored with a tag, converted with a warning, or refused."""

import json
import logging
import unittest
from collections import Counter, OrderedDict, defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from datetime import date, datetime, timedelta, tzinfo
from decimal import Decimal
from enum import Enum, IntEnum
from logging.handlers import BufferingHandler
from typing import Any, NamedTuple
from unittest.mock import Mock
from uuid import UUID
from zoneinfo import ZoneInfo

import packages  # noqa: F401
import pydantic
from typing_extensions import TypedDict

from troupe import Entity, Outcome, Table, Task, Unavailable, durable, task
from troupe.client.transactions import Transaction
from troupe.entity import kind_of
from troupe.frames import invocations_of
from troupe.invocations import Invocations
from troupe.test import World
from troupe.values import conversions
from troupe.values.jsontext import read

EVE = datetime(2030, 12, 24, 18, tzinfo=ZoneInfo("Europe/Berlin"))
PLAIN, ZONED = "2030-12-24T18:00:00+01:00", "2030-12-24T18:00:00+01:00[Europe/Berlin]"


class Status(str, Enum):
    PAID = "paid"


class Colour(Enum):
    RED = "red"


class Level(IntEnum):
    LOW = 1


class Point(NamedTuple):
    x: int


class Rows(list[int]):
    total: int


class Summer(tzinfo):
    def utcoffset(self, moment: datetime | None) -> timedelta | None:
        return None if moment is None else timedelta(hours=1)

    def dst(self, _: object) -> None: ...

    def tzname(self, _: object) -> None: ...


@dataclass
class Note:
    at: datetime
    meta: dict[str, Any]

    def __post_init__(self) -> None:
        pass


class Model(pydantic.BaseModel):
    at: datetime | None = None
    meta: dict[str, Any] = {}


class Login(pydantic.BaseModel):
    password: pydantic.SecretStr


class Row(TypedDict):
    any: Any
    n: int


COUNTED = Rows([1])
COUNTED.total = 1
OBVIOUS = [
    (EVE, PLAIN),
    (date(2030, 1, 2), "2030-01-02"),
    (Status.PAID, "paid"),
    (Colour.RED, "red"),
    (Level.LOW, 1),
    (UUID(int=0), str(UUID(int=0))),
    (Decimal("1.50"), "1.50"),
    ((1, (EVE,)), [1, [PLAIN]]),
    ({2, 1}, [1, 2]),
    (Point(1), [1]),
    (Rows([1]), [1]),
    (OrderedDict(a=1), {"a": 1}),
    (Counter("aa"), {"a": 2}),
    (defaultdict(list, a=[]), {"a": []}),
    ({Status.PAID: 1}, {"paid": 1}),
    (Note(EVE, {}), {"at": PLAIN, "meta": {}}),
    (Model(), {"at": None, "meta": {}}),
]
LOSSY = [
    b"x",
    COUNTED,
    Login(password=pydantic.SecretStr("x")),
    ({1: "a", "1": "b"},),
    (float("nan"),),
    (object(),),
]
TAGGED = [
    *(EVE, EVE.date(), EVE.time(), timedelta(days=-1.5), UUID(int=0), Decimal("12.50"), b"x"),
    *((1, (EVE,)), {1}, frozenset([(1, 2)]), {1: "a", "1": "b", None: 1.5}),
    *({"$py.decimal": "1"}, {"$py.dict": [["$py.set", [Decimal(1)]]]}, {"$date": PLAIN}, "$py.set"),
]
UNTAGGED = [
    *(Status.PAID, Colour.RED, Level.LOW, Point(1), Rows([1]), OrderedDict(a=1), Counter("aa")),
    *({Status.PAID: 1}, Note(EVE, {}), Model(), Decimal("NaN"), EVE.replace(tzinfo=Summer())),
    *((float("nan"),), (object(),)),
]

script: list[Any] = [None, None]


@task
async def work(t: Task, given: Any) -> Any:
    t.emit(EVE)
    return given, Status.PAID


@task
async def pause(t: Task) -> str:
    if t.resumed is None:
        await t.checkpoint(script[1])
        raise Unavailable("once")
    return repr(t.resumed)


class Box(Entity):
    any: Any
    at: datetime | None
    note: Note | None
    model: Model | None
    row: Row | None
    bare: dict  # type: ignore[type-arg]
    texts: dict[str, str]
    counts: dict[int, set[int]]
    table: Table[Any]

    @durable
    def run(self) -> Any:
        return script[0](self)

    @durable
    def take(self, given: Any = None, when: datetime | None = None) -> None:
        self.any, self.at = given, when

    @durable
    def note_of(self) -> dict[datetime, list[Note]]:
        return {EVE: [Note(EVE, {})]}

    @durable
    def moment(self) -> datetime:
        moment: datetime = script[0](self)
        return moment

    @durable
    def model_of(self) -> Model:
        return Model(at=EVE)

    def finished(self, outcome: Outcome) -> None:
        self.any = [outcome.result, outcome.output, outcome.error and outcome.error.text]


class Shown(Entity, events=Note):
    at: datetime | None

    @durable
    def run(self) -> None:
        self.at = EVE
        self.publish(Note(EVE, {}))
        self.publish(Note(EVE, {}), "other")
        self.answer(1, EVE)

    def view(self) -> Any:
        return {"at": self.at}


def results(cls: type[Entity], *methods: str, state: object = None) -> Any:
    calls: list[Any] = [["call", method, None, 0, 1, {}] for method in methods]
    (invocation,) = invocations_of([[1, "k", "a", read(json.dumps(state)), 0, False, calls, {}]])
    return json.loads(Invocations({"k": kind_of(cls)}, Mock(), Mock()).run(invocation))[1]


class Case(unittest.TestCase):
    def setUp(self) -> None:
        conversions._warned.clear()
        handler = BufferingHandler(10_000)
        self.logged = handler.buffer
        logging.getLogger("troupe").addHandler(handler)
        self.addCleanup(logging.getLogger("troupe").removeHandler, handler)
        self.addCleanup(setattr, kind_of(Box), "strict", False)

    @property
    def warnings(self) -> list[str]:
        return [r.getMessage() for r in self.logged if r.levelno == logging.WARNING]

    def run_in(self, function: Callable[..., object], method: str = "run") -> Any:
        script[0] = function
        return results(Box, method)[0]

    def store(self, field: str, value: object) -> Any:
        result = self.run_in(lambda box: setattr(box, field, value))
        return result[2][field] if result[0] == "durable" else result[0]


class Leaving(Case):
    def test_obvious_forms_are_converted_with_one_warning_for_each_place(self) -> None:
        def everywhere(box: Box) -> object:
            box.send(Box, "b").take(value)
            box.remind(box.take, after=1, given=value)
            box.start_task(work, given=value)
            box.publish([value])
            return [value]

        for value, form in OBVIOUS:
            with self.subTest(value):
                result = self.run_in(everywhere)
                self.assertEqual("durable", result[0], result)
                _, reply, _, (send, remind, start, event) = result
                self.assertEqual([{"given": form}] * 3, [send[4], remind[5], start[3]])
                self.assertEqual([[form]] * 2, [reply, event[2]])
        places = ["Box.take", "work", "an event of Box.run", "the return value of Box.run"]
        self.assertEqual(places, [warning.partition(":")[0] for warning in self.warnings])

    def test_a_loss_is_refused(self) -> None:
        for value in LOSSY:
            with self.subTest(value):
                sent = self.run_in(lambda box, value=value: box.send(Box, "b").take(value))
                self.assertEqual("failed", sent[0])

    def test_a_key_is_converted_only_in_replies_and_events(self) -> None:
        for key, text in ((7, "7"), (Colour.RED, "red"), (EVE, PLAIN)):
            value = [Status.PAID, {key: 1}]
            self.assertEqual("failed", self.run_in(lambda b, v=value: b.send(Box, "b").take(v))[0])
            self.assertEqual(["paid", {text: 1}], self.run_in(lambda _, v=value: v)[1])


class Stored(Case):
    def exchange(self, field: str, value: object) -> list[Any]:
        """Return the results of a call that stores a value, and of one that shows it."""

        def swap(box: Box) -> str:
            before = getattr(box, field)
            setattr(box, field, value)
            return repr(before)

        script[0] = swap
        found: list[Any] = results(Box, "run", "run")
        return found

    def test_a_value_comes_back_exactly_in_every_mode(self) -> None:
        for kind_of(Box).strict in False, True:
            for value in TAGGED:
                for field, whole in (
                    ("any", [value]),
                    ("bare", {"v": value, (7, None): value}),
                    ("row", {"any": value, "n": 1}),
                    ("note", Note(EVE, {"v": value})),
                ):
                    with self.subTest(whole):
                        self.assertEqual(repr(whole), self.exchange(field, whole)[1][1])
        self.assertEqual([], self.warnings)

    def test_a_value_without_a_tag_is_refused_in_every_mode(self) -> None:
        for kind_of(Box).strict in False, True:
            for value in UNTAGGED:
                with self.subTest(value):
                    self.assertEqual("failed", self.store("any", {"v": value}))
                    self.assertEqual("failed", self.store("note", Note(EVE, {"v": value})))
                    entry = self.run_in(lambda box, value=value: box.table.set("k", value))
                    self.assertEqual("failed", entry[0])
            self.assertEqual("failed", self.store("model", Model(meta={"at": EVE})))
            self.assertEqual("failed", self.store("row", {"any": EVE, "n": "1"}))

    def test_only_untyped_parts_have_tags(self) -> None:
        stored = {"at": ZONED, "meta": {"at": {"$py.datetime": ZONED}}}
        self.assertEqual(stored, self.store("note", Note(EVE, {"at": EVE})))

    def test_data_that_looks_like_a_tag_stays_data(self) -> None:
        for field, value in (
            ("texts", {"$py.decimal": "1"}),
            ("model", Model(meta={"$py.decimal": "1"})),
        ):
            self.assertEqual(repr(value), self.exchange(field, value)[1][1])
        script[0] = lambda box: repr(box.any)
        for stored in {"$date": PLAIN}, {"$set": [1]}, {"$py.decimal": 1}, {"$py.x": "1"}:
            self.assertEqual(repr(stored), results(Box, "run", state={"any": stored})[0][1])

    def test_a_type_can_be_declared_later(self) -> None:
        tagged = {"at": {"$py.datetime": ZONED}, "meta": {"v": {"$py.tuple": [1]}}}
        counts = {"$py.dict": [[1, {"$py.set": [2]}]]}
        script[0] = lambda box: [box.note, box.counts] == [Note(EVE, {"v": (1,)}), {1: {2}}]
        ((_, is_equal, state, _),) = results(Box, "run", state={"note": tagged, "counts": counts})
        self.assertEqual(
            (True, ZONED, {"1": [2]}), (is_equal, state["note"]["at"], state["counts"])
        )


class Zones(Case):
    def test_replies_views_and_events_have_no_zone_name(self) -> None:
        note = {"at": PLAIN, "meta": {}}
        self.assertEqual(PLAIN, self.run_in(lambda _: EVE, "moment")[1])
        self.assertEqual({PLAIN: [note]}, results(Box, "note_of")[0][1])
        self.assertEqual(PLAIN, results(Box, "model_of")[0][1]["at"])
        self.assertEqual([], self.warnings)
        ((_, _, state, effects),) = results(Shown, "run")
        self.assertEqual({"at": ZONED}, state)
        self.assertEqual([note, note, PLAIN, {"at": PLAIN}], [effect[-1] for effect in effects])

    def test_a_declared_argument_keeps_its_zone(self) -> None:
        (send,) = self.run_in(lambda box: box.send(Box, "b").take(EVE, EVE))[3]
        self.assertEqual({"given": PLAIN, "when": ZONED}, send[4])

    def test_a_call_by_name_keeps_the_zone_name(self) -> None:
        run = Mock()
        with Transaction(run) as t:
            t.call("box/a", "take", {"at": EVE})
        self.assertEqual({"at": ZONED}, json.loads(run.call_args[0][0][0].request))

    def test_a_zone_of_another_library_can_leave_but_cannot_be_stored(self) -> None:
        moment = EVE.replace(tzinfo=Summer())
        self.assertEqual(PLAIN, self.run_in(lambda _: moment, "moment")[1])
        (send,) = self.run_in(lambda box: box.send(Box, "b").take(when=moment))[3]
        self.assertEqual({"when": PLAIN}, send[4])
        self.assertEqual("failed", self.store("at", moment))


class InWorld(Case):
    def setUp(self) -> None:
        super().setUp()
        self.world = World(Box)
        self.addCleanup(self.world.close)
        self.box = self.world(Box, "a")

    def test_values_that_leave_are_converted(self) -> None:
        script[0] = lambda box: [box.publish({"at": EVE}), box.send(Box, "b").take(EVE), EVE][2]
        self.assertEqual(PLAIN, self.box.run())
        self.assertEqual({"at": PLAIN}, self.world.published[0].event)
        self.assertEqual(PLAIN, self.world.state(self.world(Box, "b")).any)
        self.box.take(Status.PAID)

    def test_a_task_gets_and_returns_converted_values(self) -> None:
        script[0] = lambda box: box.start_task(work, done=box.finished, given=EVE)
        self.box.run()
        self.world.advance(seconds=1)
        self.assertEqual([[PLAIN, "paid"], [PLAIN], None], self.world.state(self.box).any)

    def test_entries_and_imports_keep_their_tags(self) -> None:
        script[0] = lambda box: box.table.set("k", TAGGED)
        self.box.run()
        self.assertEqual([("k", TAGGED)], self.world.entries(self.box, "table"))
        stored = {"any": {"$py.decimal": "1"}, "texts": {"$py.dict": [["$py.set", "1"]]}}
        self.world.import_state(self.box, stored)
        state = self.world.state(self.box)
        self.assertEqual((Decimal(1), {"$py.set": "1"}), (state.any, state.texts))

    def test_a_checkpoint_has_tags_or_is_refused(self) -> None:
        script[0] = lambda box: box.start_task(pause, done=box.finished)
        for script[1], place, text in (TAGGED, 0, repr(TAGGED)), (Level.LOW, 2, "would come back"):
            self.box.run()
            self.world.advance(hours=1)
            self.assertIn(text, self.world.state(self.box).any[place])
