"""An entity's turn: its state is loaded, calls run on it, and each ends with a result.

What a call has changed counts only if it ends well. After a good call there is the JSON text of the
state, as the node gets it. So when a handler raises, or a ``@read`` method may have changed something,
the next call starts from that text, and calls that end well cost no copy.
"""

from __future__ import annotations

from asyncio import CancelledError
from collections.abc import Awaitable, Callable, Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from copy import copy
from dataclasses import dataclass, field
from marshal import dumps, loads
from typing import Any, TypeAlias

from .callers import Caller
from .checking import state_to_check
from .connection import FRAME_MAX
from .durations import seconds
from .ended import seal
from .entries.importing import check_entries
from .errors import (
    Aborted,
    DeadlineExceeded,
    InvalidArgument,
    Refused,
    ResourceExhausted,
    Unimplemented,
    fault,
)
from .faults import TookTooLong, log_fault, one_line
from .fields import WATCHERS, take_hidden
from .frames import UNREADABLE, WHY, Invocation, InvocationCall, local_invocation
from .indexes.rows import write_rows
from .kinds import Kind
from .late import Work, check_work
from .limits import VIEW_BYTES_MAX, check_size
from .methods import UNCHANGED, Method
from .notes import write_error, write_note
from .observing.api import CallInfo, Layer
from .observing.observation import Observation
from .reading import Before, before, changed
from .refusals import write_refusal
from .snapshots import Snapshot
from .values import jsontext
from .values.jsontext import TAG_PREFIX, code, is_whole, read, write, write_line, write_public
from .values.records import Misfit
from .values.saved import write_outgoing
from .values.tags import may_have_tags

# Calls another entity: who asks, the other one's kind and id as JSON, the method, the request as
# JSON, and after how many ms an answer is of no use.
Ask: TypeAlias = "Callable[[Turn, str, Method, str, int], Awaitable[Any]]"

# So many characters of results fit into a frame for sure: each is 4 bytes at most.
SURELY_FITS = FRAME_MAX // 4 - 1000
# Timers and subscriptions are in memory only, so what they change needs no commit each time.
_KEEP = {"timer": "soon", "event": "soon"}
OFFERS = frozenset(("judge", "taken", "reread"))  # types of calls about a state from outside
PREPARES = OFFERS | {"start", "upgrade", "index", "view", UNREADABLE}  # call types without a method
_HOOKS = {  # by call type
    "start": "on_start",
    "taken": "on_taken",
    "reread": "on_reread",
    "event": "on_event",
    "sent": "on_given_up",
}
LATER = '["later"]'
_USED: Any = object()  # in place of a state that an entity has taken over
_REFUSED: Any = object()  # in place of a state from outside that the class does not take
_NOTHING: dict[str, Any] = {}
_UNOBSERVED = nullcontext()
_OVER = "over"  # replaces the type of the last call when an invocation of several calls has ended
_NO_CALL = local_invocation("", "", 0).calls[0]  # of a turn in which none has begun


def _quickly(text: Callable[[Any], str | None], value: Any) -> str | None:
    """Return a value as JSON, or None if the general way has to find out what is wrong with it."""
    try:
        written = text(value)
    except TypeError, ValueError, RecursionError:
        return None
    return written if written is not None and is_whole(written) else None


@dataclass(frozen=True)
class Call:
    """Details of the call under way."""

    number: int
    """By it :meth:`Entity.answer` answers this call later."""
    missed: int | None
    """Of a reminder: periods before this one for which there was no call. Of an event: how many
    were lost since the last one that came. None: nobody knows."""
    due: float | None
    """Of a reminder: the time for which it was set."""
    left: float | None
    """In so many seconds the caller gives up."""
    trace: str | None
    """The caller's W3C ``traceparent``."""
    caller: Caller
    """The same as :attr:`Entity.caller`, also in a class with a field of that name."""


@dataclass
class Host:
    """The services of the node on which turns run."""

    ask: Ask
    layers: tuple[Layer, ...] = ()
    observes: bool = False  # there is middleware or a tracer provider
    cancelled: set[int] = field(default_factory=set[int])  # invocations that are still unwinding
    is_ending: Callable[[], bool] = lambda: (
        False
    )  # the end of the loop has cancelled all invocations


