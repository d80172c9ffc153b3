"""Tests the values that entities store, send and share."""

import time
import unittest
import warnings
from dataclasses import InitVar, dataclass, field, make_dataclass
from datetime import datetime, timedelta, tzinfo
from decimal import Decimal
from functools import cached_property
from typing import Annotated, Any, ClassVar, Literal, NamedTuple, NotRequired, Required
from unittest import mock
from uuid import UUID, uuid4
from zoneinfo import ZoneInfo

import packages  # noqa: F401
import pydantic
from annotated_types import Ge, Gt, Interval, Len, MultipleOf, Predicate, Timezone
from typing_extensions import TypedDict

from troupe import Entity, Internal, InvalidArgument, ResourceExhausted, durable, read
from troupe.entity import kind_of
from troupe.test import World
from troupe.values import conversions
from troupe.values.hints import hint_of
from troupe.values.jsontext import TEXT_OF, write
from troupe.values.records import Lossy, Misfit

BERLIN = ZoneInfo("Europe/Berlin")


@dataclass
class Deposit:
    amount: int


@dataclass
class Withdrawal:
    amount: int


class Summer(tzinfo):
    def utcoffset(self, moment):
        return moment and timedelta(hours=2 if 4 <= moment.month <= 10 else 1)


def kind(annotations, **members):
    """Return a class whose method `run` calls the function in `running`."""

    def run(self) -> Any:
        return running[0](self)

    body = {"__annotations__": annotations, "run": durable(run), **members}
    return type("Box", (Entity,), body)


running = [None]


class Case(unittest.TestCase):
    def start(self, cls):
        self.world = World(cls)
        self.addCleanup(self.world.close)
        self.box = self.world(cls, "a")

    def run_in(self, function):
        running[0] = function
        return self.box.run()

    def store(self, value):
        self.run_in(lambda box: setattr(box, "v", value))
        return self.world.state(self.box).v

    def assert_refused(self, text, function, *arguments, error=Internal):
        with self.assertRaises(error) as caught:
            function(*arguments)
        self.assertIn(text, str(caught.exception))


