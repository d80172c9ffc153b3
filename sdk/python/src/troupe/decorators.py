"""The decorators of methods that can be called: how safe the change is before the caller hears.

    class Counter(Entity):
        value: int = 0

        @durable
        def add(self, by: int = 1) -> int:
            self.value += by
            return self.value

A method whose name begins with ``_`` is never called from outside. With a decorator it says how
safe its changes are when a reminder or a timer runs it.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from dataclasses import dataclass
from typing import (
    TYPE_CHECKING,
    Any,
    Concatenate,
    Generic,
    Literal,
    ParamSpec,
    Protocol,
    TypeAlias,
    TypeVar,
    cast,
    overload,
)

from .durations import Duration

P = ParamSpec("P")
R = TypeVar("R")
T = TypeVar("T")
Keep: TypeAlias = Literal["read", "volatile", "soon", "durable", "delete"]


@dataclass(frozen=True)
class Terms:
    """Says of a method what its decorator does."""

    keep: Keep | None = None  # None: as the reason for the call has it
    timeout: Duration = 10
    ids: bool = True
    declares_timeout: bool = False
    internal: bool = False
    transaction: bool = False
    repeatable: bool = False


def terms_of(function: object) -> Terms | None:
    """Return what the decorator has said, or None if there is none."""
    return getattr(function, "__troupe_terms__", None)


class Reply(Coroutine[Any, Any, T]):
    """The answer of another entity, to be awaited.

    Type checkers insist on that with a plain coroutine, and ``self.send(Guest, "ann").notify("…")``
    need not be awaited.
    """


class Decorated(Generic[P, R, T]):
    """How type checkers and editors see a decorated method; it is a plain function.

    ``self.ask(Counter, "a")`` has the class as its type, and there each method is awaited. Of an
    object it is the method as it stands in the class. If that is ``async``, the result can be anything:
    an entity awaits its own method, and to a ``Client`` or a test it is a call like all others.
    """

    if TYPE_CHECKING:

        @overload
        def __get__(self, entity: None, kind: type[Any]) -> Callable[P, Reply[T]]: ...
        @overload
        def __get__(self, entity: object, kind: type[Any]) -> Callable[P, R]: ...
        def __get__(self, entity: object, kind: type[Any]) -> Any:
            """Return the method of an entity, or of what stands for one."""


class Decorator(Protocol):
    """``@durable``, or ``@durable(timeout=30)``."""

    @overload
    def __call__(
        self, method: Callable[Concatenate[Any, P], Coroutine[Any, Any, T]], /
    ) -> Decorated[P, Any, T]: ...
    @overload
    def __call__(self, method: Callable[Concatenate[Any, P], T], /) -> Decorated[P, T, T]: ...
    @overload
    def __call__(
        self,
        *,
        timeout: Duration = 10,
        ids: bool = True,
        internal: bool = False,
        repeatable: bool = False,
    ) -> Decorator:
        """Say how long a call may take, and whether a retry has to be recognized by its id.

        Without ``ids`` a retry is executed again, and the entity needs less memory.
        Only entities and tasks may call an ``internal`` method.

        A ``repeatable`` method may run again because another caller's call fails. Queued calls then
        share the work of saving a large state. It must have no external side effects, and a test
        world runs it twice.
        """
        ...


def _decorator(keep: Keep, *, transaction: bool = False) -> Decorator:
    def decorate(
        method: Any = None,
        *,
        timeout: Duration | None = None,
        ids: bool = True,
        internal: bool = False,
        repeatable: bool = False,
    ) -> Any:
        limit = Terms.timeout if timeout is None else timeout

        def mark(function: Any) -> Any:
            terms = Terms(keep, limit, ids, timeout is not None, internal, transaction, repeatable)
            function.__troupe_terms__ = terms
            return function

        return mark if method is None else mark(method)

    return cast(Decorator, decorate)


durable = _decorator("durable")
"""Marks a method whose reply waits until the change is committed."""
transaction = _decorator("durable", transaction=True)
"""Marks a durable method that always runs as a transaction, even if it does not use ``also``.

A constraint of a mapped SQL table then refuses the call, and the change is rolled back. The method
cannot use ``later``, ``answer`` or ``refuse``, and can ``ask`` only methods that read. It is also a
transaction when a reminder or message runs it.
"""
soon = _decorator("soon")
"""Marks a method whose change is saved after the reply, by default within 30 seconds.

Until then the change normally survives a process crash, but not a machine failure.
"""
volatile = _decorator("volatile")
"""Marks a method whose change can be lost in a crash or when the idle entity is unloaded."""
read = _decorator("read")
"""Marks a method that does not change the state."""
