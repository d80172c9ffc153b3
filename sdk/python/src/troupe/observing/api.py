"""Middleware as authors declare it, and as workers find it."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from typing import Any

from ..callers import Caller
from ..faults import caller, short


@dataclass
class CallInfo:
    """One run of a method, a hook or a task."""

    kind: str
    """The entity's kind. For a task, that of the entity that started it."""
    id: str
    """The entity's ID."""
    method: str
    """The name of the method, hook or task."""
    via: str
    """The cause: ``call``, ``ask``, ``cast``, ``send``, ``also``, ``reminder``, ``timer``,
    ``event``, ``task`` or ``done``. Other hooks have ``start``, ``upgrade``, ``view``, ``taken``,
    ``reread``, ``sent`` or ``watchers``."""
    request: Any = field(repr=False)
    """The request or the task's input. Do not change it."""
    caller: Caller = field(repr=False)
    """The caller's identity."""
    sender: str | None
    """The entity that has made the call, as ``kind/id``."""
    trace: str | None
    """The W3C ``traceparent`` of this run's span. Without a provider, the incoming one."""
    again: bool
    """Whether this call or task may have run before."""

    @property
    def entity(self) -> str:
        """The entity as ``kind/id``."""
        return f"{self.kind}/{self.id}"

    @property
    def trace_id(self) -> str | None:
        """The trace's ID, if the run is traced."""
        return self.trace and self.trace[3:35]

    @property
    def span_id(self) -> str | None:
        """The span's ID, if the run is traced."""
        return self.trace and self.trace[36:52]


@dataclass(frozen=True, eq=False)
class Layer:
    """One layer of middleware."""

    around: Callable[[CallInfo], AbstractContextManager[object]] | None
    failed: Callable[[BaseException, CallInfo], object] | None
    where: str


@dataclass(frozen=True)
class Middleware:
    """The result of :func:`middleware`."""

    __troupe_layers__: tuple[Layer, ...]  # the outermost first


created: list[Layer] = []


def middleware(
    *parts: Middleware,
    around: Callable[[CallInfo], AbstractContextManager[object]] | None = None,
    failed: Callable[[BaseException, CallInfo], object] | None = None,
) -> Middleware:
    """Create middleware, which surrounds every method, hook and task attempt.

    Assign it to a global of any name in a worker's file, or import it there::

        errors = middleware(failed=lambda error, call: report(error, call.entity))

    In ``middleware(a, b)``, ``a`` surrounds ``b``. Separate globals nest in the order of their
    creation.

    :param around: returns a context manager for a run. It can raise to refuse, but cannot swallow
        a failure
    :param failed: gets a run's exception or timeout, with the context variables that ``around``
        has set. Refusals are left out
    """
    if any(type(part) is not Middleware for part in parts):
        raise TypeError("middleware takes functions by keyword: `around=…` or `failed=…`")
    layers = [layer for part in parts for layer in part.__troupe_layers__]
    if around is not None or failed is not None:
        _check("around", around)
        _check("failed", failed)
        file, line = caller()
        created.append(layer := Layer(around, failed, f"{short(file)}:{line}"))
        layers.append(layer)
    return Middleware(tuple(layers))


def _check(name: str, function: object) -> None:
    if function is None:
        return
    if not callable(function) or hasattr(type(function), "__enter__"):
        raise TypeError(f"middleware: `{name}` must be a function that takes the call")
    inner = inspect.unwrap(function)
    if inspect.iscoroutinefunction(inner) or inspect.isasyncgenfunction(inner):
        raise TypeError(f"middleware: `{name}` cannot be async, as it also serves plain methods")
    if inspect.isgeneratorfunction(function):
        advice = "add @contextlib.contextmanager" if name == "around" else "remove `yield`"
        raise TypeError(f"middleware: `{name}` is a generator: {advice}")


def layers_of(values: Iterable[object]) -> tuple[Layer, ...]:
    """Return the layers among some values, each once. A combination orders its parts."""
    found = [value.__troupe_layers__ for value in values if type(value) is Middleware]
    whole = [some for some in found if some and not any(set(some) < set(more) for more in found)]
    whole.sort(key=lambda some: created.index(some[0]))
    return tuple(dict.fromkeys(layer for some in whole for layer in some))