class States(Case):
    def test_an_ambiguous_union_warns_and_refuses_what_would_change(self):
        with self.assertWarnsRegex(UserWarning, r"Box.v is ambiguous: \S*Withdrawal can look like"):
            self.start(kind({"v": list[Deposit | Withdrawal]}))
        self.assertEqual([Deposit(1)], self.store([Deposit(1)]))
        self.assert_refused(
            "Box.v: Withdrawal(amount=3) would come back as Deposit", self.store, [Withdrawal(3)]
        )
        self.assertEqual([Deposit(1)], self.world.state(self.box).v)

    def test_which_unions_warn(self):
        @dataclass
        class In:
            amount: int
            way: Literal["in"] = "in"

        @dataclass
        class Out:
            amount: int
            way: Literal["out"] = "out"

        for hint, warns in (
            (In | Out, False),
            (Deposit | In, False),
            (In | Deposit, True),
            (str | datetime, True),
            (list[int] | set[int], True),
            (list[In] | list[Out], False),
            (UUID | datetime | None, False),
            (int | str | list[int], False),
            (Decimal | Literal["free"], False),
        ):
            with self.subTest(hint):
                self.assertEqual(warns, bool(kind_of(kind({"v": list[hint]})).warnings))

    def test_readers_that_take_more_than_their_schema_says(self):
        price, points = (make_dataclass(n, [("n", t)]) for n, t in (("A", Decimal), ("B", int)))
        number, text = (pydantic.create_model("M", n=(t, ...)) for t in (int, str))
        for hint, value in ((price | points, points(5)), (number | text, text(n="007"))):
            with self.subTest(hint), self.assertRaisesRegex(Lossy, "would come back as"):
                hint_of(hint, open=True).fits(value)

    def test_a_deep_tree_of_tagged_choices_reads_each_node_once(self):
        tree = {"n": 1, "kind": "leaf"}
        for _ in range(40):
            tree = {"below": tree, "kind": "or"}
        hint = hint_of(And | Or | Leaf, open=False)
        Leaf.made = 0
        self.assertTrue(hint.fits(hint.read(tree)))
        self.assertEqual(2, Leaf.made)  # read, and tried
        with self.assertRaisesRegex(Misfit, 'n: "x" is not an integer'):
            hint.read({"n": "x", "kind": "leaf"})

    def test_a_wrong_type_is_named_by_its_path(self):
        self.start(kind({"v": dict[str, list[Deposit]]}))
        wrong = {"a": [Deposit(1), Deposit("2")]}
        self.assert_refused("Box.v['a'][1].amount = '2' is not of type int", self.store, wrong)

    def test_dataclasses_that_worked_before_their_fields_were_checked(self):
        @dataclass
        class Bill:
            cents: int
            tax: int = field(init=False)

            def __post_init__(self):
                self.tax = self.cents / 4

        @dataclass
        class Square:
            n: int

            @cached_property
            def area(self):
                return self.n**2

        @pydantic.dataclasses.dataclass
        class Post:
            tags: list[str] = pydantic.Field(default_factory=list)

        self.start(kind({"v": Bill | None}))
        self.assertEqual(2.5, self.store(Bill(10)).tax)
        square = Square(2)
        self.assertEqual((4, '{"n":2}'), (square.area, write(square)))
        self.assertEqual(Post(), hint_of(Post, open=False).read({}))

    def test_hints_in_quotes(self):
        class Place(TypedDict):
            city: "Required[str]"
            zip: "NotRequired[str]"

        self.assertEqual(["city"], hint_of(Place, open=False).schema["required"])
        hint = "Annotated[int, Predicate(lambda n: Decimal(n) >= 0)]"
        self.start(kind({"v": hint}, __module__=__name__))
        self.assertEqual(1, self.store(1))

    def test_the_order_of_a_union_does_not_depend_on_other_classes(self):
        hint_of(Deposit | Withdrawal, open=True)
        self.assertEqual(
            Withdrawal(1), hint_of(Withdrawal | Deposit, open=True).read({"amount": 1})
        )

    def test_a_union_prefers_the_choice_that_knows_all_nested_members(self):
        @dataclass
        class Noted:
            amount: int
            note: str

        hint = hint_of(list[Deposit] | list[Noted], open=True)
        self.assertEqual([Noted(1, "x")], hint.read([{"amount": 1, "note": "x"}]))

    def test_what_cannot_be_kept_without_a_type(self):
        self.start(kind({"v": Any}))
        self.assertEqual({"a": [1, None, 0.5]}, self.store({"a": [1, None, 0.5]}))
        deep, circle = [], []
        circle.append(circle)
        for _ in range(101):
            deep = [deep]
        for value, why in (
            (Deposit(1), "would come back as a dict"),
            (circle, "or contains itself"),
        ):
            self.assert_refused(why, self.store, value)
        for value, why in (
            (10**5000, "Box.v: Exceeds the limit"),
            (deep, "Box.v: it is nested more than 100 levels deep"),
        ):
            self.assert_refused(why, self.store, value, error=ResourceExhausted)

    def test_a_tree_that_is_too_deep_for_a_node(self):
        self.start(kind({"v": Tree | None}))
        tree = Tree([])
        for _ in range(49):
            tree = Tree([tree])
        self.assertEqual(tree, self.store(tree))
        self.assert_refused(
            "Box.v: it is nested more", self.store, Tree([tree]), error=ResourceExhausted
        )

    def test_a_time_zone_is_kept_or_refused(self):
        self.start(kind({"v": datetime | None}))
        kept = self.store(datetime(2027, 3, 22, 7, tzinfo=BERLIN))
        self.assertEqual(7, (kept + timedelta(days=7)).astimezone(BERLIN).hour)
        text = "2030-12-24T18:00:00+05:00[Europe/Berlin]"  # as after a change of the zone's rules
        self.assertEqual(18, hint_of(datetime, open=True).read(text).hour)
        self.assertRaises(Misfit, hint_of(datetime, open=False).read, text)
        self.assert_refused("use ZoneInfo", self.store, datetime(2027, 3, 22, tzinfo=Summer()))

    def test_the_hour_that_comes_twice(self):
        self.start(kind({"v": datetime | None}))
        for fold in (0, 1):
            moment = datetime(2030, 10, 27, 2, 30, tzinfo=BERLIN, fold=fold)
            self.assertEqual(moment.timestamp(), self.store(moment).timestamp())

    def test_a_decimal_must_be_finite(self):
        for text in ("NaN", "-Infinity"):
            with self.assertRaisesRegex(Lossy, "out of range"):
                hint_of(Decimal, open=True).fits(Decimal(text))

    def test_an_imported_null_is_none_only_where_none_is_allowed(self):
        self.start(kind({"v": int | None, "n": int}, v=5, n=5))
        self.world.import_state(self.box, {"v": None, "n": None})
        state = self.world.state(self.box)
        self.assertEqual((None, 5), (state.v, state.n))

    def test_on_start_cannot_change_a_type(self):
        self.start(kind({"v": Decimal}, on_start=lambda self: setattr(self, "v", "0")))
        self.assert_refused("Box.v = '0' is not of type", self.run_in, lambda box: None)

    def test_dataclasses_with_code_of_their_own(self):
        @dataclass
        class Cart:
            prices: list[int]
            paid: Decimal = field(init=False, default=Decimal(0))

        @dataclass
        class Cents:
            n: int

            def __post_init__(self):
                self.n *= 100

        @dataclass
        class Login:
            password: InitVar[str]

        self.start(kind({"v": Cart | None}))
        cart = Cart([1])
        cart.paid = Decimal("1.50")
        self.assertEqual(cart, self.store(cart))
        with self.assertRaisesRegex(Misfit, "paid: is set by the class"):
            hint_of(Cart, open=False).read({"prices": [], "paid": "9"})
        self.start(kind({"v": Cents | None}))
        self.assert_refused("Box.v: n = 100 would come back as 10000", self.store, Cents(1))
        self.start(kind({"v": Login | None}))
        self.assert_refused("Box.v: ", self.store, Login("secret"))

    def test_attributes_that_are_not_fields(self):
        self.start(kind({"v": Deposit | None}))
        deposit = Deposit(1)
        deposit.note = "x"
        self.assertEqual("x", self.store(deposit).note)
        deposit.note = (1, 2)
        self.assertEqual((1, 2), self.store(deposit).note)
        deposit.note = Deposit(2)
        self.assert_refused("Box.v: Deposit(amount=2) would come back as a", self.store, deposit)

    def test_members_that_are_no_arguments_are_checked_too(self):
        @dataclass
        class Cart:
            paid: int = field(init=False, default=0)
            coupon = ""

        class Row(TypedDict):
            n: int

        hint, cart = hint_of(Cart, open=True), Cart()
        cart.paid = (1, 2)
        with self.assertRaisesRegex(Lossy, r"paid = \(1, 2\) would come back as \[1, 2\]"):
            hint.fits(cart)
        cart.paid, cart.coupon = 1, "x"
        with self.assertRaisesRegex(Lossy, "Cart.coupon would be lost"):
            hint.fits(cart)
        with self.assertRaisesRegex(TypeError, "would come back as a list"):
            hint_of(Row, open=True).fits({"n": 1, "more": (1, 2)})

    def test_strict_mode_reads_each_state_back(self):
        self.start(kind({"v": set[Decimal]}))
        with mock.patch.dict(TEXT_OF, {Decimal: lambda _: "7"}):
            self.assert_refused("would come back as {Decimal('7')}", self.store, {Decimal(1)})

    def test_a_default_that_cannot_be_saved_warns(self):
        with self.assertWarnsRegex(UserWarning, "Box.v has a default that cannot be saved"):
            self.start(kind({"v": Any}, v=Deposit(1), on_start=lambda self: None))
        self.assert_refused("Box.v: Deposit(amount=1)", self.run_in, lambda box: None)
        self.assertEqual([1], self.store([1]))


