"""Decodes the frames of the worker protocol (docs/reference/worker-protocol.md) into named values.

No other module knows a frame's positions or keys. Trailing elements that the node omits get
defaults, and those that a newer node adds are ignored.

Invocations and their calls are on the path of every call. They have no ``__init__``, which would
cost more than the rest of their decoding, and their optional keys are looked up on demand.

Python refuses an integer of thousands of digits, which is valid JSON. Only the calls, attempts and
answers that contain one are refused. The rest of the frame is served.
"""

from __future__ import annotations

import json
import marshal
from collections.abc import Callable, Mapping
from copy import deepcopy
from typing import Any, NamedTuple, TypeAlias

from .callers import Caller
from .causes import FAULT, REASONS, Cause
from .errors import InvalidArgument, Refused, refused
from .values.jsontext import read, write

UNREADABLE = "unreadable"  # replaces the type of a call with such an integer
WHY = "a number has too many digits for Python"

_Object: TypeAlias = Mapping[str, Any]
_NOTHING: _Object = {}


def _padded(elements: list[Any], *defaults: Any) -> list[Any]:
    """Return as many elements as there are defaults."""
    return [*elements[: len(defaults)], *defaults[len(elements) :]]


def _caller_of(told: _Object | None) -> Caller:
    if told is None:
        return Caller()
    claims = told.get("claims")  # other calls share them
    # A policy needs the caller of each call, and a frozen dataclass has a slow `__init__`.
    caller = object.__new__(Caller)
    fields = caller.__dict__
    fields["name"] = told["name"]
    fields["proof"] = told["proof"]
    fields["claims"] = _copy_claims(claims) if claims else {}
    fields["through"] = told.get("through", "")
    fields["on_behalf"] = told.get("on_behalf", False)
    return caller


def _copy_claims(claims: Any) -> Any:
    try:
        return marshal.loads(marshal.dumps(claims))
    except ValueError:  # a value is not of a built-in type
        return deepcopy(claims)


def cause_of(told: _Object | None) -> Cause | None:
    """Decode the cause of an error, if it has one."""
    if not told or "reason" not in told:
        return None
    own: _Object = told.get("application") or _NOTHING
    return Cause(
        reason=told["reason"] if told["reason"] in REASONS else "NODE",
        execution=told.get("execution"),
        refused_by=told.get("refused_by"),
        error_id=told.get("error_id"),
        application_message=own.get("message"),
        code=own.get("code"),
        data=own.get("data"),
    )


# ---- invocations ----


