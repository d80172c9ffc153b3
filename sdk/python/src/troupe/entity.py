"""The base class of entities: what a handler can know, and do."""

from __future__ import annotations

import logging
import time
from collections.abc import Awaitable, Callable, Collection, Coroutine, Mapping
from dataclasses import field
from datetime import datetime, tzinfo
from hashlib import blake2b
from typing import (
    TYPE_CHECKING,
    Any,
    Literal,
    ParamSpec,
    TypeVar,
    cast,
    dataclass_transform,
    overload,
)

from . import limits
from .callers import Caller
from .calls import Calls, NamedCalls, address
from .durations import Duration, milliseconds
from .ended import NO_MORE_EFFECTS, refuse_late_write
from .entries.turn import EntriesTurn
from .errors import BadTime, BadValue, Refused
from .faults import caller
from .frames import local_invocation
from .history import KeptHistory
from .indexes.api import Index
from .kinds import Kind, Options, known, snake
from .limits import check_name, check_size
from .methods import Method
from .participants import add_participant, check_may_ask, check_no_transaction
from .policy.api import Policy
from .refusals import write_refusal
from .shared_names import no_default
from .tasks.definition import TaskFunction
from .tasks.effects import cancel_effect, start_effect
from .tasks.outcome import Outcome
from .turn import LATER, Call, Host, Turn
from .values.hidden_types import unhide_types
from .values.hints import hint_of_value
from .values.jsontext import code, expect_tags, write, write_line
from .values.records import Misfit
from .values.saved import write_outgoing
from .values.untyped import ANYTHING

if TYPE_CHECKING:
    from builtins import type as EntityType  # checkers would see conflicts with ABC and Protocol
    from zoneinfo import ZoneInfo
else:
    from .shared import EntityType

E = TypeVar("E", bound="Entity")
_T = TypeVar("_T")
P = ParamSpec("P")
T = TypeVar("T")


# Parameters of `remind` itself, which can therefore not be those of the method.
_PLAN_WORDS = frozenset(("at", "after", "every", "catch_up", "label"))
_SCHEDULE_WORDS = frozenset(("cron", "zone"))
_ZONE_WORDS = frozenset(("timezone", "time_zone", "tz", "tzinfo"))  # other libraries' names
# A reminder's time outside of this range is a delay, or has the wrong unit.
_TIME_MS_MIN, _TIME_MS_MAX = 94_694_400_000, 253_402_387_200_000


def _confirmed(entity: Entity, detail: _T) -> _T:
    """Return a detail of the call. Raises if the call ended while another thread was reading it."""
    entity._turn.current()  # pyright: ignore[reportPrivateUsage]
    return detail


class _WhoCalls:
    """Is ``Entity.caller``. Unlike a property it gives way to a field of that name."""

    def __get__(self, entity: Entity | None, owner: type[Entity]) -> Caller:
        if entity is None:
            raise AttributeError("caller is only available in an entity, during a call")
        return _confirmed(entity, entity._turn.caller())  # pyright: ignore[reportPrivateUsage]


