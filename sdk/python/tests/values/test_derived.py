"""Attributes that `__post_init__` sets: derived ones follow their fields, and others are kept."""

import importlib
import itertools
import json
import sys
import tempfile
import textwrap
import unittest
from operator import attrgetter
from pathlib import Path
from typing import Any

from troupe.fields import warnings_of
from troupe.test import World
from troupe.values.hints import hint_of

PROGRAM = """
import math, random, time, uuid
from dataclasses import InitVar, dataclass, field
from datetime import date, datetime
from troupe import Entity, durable

PRICE, SERIALS, count = 10, [], 0

def price_of(quantity):
    return quantity * PRICE

def stamp():
    return int(time.time())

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
LIST = "total: list[int] = field(init=False)"

DERIVED = [
    {"body": TIMES_TEN},
    {"body": TIMES_TEN, "total": "total: int = field(init=False)", "options": "slots=True"},
    {"body": TIMES_TEN, "total": "total: int = 0"},
    {"body": TIMES_TEN, "total": "total = 0"},
    {"body": "object.__setattr__(self, 'total', self.quantity * 10)", "options": "frozen=True"},
    {"body": "n = self.quantity\nself.total = math.floor(price_of(n))"},
    {"body": "self.total = sum(map(lambda n: n, [10 for _ in range(self.quantity)]))"},
    {"body": "self.total = 0\nfor _ in range(self.quantity):\n    self.total += 10"},
    {"body": "if self.quantity > 2:\n    self.total = 30"},
    {"body": "if self.quantity < 0:\n    raise ValueError('negative')\n" + TIMES_TEN},
    {"body": "self.update()", "rest": f"    def update(self):\n        {TIMES_TEN}"},
    {
        "body": "self.total = self.cost()",
        "rest": "    def cost(self):\n        return self.quantity * 10",
    },
    {
        "body": f"self.id = str(uuid.uuid4())\n{TIMES_TEN}",
        "total": f"{LATE}\n    id: str = field(init=False)",
    },
    {
        "body": "self.half = self.quantity * 5\nself.total = self.half * 2",
        "total": f"{LATE}\n    half: int = field(init=False)",
    },
    {"body": TIMES_TEN, "rest": CART},
]
KEPT = [
    {"body": "pass"},
    {"body": "self.total = 0"},
    {"body": "self.total = uuid.uuid4().int % 1000"},
    {"body": "self.total = self.quantity + date.today().year"},
    {"body": "self.total = self.quantity + stamp()"},
    {"body": "n = random.randrange(2)\nself.total = self.quantity + n"},
    {
        "body": "self.total = self.quantity * k",
        "total": f"{LATE}\n    k: InitVar[int] = 1",
        "parameters": ", k",
    },
]
DOUBTFUL = [
    {"body": "self.total = self.quantity"},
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

    def judge(self, program: dict[str, str], stored: object) -> tuple[Any, int]:
        """Return the total of a line that was stored with that one, and the number of warnings."""
        hint = hint_of(self.load(**program).Line, open=True)
        total = attrgetter("total")(hint.read({"quantity": 3, "total": stored}))
        self.doCleanups()
        return total, len(warnings_of(hint))

    def test_a_stale_value_in_the_store_is_computed_again(self) -> None:
        for program in DERIVED:
            with self.subTest(program):
                self.assertEqual((30, 0), self.judge(program, 10))

    def test_a_generated_or_independent_value_is_kept(self) -> None:
        for program in KEPT:
            with self.subTest(program):
                self.assertEqual((-7, 0), self.judge(program, -7))

    def test_a_doubtful_value_is_kept_with_a_warning(self) -> None:
        for program in DOUBTFUL:
            with self.subTest(program):
                self.assertEqual((-7, 1), self.judge(program, -7))

    def test_a_doubt_spreads_along_a_chain_of_attributes(self) -> None:
        program = {
            "body": "self.net = self.quantity - self.off\nself.total = self.net * 10",
            "total": f"{LATE}\n    net: int = field(init=False)"
            "\n    off: int = field(init=False, default=0)",
        }
        self.assertEqual(-7, self.judge(program, -7)[0])

    def test_a_list_is_derived_unless_it_may_change_in_place(self) -> None:
        for use, expected in (
            ("return len(line.total) + line.total[0]", ([0, 1, 2], 0)),
            ("line.total.pop()", ([7], 1)),
            ("line.total[0] = 1", ([7], 1)),
            ("alias = line.total", ([7], 1)),
            ("random.shuffle(line.total)", ([7], 1)),
        ):
            body = "self.total = list(range(self.quantity))"
            program = {"body": body, "total": LIST, "rest": f"def use(line):\n    {use}"}
            with self.subTest(use):
                self.assertEqual(expected, self.judge(program, [7]))

    def test_the_written_value_is_up_to_date(self) -> None:
        for total in (LATE, "total: int = 0", "total = 0"):
            line = self.load(TIMES_TEN, total).Line(1)
            line.quantity = 3
            text = hint_of(type(line), open=True).text(line)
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