@dataclass
class Leaf:
    n: int
    kind: Literal["leaf"] = "leaf"
    made: ClassVar[int] = 0

    def __post_init__(self):
        Leaf.made += 1


@dataclass
class And:
    below: "And | Or | Leaf"
    kind: Literal["and"] = "and"


@dataclass
class Or:
    below: "And | Or | Leaf"
    kind: Literal["or"] = "or"


@dataclass
class Tree:
    below: "list[Tree]"


class Messages(Case):
    def test_no_argument_leaves_whose_keys_would_change(self):
        def take(self, item: Any) -> None: ...

        cls = kind({}, take=durable(take))
        self.start(cls)
        for text, function in (
            ("Box.take: item: the key 1", lambda box: box.send(cls, "b").take({1: 2})),
            ("Box.take: item: the key 1", lambda box: box.remind(box.take, after=1, item={1: 2})),
        ):
            self.assert_refused(text, self.run_in, function)
        with self.assertRaisesRegex(TypeError, "Box.take: item: the key 1"):
            self.box.take({1: 2})
        self.assertEqual([], self.world.published + self.world.sent)

    def test_keys_in_replies_and_events_leave_with_a_warning(self):
        self.start(kind({}))
        for text, function in (
            ("return value of Box.run: the key 1", lambda box: {1: 2}),
            ("an event of Box.run: the key 1", lambda box: box.publish({1: 2})),
            ("an event of Box.run: the key 1", lambda box: box.publish({1: 2}, "topic")),
            ("an answer of Box.run: the key 1", lambda box: box.answer(5, {1: 2})),
        ):
            conversions._warned.clear()
            with self.assertLogs("troupe") as logs:
                self.run_in(function)
            self.assertIn(text, logs.output[0])
        self.assertEqual([{"1": 2}] * 2, [each.event for each in self.world.published])

    def test_events_and_answers_of_a_known_class_leave(self):
        def wait(self) -> dict[int, int]:
            self.number = self.call.number
            return self.later()

        cls = kind({"number": int}, wait=durable(wait))
        self.start(cls)
        waiting = self.world.begin(cls, "a").wait()
        self.run_in(lambda box: box.publish(Deposit(1)) or box.answer(box.number, {1: 2}))
        self.assertEqual({1: 2}, self.world.wait(waiting))
        self.assertEqual([{"amount": 1}], [p.event for p in self.world.published])