class InvocationCall:
    """One call of an invocation."""

    __slots__ = ("extra", "name", "now_ms", "origin", "random", "request", "type")
    type: str
    name: str
    request: Any
    now_ms: int
    random: int
    extra: _Object | None  # empty for most calls; the properties below read it
    origin: _Object | None  # the same object in all calls of one caller; None without a caller

    @property
    def caller(self) -> Caller:
        """The identity of the caller."""
        return _caller_of(self.origin)

    @property
    def caller_name(self) -> str:
        """The name of the caller, or ""."""
        name: str = self.origin["name"] if self.origin else ""
        return name

    @property
    def needs_roles(self) -> bool:
        """Whether the policy's roles method has to run for this call."""
        return "access" in (self.extra or _NOTHING) or self.type == "roles"

    @property
    def again(self) -> bool:
        """Whether the call may have run before, on any node."""
        return bool((self.extra or _NOTHING).get("again"))

    @property
    def is_absent(self) -> bool:
        """Whether the entity has no state, and gets one only if the call changes the defaults."""
        return "absent" in (self.extra or _NOTHING)

    @property
    def joins(self) -> bool:
        """Whether the call can join the batch of the previous one."""
        return "joins" in (self.extra or _NOTHING)

    @property
    def in_transaction(self) -> bool:
        """Whether the call is part of a transaction, even without ``also``."""
        return bool((self.extra or _NOTHING).get("transaction"))

    @property
    def is_message(self) -> bool:
        """Whether the call is a durable message."""
        return "message" in (self.extra or _NOTHING)

    @property
    def is_outcome(self) -> bool:
        """Whether the request is a task's outcome."""
        return "task" in (self.extra or _NOTHING)

    @property
    def cause(self) -> Cause | None:
        """The cause of a failed task's error."""
        return cause_of((self.extra or _NOTHING).get("cause"))

    @property
    def missed(self) -> int | None:
        """The skipped periods of a reminder, or the events lost before this one."""
        return (self.extra or _NOTHING).get("missed")

    @property
    def due_ms(self) -> int | None:
        """The time for which a reminder was set."""
        return (self.extra or _NOTHING).get("due_ms")

    @property
    def left_ms(self) -> int | None:
        """The time until the caller's deadline."""
        return (self.extra or _NOTHING).get("left_ms")

    @property
    def trace(self) -> str | None:
        """The caller's ``traceparent``."""
        return (self.extra or _NOTHING).get("trace")

    @property
    def link(self) -> str | None:
        """The ``traceparent`` of the cause, if the call starts a new trace."""
        return (self.extra or _NOTHING).get("link")

    @property
    def via(self) -> str:
        """The way in which the call was made."""
        via: str = (self.extra or _NOTHING).get("via", self.type)
        return "done" if self.is_outcome else via

    @property
    def sender(self) -> str | None:
        """The entity that has made the call."""
        return (self.extra or _NOTHING).get("sender")

    def retyped(self, type: str) -> InvocationCall:
        """Return a copy with another type, and without a caller."""
        c = InvocationCall()
        c.type, c.name, c.request, c.origin = type, self.name, self.request, None
        c.now_ms, c.random, c.extra = self.now_ms, self.random, self.extra
        return c

    def parent_allows(self, id: str) -> bool | None:
        """Return the node's verdict on the roles inherited from this parent, if it has one."""
        access = (self.extra or _NOTHING)["access"]
        return None if access is True or access[0] != id else access[1] is True

    def callers(self) -> list[Caller]:
        """Return the callers about which a ``roles`` call asks."""
        return [_caller_of(told) for told in self.request]

    def failed_send(self) -> FailedSend:
        """Return what a ``sent`` call reports."""
        told = self.extra or _NOTHING
        more: _Object = self.request or _NOTHING
        cause = cause_of(more.get("cause")) or Cause()
        return FailedSend(
            kind=told["kind"],
            id=told["id"],
            method=self.name,
            status=told["status"],
            text=told["text"],
            request=more.get("request") or {},
            code=cause.code,
            data=cause.data,
        )

    def watchers(self) -> Watchers:
        """Return what a ``watchers`` call reports."""
        return Watchers(self.request["users"], self.request["partial"], self.request["table"])


class FailedSend(NamedTuple):
    """A durable message that its recipient has rejected."""

    kind: str
    id: str
    method: str
    status: str
    text: str
    request: Any
    code: str | None
    data: Any


class Watchers(NamedTuple):
    """The users who watch an entity."""

    users: list[str]
    partial: bool  # others may be watching too
    table: list[str] | bool  # the keys of the hidden table, or False if the list is in the state


class Bounds(NamedTuple):
    """The sequence numbers of a log."""

    first: int = 1
    next: int = 1


class Invocation:
    """An entity's state and its next calls."""

    __slots__ = ("again", "calls", "id", "kind", "logs", "number", "room", "state", "state_version")
    number: int
    kind: str
    id: str
    state: Any  # None for a new entity
    state_version: int
    again: bool  # this node is repeating the invocation
    calls: list[InvocationCall]
    logs: Mapping[str, Bounds] | None  # None: the entity has no entries
    room: dict[str, Any] | None  # for room.py; None for one call


def invocations_of(body: list[list[Any]]) -> list[Invocation]:
    """Decode the elements of ``do``, whose lists of calls it takes over."""
    invocations: list[Invocation] = []
    for elements in body:
        e = Invocation()
        if len(elements) == 7:
            e.number, e.kind, e.id, e.state, e.state_version, e.again, calls = elements
            e.logs = e.room = None
        else:
            e.number, e.kind, e.id, e.state, e.state_version, e.again, calls, logs = elements[:8]
            e.logs = _logs_of(logs)
            e.room = elements[8] if len(elements) > 8 else None
        e.calls, i = calls, 0
        for call in calls:  # in place, which saves a list
            c = calls[i] = InvocationCall()
            i += 1  # noqa: SIM113  # `enumerate` would cost more
            if len(call) == 6:
                c.type, c.name, c.request, c.now_ms, c.random, c.extra = call
                c.origin = None
            else:
                c.type, c.name, c.request, c.now_ms, c.random, c.extra, origin = call[:7]
                c.origin = calls[origin].origin if type(origin) is int else origin
        invocations.append(e)
    return invocations


def _logs_of(logs: _Object | None) -> dict[str, Bounds] | None:
    return None if logs is None else {name: Bounds(*log[:2]) for name, log in logs.items()}