class Turn:
    """The calls of one invocation, which run one at a time."""

    __slots__ = (
        "_before",
        "_defaults",
        "_ended",
        "_first",
        "_loaded",
        "_others",
        "_saved",
        "_scope",
        "_state",
        "_violations",
        "call",
        "effects",
        "ends",
        "entity",
        "has_several",
        "host",
        "invocation",
        "kind",
        "made",
        "method",
        "notes",
        "observation",
        "participants",
        "questions",
        "shared_hook",
        "started",
    )

    def open(self, kind: Kind, invocation: Invocation, host: Host) -> Turn:
        """Begin an invocation, and return the turn. An ``__init__`` would cost more per call."""
        self.kind = kind
        self.invocation = invocation
        self.host = host
        self.entity: Any = None  # None: has to be made of the state
        self.made: Any = None  # the entity that was loaded last
        self.call = _NO_CALL
        self.method = kind.start
        self.notes: dict[int, str] | None = None  # of results, by their index
        self.observation: Observation | None = None  # of the call, or of its presence hook
        self.ends = False  # the entity is to be deleted
        self.participants: tuple[str, ...] = ()  # the entities that the call has added by `also`
        self.questions: int  # so many the call has asked other entities; only async methods do
        self.shared_hook = ""  # "view" or "index" while that runs; its result is for all callers
        self.started: list[Work] | None = None  # by the call; see late.py
        self._state: Any = invocation.state
        self._others: dict[str, Any] | None = None  # of the state: what the class has no field for
        self._violations: dict[str, str]  # see Fields.violations; set if there are constraints
        self._loaded: dict[str, Any]  # the fields as they were loaded; set if a call may follow
        self._defaults: str | None = None  # the state before the call, if the entity has none
        self._saved = ""  # the result of the last good call, which has the state after it
        self.has_several = len(invocation.calls) > 1
        if self.has_several:
            self._first = dumps(self._state)  # for the others, if the first one does not end well
            self._ended: Turn | None = None  # the turn of earlier ones
        return self

    @property
    def id(self) -> str:
        """The entity's id."""
        return self.invocation.id

    @property
    def again(self) -> bool:
        """Whether some worker may have run the current call before."""
        return self.invocation.again or self.current().again

    @property
    def identity(self) -> str:
        """A text that is the same in each run of the current call, and differs for other calls."""
        self._check_is_personal("key")
        return f"{self.kind.name}/{self.id} {self.current().random}{getattr(self, '_scope', '')}"

    @property
    def is_over(self) -> bool:
        """Whether `close` has ended the turn."""
        return self.call.type == _OVER

    def is_cancelled(self) -> bool:
        """Tell whether the node, or the end of the connection or loop, has cancelled the turn."""
        return self.invocation.number in self.host.cancelled or self.host.is_ending()

    def current(self) -> InvocationCall:
        """Return the current call. Raises RuntimeError if the turn has ended."""
        if self.call.type == _OVER:
            raise RuntimeError(
                f"{self.kind.cls.__name__} was used after its call ended: "
                "read `caller` and `key` in the method, and pass them on"
            )
        return self.call

    def _check_is_personal(self, name: str) -> None:
        """Raise TypeError if the running code has one result for all callers."""
        if self.shared_hook:
            raise TypeError(
                f"{self.kind.cls.__name__}.{self.shared_hook} cannot use `self.{name}`, because all "
                "callers get its result; use a @read method for what depends on the caller"
            )

    @property
    def watchers(self) -> list[str] | bool:
        """The users that ``on_watch`` has announced, or True if they are in the hidden table."""
        users: list[str] | bool = (self._others or _NOTHING).get(WATCHERS, [])
        return users

    @watchers.setter
    def watchers(self, users: list[str] | bool) -> None:
        others = {**(self._others or _NOTHING), WATCHERS: users}
        if not users:
            del others[WATCHERS]
        self._others = others or None

    def begin(self, call: InvocationCall, method: Method | None, request: Any) -> Any:
        """Run a method for a call, and return what it returns. Of an async one it is awaitable."""
        self.call = call
        self.effects: list[str] = []
        entity = self.entity
        # An object that an earlier call has assigned may be a constant of the module, which this
        # call must not change.
        if entity is None or (
            (same := self.kind.same_objects) and not same(entity.__dict__, self._loaded)
        ):
            entity = self._load()
        if method is None:
            raise Unimplemented(self.kind.lacks(call.name))
        self.method = method
        if method.reads:
            self._before: Before = before(method, entity.__dict__)
        if self.host.observes:
            return self.surround(method, request)
        return method.call(entity, request)

    def surround(self, method: Method, request: Any) -> Any:
        """Run a method inside the middleware, unless it is one of this package."""
        call = self.call
        if not self.host.observes or call.type in ("check", "watchers") or call.name == WATCHERS:
            return method.call(self.entity, request)
        if method.waits:
            return self.surround_async(method, request)
        with self.observe():
            return method.call(self.entity, request)

    async def surround_async(self, method: Method, request: Any) -> Any:
        """Run an async method inside the middleware."""
        with self.observe():
            return await method.call(self.entity, request)

    @property
    def info(self) -> CallInfo:
        """The current call, as logs and middleware see it."""
        if (observation := self.observation) is not None:
            return observation.info
        c = self.call
        name = _HOOKS.get(c.type) or c.name.partition(" ")[0] or c.type
        again = self.invocation.again or c.again
        return CallInfo(
            self.kind.name, self.id, name, c.via, c.request, c.caller, c.sender, c.trace, again
        )

    @property
    def own_info(self) -> CallInfo:
        """The current call, as the author's code sees it. Shared results are made for nobody."""
        hook = self.shared_hook
        if not hook or self.call.type == hook:
            return self.info
        return CallInfo(self.kind.name, self.id, hook, hook, None, Caller(), None, None, self.again)

    def observe(self, hook: str = "", user: str = "", *, is_alone: bool = True) -> Observation:
        """Begin to observe the current call, or its presence hook for a user."""
        self.conclude()
        info = self.info
        if hook:
            info.method, info.request = hook, user
        self.observation = Observation(info, self.host.layers, self.is_cancelled, self.call.link)
        self.observation.is_alone = is_alone
        return self.observation

    def _observe_hook(self, name: str) -> AbstractContextManager[None]:
        """Return the middleware for a hook, if the class defines that."""
        return self.observe() if self.host.observes and name in self.kind.hooks else nullcontext()

    def blame(self, why: BaseException) -> None:
        """Tell the middleware and the span of a failure, also of one outside the method."""
        if self.host.observes and self.call.type != "check":
            (self.observation or self.observe()).fail(why)

    def blame_caught(self, why: BaseException, where: str) -> None:
        """Report an exception that the call's result does not show, also to the node."""
        self.blame(why)
        self._annotate(write_error(why, where, one_line(why, where)))

    def conclude(self) -> None:
        """End the observation of a call that has its result."""
        if self.observation is not None:
            self.observation.end()
            self._annotate()
            self.observation = None

    def preload(self, call: InvocationCall) -> None:
        """Load the entity before ``begin``, so that the method can be timed alone."""
        self.call = call
        if self.entity is None:
            self._load()

    def _load(self) -> Any:
        """Make the entity of the state: that of the invocation first, then what is saved."""
        state = self._state
        if state is _USED:
            state = read(self._saved)[2] if self._saved else loads(self._first)
            self._others = None
        self._state = _USED
        kind = self.kind
        entity = None if jsontext.has_read_tag and may_have_tags(state) else kind.take_over(state)
        if entity is None:  # a new one, or one whose fields are not as JSON has them
            try:
                entity, self._others = kind.fields.load(state)
            except Misfit as misfit:
                raise TypeError(
                    f"the saved state does not match {self.kind.cls.__name__}: {misfit}; increase the class's "
                    "`version` and add an `upgrade` method"
                ) from None
            if kind.fields.constrained:
                self._violations = kind.fields.violations(entity)
        if self.has_several:
            self._replace_made(entity)
            if kind.same_objects:
                self._loaded = entity.__dict__.copy()
        entity._turn = self
        self.entity = self.made = entity
        self.ends = False
        if state is None and self.call.is_absent:
            self._note_defaults()
        return entity

    def _note_defaults(self) -> None:
        """Note the state of a new entity, unless only a method can make it valid."""
        try:
            self._defaults = self._write_state()
        except TypeError, ValueError, RecursionError:
            self._defaults = None

    def hand_over(self) -> None:
        """Move the fields to a new object, because the next call has another caller.

        A thread that an earlier call has started keeps the old object, and so cannot act for that caller.
        """
        old, new = self.entity, None
        if old is not None:
            new = self.entity = object.__new__(self.kind.cls)
            new.__dict__ = old.__dict__.copy()
            new._turn = self
        self._replace_made(new)

    def _replace_made(self, entity: Any) -> None:
        """Note the object that acts now, and give the previous one a turn that has ended."""
        if self.made is not None:
            if self._ended is None:
                self._ended = Turn().open(
                    self.kind, local_invocation(self.kind.name, self.id, 0), self.host
                )
                self._ended.call, self._ended.effects = self.call, []
                self._ended.close()
            self.made._turn = self._ended
            seal(self.made)
        self.made = entity

    def retire(self) -> None:
        """Tie the entity to the call that has ended, in an invocation of several calls.

        The next call gets a new object. Code that this call left running keeps its own caller and
        key, and cannot add effects to the next call.
        """
        entity, self.entity, self.made = self.made, None, None
        if entity is not None:
            entity._turn = copy(self)
            seal(entity)

    def close(self) -> None:
        """End an invocation whose calls shared an entity, so that none is the current call."""
        self.call = self.call.retyped(_OVER)

    def end(self, reply: Any) -> str:
        """Return the result of a call that has worked."""
        method, result = self.method, None
        if self.started is not None:
            self._check_started()
        if method.reads:
            self._end_reading()
        if self._others is None and not (
            self.effects or self.ends or self._defaults
        ):  # nearly always
            try:
                result = method.answer(reply, _NOTHING if method.reads else self.entity.__dict__)
            except TypeError, ValueError, RecursionError:
                result = None  # `_end` finds out what is wrong
        if result is None or len(result) > SURELY_FITS:
            return self._end(reply)
        if not result.isascii() and not is_whole(result):
            return self._end(reply)
        if method.reads:
            self.entity = None  # the next call starts from what is saved
        elif "$" in result and TAG_PREFIX in result:  # data that looks like a tag
            return self._end(reply)
        else:
            self._saved = result
        return result

    def delete(self) -> None:
        """Have the entity deleted after the call. Raises TypeError in a read method."""
        method: Method | None = getattr(self, "method", None)
        if method is not None and method.reads:
            raise TypeError(
                f"{method.title} is @read and cannot delete its entity; make it @durable"
            )
        self.ends = True

    def _check_started(self) -> None:
        """Raise TypeError if the call leaves work running that could change the state."""
        started, self.started = self.started, None
        if started is not None:
            check_work(started, self.call, self.kind.cls, self.method.title, self._snapshot)

    def _snapshot(self) -> Snapshot:
        return self.kind.fields.snapshot(self.entity)

    def end_batched(self, reply: Any) -> str | None:
        """Return a result without the state, or None if the next call needs a reloaded entity."""
        self._check_started()
        same = self.kind.same_objects
        if self.ends or (same and not same(self.entity.__dict__, self._loaded)):
            return None
        result = f'["batched",{self._write_reply(reply)},[{",".join(self.effects)}]]'
        return result if len(result) <= SURELY_FITS else None

    def _end(self, reply: Any) -> str:
        """Do the same, whatever the call has done. Raises TypeError if something is not as its hint."""
        if reply is UNCHANGED:
            self.entity = None
            return '["read",null,null,[]]'
        method, effects = self.method, self.effects
        keep = "delete" if self.ends else method.keep or _KEEP.get(self.call.type, "durable")
        told, state, rows = self._write_reply(reply), "null", ""
        if keep == "read" or keep == "delete":
            if keep == "read" and self.kind.indexes:
                rows = self._rows_of_read()
            self.entity = None  # the next call starts from what is saved
        else:
            usual = self._write_usual_state()
            state = usual or self._write_any_state()
            if self.kind.indexes:
                rows = self._rows(state, self.entity if usual else None)
            if state == self._defaults:
                effects.append('["unchanged"]')
            self._defaults = None  # the node has the state from now on
            if self.kind.view:
                effects.append(self._view())
            if usual is None and self._others is None:
                self.entity = None  # the next call sees converted values as they are saved
        result = f'["{keep}",{told},{state},[{",".join(effects)}]{rows}]'
        if len(result) > SURELY_FITS and len(result.encode()) > FRAME_MAX - 1000:
            raise ResourceExhausted(
                f"the result of {method.title} is too large: {len(result) >> 20} MiB"
            )
        if keep != "read":
            self._saved = result
        return result

    def _rows(self, state: str, entity: Any = None) -> str:
        """Return the index rows of a state as a further element of a result, or ""."""
        if not self.kind.indexes:
            return ""
        self.shared_hook = "index"
        try:
            return f",{write_rows(self.kind, self.id, state, entity)}"
        finally:
            self.shared_hook = ""

    def _rows_if_new(self) -> str:
        """Return the rows for a result without a state, if that result could create the entity."""
        is_new = (
            self._saved.startswith('["delete"') if self._saved else self.invocation.state is None
        )
        return self._rows("null") if is_new else ""

    def _rows_of_read(self) -> str:
        """Return the rows for a result that only reads. The check of a state has them as a string."""
        if self.call.type == "check" and (state := state_to_check(self.kind, self.call.request)):
            return f",{write(write_rows(self.kind, self.id, state, None))}"
        return self._rows_if_new() if self.effects else ""

    def _prepared(self, state: str, keep: str = "volatile") -> str:
        """Return the result of a call that has prepared this state."""
        self._defaults = None
        self._saved = f'["{keep}",null,{state},[{",".join(self.effects)}]{self._rows(state)}]'
        return self._saved

    def _write_state(self) -> str:
        return self._write_usual_state() or self._write_any_state()

    def _write_usual_state(self) -> str | None:
        """Return the state as JSON, or None if it needs a conversion or a closer check."""
        entity, fields = self.entity, self.kind.fields
        text = _quickly(fields.text, entity.__dict__) if self._others is None else None
        if text is None or ("$" in text and TAG_PREFIX in text):
            return None
        if self.kind.strict:
            fields.verify(entity, text)
        return text

    def _write_any_state(self) -> str:
        entity, fields = self.entity, self.kind.fields
        violations = getattr(self, "_violations", _NOTHING)
        text = fields.write(entity, self._others, violations)
        if self.kind.strict:
            fields.verify(entity, text)
        return text

    def _write_reply(self, reply: Any) -> str:
        method, hint = self.method, self.method.reply
        text = _quickly(hint.text, reply)
        text = text or write_outgoing(f"the return value of {method.title}", hint, reply)
        if text is None and LATER not in self.effects:
            raise TypeError(
                f"{method.title} returns {code(reply)}, which is not of type {hint.code}"
            )
        return text or "null"

    def _view(self, *, is_observed: bool = False) -> str:
        """Return the view as an effect. A failure is the view's alone, and does not undo the call."""
        participants, effects = self.participants, self.effects[:]
        try:
            with self._observe_hook("view") if is_observed else _UNOBSERVED:
                return self._compute_view()
        except Exception as why:  # noqa: BLE001  # logged by log_fault
            self.entity = None  # which the view may have changed
            self.participants, self.effects[:] = participants, effects
            text = one_line(why, self.kind.where)
            self._annotate(write_error(why, self.kind.where, text))
            place = f"{self.kind.name}/{self.id}", "view"
            log_fault(why, "%s.view failed", self.kind.cls.__name__, troupe_hook=place)
            return f'["view_failed",{write_line(text)}]'

    def _compute_view(self) -> str:
        participants = self.participants
        entity, hook = self.entity, self.kind.hooks.get("view")
        noted = before(hook, entity.__dict__) if hook and self.has_several else None
        self.shared_hook = "view"
        try:
            text = write_public(entity.view())
        finally:
            self.shared_hook = ""
        if noted and changed(noted, entity.__dict__):
            self.entity = None  # or the next call would save what the view has changed
        if self.participants is not participants:
            raise TypeError("`view` cannot use `also`; use a method or a reminder")
        check_size(
            text,
            VIEW_BYTES_MAX,
            "the return value of",
            f"{self.kind.cls.__name__}.view",
            advice=". Show a summary, and publish the changes as events",
        )
        return f'["view",{text}]'

    def _end_reading(self) -> None:
        """Raise TypeError if a @read method has changed its entity."""
        if names := changed(self._before, self.entity.__dict__):
            raise TypeError(
                f"{self.method.title} is @read but changed {', '.join(f'`{n}`' for n in names)}, and "
                "the change would be lost: use another decorator, such as @durable, or change a copy"
            )

    def run(self, call: InvocationCall) -> str:
        """Run a call that does not wait, of whatever type, and return its result."""
        self.call, reason = call, call.type
        if reason not in PREPARES:
            return self.end(self.begin(call, *self.kind.find(call)))
        if reason == UNREADABLE:
            return self._refusal(InvalidArgument(WHY))
        if self._state is _REFUSED:
            return self._refusal(Aborted("the state was refused before"))
        if reason in OFFERS:
            return self.judge(call) if reason == "judge" else self.hear_of_state(call)
        if reason == "view":
            return self.view(call)
        if reason == "index":
            return self.index(call)
        return self.start(call) if reason == "start" else self.upgrade(call)

    @contextmanager
    def isolated(self, hook: str, user: str) -> Generator[None]:
        """Run one of a call's several hooks. If it raises, log that and undo only its changes."""
        state, effects, ends = self._write_state(), len(self.effects), self.ends
        self._scope = f" {user}"
        try:
            yield
            self._check_started()
            self._write_state()
        except (Exception, CancelledError) as why:  # a timeout arrives as TookTooLong
            if isinstance(why, CancelledError) and self.is_cancelled():
                raise
            self.blame_caught(why, self.method.where)
            place = f"{self.kind.name}/{self.id}", hook
            log_fault(why, "%s.%s failed", self.kind.cls.__name__, hook, troupe_hook=place)
            self.entity.__dict__ = self.kind.fields.load(read(state))[0].__dict__
            del self.effects[effects:]
            self.ends, self.started = ends, None
        finally:
            self._scope = ""

    # ---- calls that prepare an entity ----

    def start(self, call: InvocationCall) -> str:
        """Run ``on_start``, whose changes are in memory only."""
        self.call = call
        self.effects = []
        self.method = self.kind.start
        entity = self._load()
        noted = before(self.method, entity.__dict__)
        with self._observe_hook("on_start"):
            entity.on_start()
        self._check_started()
        after = self._write_state() if changed(noted, entity.__dict__) else None
        if self.kind.view:
            self.effects.append(self._view())
        if after is None:
            self.entity = None  # the next call starts from what is saved
            return f'["read",null,null,[{",".join(self.effects)}]{self._rows_if_new()}]'
        return self._prepared(after)

    def index(self, call: InvocationCall) -> str:
        """Compute the index rows, without ``on_start``."""
        self.call = call
        self.effects = []
        state = self._state
        if state is _USED:
            state = read(self._saved)[2] if self._saved else loads(self._first)
        return f'["read",null,null,[]{self._rows(write(state))}]'

    def view(self, call: InvocationCall) -> str:
        """Compute the view again, because the code has changed."""
        self.call = call
        self.effects = []
        self.method = self.kind.hooks["view"]
        self._load()
        effect = self._view(is_observed=True)
        self.entity = None
        return f'["read",null,null,[{effect}]]'

    def upgrade(self, call: InvocationCall) -> str:
        """Convert an older version's state, and have the defaults that vary saved at once."""
        self.call, self.effects = call, []
        kind, state = self.kind, self._state
        self.method = kind.own("upgrade") or self.method
        fills = kind.fields.varies and not any(c.type in OFFERS for c in self.invocation.calls)
        converts = not fills or (
            kind.upgrades and self.invocation.state_version < kind.options.version
        )
        lacked = fills and kind.fields.lacks_varying(state)  # the hook may draw such a value itself
        if converts:
            state, self.effects = self._upgrade(state)
        text = write(state)
        filled = kind.fields.with_varying_defaults(text) if fills else None
        if filled is None and not converts:
            return '["read",null,null,[]]'
        self._state = _USED
        return self._prepared(filled or text, "durable" if filled or lacked else "volatile")

    def _upgrade(self, state: Any) -> tuple[Any, list[str]]:
        """Run the class's ``upgrade``, and return the new state and the effects."""
        hidden = take_hidden(state)
        with self._observe_hook("upgrade"):
            state = self.kind.cls.upgrade(state, self.invocation.state_version)
        return {**state, **hidden} if hidden else state, []

    # ---- states from outside ----

    def judge(self, call: InvocationCall) -> str:
        """Return the state as the class has it. Raises Misfit if it is not one of the class."""
        self.call = call
        state = read(self._saved)[2] if self._state is _USED else self._state
        check_entries(self.kind.fields, call.request)
        self.effects = []
        self._prepared(write(self.kind.fields.judge(state)))
        self._state = _USED
        return self._saved

    def hear_of_state(self, call: InvocationCall) -> str:
        """Run ``on_taken`` or ``on_reread``."""
        self.call = call
        self.effects = []
        self.method = self.kind.hooks[f"on_{call.type}"]
        entity = self._load()
        if call.type == "taken":
            with self._observe_hook("on_taken"):
                entity.on_taken()
        else:
            earlier = self.kind.fields.load(call.request)[0]
            earlier._turn = self
            with self._observe_hook("on_reread"):
                entity.on_reread(earlier)
        self._check_started()
        state = self._write_state()
        if self.kind.view:
            self.effects.append(self._view())
        return self._prepared(state)

    def _drops_offer(self) -> bool:
        """Tell whether the invocation is about a state from outside, which no later call gets."""
        if not any(call.type in OFFERS for call in self.invocation.calls):
            return False
        self._state = _REFUSED
        return True

    # ---- calls that do not work ----

    def refused(self, why: Refused) -> str:
        """Return the result of a call that is refused. Where nobody has called, that is a fault."""
        if self.call.type != "call" and not self._drops_offer():
            log_fault(
                why, "%s raised Refused, but there is no caller to receive it", self.method.title
            )
            return self.failed(why)
        self.entity, self.participants, self.started = None, (), None
        if isinstance(why, Misfit) and self.call.type == "call":
            result = f'["unfit",{write_line(why.text)}]'
        else:
            result = self._refusal(why)
        if self.observation is not None:
            self.observation.end(why.status)
        return result

    def _refusal(self, why: Refused) -> str:
        return f'["refused",{write_refusal(why, self.method.title)}]'

    def failed(self, why: BaseException) -> str:
        """Return the result of a call whose method has a fault."""
        self.entity, self.participants, self.started = None, (), None
        self._drops_offer()
        method = self.method
        self.blame(why)
        self._annotate(write_error(why, method.where))
        if isinstance(why, TookTooLong) and self.call.type == "call":
            limit = seconds(method.terms.timeout)
            return self.refused(
                fault(DeadlineExceeded(f"{method.title} timed out after {limit:g} s"))
            )
        return f'["failed",{write_line(one_line(why, method.where))}]'

    def _annotate(self, error: str = "") -> None:
        """Set the note of the current call's result. Only an error replaces an earlier note."""
        span = self.observation.span if self.observation and self.observation.is_alone else None
        if error and self.call.type == "watchers":
            span = None  # the failed hook has caused none of the result's effects
        if note := write_note(span, error):
            self.notes, index = self.notes or {}, self.invocation.calls.index(self.call)
            if error or index not in self.notes:
                self.notes[index] = note

    # ---- what the entity asks ----

    def caller(self) -> Caller:
        """Return who has made the call under way."""
        self._check_is_personal("caller")
        return self.current().caller

    def place(self) -> int | None:
        """Return which of the invocation's calls is running, if that has a caller or a trace."""
        if self.call.origin is None and self.call.trace is None:
            return None
        return self.invocation.calls.index(self.call)

    def details(self) -> Call:
        """Return what is rarely asked for."""
        self._check_is_personal("call")
        call = self.call
        due, left = call.due_ms, call.left_ms
        return Call(
            number=call.random,
            missed=call.missed,
            due=None if due is None else due / 1000,
            left=None if left is None else left / 1000,
            trace=call.trace,
            caller=self.caller(),
        )