class Wallet(Entity):
    cents: Annotated[int, Ge(0)] = 100
    owner: Annotated[str, Len(1, 5)]
    heard: int

    @durable
    def spend(self, n: Annotated[int, Gt(0)]) -> int:
        self.cents -= n
        return self.cents

    @durable
    def rename(self, owner: str) -> None:
        self.owner = owner

    def on_start(self) -> None:
        self.subscribe("prices")

    def on_event(self, topic: str, event: Annotated[int, Gt(0)]) -> None:
        self.heard += event


class Constraints(unittest.TestCase):
    def setUp(self):
        self.world = World(Wallet)
        self.addCleanup(self.world.close)
        self.wallet = self.world(Wallet, "w")

    def test_requests_states_imports_and_events(self):
        with self.assertRaisesRegex(InvalidArgument, "n: -500 must be greater than 0") as caught:
            self.wallet.spend(-500)
        self.assertIs(InvalidArgument, type(caught.exception))
        with self.assertRaisesRegex(InvalidArgument, "n: -500 must be greater than 0"):
            kind_of(Wallet).methods["spend"].call(Wallet(), {"n": -500})
        with self.assertRaisesRegex(Internal, "Wallet.cents: -1 must be at least 0"):
            self.wallet.spend(101)
        with self.assertRaisesRegex(InvalidArgument, "cents: -1 must be at least 0"):
            self.world.import_state(self.wallet, {"cents": -1})
        with self.assertRaisesRegex(Internal, "event: -1 must be greater than 0"):
            self.world.publish("prices", -1)
        self.world.publish("prices", 2)
        self.assertEqual(2, self.world.state(self.wallet).heard)
        self.assertEqual(60, self.wallet.spend(40))

    def test_a_value_that_is_older_than_its_constraint_stays_until_it_changes(self):
        self.world.put(self.wallet, {"cents": -500})
        self.wallet.rename("ann")
        self.assertEqual(-500, self.world.state(self.wallet).cents)
        with self.assertRaisesRegex(Internal, "Wallet.cents: -501"):
            self.wallet.spend(1)

    def test_markers(self):
        stripped = pydantic.StringConstraints(strip_whitespace=True, pattern="^a+$")
        for hint, good, bad in (
            (Annotated[float, Interval(gt=0, le=1)], 1, 1.5),
            (Annotated[int, Ge(0)], 0, -1),
            (Annotated[float, MultipleOf(0.1)], 0.3, 0.35),
            (Annotated[int | None, Gt(0)], None, 0),
            (list[Annotated[str, Len(1, 2)]], ["a", "ab"], ["a", "abc"]),
            (dict[Annotated[int, Gt(0)], int], {"1": 1}, {"0": 1}),
            (Annotated[str, Predicate(str.islower)], "a", "A"),
            (Annotated[datetime, Timezone(...)], "2030-12-24T18:00Z", "2030-12-24T18:00"),
            (Annotated[int, MultipleOf(2)], 10**30, 1),
            (pydantic.AwareDatetime, "2030-12-24T18:00+01:00[Europe/Berlin]", "2030-12-24T18:00"),
            (Annotated[datetime, Timezone("UTC")], "2030-12-24T18:00Z", "2030-12-24T18:00+01:00"),
            (
                Annotated[datetime, Gt(datetime(2030, 1, 1))],
                "2030-12-24T18:00",
                "2030-12-24T18:00Z",
            ),
            (pydantic.PositiveInt, 1, 0),
            (Annotated[int, pydantic.PositiveInt], 1, 0),
            (make_dataclass("Pay", [("n", int, pydantic.Field(1, gt=0))]), {}, {"n": 0}),
            (pydantic.conint(lt=5), 4, 5),
            (Annotated[str, stripped], " a ", "b"),
            (Annotated[Decimal, pydantic.Field(decimal_places=2)], "1.25", "1.255"),
            (Annotated[int, pydantic.BeforeValidator(len), Gt(1)], "ab", "a"),
            (pydantic.HttpUrl, "https://example.org/", "example"),
        ):
            with self.subTest(hint):
                about = hint_of(hint, open=False)
                self.assertTrue(about.keeps(about.read(good)) or good == "ab")
                with self.assertRaises(Misfit):
                    about.read(bad)

    def test_multiples_with_huge_exponents_are_checked_quickly(self):
        begin = time.process_time()
        for step, value, holds in 10 * (
            ("0.01", "1e999999", True),
            ("1024", "-1e999999", True),
            ("0.03", "1e999999", False),
            ("0.01", "1e-999999", False),
            ("0.01", "0e-999999", True),
            ("1e-40", "3e-40", True),
        ):
            hint = hint_of(Annotated[Decimal, MultipleOf(Decimal(step))], open=False)
            self.assertEqual(holds, hint.keeps(Decimal(value)), (step, value))
        self.assertLess(time.process_time() - begin, 1)

    def test_schemas_and_examples(self):
        def set(self, n: Annotated[int, Gt(5)], id: UUID = pydantic.Field(default_factory=uuid4)):  # noqa: B008
            return id

        method = kind_of(kind({}, set=durable(set))).methods["set"]
        request = method.describe()["request"]
        self.assertEqual({"type": "integer", "exclusiveMinimum": 5}, request["properties"]["n"])
        self.assertEqual(6, request["examples"][0]["n"])
        self.assertNotEqual(method.call(None, {"n": 6}), method.call(None, {"n": 6}))


