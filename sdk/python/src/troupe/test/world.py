"""The world of a test, and what it tells of its entities."""

from __future__ import annotations

import math
import sys
import warnings
from asyncio import CancelledError
from collections.abc import Callable, Coroutine, Generator, Iterable
from contextlib import nullcontext
from dataclasses import dataclass, field, fields
from datetime import datetime, timedelta
from functools import partial
from typing import Any, NoReturn, Self, TypeVar, Unpack, cast

from ..callers import Caller
from ..calls import Calls
from ..client.transactions import Part, Transaction
from ..connection import Closed
from ..durations import Duration, milliseconds
from ..entity import Entity, copy_of, kind_of
from ..errors import Internal, NotFound, Refused, refused
from ..faults import Mistake, TookTooLong
from ..fields import WATCHERS
from ..frames import (
    Answers,
    Cancel,
    Do,
    Done,
    Message,
    Other,
    Unwelcome,
    Welcome,
    cause_of,
    message_of,
)
from ..indexes.query import Page, Query, QueryOptions
from ..kinds import Kind
from ..limits import ENTRIES_READ_MAX
from ..methods import Method
from ..observing.api import Layer, Middleware, layers_of
from ..policy.rules import parent_warnings
from ..session import TOO_OLD
from ..tasks.definition import TaskFunction
from ..values.jsontext import read, write, write_public
from ..worker import Worker
from .faults import Faults
from .loop import WorldLoop, apart
from .program import Line
from .tasks import Output, PendingTask, WorldRunner
from .watchers import QueryWatcher, Watcher

E = TypeVar("E", bound=Entity)
T = TypeVar("T")

__tracebackhide__ = True  # pytest shows tracebacks without this file
_TASK_PATIENCE_S = 10.0  # real time for which async tasks may wait for a socket or thread


@dataclass(frozen=True)
class Published:
    """An event that an entity has published."""

    entity: str  # "chat/lobby"
    topic: str
    event: Any  # has the class's `events` type on the entity's own topic


@dataclass(frozen=True)
class Unsent:
    """A durable message that is pending or parked."""

    to: str
    method: str
    request: dict[str, Any]
    status: str  # of the last failed attempt; "OK" if none has failed
    parked: bool


@dataclass(frozen=True)
class Sent:
    """A message from one entity to another."""

    entity: str  # the sender
    to: str
    method: str
    request: dict[str, Any]
    on_behalf_of: str = field(default="", compare=False)  # the name of a caller


@dataclass(frozen=True)
class Reminder:
    """A reminder that an entity has scheduled."""

    method: str  # the method name and optional label: "report ann"
    at: float
    every: float  # the period in seconds, or 0 for a one-time reminder
    request: dict[str, Any]
    on_behalf_of: str = field(default="", compare=False)  # the name of a caller
    cron: str = ""  # the schedule, if there is one
    zone: str = ""


@dataclass(frozen=True)
class Participant:
    """An entity whose handler has succeeded in a transaction."""

    entity: str  # "wallet/ann"
    method: str  # "" for a reminder
    failed: bool = False  # by `World.fail_participant`


class Begun(Coroutine[Any, Any, T]):
    """A pending call. Get its reply with ``world.wait`` or ``await``."""

    def __init__(self, wait: Callable[[], T]) -> None:
        """Wrap ``wait``, a function that blocks until the reply arrives."""
        self.wait = wait

    def __await__(self) -> Generator[None, None, T]:
        """Wait for the answer, while the world's time goes on."""
        return self.wait()
        yield

    def send(self, value: object) -> NoReturn:
        """Wait for the reply. Part of the coroutine protocol."""
        raise StopIteration(self.wait())

    def throw(self, *error: Any) -> NoReturn:
        """Stop waiting for the reply."""
        raise error[0]

    def close(self) -> None:
        """Stop waiting for the reply."""


class _Entity(Calls):
    """Stands for an entity of a world."""

    __slots__ = ("__troupe_terms__",)
    __troupe_terms__: list[str]  # of its calls; see `_terms`

    def __getattr__(self, name: str) -> Callable[..., Any]:
        if name in self._kind.fields.members:
            raise AttributeError(f"callers cannot see {name}; world.state(…).{name} shows it")
        if name in self._kind.collections:
            raise AttributeError(f'callers cannot see {name}; world.entries(…, "{name}") shows it')
        return super().__getattr__(name)