def local_invocation(kind: str, id: str, now_ms: int) -> Invocation:
    """Return an invocation of one nameless call, for an entity that no node runs."""
    return invocations_of([[0, kind, id, None, 0, False, [["call", "", None, now_ms, 1, None]]]])[0]


# ---- answers ----


class Answer(NamedTuple):
    """The node's response to a call of another entity, or to a read of entries."""

    number: int
    reply: Any
    error: Refused | None


def answer_of(elements: list[Any]) -> Answer:
    """Decode an element of ``answer``."""
    number, status, reply, cause = _padded(elements, None, None, None, None)
    if status == "OK":
        return Answer(number, reply, None)
    return Answer(number, None, refused(status, reply, cause_of(cause)))


class Row(NamedTuple):
    """An entry of a collection."""

    key: Any
    value: Any  # as JSON has it
    version: int  # of the class that wrote the value


class Page(NamedTuple):
    """The reply to a read of entries."""

    rows: list[Row]
    truncated: bool  # the next value would exceed the size limit


def page_of(reply: _Object) -> Page:
    """Decode the reply to a read."""
    rows = [Row._make(row[:3]) for row in reply["entries"]]
    return Page(rows, reply.get("truncated", False))


# ---- tasks ----


class Run(NamedTuple):
    """An attempt of a task."""

    number: int
    name: str
    label: str
    key: str
    attempt: int
    input: Any
    entity: str  # "chat/7"
    has_checkpoint: bool
    checkpoint: Any
    origin: _Object | None
    is_readable: bool = True
    trace: str | None = None

    @property
    def caller(self) -> Caller:
        """The caller of the method that started the task."""
        return _caller_of(self.origin)


def _run_of(elements: list[Any]) -> Run:
    number, task, origin = _padded(elements, None, None, None)
    return Run(
        number=number,
        name=task["name"],
        label=task["label"],
        key=task["key"],
        attempt=task["attempt"],
        input=task["input"],
        entity=f"{task['kind']}/{task['id']}",
        has_checkpoint="resumed" in task,
        checkpoint=task.get("resumed"),
        origin=origin,
        trace=task.get("trace"),
    )


class TaskEnd(NamedTuple):
    """A task's outcome, with values as JSON has them."""

    status: Any  # "ok", "failed" or "cancelled"
    result: Any
    error: Refused | None
    output: list[Any]
    input: Any
    name: str
    label: str
    key: str
    attempt: int


def _task_error_of(error: _Object, cause: Cause | None) -> Refused:
    if cause is None and error["status"] == "INTERNAL":
        cause = FAULT  # the text may name an exception
    return refused(error["status"], error["message"], cause)


def task_end_of(request: _Object, cause: Cause | None = None) -> TaskEnd:
    """Decode the request of a call that delivers an outcome, with that call's ``cause``."""
    error = request.get("error")
    return TaskEnd(
        status=request["status"],
        result=request.get("result"),
        error=_task_error_of(error, cause) if error else None,
        output=request["output"],
        input=request["input"],
        name=request["name"],
        label=request["label"],
        key=request["key"],
        attempt=request["attempt"],
    )


# ---- messages from the node ----


class Do:
    """Invocations to run."""

    __slots__ = ("invocations",)
    invocations: list[Invocation]


class Answers(NamedTuple):
    """Responses to the worker's requests."""

    answers: list[Answer]


class Runs(NamedTuple):
    """Attempts to start."""

    runs: list[Run]


class Saved(NamedTuple):
    """Attempts whose oldest unconfirmed checkpoint is committed."""

    numbers: list[int]


class Cancel(NamedTuple):
    """Invocations or attempts whose results the node will ignore."""

    numbers: list[int]


class Overdue(NamedTuple):
    """Attempts that the node is about to abort for their timeout."""

    numbers: list[int]


class Exit(NamedTuple):
    """Aborted attempts that have not stopped, so the process has to end."""

    numbers: list[int]


class Check(NamedTuple):
    """``troupe reload --check`` asks whether a task accepts these JSON texts; "" is none."""

    name: str
    input: str
    checkpoint: str


class Spare(NamedTuple):
    """The node asks for a process for attempts that have to run apart."""

    timeout_ms: int


class Welcome(NamedTuple):
    """The node accepts the worker."""

    features: frozenset[str]

    @property
    def is_too_old(self) -> bool:
        """Whether the node is older than 0.5, which has every feature that this package uses."""
        return "history" not in self.features