class Address(pydantic.BaseModel):
    city: str = pydantic.Field(min_length=1)
    rent: Decimal = Decimal(0)


class Profile(pydantic.BaseModel):
    name: str = pydantic.Field("", alias="fullName")
    score: float = 0
    homes: list[Address] = []
    since: datetime | None = None
    secret: pydantic.SecretStr | None = None
    boss: "Profile | None" = None


class User(Entity):
    profile: Profile = Profile()
    age: int = pydantic.Field(0, ge=0)

    @durable
    def patch(self, change: Profile) -> Profile:
        for name in change.model_fields_set:
            setattr(self.profile, name, getattr(change, name))
        return self.profile


class Models(unittest.TestCase):
    def test_in_states_requests_and_replies(self):
        with World(User) as world:
            user = world(User, "ann")
            user.patch(Profile(fullName="Ann"))
            homes = [Address(city="Oslo", rent="12.50")]
            got = user.patch(Profile(homes=homes))
            self.assertEqual(("Ann", homes), (got.name, got.homes))
            self.assertEqual("", world.state(world(User, "bob")).profile.name)
            with self.assertRaisesRegex(InvalidArgument, r"profile.homes\[0\].city: String should"):
                world.import_state(user, {"profile": {"homes": [{"city": ""}]}})
            with self.assertRaisesRegex(InvalidArgument, "age: Input should be greater"):
                world.import_state(user, {"age": -1})

    def test_what_pydantic_would_change_is_refused(self):
        changed = Profile()
        changed.score = "high"
        for profile, why in (
            (Profile(secret="key"), "secret = "),
            (Profile(since=datetime(2030, 1, 1, tzinfo=BERLIN)), "since = "),
            (changed, "could not be read back: score"),
        ):
            with self.subTest(why), self.assertRaisesRegex(Lossy, why):
                hint_of(Profile, open=True).fits(profile)

    def test_a_private_attribute_or_an_equal_value_of_another_type_is_refused(self):
        class Session(pydantic.BaseModel):
            hits: int = 0
            _token: str = ""

        private, inexact = Session(), Session()
        private._token, inexact.hits = "key", 1.0
        for session, why in ((private, "_token = "), (inexact, "hits = 1.0")):
            with self.subTest(why), self.assertRaisesRegex(Lossy, why):
                hint_of(Session, open=True).fits(session)

    def test_a_default_that_was_changed_in_place_is_sent(self):
        change = Profile()
        change.homes.append(Address(city="Oslo"))
        self.assertIn("Oslo", kind_of(User).methods["patch"].bind((change,), {}))

    def test_the_schema_has_no_references(self):
        schema = hint_of(Profile, open=False).schema
        self.assertNotIn("$", str(schema))
        home = schema["properties"]["homes"]["items"]["properties"]
        self.assertEqual((1, "decimal"), (home["city"]["minLength"], home["rent"]["format"]))


