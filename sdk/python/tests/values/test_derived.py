"""Attributes that `__post_init__` sets: derived ones follow their fields, and others are kept."""

import copy
import importlib
import itertools
import json
import logging
import sys
import tempfile
import textwrap
import unittest
from collections.abc import Callable
from operator import attrgetter
from pathlib import Path
from typing import Any
from unittest import mock

from troupe.fields import warnings_of
from troupe.test import World
from troupe.values import derived
from troupe.values.hints import hint_of

PROGRAM = """
import itertools, math, random, time, uuid
from dataclasses import InitVar, dataclass, field
from datetime import date, datetime
from troupe import Entity, durable

PRICE, SERIALS, count, clock = 10, [], 0, itertools.count()

def price_of(quantity):
    return quantity * PRICE

def stamp():
    return int(time.time())

@dataclass(frozen=True)
class Plan:
    days: int = 1
    def expiry(self):
        return next(clock) + self.days
    def roll(self):
        return random.randrange(2)

@dataclass({options})
class Line:
    quantity: int
    {total}
    def __post_init__(self{parameters}):
{body}
{rest}
"""
CART = """
class Cart(Entity):
    lines: list[Line]
    total: int

    @durable
    def add(self) -> None:
        self.lines.append(Line(2))
        self.lines[0].quantity = 1

    @durable
    def change(self, quantity: int) -> int:
        self.total, self.lines[0].quantity = self.lines[0].total, quantity
        return self.total
"""
LATE = "total: int = field(init=False, default=0)"
TIMES_TEN = "self.total = self.quantity * 10"
PLAN = f"{LATE}\n    plan: Plan = Plan()"
LIST = "total: list[int] = field(init=False)"

DERIVED = [
    {"body": TIMES_TEN},
    {"body": TIMES_TEN, "total": "total: int = 0"},
    {"body": TIMES_TEN, "total": "total = 0"},
    {"body": "object.__setattr__(self, 'total', self.quantity * 10)", "options": "frozen=True"},
    {"body": "self.total = sum(map(lambda n: n, [10 for _ in range(self.quantity)]))"},
    {"body": "self.total = 0\nfor _ in range(self.quantity):\n    self.total += 10"},
    {"body": "if self.quantity > 2:\n    self.total = 30"},
    {"body": "if self.quantity < 0:\n    raise ValueError('negative')\n" + TIMES_TEN},
    {"body": "self.update()", "rest": f"    def update(self):\n        {TIMES_TEN}"},
    {
        "body": f"self.id = str(uuid.uuid4())\n{TIMES_TEN}",
        "total": f"{LATE}\n    id: str = field(init=False)",
    },
    {
        "body": "self.half = self.quantity * 5\nself.total = self.half * 2",
        "total": f"{LATE}\n    half: int = field(init=False)",
    },
    {"body": "n = self.quantity\nself.total = math.floor(n * 10)"},
    {"body": "self.total = self.quantity * 10 * self.plan.days", "total": PLAN},
    {"body": TIMES_TEN, "rest": CART},
]
# These follow their fields, but their source does not prove that a stored value is stale.
UNPROVEN = [
    {"body": TIMES_TEN, "total": "total: int = field(init=False)", "options": "slots=True"},
    {"body": "n = self.quantity\nself.total = math.floor(price_of(n))"},
    {
        "body": "self.total = self.cost()",
        "rest": "    def cost(self):\n        return self.quantity * 10",
    },
    {"body": TIMES_TEN, "rest": "def patch(line, name):\n    setattr(line, name, 1)"},
]
KEPT = [
    {"body": "pass"},
    {"body": "self.total = 0"},
    {"body": "self.total = uuid.uuid4().int % 1000"},
    {"body": "self.total = self.quantity + date.today().year"},
    {"body": "n = random.randrange(2)\nself.total = self.quantity + n"},
    {
        "body": "self.total = self.quantity * k",
        "total": f"{LATE}\n    k: InitVar[int] = 1",
        "parameters": ", k",
    },
]
DOUBTFUL = [
    {"body": "self.total = self.quantity"},
    {"body": "self.total = self.quantity + stamp()"},
    {"body": "self.total = self.quantity * PRICE"},
    {"body": "rates = {}\nrates['usd'] = PRICE\nself.total = self.quantity * rates['usd']"},
    {
        "body": "all = []\nfor _ in range(self.quantity):\n    all.append(PRICE)\nself.total = sum(all)"
    },
    {"body": "self.total = self.plan.expiry()", "total": PLAN},
    {
        "body": f"{TIMES_TEN}\nif self.quantity == 0:\n    self.close()",
        "rest": "    def close(self):\n        self.total = -7",
    },
    {"body": TIMES_TEN, "rest": "    def discount(self):\n        self.total -= 1"},
    {"body": TIMES_TEN, "rest": "def discount(line):\n    line.total -= 1"},
    {"body": TIMES_TEN, "rest": "def patch(line, name):\n    setattr(line, name, 1)"},
    {"body": "self.add(self.quantity)", "rest": "    def add(self, n):\n        self.total += n"},
    {"body": "fill(self)", "rest": "def fill(line):\n    line.total = line.quantity"},
    {"body": "global count\ncount += 1\nself.total = self.quantity + count"},
    {"body": "SERIALS.append(1)\nself.total = self.quantity + len(SERIALS)"},
    {"body": "import os\nself.total = self.quantity + os.getpid()"},
    {
        "body": "self.total = self.quantity - self.off",
        "total": f"{LATE}\n    off: int = field(init=False, default=0)",
    },
]

