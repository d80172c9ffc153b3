"""The ``@task`` decorator, and the list of the tasks that this process has defined."""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable, Coroutine
from functools import cached_property, update_wrapper
from typing import Any, Concatenate, Generic, ParamSpec, Protocol, TypeVar, overload

from ..durations import Duration, milliseconds
from ..faults import Mistake, short
from ..methods import Method, type_argument
from ..reflection import signature_of
from ..values.jsontext import code
from ..values.records import Hint, Schema
from ..values.untyped import ANYTHING

P = ParamSpec("P")
R = TypeVar("R")

_NAME = re.compile(r"[A-Za-z0-9_.-]{1,63}")
_TIMEOUT_MS_MAX = 24 * 3_600_000

defined: list[TaskFunction[..., Any]] = []


class TaskFunction(Generic[P, R]):
    """A function marked ``@task``. Pass it to ``start_task``."""

    def __init__(
        self,
        function: Callable[..., Any],
        name: str,
        timeout: Duration = 600,
        attempts: int = 5,
        concurrency: int = 0,
    ) -> None:
        """Check the options. Raises Mistake."""
        if not inspect.isfunction(plain := inspect.unwrap(function)):
            raise TypeError(f"@task expects a function or keyword options, not {code(function)}")
        update_wrapper(self, function, updated=())
        self.function = function
        self.name = name or plain.__name__
        self.file = plain.__code__.co_filename
        self.where = f"{short(self.file)}:{plain.__code__.co_firstlineno}"
        self.is_async = any(map(inspect.iscoroutinefunction, (function, plain)))
        self.declaration: Schema = {
            "name": self.name,
            "timeout_ms": milliseconds(timeout),
            "attempts": attempts,
            "concurrency": concurrency,
        }
        if not _NAME.fullmatch(self.name):
            raise self.mistake("needs a `name` of 1 to 63 ASCII letters, digits, _, . or -")
        if not 1 <= milliseconds(timeout) <= _TIMEOUT_MS_MAX:
            raise self.mistake("needs a `timeout` between 0.001 seconds and 24 hours")
        for option, value, least in ("attempts", attempts, 1), ("concurrency", concurrency, 0):
            if type(value) is not int or value < least:
                raise self.mistake(f"needs an integer of at least {least} as `{option}`")
        if inspect.isgeneratorfunction(plain) or inspect.isasyncgenfunction(plain):
            raise self.mistake("cannot yield: use t.emit(item)")

    def mistake(self, text: str) -> Mistake:
        """Return an error in the definition."""
        return Mistake(f"the task {self.name} {text}", self.where)

    @cached_property
    def method(self) -> Method:
        """The parameters and the result. Read late, because hints can name later classes."""
        first = next(iter(signature_of(self.function).parameters.values()), None)
        if first is None or first.name == "self" or not _may_be_task(first):
            raise self.mistake("must be a function whose first parameter is `t: Task`")
        method = Method("", self.name, self.function, open=False)
        for word in method.request.members.keys() & {"done", "label"}:
            raise self.mistake(
                f"cannot have a parameter `{word}`, which start_task uses: rename it"
            )
        return method

    @cached_property
    def checkpoints(self) -> Hint:
        """The type of the checkpoints, as in ``t: Task[Progress]``."""
        return type_argument(self.function, 0, self.mistake) or ANYTHING

    def check(self) -> None:
        """Read the type hints now. Raises Mistake."""
        _ = self.method, self.checkpoints

    def __call__(self, t: Any, /, *args: P.args, **kwargs: P.kwargs) -> Any:
        """Call the function directly, for example as a step of another task."""
        return self.function(t, *args, **kwargs)


def _may_be_task(parameter: inspect.Parameter) -> bool:
    if parameter.name == "t" or parameter.annotation is parameter.empty:
        return True
    return re.search("Task|Any|object", str(parameter.annotation)) is not None


def named(name: str) -> TaskFunction[..., Any] | None:
    """Return the task of that name that was defined last."""
    return next((task for task in reversed(defined) if task.name == name), None)


class _Decorator(Protocol):
    @overload
    def __call__(
        self, function: Callable[Concatenate[Any, P], Coroutine[Any, Any, R]], /
    ) -> TaskFunction[P, R]: ...
    @overload
    def __call__(self, function: Callable[Concatenate[Any, P], R], /) -> TaskFunction[P, R]: ...


@overload
def task(
    function: Callable[Concatenate[Any, P], Coroutine[Any, Any, R]], /
) -> TaskFunction[P, R]: ...
@overload
def task(function: Callable[Concatenate[Any, P], R], /) -> TaskFunction[P, R]: ...
@overload
def task(
    *, timeout: Duration = 600, attempts: int = 5, concurrency: int = 0, name: str = ""
) -> _Decorator: ...
def task(
    function: Any = None,
    /,
    *,
    timeout: Duration = 600,
    attempts: int = 5,
    concurrency: int = 0,
    name: str = "",
) -> Any:
    """Mark a function as a task: long work that an entity starts with ``start_task``.

    An ``async def`` gets a ``Task`` as its first argument. A plain ``def`` runs in a thread
    and gets a ``BlockingTask``. A worker serves every task that its files import.

    :param timeout: the time limit of one attempt
    :param attempts: how many attempts may fail before the task does
    :param concurrency: how many may run at once on one node; 0 for no limit
    :param name: the task's name, if it is not that of the function
    """

    def define(function: Callable[..., Any]) -> TaskFunction[..., Any]:
        defined.append(TaskFunction(function, name, timeout, attempts, concurrency))
        return defined[-1]

    return define if function is None else define(function)
