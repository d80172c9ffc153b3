"""Entities made by hand: classes of authors without a worker."""

import unittest
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Any, ClassVar, Final

from troupe import Entity, InvalidArgument, durable, volatile
from troupe.entity import kind_of
from troupe.kinds import _HOOKS
from troupe.presence import HOOKS


class Cart(Entity, idle=timedelta(minutes=5), request_window=60, mailbox_max=7):
    SIZES: ClassVar[list[int]] = [1, 2]
    lines: list[str] = field(default_factory=list)
    notes: dict[str, list[int]] = {"a": [1]}  # noqa: RUF012
    size: int = 1

    @durable
    def add(self, line: str, n: int = 1) -> int:
        self.lines += [line] * n
        return len(self.lines)

    @volatile
    def _fade(self, after: int) -> None:
        self.size = after

    def nag(self, whom: str) -> None: ...


class Blank(Entity):
    n: int
    text: str
    guest: str | None
    seats: set[int]


class BigCart(Cart):
    size: int = 10
    colour: str = ""

    @durable
    def paint(self, colour: str) -> None:
        self.colour = colour


@dataclass
class Seat:
    row: int

    def __post_init__(self) -> None:
        if self.row < 1:
            raise ValueError("rows begin at 1")


@dataclass
class Hall(Entity):  # no need for @dataclass, nor harm by it
    ROWS: Final = 30
    seats: list[Seat] = field(default_factory=lambda: [Seat(1)])

    @durable
    def add(self, seat: Seat, notes: list[str] = [], name: str = None) -> list[str]:  # type: ignore[assignment]  # noqa: B006, RUF013  # pyright: ignore
        notes.append(f"{name} {seat.row}")
        return notes


def effects(entity: Entity) -> list[Any]:
    return list(map(eval, entity._turn.effects))


class Entities(unittest.TestCase):
    def test_methods_run_as_they_are(self) -> None:
        cart = Cart(size=3)
        self.assertEqual(2, cart.add("pen", 2))
        self.assertEqual("Cart(lines=['pen', 'pen'], notes={'a': [1]}, size=3)", repr(cart))
        self.assertLess(abs(cart.now - datetime.now(UTC).timestamp()), 60)

    def test_each_entity_has_its_own_lists(self) -> None:
        Cart().notes["a"].append(2)
        self.assertEqual({"a": [1]}, Cart().notes)

    def test_fields_without_a_default_begin_empty(self) -> None:
        blank, _ = kind_of(Blank).fields.load(None)
        self.assertEqual({"n": 0, "text": "", "guest": None, "seats": set()}, vars(blank))

    def test_a_class_inherits_fields_and_methods(self) -> None:
        cart = BigCart()
        cart.add("pen")
        cart.paint("red")
        self.assertEqual((10, "red", ["pen"]), (cart.size, cart.colour, cart.lines))
        self.assertEqual(["add", "paint"], sorted(kind_of(BigCart).methods))
        self.assertEqual("big_cart", kind_of(BigCart).name)

    def test_what_authors_may_write(self) -> None:
        hall, _ = kind_of(Hall).fields.load(None)
        self.assertEqual({"seats": [Seat(1)]}, vars(hall))
        add = kind_of(Hall).methods["add"]
        for _ in range(2):  # a default that is changed is not that of the next call
            result = add.call(hall, {"seat": {"row": 5}, "name": None})
            self.assertEqual(["None 5"], result)
        with self.assertRaisesRegex(InvalidArgument, "seat: rows begin at 1"):
            add.call(hall, {"seat": {"row": 0}})

    def test_options(self) -> None:
        self.assertEqual(
            {"idle_timeout_ms": 300_000, "request_window_ms": 60_000, "mailbox_max": 7},
            kind_of(Cart).describe()["options"],
        )

    def test_times(self) -> None:
        cart = Cart()
        noon = datetime(2030, 12, 24, 12, tzinfo=UTC)
        cart.remind(cart.nag, at=noon, every=timedelta(days=1), whom="ann")
        self.assertEqual(
            [["remind", "nag", 1924344000000, 86400000, "once", {"whom": "ann"}]], effects(cart)
        )

    def test_mistakes_with_reminders(self) -> None:
        cart = Cart()
        with self.assertRaisesRegex(TypeError, "cannot have a parameter `after`"):
            cart.remind(cart._fade, after=5)  # type: ignore[call-overload]  # pyright: ignore
        with self.assertRaisesRegex(TypeError, "not a method of this entity"):
            cart.remind(Cart().nag, after=5, whom="ann")
        with self.assertRaisesRegex(TypeError, "Cart.nag needs whom"):
            cart.remind(cart.nag, after=5)  # type: ignore[call-overload]  # pyright: ignore
        with self.assertRaisesRegex(TypeError, "arguments by keyword"):
            cart.remind(cart.nag, 7, after=5, whom="ann")

    def test_nobody_can_be_asked(self) -> None:
        with self.assertRaisesRegex(RuntimeError, "only an async method"):
            Cart().ask(Cart, "a").add("x")


if __name__ == "__main__":
    unittest.main()


class Names(unittest.TestCase):
    """A new member or hook would collide with a name in some application, so these lists are closed."""

    def test_the_members_are_those_of_release_0_4(self) -> None:
        members = """
            _Entity__schedule _plan _plan_name _turn again also answer ask call caller cancel_task
            cast delete forget id key later log now on_event on_given_up on_reread on_start on_taken
            on_unwatch on_watch publish refuse remind send start_task start_timer stop stop_timer
            subscribe unsubscribe upgrade upgrade_entry view"""
        found = {name for name in dir(Entity) if not name.endswith("__")}
        self.assertEqual(set(members.split()), found)

    def test_the_hooks_are_those_of_release_0_4(self) -> None:
        hooks = """
            on_event on_given_up on_reread on_start on_taken on_unwatch on_watch upgrade view"""
        self.assertEqual(set(hooks.split()), {*_HOOKS, *HOOKS})