class Sharing(Case):
    def test_defaults_are_copied(self):
        shared = {"cards": []}

        @dataclass
        class Inner:
            d: dict[str, list[int]] = field(default_factory=lambda: shared)

        class Pair(NamedTuple):
            cards: list[int] = shared["cards"]

        def add(self, inner: Inner, pair: Pair, given: Inner = Inner()):  # noqa: B008
            for cards in (self.v["cards"], inner.d["cards"], pair.cards, given.d["cards"]):
                cards.append(1)

        cls = kind({"v": dict[str, list[int]]}, v=field(default_factory=lambda: shared))
        cls.add = durable(add)
        kind_of(cls).methods["add"].call(cls(), {"inner": {}, "pair": []})
        self.assertEqual({"cards": []}, shared)


class SharedNames(Case):
    """A class can have a field `caller`, and its own methods `on_taken` and `on_reread`."""

    def test_a_method_that_can_be_called(self):
        for name in ("caller", "on_taken", "on_reread"):
            with self.subTest(name):
                self.start(kind({"n": int}, **{name: read(lambda self: "mine")}))
                self.assertEqual("mine", getattr(self.box, name)())
                self.world.import_state(self.box, {"n": 1})
                self.world.reread(self.box, {"n": 2})

    def test_a_field(self):
        self.start(kind({"caller": int}))
        self.world.import_state(self.box, {"caller": 5})
        self.assertEqual(5, self.run_in(lambda box: box.caller))

    def test_an_async_helper(self):
        async def on_taken(self): ...

        (warning,) = kind_of(kind({}, on_taken=on_taken)).warnings
        self.assertIn("is not called by Troupe: as a hook it cannot be async", warning.text)

    def test_a_helper_with_other_parameters(self):
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            self.start(kind({"n": int}, on_taken=lambda self, seat: seat))
        self.assertIn("Box.on_taken is not called by Troupe", str(caught[0].message))
        self.world.import_state(self.box, {"n": 1})
        self.assertEqual(7, self.run_in(lambda box: box.on_taken(7)))