class _Hand(Worker):
    """Runs the methods of a world's entities."""

    def __init__(self, kinds: dict[str, Kind], line: Line, hear: Callable[[Message], None]) -> None:
        super().__init__({}, kinds, line)
        self._hear = hear

    def handle(self, message: Message) -> None:
        self._hear(message)
        if not isinstance(message, (Other, Unwelcome, Welcome)):  # messages for the test
            super().handle(message)

    @property
    def has_tasks(self) -> bool:
        """Whether some async method is not over."""
        return bool(self._tasks)


def _name(entity: Entity | None) -> str:
    """Return an entity's name as JSON, or null."""
    if entity is None:
        return "null"
    if isinstance(entity, _Entity):
        return write(str(entity))
    raise TypeError(f'expected an entity of a world, such as world(Venue, "opera"), not {entity!r}')


def _terms(
    timeout: Duration, caller: Caller | str | None, trusted: bool = False, trace: str | None = None
) -> list[str]:
    """Return how long a call may take, and who makes it, as JSON."""
    who = caller if isinstance(caller, Caller) else Caller(caller or "")
    words = (who.name, who.proof, dict(who.claims), who.through, who.on_behalf, trusted)
    return [str(milliseconds(timeout)), *map(write, (*words, trace) if trace else words)]


def _layers(middleware: Middleware | None, kinds: Iterable[Kind]) -> tuple[Layer, ...]:
    if middleware is None:
        modules = filter(None, (sys.modules.get(kind.cls.__module__) for kind in kinds))
        return layers_of(value for module in modules for value in vars(module).values())
    if type(middleware) is not Middleware:
        raise TypeError("World's `middleware` expects the result of middleware(…)")
    return layers_of([middleware])


def _terms_of(entity: Entity) -> list[str]:
    return cast(_Entity, entity).__troupe_terms__


