"""Annotations may name what is defined later, imported lazily, or seen only by a type checker."""

import importlib
import sys
import tempfile
import unittest
from datetime import date
from pathlib import Path
from typing import Any
from unittest.mock import patch

from troupe.faults import Mistake
from troupe.test import World
from troupe.values.sources import formulas_of

HEAD = """
from dataclasses import dataclass, field
from typing import TYPE_CHECKING
from troupe import Entity, Task, read, task
lazy from late_types import Decimal, date
if TYPE_CHECKING:
    from fractions import Fraction
"""


class LateNames(unittest.TestCase):
    def load(self, text: str) -> Any:
        """Import a module with that text. Its lazy imports have not run yet."""
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(patch.object(sys, "path", [folder, *sys.path]))
        types = "from datetime import date\nfrom decimal import Decimal\n"
        for name, source in ("late_types", types), ("late_app", HEAD + text):
            Path(folder, f"{name}.py").write_text(source)
            self.addCleanup(sys.modules.pop, name, None)
        return importlib.import_module("late_app")

    def test_a_dataclass_with_a_shared_name_and_a_later_type(self) -> None:
        app = self.load("""
@dataclass
class Order(Entity):
    also: int
    line: Line | None = None

@dataclass
class Line:
    count: int = 0
""")
        self.assertEqual(app.Line(2), app.Order(also=1, line=app.Line(2)).line)

    def test_a_hook_may_have_a_type_that_is_not_imported(self) -> None:
        app = self.load("""
class Order(Entity):
    def on_start(self) -> Fraction | None: ...

    @read
    def count(self) -> int:
        return 1
""")
        with World(app.Order) as world:
            self.assertEqual(1, world(app.Order, "a").count())

    def test_a_task_with_a_type_that_is_not_imported_is_explained(self) -> None:
        app = self.load("""
@task
async def share(t: Task, part: Fraction) -> None: ...
""")
        with self.assertRaisesRegex(Mistake, "Fraction, which is not defined when the program"):
            _ = app.share.method

    def test_a_method_does_not_hide_a_lazily_imported_type(self) -> None:
        app = self.load("""
class Order(Entity):
    days: list[date]

    @read
    def date(self, day: date) -> date:
        return day
""")
        with World(app.Order) as world:
            self.assertEqual(date.max, world(app.Order, "a").date(date.max))

    def test_a_formula_is_pure_before_its_lazy_import_has_run(self) -> None:
        app = self.load("""
@dataclass
class Price:
    cents: int
    amount: Decimal = field(init=False)

    def __post_init__(self):
        self.amount = Decimal(self.cents) / 100
""")
        self.assertEqual({"amount"}, formulas_of(app.Price, ["cents"], ["amount"], []).pure)