_numbers = itertools.count()


class Derived(unittest.TestCase):
    def load(
        self, body: str, total: str = LATE, options: str = "", parameters: str = "", rest: str = ""
    ) -> Any:
        folder = tempfile.TemporaryDirectory()
        name = f"derived_{next(_numbers)}"
        parts = {"total": total, "options": options, "parameters": parameters, "rest": rest}
        text = PROGRAM.format(body=textwrap.indent(body, " " * 8), **parts)
        Path(folder.name, f"{name}.py").write_text(text)
        sys.path.insert(0, folder.name)
        self.addCleanup(folder.cleanup)
        self.addCleanup(sys.path.remove, folder.name)
        self.addCleanup(sys.modules.pop, name)
        return importlib.import_module(name)

    def setUp(self) -> None:
        self.warn = mock.Mock()
        patch = mock.patch.object(logging.getLogger("troupe"), "warning", self.warn)
        patch.start()
        self.addCleanup(patch.stop)

    def judge(self, program: dict[str, str], stored: object) -> tuple[Any, int]:
        """Return the total of a line that was stored with that one, and the number of doubts."""
        self.warn.reset_mock()
        hint = hint_of(self.load(**program).Line, open=True)
        for _ in range(2):
            line = hint.read({"quantity": 3, "total": stored})
        told = [*warnings_of(hint), *(call.args[1] for call in self.warn.call_args_list)]
        return attrgetter("total")(line), sum("keeps its stored value" in text for text in told)

    def saved(self, line: Any) -> Any:
        """Return a line as the next call sees it."""
        hint = hint_of(line.__class__, open=True)
        return hint.read(json.loads(hint.text(line) or "null"))

    def ways(self) -> list[Callable[[Any], Any]]:
        return [lambda line: line, copy.copy, copy.deepcopy, self.saved]

    def new(self, quantity: int, **program: str) -> Any:
        kind = self.load(**program).Line
        hint_of(kind, open=True)
        return kind(quantity)

    def test_a_stale_value_in_the_store_is_computed_again(self) -> None:
        for program in DERIVED:
            with self.subTest(program):
                self.assertEqual((30, 0), self.judge(program, 10))

    def test_a_generated_or_independent_value_is_kept(self) -> None:
        for program in KEPT:
            with self.subTest(program):
                self.assertEqual((-7, 0), self.judge(program, -7))

    def test_a_doubtful_value_is_kept_with_a_warning(self) -> None:
        for program in DOUBTFUL + UNPROVEN:
            with self.subTest(program):
                self.assertEqual((-7, 1), self.judge(program, -7))

    def test_a_doubt_spreads_along_a_chain_of_attributes(self) -> None:
        program = {
            "body": "self.net = self.quantity - self.off\nself.total = self.net * 10",
            "total": f"{LATE}\n    net: int = field(init=False)"
            "\n    off: int = field(init=False, default=0)",
        }
        self.assertEqual(-7, self.judge(program, -7)[0])

    def test_a_stored_list_is_kept_because_it_may_have_changed_in_place(self) -> None:
        for use, expected in (
            ("return len(line.total) + line.total[0]", ([7], 1)),
            ("line.total.pop()", ([7], 1)),
            ("line.total[0] = 1", ([7], 1)),
            ("alias = line.total", ([7], 1)),
            ("random.shuffle(line.total)", ([7], 1)),
        ):
            body = "self.total = list(range(self.quantity))"
            program = {"body": body, "total": LIST, "rest": f"def use(line):\n    {use}"}
            with self.subTest(use):
                self.assertEqual(expected, self.judge(program, [7]))

    def test_a_value_follows_in_new_copied_and_loaded_instances(self) -> None:
        for program in DERIVED + UNPROVEN:
            for obtain in self.ways():
                with self.subTest(program, obtain=obtain):
                    line = obtain(self.new(1, **program))
                    object.__setattr__(line, "quantity", 3)
                    self.assertEqual(30, self.saved(line).total)
                    object.__setattr__(line, "quantity", 4)
                    self.assertEqual(30 if "> 2" in program["body"] else 40, self.saved(line).total)
        self.warn.assert_not_called()

    def test_a_default_that_is_older_than_its_hint_follows(self) -> None:
        default = self.load(TIMES_TEN).Line(1)
        hint_of(default.__class__, open=True)
        line = copy.deepcopy(default)
        line.quantity = 3
        self.assertEqual({"quantity": 3, "total": 30}, vars(self.saved(line)))

    def test_a_value_that_unknown_code_assigns_is_kept_for_good(self) -> None:
        for program in DERIVED + UNPROVEN:
            if "init=False" not in program.get("total", LATE):
                continue
            for obtain in self.ways():
                with self.subTest(program, obtain=obtain):
                    self.warn.reset_mock()
                    line = obtain(self.new(3, **program))
                    for expected in (29, 28, 27):
                        object.__setattr__(line, "total", line.total - 1)
                        line = self.saved(line)
                        self.assertEqual(expected, line.total)
                    object.__setattr__(line, "quantity", 5)
                    self.assertEqual(27, self.saved(line).total)
                    self.warn.assert_called_once()

    def test_an_assigned_field_that_the_constructor_overwrites_is_refused(self) -> None:
        for total in ("total: int = 0", "total = 0"):
            line = self.new(3, body=TIMES_TEN, total=total)
            line.total = 7
            self.assertRaisesRegex(TypeError, "total = 7 would come back as 30", self.saved, line)

    def test_a_module_that_is_not_imported_yet_counts(self) -> None:
        for text in ("def take(s):\n    s.total -= 1", "def patch(s, k):\n    setattr(s, k, 1)"):
            module = self.load(TIMES_TEN)
            Path(module.__file__).with_name("lazy.py").write_text(text)
            line = hint_of(module.Line, open=True).read({"quantity": 2, "total": 19})
            self.assertEqual({"quantity": 2, "total": 19}, vars(self.saved(line)))

    def test_a_method_of_a_field_may_read_a_clock_or_throw_dice(self) -> None:
        for method in ("expiry", "roll"):
            line = self.new(1, body=f"self.total = self.plan.{method}()", total=PLAN)
            first = line.total
            for line.quantity in range(10):
                self.assertEqual(first, self.saved(line).total)

    def test_a_changed_global_does_not_reprice(self) -> None:
        line = self.new(1, body="self.total = self.quantity * PRICE")
        vars(sys.modules[line.__module__])["PRICE"] = 50
        self.assertEqual(10, self.saved(self.saved(line)).total)

    def test_a_list_follows_until_it_is_changed_in_place(self) -> None:
        line = self.new(1, body="self.total = list(range(self.quantity))", total=LIST)
        line.quantity = 3
        line = self.saved(line)
        self.assertEqual(2, line.total.pop())
        line = self.saved(line)
        line.quantity = 5
        self.assertEqual([0, 1], self.saved(line).total)

    def test_a_note_ends_with_its_instance(self) -> None:
        notes = vars(derived)["_notes"]
        for options in ("", "slots=True"):
            line = self.new(1, body=TIMES_TEN, options=options)
            key = id(line)
            self.assertIn(key, notes)
            del line
            self.assertNotIn(key, notes)

    def test_the_written_value_is_up_to_date(self) -> None:
        for total in (LATE, "total: int = 0", "total = 0"):
            line = self.new(1, body=TIMES_TEN, total=total)
            line.quantity = 3
            text = hint_of(line.__class__, open=True).text(line)
            self.assertEqual({"quantity": 3, "total": 30}, json.loads(text or "null"))

    def test_a_caller_cannot_choose_the_value(self) -> None:
        hint = hint_of(self.load(TIMES_TEN).Line, open=False)
        self.assertEqual(30, vars(hint.read({"quantity": 3, "total": 1}))["total"])

    def test_in_a_world(self) -> None:
        cls = self.load(TIMES_TEN, rest=CART).Cart
        with World(cls) as world:
            cart = world(cls, "a")
            cart.add()
            self.assertEqual([10, 30], [cart.change(3), cart.change(4)])

    def test_the_warning_names_the_field_and_the_fix(self) -> None:
        cls = self.load("self.total = self.quantity", rest=CART).Cart
        with self.assertWarnsRegex(UserWarning, r"Line\.total keeps its stored value.*@property"):
            World(cls).close()