class Unwelcome(NamedTuple):
    """The node refuses the worker."""

    reason: str


class Reload(NamedTuple):
    """The node asks for a successor with the code on disk."""

    timeout_ms: int


class Ping:
    """The node asks for a sign of life."""


class Declined:
    """The node has taken back the invocations that the worker has declined."""


class Leave:
    """The node sends no more work."""


class Other(NamedTuple):
    """A message that workers ignore: of a newer node, or of ``troupe-world`` for a test."""

    name: str
    body: Any


Message: TypeAlias = (
    Do
    | Answers
    | Runs
    | Saved
    | Cancel
    | Overdue
    | Exit
    | Check
    | Spare
    | Welcome
    | Unwelcome
    | Reload
    | Ping
    | Declined
    | Leave
    | Other
)

_DECODERS: dict[str, Callable[[Any], Message]] = {
    "answer": lambda body: Answers(list(map(answer_of, body))),
    "run": lambda body: Runs(list(map(_run_of, body))),
    "saved": Saved,
    "cancel": Cancel,
    "overdue": Overdue,
    "exit": Exit,
    "check": lambda body: Check(*body[:3]),
    "spare": lambda body: Spare(body[0]),
    "welcome": lambda body: Welcome(frozenset(body.get("features", ()))),
    "refused": lambda body: Unwelcome(body if isinstance(body, str) else write(body)),
    "reload": lambda body: Reload(body[0]),
    "ping": lambda _: Ping(),
    "declined": lambda _: Declined(),
    "leave": lambda _: Leave(),
}


def decode(text: str) -> Message:
    """Return the message of a frame. Raises ValueError if it is not JSON."""
    try:
        frame = read(text)
    except ValueError:
        return _salvage(json.loads(text, parse_int=_integer))
    return message_of(frame)


def message_of(frame: _Object) -> Message:
    """Return the message of a parsed frame."""
    if "do" in frame:
        do = Do()
        do.invocations = invocations_of(frame["do"])
        return do
    for name, body in frame.items():
        if name in _DECODERS:
            return _DECODERS[name](body)
    return Other(*next(iter(frame.items()), ("", None)))


def _integer(digits: str) -> Any:
    try:
        return int(digits)
    except ValueError:
        return ...


def _has_gap(value: Any) -> bool:
    if value.__class__ is dict:
        return any(map(_has_gap, value.values()))
    return any(map(_has_gap, value)) if value.__class__ is list else value is ...


def _salvage(frame: _Object) -> Message:
    """Return a message in which whatever contains an unreadable integer is marked."""
    message = message_of(frame)
    if isinstance(message, Do):
        for invocation in message.invocations:
            in_state = _has_gap(invocation.state)
            for call in invocation.calls:
                if in_state or _has_gap([call.request, call.extra, call.origin]):
                    call.type = UNREADABLE
    elif isinstance(message, Runs):
        return Runs([run._replace(is_readable=not _has_gap(list(run))) for run in message.runs])
    elif isinstance(message, Answers):
        text = f"the call was executed, but in its reply {WHY}"
        return Answers(
            [
                Answer(each.number, None, InvalidArgument(text)) if _has_gap(each.reply) else each
                for each in message.answers
            ]
        )
    return message


# ---- messages from the worker, which a test's world observes ----


class Effect(NamedTuple):
    """An effect of a successful call."""

    name: str
    subject: Any  # the first argument, such as a message's kind or a task's name


class Result(NamedTuple):
    """The result of a call."""

    verdict: str  # a `keep`, "batched", "refused", "unfit" or "failed"
    text: str  # of an error
    effects: list[Effect]


class Done(NamedTuple):
    """The response to an invocation."""

    invocation: int
    results: list[Result]


def _result_of(elements: list[Any]) -> Result:
    verdict = elements[0]
    if verdict in ("refused", "unfit", "failed"):
        return Result(verdict, elements[2 if verdict == "refused" else 1], [])
    if verdict == "denied":
        return Result(verdict, "", [])
    effects = elements[2 if verdict == "batched" else 3]
    return Result(verdict, "", [Effect(*_padded(effect, "", None)) for effect in effects])


def done_of(text: str) -> list[Done]:
    """Decode a worker's frame if it is ``done``. Returns an empty list for any other."""
    body: list[Any] = read(text)["done"] if text.startswith('{"done"') else []
    return [Done(invocation, list(map(_result_of, results))) for invocation, results, *_ in body]