@dataclass_transform(kw_only_default=True, field_specifiers=(field,))
class Entity(metaclass=EntityType):
    """The base class for entities, which have a name (``venue/opera``), a state and methods.

    The fields are the state. A new entity starts with their defaults; types with a zero or empty
    value need no default. Clients can call methods marked ``@durable``, ``@transaction``, ``@soon``,
    ``@volatile`` or ``@read``::

        class Counter(Entity):
            value: int = 0

            @durable
            def add(self, by: int = 1) -> int:
                self.value += by
                return self.value

    The class ``LineItem`` defines the kind ``line_item``, unless you set ``kind``. Options are
    class keywords: ``class Counter(Entity, idle=timedelta(minutes=5))``.

    An entity runs one call at a time, so it needs no locks. A handler can run more than once, but
    only one run changes the entity. If it raises, its state changes, messages and events are
    discarded. Completed ``ask`` calls and external side effects remain.
    """

    __slots__ = ("__dict__", "_turn")  # all else that an instance has is its state
    _turn: Turn
    __troupe_kind__: str
    __troupe_options__: Options
    __troupe_policy__: Policy  # absent if the class neither declares nor inherits one
    __troupe_history__: KeptHistory  # absent without the class keyword

    def __init_subclass__(
        cls,
        *,
        kind: str = "",
        version: int = 0,
        renamed: Mapping[str, str] | None = None,
        removed: Collection[str] = (),
        events: Any = None,
        idle: Duration | None = None,
        persist_interval: Duration | None = None,
        mailbox_max: int | None = None,
        request_window: Duration | None = None,
        request_ids_max: int | None = None,
        access: Policy | None = None,
        indexes: Mapping[str, Index | None] | None = None,
        history: KeptHistory | None = None,
    ) -> None:
        """Make the class a kind.

        :param kind: the kind's name, if it is not that of the class
        :param version: raise it when older programs would misread the state; see :meth:`upgrade`
        :param renamed: the old name of each renamed field, such as ``{"funds": "cents"}``; the
            field is still stored under that name
        :param removed: the stored fields and collections that the class no longer needs, such as
            ``["cents", "address.zip"]``; without it, a node takes a new field for a rename
        :param events: the type of what :meth:`publish` publishes on the entity's own topic
        :param idle: how long an unused entity stays in memory [30 minutes]
        :param persist_interval: how long ``@soon`` may wait until it saves [30 s]
        :param mailbox_max: how many calls may wait for one entity [65535]
        :param request_window: how long replies are remembered for retries [10 minutes]
        :param request_ids_max: how many of them are remembered
        :param access: the policy, which decides what clients may do [that of the base class]
        :param indexes: the sorted lists that clients can query, by name; ``None`` removes an
            inherited one
        :param history: the result of :func:`keep_history` [that of the base class]
        """
        super().__init_subclass__()
        unhide_types(cls)
        limits = {
            "idle_timeout_ms": None if idle is None else milliseconds(idle),
            "persist_interval_ms": None
            if persist_interval is None
            else milliseconds(persist_interval),
            "mailbox_max": mailbox_max,
            "request_window_ms": None if request_window is None else milliseconds(request_window),
            "request_ids_max": request_ids_max,
        }
        if access is not None:
            cls.__troupe_policy__ = access
        if history is not None:
            cls.__troupe_history__ = history
        cls.__troupe_kind__ = kind or snake(cls.__name__)
        cls.__troupe_options__ = Options(
            where=caller(),
            version=version,
            renamed=renamed,
            removed=removed,
            events=events,
            limits={name: limit for name, limit in limits.items() if limit is not None},
            indexes=indexes,
        )

    def __init__(self, **fields: Any) -> None:
        """Create a standalone instance for testing a method. Its messages are discarded."""
        kind = kind_of(type(self))
        entries = {of: fields.pop(name, None) for name, of in kind.collections.items()}
        made, _ = kind.fields.load(None)
        self.__troupe_be__("", {**made.__dict__, **fields}, has_entries=bool(entries))
        for of, given in entries.items():
            if given:
                for key, value in enumerate(given, 1) if of.is_log else given.items():
                    getattr(self, of.field).set(key, value)

    def __troupe_be__(self, id: str, fields: dict[str, Any], has_entries: bool = False) -> None:
        """Become an entity with these fields, to which nobody listens."""
        kind = kind_of(type(self))
        invocation = local_invocation(kind.name, id, round(time.time() * 1000))
        self.__dict__ = fields
        if has_entries:
            self._turn = EntriesTurn(None).open(kind, invocation, _NOBODY)
            self._turn.entity = self
        else:
            self._turn = Turn().open(kind, invocation, _NOBODY)
        self._turn.effects = []
        (self._turn.call,) = invocation.calls

    def __repr__(self) -> str:
        """Return the class and the fields."""
        fields = ", ".join(f"{name}={value!r}" for name, value in self.__dict__.items())
        return f"{type(self).__name__}({fields})"

    # ---- the call under way ----

    @property
    def id(self) -> str:
        """The entity's ID, such as ``opera`` in ``venue/opera``."""
        return self._turn.id

    @property
    def now(self) -> float:
        """The time of the call, in Unix seconds. Use this instead of the system clock."""
        return self._turn.call.now_ms / 1000

    @property
    def again(self) -> bool:
        """Whether this call may have run before. It can also be true on a first run."""
        return self._turn.again

    @property
    def key(self) -> str:
        """An identifier for this call that stays the same if the call runs again.

        External side effects, such as payments, can happen twice. Pass this value to external
        services as their idempotency key.
        """
        name = _confirmed(self, self._turn.identity)
        return blake2b(name.encode("utf-8", "surrogatepass"), digest_size=16).hexdigest()

    caller = _WhoCalls()
    """The caller's identity. ``self.caller.name`` is ``""`` for an anonymous caller.

    Messages, ``ask`` calls and reminders inherit the handler's caller, with ``on_behalf`` set.
    Timers, events and ``on_start`` have no caller. In ``view`` and the properties of an index,
    which are computed once for all callers, it raises TypeError, as do ``call`` and ``key``.
    """

    @property
    def call(self) -> Call:
        """Details of the current call, such as missed periods, the deadline and the trace."""
        return _confirmed(self, self._turn.details())

    @property
    def log(self) -> logging.Logger:
        """A logger for the node's log that adds the entity's name: ``self.log.info("full")``."""
        return logging.getLogger(self._turn.kind.name)

    # ---- other entities ----

    def send(self, kind: type[E], id: str, *, after: Duration = 0) -> type[E]:
        """Send a durable message that takes effect exactly once.

            self.send(Guest, "ann").notify("your seat is free")

        The message is sent once this handler's changes are committed. ``after`` delays it, in
        seconds. See docs/guarantees.md for exceptions to exactly-once delivery.
        """
        other, delay_ms = kind_of(kind), milliseconds(after)
        to = address(other.name, id)

        def leave(method: Method, request: str) -> None:
            check_size(request, limits.MESSAGE_BYTES_MAX, "the message to", f"{other.name}/{id}")
            self._turn.effects.append(f'["send",{to},"{method.name}",{request},{delay_ms}]')

        return cast("type[E]", Calls(other, id, leave))

    def cast(self, kind: type[E], id: str) -> type[E]:
        """Send a message that arrives at most once. Cheaper than :meth:`send`."""
        other = kind_of(kind)
        to = address(other.name, id)

        def leave(method: Method, request: str) -> None:
            self._turn.effects.append(f'["cast",{to},"{method.name}",{request}]')

        return cast("type[E]", Calls(other, id, leave))

    def ask(self, kind: type[E], id: str, *, timeout: Duration = 5) -> type[E]:
        """Call another entity and await its reply. Requires an ``async`` method.

            name = await self.ask(User, "ann").name()

        A rejection is raised here. This entity handles no other calls while it waits. A completed
        call is not rolled back if this handler fails later.
        """
        other = kind_of(kind)
        to = address(other.name, id)

        def leave(method: Method, request: str) -> Coroutine[Any, Any, Any]:
            turn = self._turn
            check_may_ask(turn)
            if not turn.method.waits:
                raise RuntimeError(
                    "only an async method can wait for an answer: "
                    f"write `async def`, and `await self.ask({kind.__name__}, …).{method.name}(…)`"
                )
            check_size(request, limits.QUESTION_BYTES_MAX, "the request to", f"{other.name}/{id}")
            return _answer(turn.host.ask(turn, to, method, request, milliseconds(timeout)))

        return cast("type[E]", Calls(other, id, leave))

    @overload
    def also(self, kind: type[E], id: str) -> type[E]: ...
    @overload
    def also(self, kind: str, id: str) -> Any: ...
    @no_default
    def also(self, kind: type[Entity] | str, id: str) -> Any:
        """Call another entity in one transaction with this call: both take effect, or neither.

            self.also(Wallet, user).take(cents=self.price)

        The other method runs after this one has returned, and its reply is dropped. If it raises,
        everything is rolled back, and the caller gets its error. For a kind without a class in
        this program, pass its name.

        Works in reminders and in methods that are not ``@read``. A transaction has up to 16
        entities, each once, and cannot use ``later``, ``answer`` or ``refuse``. It can ``ask`` only
        methods that read, and only before ``also``; such a read is not part of the transaction. A
        class with its own ``also`` can use ``Entity.also(self, …)``.
        """
        name = kind if isinstance(kind, str) else kind_of(kind).name
        address(name, id)  # raises for an invalid id

        def leave(method: str, request: str) -> None:
            if self._turn.host is not _NOBODY:  # a standalone instance discards its messages
                add_participant(self._turn, name, id, method, request)

        if isinstance(kind, str):
            return NamedCalls(kind, leave)
        return Calls(kind_of(kind), id, lambda method, request: leave(method.name, request))

    # ---- later ----

    @overload
    def remind(
        self,
        method: Callable[P, object],
        at: float | datetime | None = None,
        after: Duration | None = None,
        every: Duration | None = None,
        catch_up: Literal["once", "each", "skip"] = "once",
        label: str = "",
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> None: ...
    @overload
    def remind(
        self,
        method: Callable[..., object],
        *,
        cron: str,
        zone: str | ZoneInfo = "UTC",
        catch_up: Literal["once", "each", "skip"] = "once",
        label: str = "",
        **kwargs: object,
    ) -> None: ...
    def remind(
        self,
        method: Callable[..., object],
        at: Any = None,
        after: Any = None,
        every: Any = None,
        catch_up: Literal["once", "each", "skip"] = "once",
        label: str = "",
        *args: Any,
        **kwargs: Any,
    ) -> None:
        """Schedule a durable call to a method of this entity, on whichever node owns it by then.

            self.remind(self.lapse, after=15 * 60)
            self.remind(self.report, at=midnight, every=timedelta(days=1), to="ann")
            self.remind(self.digest, cron="0 7 * * 1", zone="Europe/Berlin")

        Scheduling the same method again replaces the reminder, unless the ``label`` differs. The
        method's changes are committed together with the reminder, so it takes effect exactly once.
        ``catch_up`` controls missed periods: one call for all, one call for each, or no call.

        ``cron`` and ``zone`` (default UTC) set a schedule if there is no ``at``, ``after`` or
        ``every``. A method with parameters of these names always gets their values.
        """
        if at is None and after is None and every is None and "cron" in kwargs:
            self.__schedule(method, catch_up, label, args, kwargs)
            return
        if at is not None and after is not None:  # remind(self.lapse, 7, after=60): 7 is `at`
            raise TypeError("specify at=… or after=…, and pass the method's arguments by keyword")
        period_ms = 0 if every is None else milliseconds(every)
        if every is not None and period_ms < limits.PERIOD_MS_MIN:
            raise BadValue(f"every={code(every)} is too short: the minimum is 1 second")
        if isinstance(at, datetime):
            try:
                due_ms = round(at.timestamp() * 1000)
            except ValueError, OverflowError, OSError:
                raise BadTime(f"at={at.isoformat()} is out of range") from None
        elif at is not None:
            due_ms = milliseconds(at)
        elif after is not None or every is not None:
            due_ms = self._turn.call.now_ms + (period_ms if after is None else milliseconds(after))
        else:
            raise TypeError("missing time: specify at=…, after=…, every=… or cron=…")
        if at is not None and not _TIME_MS_MIN <= due_ms <= _TIME_MS_MAX:
            raise BadTime(
                f"at={code(at)} is not between 1973 and the year 9999: `at` is a datetime or Unix "
                "seconds, such as `self.now + 60`; for a delay, use after=…"
            )
        name, request = self._plan(method, label, args, kwargs)
        when = f"{due_ms},{period_ms},{write_line(catch_up)}"
        fixed = f",{write(at is not None)}" if self._turn.call.type == "start" else ""
        self._turn.effects.append(f'["remind",{name},{when},{request}{fixed}]')

    def __schedule(
        self, method: Any, catch_up: str, label: str, args: tuple[Any, ...], named: dict[str, Any]
    ) -> None:
        cron, zone = named["cron"], named.get("zone", "UTC")
        if not isinstance(cron, str) or not isinstance(zone, (str, tzinfo)):
            raise TypeError('expected strings, such as cron="0 7 * * 1", zone="Europe/Berlin"')
        own = self._turn.kind.own(getattr(method, "__name__", ""))
        for word in _SCHEDULE_WORDS.difference(own.request.members if own else ()):
            named.pop(word, None)
        name, request = self._plan(method, label, args, named)
        when = ",".join(map(write_line, (cron, str(zone), catch_up)))
        self._turn.effects.append(f'["schedule",{name},{when},{request}]')

    def forget(self, method: Callable[..., object], label: str = "") -> None:
        """Cancel a reminder."""
        self._turn.effects.append(f'["forget",{self._plan_name(method, label)}]')

    def start_timer(
        self,
        method: Callable[P, object],
        after: Duration,
        label: str = "",
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> None:
        """Schedule a method call that runs only if the entity is still in memory.

        Cheaper than :meth:`remind`. Scheduling the same method again replaces the timer.
        """
        name, request = self._plan(method, label, args, kwargs)
        self._turn.effects.append(f'["timer",{name},{milliseconds(after)},{request}]')

    def stop_timer(self, method: Callable[..., object], label: str = "") -> None:
        """Cancel a timer."""
        self._turn.effects.append(f'["timer",{self._plan_name(method, label)},null,null]')

    def _plan(
        self, method: Any, label: str, args: tuple[Any, ...], named: dict[str, Any]
    ) -> tuple[str, str]:
        """Return the name of a plan that calls a method, and the request."""
        name = self._plan_name(method, label)
        own = self._turn.kind.own(method.__name__)
        assert own is not None
        for word in _PLAN_WORDS & own.request.members.keys():
            raise TypeError(f"{own.title} cannot have a parameter `{word}`: rename it")
        for word in (_SCHEDULE_WORDS & named.keys()) - own.request.members.keys():
            raise TypeError(
                f"{own.title} has no parameter {word}; for a schedule, use remind with cron=… "
                "and without at, after or every"
            )
        for word in (_ZONE_WORDS & named.keys()) - own.request.members.keys():
            raise TypeError(f"{own.title} has no parameter {word}; a schedule's option is zone=…")
        request = own.bind(args, named)
        check_size(request, limits.PLAN_BYTES_MAX, "the request to", own.title)
        return name, request

    def _plan_name(self, method: Any, label: str) -> str:
        if getattr(method, "__self__", None) is not self or not self._turn.kind.own(
            method.__name__
        ):
            raise TypeError(f"{code(method)} is not a method of this entity, such as self.lapse")
        check_name(f"{label}", limits.PLAN_LABEL_BYTES_MAX, "the label")
        return write(f"{method.__name__} {label}" if label else method.__name__)

    # ---- tasks ----

    @overload
    def start_task(
        self,
        task: TaskFunction[P, T],
        /,
        done: Callable[[Outcome[T]], object] | None = None,
        label: str = "",
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> None: ...
    @overload
    def start_task(
        self,
        task: str,
        /,
        done: Callable[[Outcome[Any]], object] | None = None,
        label: str = "",
        **kwargs: object,
    ) -> None: ...
    @no_default
    def start_task(
        self, task: Any, /, done: Any = None, label: str = "", *args: Any, **kwargs: Any
    ) -> None:
        """Start a task once this handler's changes are committed.

            self.start_task(charge, done=self.charged, cents=500)

        ``done`` is a method that gets the ``Outcome`` and takes effect exactly once. Until
        then, starting the same task with the same ``label`` fails the call with ``AlreadyExists``.
        For a task of another program, pass its name.

        A class with its own ``start_task`` can use ``Entity.start_task(self, …)``.
        """
        turn = self._turn
        turn.effects.append(start_effect(turn.kind, self, task, done, label, args, kwargs))

    def cancel_task(self, task: TaskFunction[..., Any] | str, label: str = "") -> None:
        """Cancel a task, if it has not ended. Its ``done`` method still gets the outcome."""
        self._turn.effects.append(cancel_effect(task, label))

    # ---- topics and views ----

    def publish(self, event: object, topic: str | None = None) -> None:
        """Publish an event to this entity's topic, such as ``venue:opera``, or to ``topic``."""
        turn = self._turn
        hint = turn.kind.events
        if topic is not None or turn.kind.options.events is None:
            hint = hint_of_value(cast(Any, type(event)))
        text = write_outgoing(f"an event of {turn.method.title}", hint, event)
        if text is None:
            raise TypeError(f"{code(event)} is not of type {hint.code}, the class's `events`")
        check_size(text, limits.EVENT_BYTES_MAX, "the event")
        self._turn.effects.append(f'["publish",{_topic(topic)},{text}]')

    def subscribe(self, topic: str) -> None:
        """Deliver a topic's events to :meth:`on_event` while the entity is in memory.

        Subscriptions are not saved, so subscribe in :meth:`on_start`.
        """
        self._turn.effects.append(f'["subscribe",{_topic(topic)}]')

    def unsubscribe(self, topic: str) -> None:
        """Unsubscribe from a topic."""
        self._turn.effects.append(f'["unsubscribe",{write(topic)}]')

    # ---- answers that come later ----

    def later(self) -> T:  # type: ignore[type-var]
        """Defer the reply to this call, so that another method can send it.

            self.waiting.append(self.call.number)
            return self.later()

        Complete the call with ``self.answer(number, reply)`` or
        ``self.refuse(number, NotFound("…"))``.
        """
        check_no_transaction(self._turn, "later")
        self._turn.effects.append(LATER)
        return cast(T, None)

    def answer(self, number: int, reply: object = None) -> None:
        """Send the reply to a deferred call. Ignored if the caller is no longer waiting."""
        turn = self._turn
        check_no_transaction(turn, "answer")
        hints = (method.reply for method in turn.kind.methods.values())  # of whichever was called
        hint = next((hint for hint in hints if hint.keeps(reply)), ANYTHING)
        text = write_outgoing(f"an answer of {turn.method.title}", hint, reply)
        turn.effects.append(f'["answer",{write(number)},{text}]')

    def refuse(self, number: int, why: Refused) -> None:
        """Reject a deferred call."""
        turn = self._turn
        check_no_transaction(turn, "refuse")
        error = write_refusal(why, turn.method.title)
        turn.effects.append(f'["refuse",{write(number)},{error}]')

    # ---- the entity's life ----

    def stop(self) -> None:
        """Unload the entity after this call, saving it first."""
        self._turn.effects.append('["stop"]')

    def delete(self) -> None:
        """Delete the entity if this call succeeds. The next call starts with a new state."""
        if self._turn.effects is NO_MORE_EFFECTS:
            refuse_late_write()
        self._turn.delete()

    # ---- methods that a class may have ----

    def on_start(self) -> None:
        """Run when the entity is loaded. Start timers and call :meth:`subscribe` here.

        The hook never creates the entity: its reminders, messages and tasks wait for the first write.
        """

    def on_taken(self) -> None:
        """Run after ``troupe import`` sets the entity's state. Call :meth:`remind` here.

        The hook can change fields, or reject the state by raising. It cannot send or publish.
        """

    def on_reread(self, before: Any) -> None:
        """Run after the entity's table rows change. Publish the changes here.

        ``before`` is an instance of this class with the previous field values.
        """

    def on_event(self, topic: str, event: Any) -> None:
        """Run for each event of a topic that the entity subscribes to."""

    def on_watch(self, user: str) -> Awaitable[None] | None:
        """Run when a user begins to watch this entity, however many connections they open."""

    def on_unwatch(self, user: str) -> Awaitable[None] | None:
        """Run a few seconds after a user's last watch of this entity has ended."""

    def on_given_up(
        self, kind: str, id: str, method: str, status: str, text: str, *args: Any, **kwargs: Any
    ) -> None:
        """Run when a recipient permanently rejects a :meth:`send` message.

        After ``text``, the hook can declare any of these parameters: ``request: dict[str, Any]``
        has the message's arguments, and ``code: str | None`` and ``data: Any`` are those of the
        refusal.
        """

    def view(self) -> Any:
        """Return the view, which clients can read without running a method.

        Subscribers receive the view first. It is recomputed after each call that changes the state.
        All callers get the same view, so it cannot use ``caller``. If it raises or exceeds 64 KiB,
        the call still succeeds, and the view's readers get the error.
        """

    @classmethod
    def upgrade(cls, state: dict[str, Any], version: int) -> dict[str, Any]:
        """Convert a state saved by an older ``version`` to the current format.

        A list under a ``Log`` field's name, or a dict under a ``Table``'s, becomes entries.
        """
        del version
        return state

    @classmethod
    def upgrade_entry(cls, name: str, value: Any, version: int) -> Any:
        """Convert the JSON value of an older entry of the collection ``name``, on each read."""
        del name, version
        return value


def _topic(name: str | None) -> str:
    """Return a topic as JSON. Raises BadValue if it cannot be one."""
    if name is not None:
        if not name:
            raise BadValue("a topic must be a non-empty string")
        check_name(name, limits.TOPIC_BYTES_MAX, "the topic")
    return write(name)


async def _answer(asked: Awaitable[T]) -> T:
    """Wait for an answer: a coroutine, as ``asyncio.create_task`` and type checkers want it."""
    return await asked


def _ask_nobody(*_: Any) -> Any:
    raise RuntimeError("`ask` is not available in an entity created with `new`; use a World")


_NOBODY = Host(_ask_nobody)
_kinds: dict[type[Entity], Kind] = {}


def kind_of(cls: type[Entity]) -> Kind:
    """Return what is known of a class of entities. Raises Mistake if it cannot be a kind."""
    kind = _kinds.get(cls)
    if kind is None:
        given: Any = cls
        if not isinstance(given, type) or not issubclass(given, Entity) or given is Entity:
            raise TypeError(f"expected an Entity subclass, such as Venue, not {code(cls)}")
        kind = _kinds[cls] = Kind(cls, Entity)
        known[kind.name] = kind
    return kind


def copy_of(kind: type[E], id: str, state: dict[str, Any] | None) -> E:
    """Return an object with the state of an entity, to look at: what its methods do stays in it."""
    about = kind_of(kind)
    expect_tags()
    try:
        fields = about.fields.load(state)[0].__dict__
    except Misfit as why:
        raise TypeError(
            f"the state of {about.name}/{id} does not match {kind.__name__}: {why}"
        ) from None
    entity = kind.__new__(kind)
    entity.__troupe_be__(id, fields)
    return entity
