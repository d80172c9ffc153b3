"""Delivers a task's outcome to the entity's ``done`` method."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Generic, Literal, TypeVar, cast

from ..errors import Refused
from ..frames import TaskEnd, task_end_of
from ..methods import Method, type_argument
from ..reflection import signature_of
from ..values.records import Hint, Misfit
from .definition import named

if TYPE_CHECKING:
    from ..kinds import Kind

R = TypeVar("R", default=Any)


@dataclass(frozen=True)
class Outcome(Generic[R]):
    """How a task ended. Write ``Outcome[Receipt]`` for a task that returns a ``Receipt``."""

    __troupe_unsuitable__ = "only a `done` method, which has no decorator, can receive one"

    status: Literal["ok", "failed", "cancelled"]
    """Whether the task returned, failed permanently, or was cancelled."""
    result: R = field(default=cast(Any, None))
    """The return value. ``None`` unless the status is ``"ok"``."""
    error: Refused | None = None
    """The last attempt's error, if the status is ``"failed"``."""
    output: list[Any] = field(default_factory=list[Any])
    """The emitted items, as JSON values."""
    input: dict[str, Any] = field(default_factory=dict[str, Any])
    """The arguments given to ``start_task``."""
    name: str = ""
    """The task's name."""
    label: str = ""
    """The label given to ``start_task``."""
    key: str = ""
    """The task's idempotency key."""
    attempt: int = 1
    """The number of the last attempt, or 0 if none began."""


def result_hint(kind: Kind, done: Method, name: str) -> Hint | None:
    """Return the type as which a ``done`` method gets the result of the task with this name."""
    task = kind.started.get(name) or named(name)
    declared = type_argument(getattr(kind.cls, done.name), 1, done.mistake)
    return declared or (task.method.reply if task else None)


def _read(kind: Kind, told: TaskEnd, declared: Hint | None) -> Outcome:
    input, result = told.input, told.result
    if task := kind.started.get(told.name) or named(told.name):
        declared = declared or task.method.reply
        with suppress(Misfit):  # an input from older code may be why the task has failed
            input = task.method.request.read(input)
    if declared and told.status == "ok":
        try:
            result = declared.read(result)
        except Misfit as why:
            raise TypeError(f"the task {told.name} returned an unexpected value: {why}") from None
    return Outcome(
        told.status,
        result,
        told.error,
        told.output,
        input,
        told.name,
        told.label,
        told.key,
        told.attempt,
    )


def receiver_of(kind: Kind, name: str) -> Method:
    """Return a method that passes an outcome to the class's method of that name. Raises Mistake."""
    function = getattr(kind.cls, name)

    def receive(entity: Any, outcome: Any) -> Any:
        told = task_end_of(outcome, entity._turn.call.cause)
        return function(entity, _read(kind, told, declared))

    method = kind.adapter(name, receive)
    try:
        signature_of(function).bind(None, None)
    except TypeError:
        raise method.mistake(f"must be `def {name}(self, outcome: Outcome)`") from None
    declared = type_argument(function, 1, method.mistake)
    return method