class World:
    """A test environment that runs entities in virtual time.

    Use ``with``, or call :meth:`close` when done. A world starts in milliseconds, so each test can
    have its own. The same ``seed`` reproduces the same run. When a call returns, the messages it
    triggered have arrived and their changes are committed.

    If a background method fails, such as a reminder, the test's current operation raises the error.
    Tasks run in virtual time too. Their exceptions are retried as usual, except that a failed
    ``assert`` also fails the test.
    """

    def __init__(
        self,
        *kinds: type[Entity] | TaskFunction[..., Any],
        seed: int = 1,
        now: datetime | float | None = None,
        middleware: Middleware | None = None,
    ) -> None:
        """Create an empty world. Time starts at ``now``, or at an arbitrary date.

        Listing tasks after the kinds is optional. ``middleware`` defaults to that of the modules
        that define the kinds.
        """
        self._mistakes: list[Mistake] = []
        classes = (kind for kind in kinds if not isinstance(kind, TaskFunction))
        self._kinds = {kind.name: kind for kind in map(kind_of, classes)}
        for kind in self._kinds.values():
            kind.make_strict()
            for warning in kind.warnings:
                warnings.warn(str(warning), stacklevel=2)
        for warning in parent_warnings(self._kinds):
            warnings.warn(str(warning), stacklevel=2)
        layers = _layers(middleware, self._kinds.values())
        self._faults = Faults(self._kinds)
        self._answers: list[tuple[str, Any]] = []  # of the world to the test
        self._works = False  # so it cannot be used
        self._has_to_say = False  # whether its async methods wait
        arguments = ["--seed", str(seed)]
        if now is not None:
            since = now.timestamp() if isinstance(now, datetime) else now
            arguments += ["--now", str(round(since * 1000))]
        self._line = Line(arguments, self._hear_done)
        self._runner = WorldRunner(self._kinds, self._line)
        self._runner.tasks |= {task.name: task for task in kinds if isinstance(task, TaskFunction)}
        self._for_runner: list[Message] = []
        self._waits = any(kind.waits for kind in self._kinds.values())
        self._loop: WorldLoop | None = None
        self._start_loop()
        self._hand = _Hand(self._kinds, self._line, self._hear)
        self._hand.layers = self._runner.layers = layers
        faults = (Exception, CancelledError, GeneratorExit, SystemExit, TookTooLong)
        self._hand.invocations.faults = self._runner.faults = faults
        self._closed = False
        self._hand.greet()
        self._work()

    # ---- the line ----

    def _start_loop(self) -> None:
        """Create the event loop, once async methods or tasks need it."""
        if self._loop is None and (self._waits or self._runner.declared):
            self._loop = WorldLoop(self._rest, self._runner.threads.busy)

    def _hear(self, message: Message) -> None:
        """Note what the world says to its worker or to the test."""
        if isinstance(message, (Do, Answers, Cancel)):
            self._has_to_say = True
        if isinstance(message, Other):
            self._hear_for_test(message.name, message.body)
        elif isinstance(message, Welcome):
            self._answers.append(("refused", TOO_OLD) if message.is_too_old else ("welcome", None))
        elif isinstance(message, Unwelcome):
            self._answers.append(("refused", message.reason))
        elif isinstance(message, Do) and self._loop is not None:
            self._loop.now = message.invocations[0].calls[0].now_ms / 1000
        self._faults.hear(message)

    def _hear_for_test(self, name: str, body: Any) -> None:
        """Handle a message of the test protocol (docs/reference/c-testing.md)."""
        if name in ("wake", "task"):
            self._has_to_say = True
        if name == "mistake":
            where, _, text = body.partition(": ")
            self._mistakes.append(Mistake(text, where))
        elif name == "logged":
            self._faults.add_logged(body)
        elif name in ("result", "error"):
            self._answers.append((name, body))
        elif name == "task":
            self._for_runner.append(message_of(body))
        elif name == "wake" and self._loop is not None:
            self._loop.now = body[0] / 1000

    def _hear_done(self, done: list[Done]) -> None:
        self._runner.declare_started(done)
        self._start_loop()
        self._faults.hear_done(done)

    def _rest(self, timeout: float | None) -> None:
        """Tell the world that async methods or tasks wait, and for how long at most."""
        is_open = self._hand.has_tasks or self._runner.is_open
        if self._has_to_say and is_open and self._loop is not None:
            due = "" if timeout is None else math.ceil((self._loop.now + timeout) * 1000 - 0.01)
            self._line.send(f'{{"idle":[{due}]}}')
        self._has_to_say = False

    async def _work_side_by_side(self, loop: WorldLoop) -> None:
        """Run methods until there is an answer, and others meanwhile."""
        while not self._answers:
            await loop.readable(self._line.link)
            with nullcontext() if self._waits else apart():  # as in a worker without async methods
                self._hand.receive()
            while self._for_runner:
                self._runner.handle(self._for_runner.pop(0))
            loop.patience = None if self._hand.has_tasks else _TASK_PATIENCE_S
        if self._runner.attempts:  # lets aborted ones clean up
            await loop.settle()

    def _work(self) -> Any:
        """Run methods of entities until there is an answer to the test, and return it."""
        self._works = True
        try:
            with self._faults.watched():
                while not self._answers and self._loop is None:
                    self._hand.receive()
                if self._loop is not None:
                    with apart():
                        self._loop.run_until_complete(self._work_side_by_side(self._loop))
        except BaseException as why:  # the world still waits for something, and would for ever
            fate = self._line.fate() if isinstance(why, Closed) else ""
            self.close()
            if fate:
                raise RuntimeError(fate) from None
            raise
        finally:
            self._works = False
        name, body = self._answers.pop()
        if name == "error":
            raise ValueError(body)
        if name == "refused":
            self.close()
            raise RuntimeError(f"troupe-world: {body}")
        return body

    def _tell(self, command: str, *arguments: str) -> Any:
        """Have the world do something, and return the result. Arguments are JSON."""
        if self._works:
            raise RuntimeError(
                "an entity method cannot use the test world; use self.send or self.ask to reach other entities"
            )
        if self._closed:
            raise RuntimeError("this world is closed")
        self._line.send(f'{{"test":["{command}",{",".join(arguments) or "null"}]}}')
        return self._work()

    def _check(self) -> None:
        """Raise what has gone wrong without anybody hearing of it."""
        if self._mistakes:
            raise self._mistakes.pop(0)
        fault = self._faults.next()
        if fault is not None:
            raise Internal(f"{fault.entity} {fault.method}: {fault.text}") from fault.error

    def _do(self, command: str, *arguments: str) -> Any:
        """Do as :meth:`_tell` does, and raise what has gone wrong."""
        result = self._tell(command, *arguments)
        self._check()
        return result

    def _reply(self, method: Method, answer: list[Any]) -> Any:
        """Return what a call has returned, or raise why it was not done."""
        return method.read_reply(self._answer(*answer))

    def _answer(self, status: str, reply: Any, cause: Any = None, *_: object) -> Any:
        """Return the reply as JSON has it, or raise why there is none."""
        if status == "OK":
            self._check()
            return reply
        fault = self._faults.take(reply) if status == Internal.status else None
        if fault is None:
            self._check()
        raise refused(status, reply, cause_of(cause)) from (None if fault is None else fault.error)

    # ---- entities ----

    def _stand_in(
        self, cls: type[Entity], id: str, terms: list[str], leave: Callable[..., Any]
    ) -> Any:
        kind = self._kinds.get(kind_of(cls).name)
        if kind is None or kind.cls is not cls:
            raise ValueError(f"this world has no {cls.__name__}: World({cls.__name__}, …)")
        entity = _Entity(kind, id, partial(leave, write(f"{kind.name}/{id}")))
        entity.__troupe_terms__ = terms
        return entity

    def __call__(
        self,
        kind: type[E],
        id: str,
        *,
        timeout: Duration = 5,
        caller: Caller | str | None = None,
        trusted: bool = False,
        traceparent: str | None = None,
    ) -> E:
        """Return a proxy for calling an entity: ``world(Venue, "opera").free()``.

        A rejected call raises the method's exception, such as ``NotFound``.

        ``caller`` sets the caller: ``"ann"``, or ``Caller("ann", claims={"shop": 7})``. ``proof``
        defaults to ``"jwt"``. ``Caller(on_behalf=True)`` can call internal methods.

        Policies apply, but no ACL. Use ``trusted=True`` to bypass them and set up a state.
        """
        terms = _terms(timeout, caller, trusted, traceparent)

        def leave(name: str, method: Method, request: str) -> Any:
            answer = self._tell("call", name, write(method.name), request, *terms)
            return self._reply(method, answer)

        return cast(E, self._stand_in(kind, id, terms, leave))

    def begin(
        self,
        kind: type[E],
        id: str,
        *,
        timeout: Duration = 5,
        caller: Caller | str | None = None,
        trusted: bool = False,
        traceparent: str | None = None,
    ) -> type[E]:
        """Return an entity proxy whose calls do not wait for the reply.

            waiting = world.begin(Room, "lobby").wait_for_message()
            world(Room, "lobby").say("hello")
            assert world.wait(waiting) == "hello"

        Use :meth:`wait` to get the reply.
        """
        terms = _terms(timeout, caller, trusted, traceparent)

        def leave(name: str, method: Method, request: str) -> Begun[Any]:
            call = (read(name), method.name)
            self._faults.awaited.append(call)
            number = self._do("begin", name, write(method.name), request, *terms)

            def wait() -> Any:
                answer = self._tell("wait", str(number))
                self._faults.awaited.remove(call)
                return self._reply(method, answer)

            return Begun(wait)

        return cast("type[E]", self._stand_in(kind, id, terms, leave))

    def wait(self, begun: Coroutine[Any, Any, T]) -> T:
        """Advance time until a :meth:`begin` call completes, and return its reply.

        Use it only once per call.
        """
        if not isinstance(begun, Begun):
            raise TypeError(f"expected a call returned by world.begin, not {begun!r}")
        reply: T = begun.wait()
        return reply

    # ---- transactions ----

    def transaction(
        self, *, timeout: Duration = 5, caller: Caller | str | None = None, trusted: bool = False
    ) -> Transaction:
        """Collect calls that take effect together or not at all, like ``Client.transaction``.

        Unlike a client, the world does not retry after ``Aborted``.
        """

        def run(parts: list[Part]) -> list[Any]:
            first, terms = write(parts[0].entity), _terms(timeout, caller, trusted)
            calls = ",".join(
                f"[{write(entity)},{write(method)},{request or 'null'}]"
                for entity, method, request in parts
            )
            answer = self._tell("call", first, '"$transaction"', f"[{calls}]", *terms)
            replies: list[Any] = self._answer(*answer)
            return replies

        return Transaction(run)

    @property
    def participants(self) -> list[Participant]:
        """The participants of transactions since :meth:`fail_participant` or :meth:`forget`.

        Each entity is listed once, in the order in which the handlers succeeded.
        """
        return [
            Participant(p["entity"], p["method"], p["failed"]) for p in self._tell("participants")
        ]

    def fail_participant(self, n: int, *, crash: bool = False) -> None:
        """Make the ``n``-th participant from now on fail once, after its handler has succeeded.

        The coordinator is number 1, and 0 cancels the fault. The caller gets
        ``FailedPrecondition``. With ``crash`` it gets ``Internal``, and the entity also loses its
        unsaved changes.
        """
        self._tell("fail_participant", str(n), '"crash"' if crash else '"refuse"')

    def fail_each_participant(
        self, action: Callable[[], T], check: Callable[[str], object] | None = None
    ) -> T:
        """Run ``action`` with each participant refusing and crashing in turn, then without a fault.

            def nothing_changed(failed: str) -> None:
                assert world.state(wallet).cents == 900

            world.fail_each_participant(lambda: opera.book(seat=7), nothing_changed)

        ``check`` gets the entity's name after each failure. Returns the result of the last run.
        """
        failures = 0
        while True:
            self.fail_participant(failures // 2 + 1, crash=failures % 2 == 1)
            try:
                result = action()
            except Refused as error:
                if error.__cause__ is not None or self._failed_participant() is None:
                    self.fail_participant(0)
                    raise  # a method's own exception or refusal
            else:
                if self._failed_participant() is None:
                    self.fail_participant(0)
                    if failures == 0:
                        raise AssertionError("the action ran no transaction")
                    return result
            failures += 1
            if check is not None:
                check(self._failed_participant() or "")

    def _failed_participant(self) -> str | None:
        return next((each.entity for each in self.participants if each.failed), None)

    # ---- time ----

    @property
    def now(self) -> float:
        """The virtual time that methods see, in seconds since the Unix epoch."""
        now_ms: int = self._tell("now")
        return now_ms / 1000

    def advance(
        self, *, seconds: float = 0, minutes: float = 0, hours: float = 0, days: float = 0
    ) -> None:
        """Advance time, running any reminders, timers and idle timeouts that fall due."""
        time = timedelta(days=days, hours=hours, minutes=minutes, seconds=seconds)
        self._do("advance", str(milliseconds(time)))

    # ---- looking ----

    def state(self, entity: E) -> E:
        """Return a copy of an entity's fields as an instance of its class.

            assert world.state(opera).booked == {7: "ann"}

        A nonexistent entity has the default values.
        """
        _, _, id = str(entity).partition("/")
        state = self._tell("state", _name(entity))
        return cast(E, copy_of(self._kind_of(entity).cls, id, state))

    def entries(self, entity: Entity, name: str) -> list[tuple[Any, Any]]:
        """Return all keys and values of an entity's table or log, in ascending order."""
        address, kind = _name(entity), self._kind_of(entity)
        of = kind.collections.get(name)
        if of is None:
            known = ", ".join(kind.collections) or "none"
            raise ValueError(f"{kind.cls.__name__} has no collection {name}; it has: {known}")
        request: dict[str, Any] = {"name": of.name, "limit": ENTRIES_READ_MAX}
        found: list[tuple[Any, Any]] = []
        while True:
            answer = self._tell("call", address, '"$entries"', write(request), *_terms(5, None))
            page = self._answer(*answer)
            for entry in page["entries"]:
                key = request["after"] = entry["seq" if of.is_log else "key"]
                found.append((key, of.decode(key, entry["value"], entry["version"])))
            if len(page["entries"]) < ENTRIES_READ_MAX and not page.get("truncated"):
                return found

    def exists(self, entity: Entity) -> bool:
        """Return whether an entity has a state."""
        return self._tell("state", _name(entity)) is not None

    def view(self, entity: Entity) -> Any:
        """Return the entity's view, or ``None`` if it has none yet.

        Raises ``Internal`` if the view has failed. A policy applies to the proxy's caller.
        """
        try:
            shown = self._call_built_in(entity, "$view")
        except NotFound:
            return None
        view = self._kind_of(entity).own("view")
        return shown if shown is None or view is None else view.reply.read(shown)

    def _call_built_in(self, entity: Entity, method: str) -> Any:
        words = _name(entity), write(method), "null", *_terms_of(entity)
        return self._answer(*self._tell("call", *words))

    def _kind_of(self, entity: Entity) -> Kind:
        return self._kinds[str(entity).partition("/")[0]]

    def reminders(self, entity: Entity) -> list[Reminder]:
        """Return an entity's reminders, earliest first."""
        return [
            Reminder(
                r["name"],
                r["due_ms"] / 1000,
                r["period_ms"] / 1000,
                r["request"] or {},
                r["on_behalf_of"],
                r.get("cron", ""),
                r.get("zone", ""),
            )
            for r in self._tell("reminders", _name(entity))
            if r["name"] != WATCHERS
        ]

    def outbox(self, entity: Entity) -> list[Unsent]:
        """Return an entity's pending and parked messages."""
        return [
            Unsent(m["to"], m["method"], m["request"] or {}, m["status"], m["parked"])
            for m in self._tell("unsent", _name(entity))
        ]

    @property
    def published(self) -> list[Published]:
        """All events that entities have published, since :meth:`forget`."""
        return [Published(e["from"], e["topic"], self._event(**e)) for e in self._tell("published")]

    def _event(self, topic: str, event: Any, **_: Any) -> Any:
        kind = self._kinds.get(topic.partition(":")[0])
        return event if kind is None else kind.events.read(event)

    @property
    def sent(self) -> list[Sent]:
        """All messages between entities, since :meth:`forget`."""
        return [
            Sent(m["from"], m["to"], m["method"], m["request"] or {}, m["on_behalf_of"])
            for m in self._tell("sent")
        ]

    def forget(self) -> None:
        """Clear the recorded events, messages and participants."""
        self._tell("forget")

    def publish(self, topic: str, event: object) -> None:
        """Publish an event as a trusted external client would."""
        self._do("publish", write(topic), write_public(event))

    def watch(self, entity: Entity, user: Caller | str | None = None) -> Watcher:
        """Open one watch of an entity as a user. The user's first one runs ``on_watch``.

        The default user is the proxy's caller. Raises ``PermissionDenied`` if a policy refuses.
        """
        name = _name(entity)
        _, *identity = _terms_of(entity) if user is None else _terms(0, user)
        number = write(self._do("watch", name, *identity))
        watcher = Watcher(lambda command: self._do(command, number))
        if self._kind_of(entity).policy and (error := watcher.error):
            raise error
        return watcher

    def unwatch(self, entity: Entity, user: str) -> None:
        """Close one of a user's watches. ``on_unwatch`` runs about 5 seconds after the last."""
        self._do("unwatch", _name(entity), write(user))

    # ---- queries ----

    def query(
        self,
        kind: type[Entity] | str,
        index: str,
        *,
        timeout: Duration = 5,
        caller: Caller | str | None = None,
        trusted: bool = False,
        **options: Unpack[QueryOptions],
    ) -> Page:
        """Return a page of an index, like ``Client.query``. A policy applies to ``caller``."""
        query, terms = Query(kind, index, options), _terms(timeout, caller, trusted)
        answer = self._tell("call", write(query.entity), write(query.name), query.request, *terms)
        return query.read_reply(self._answer(*answer))

    def watch_query(
        self,
        kind: type[Entity] | str,
        index: str,
        *,
        caller: Caller | str | None = None,
        trusted: bool = False,
        **options: Unpack[QueryOptions],
    ) -> QueryWatcher:
        """Start a live query. Raises ``Refused`` if it is invalid, or if a policy denies it."""
        query = Query(kind, index, options)
        _, *identity = _terms(0, caller, trusted)
        number = write(self._do("watch_query", write(query.topic), *identity))
        watcher = QueryWatcher(lambda command: self._do(command, number), query)
        if error := watcher.error:
            raise error
        return watcher

    # ---- tasks ----

    def tasks(self, entity: Entity) -> list[PendingTask]:
        """Return an entity's tasks, with their output so far."""
        return [
            PendingTask(*(task[member.name] for member in fields(PendingTask)))
            for task in self._do("tasks", _name(entity))
        ]

    def output(self, entity: Entity) -> list[Output]:
        """Return the output of an entity's running tasks. A policy applies to the proxy's caller."""
        tasks = self._call_built_in(entity, "$output")["tasks"]
        return [Output(task["name"], task["label"], task["items"]) for task in tasks]

    def stub_task(self, task: TaskFunction[..., Any] | str, function: Callable[..., Any]) -> None:
        """Replace a task's function in this world, from its next attempt on.

            world.stub_task(charge, lambda t, cents: "receipt-1")

        The replacement can be plain or ``async``. For a task of another program, pass its name.
        """
        self._runner.stub(task, function)

    def lose_attempt(
        self,
        entity: Entity,
        task: TaskFunction[..., Any] | str | None = None,
        label: str | None = None,
    ) -> None:
        """Lose a running attempt, as if its worker had died. The next begins after a backoff."""
        name = task.name if isinstance(task, TaskFunction) else task
        self._do("lose_attempt", _name(entity), write(name), write(label))

    # ---- what can go wrong ----

    def crash(self, entity: Entity | None = None) -> None:
        """Crash an entity, or the node if none is given. Unsaved changes are lost."""
        self._do("crash", _name(entity))

    def reload(self, entity: Entity | None = None) -> None:
        """Unload an entity, or all entities, after saving. Each reloads on its next use."""
        self._do("reload", _name(entity))

    def move(self) -> None:
        """Move all entities to another node, including their in-memory state."""
        self._do("move")

    def repeat(self, n: int = 1) -> None:
        """Run each of the next ``n`` calls twice, as after a worker crash.

        The first run's result is discarded. Use this to check that external side effects are
        deduplicated with ``self.key``, and that handlers keep no state outside their fields.
        """
        self._tell("repeat", str(n))

    def lose(self, to: Entity | type[Entity] | None = None, n: int = 1) -> None:
        """Drop the next ``n`` messages to an entity, to a kind, or to any recipient.

        Messages from ``self.send`` still arrive, because they are retried.
        """
        self._tell("lose", self._receiver(to), str(n))

    def delay(self, to: Entity | type[Entity] | None = None, n: int = 1, *, by: Duration) -> None:
        """Delay the next ``n`` messages."""
        self._tell("delay", self._receiver(to), str(milliseconds(by)), str(n))

    def _receiver(self, to: Entity | type[Entity] | None) -> str:
        return write(kind_of(to).name) if isinstance(to, type) else _name(to)

    def put(self, entity: Entity, state: dict[str, Any], *, version: int = 0) -> None:
        """Store a state as if the given ``version`` had saved it, to test ``upgrade``."""
        self._do("put_state", _name(entity), write(state), str(version))

    # ---- states from outside ----

    def import_state(self, entity: Entity, state: dict[str, Any]) -> None:
        """Import a state like ``troupe import --replace`` and run ``on_taken``.

        If the state is rejected, raises ``InvalidArgument`` or the class's own exception.
        """
        self._answer(*self._tell("import", _name(entity), write(state)))

    def reread(self, entity: Entity, state: dict[str, Any] | None) -> None:
        """Simulate a change to the entity's table rows and run ``on_reread``.

        Pass ``None`` for deleted rows. Raises the same errors as :meth:`import_state`.
        """
        self._answer(*self._tell("reread", _name(entity), write(state)))

    # ---- the end ----

    def close(self) -> None:
        """Close the world. Safe to call more than once."""
        if self._closed:
            return
        self._closed = True
        self._line.close()
        if self._loop is not None:
            self._hand.abandon()
            self._loop.end(self._runner.close)

    def __enter__(self) -> Self:
        """Return the world, which is closed at the end."""
        return self

    def __exit__(self, error: type[BaseException] | None, *_: object) -> None:
        """Close the world. Raises what has gone wrong and was not raised yet."""
        self.close()
        self._faults.awaited.clear()
        if error is None:
            self._check()
