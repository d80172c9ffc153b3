"""A client's transaction: calls that a ``with`` block collects, and that travel as one call."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Coroutine, Generator
from typing import Any, Generic, Literal, NamedTuple, Self, TypeVar, cast, overload

from ..calls import Calls
from ..decorators import Reply
from ..entity import Entity, kind_of
from ..errors import Internal, InvalidArgument
from ..limits import TRANSACTION_ENTITIES_MAX
from ..methods import Method
from ..values.jsontext import write
from . import rpc
from .call import Call, OnWarning, body_of, head_of, payload_of, state_reader, value_of

E = TypeVar("E", bound=Entity)
T = TypeVar("T")

__tracebackhide__ = True  # pytest shows tracebacks without this file


class Part(NamedTuple):
    """One call of a transaction."""

    entity: str
    method: str
    request: str  # JSON, or empty


class _Pending(Generic[T]):
    """Stands for the reply to one call. Type checkers see it as a ``Reply``."""

    def __init__(self, owner: _Collector, index: int, read: Callable[[Any], T]) -> None:
        self.owner, self.index, self.read = owner, index, read

    def __await__(self) -> Generator[None, None, T]:
        return self.owner.result(cast("Reply[T]", self))
        yield

    def __bool__(self) -> bool:
        raise TypeError("this call has no result yet; use t.result(call) after the `with` block")

    def __repr__(self) -> str:
        return f"<call {self.index + 1} of a transaction; t.result(call) returns its reply>"


class _Collector:
    def __init__(self) -> None:
        self._phase: Literal["new", "open", "closed"] = "new"
        self._parts: list[Part] = []
        self._replies: list[Any] | None = None
        self._results: dict[int, Any] = {}

    def __call__(self, kind: type[E], id: str) -> type[E]:
        """Return a proxy whose calls are added: ``t(Wallet, "ann").take(cents=9)``."""
        about = kind_of(kind)

        def add(method: Method, request: str) -> Any:
            return self._add(Part(f"{about.name}/{id}", method.name, request), method.read_reply)

        return cast("type[E]", Calls(about, id, add))

    def call(self, entity: str, method: str, arguments: object = None) -> Reply[Any]:
        """Add a call by name: ``t.call("wallet/ann", "take", {"cents": 9})``."""
        request = "" if arguments is None else write(arguments)
        return self._add(Part(entity, method, request), lambda reply: reply)

    @overload
    def get(self, kind: type[E], id: str, /) -> Reply[E]: ...
    @overload
    def get(self, entity: str, /) -> Reply[Any]: ...
    def get(self, kind: type[E] | str, id: str | None = None, /) -> Reply[Any]:
        """Add a read of an entity's state, like ``Client.get``."""
        entity, read = state_reader(kind, id)
        return self._add(Part(entity, "$get", ""), read)

    def result(self, call: Coroutine[Any, Any, T]) -> T:
        """Return the reply to one of the calls, after the ``with`` block."""
        pending: Any = call
        if type(pending) is not _Pending or cast("_Pending[T]", pending).owner is not self:
            raise TypeError(f"expected a call of this transaction, not {call!r}")
        own = cast("_Pending[T]", call)
        if self._phase != "closed":
            raise RuntimeError(
                "the calls run when the `with` block ends; read their results after it"
            )
        if self._replies is None:
            raise RuntimeError("the transaction did not succeed, so its calls have no results")
        if own.index not in self._results:  # reading a reply consumes its JSON value
            self._results[own.index] = own.read(self._replies[own.index])
        result: T = self._results[own.index]
        return result

    def _add(self, part: Part, read: Callable[[Any], T]) -> Reply[T]:
        if self._phase != "open":
            raise RuntimeError("a transaction takes calls only inside its `with` block")
        head_of(part.entity, part.method)  # raises at the author's line
        if any(other.entity == part.entity for other in self._parts):
            raise InvalidArgument(
                f"{part.entity} is in the transaction twice; an entity can take part once"
            )
        if len(self._parts) == TRANSACTION_ENTITIES_MAX:
            raise InvalidArgument(
                f"a transaction can have at most {TRANSACTION_ENTITIES_MAX} entities"
            )
        self._parts.append(part)
        return cast("Reply[T]", _Pending(self, len(self._parts) - 1, read))

    def _open(self) -> None:
        if self._phase != "new":
            raise RuntimeError("a transaction can be used once; call transaction() again")
        self._phase = "open"

    def _close(self, error: object) -> bool:
        """End the block, and return whether there is something to run."""
        self._phase = "closed"
        return error is None and bool(self._parts)


class Transaction(_Collector):
    """Calls that take effect together or not at all. See ``Client.transaction``."""

    def __init__(self, run: Callable[[list[Part]], list[Any]]) -> None:
        """Prepare a transaction. ``run`` executes its calls, and returns their JSON replies."""
        super().__init__()
        self._run = run

    def __enter__(self) -> Self:
        """Begin to collect calls."""
        self._open()
        return self

    def __exit__(self, error: type[BaseException] | None, *_: object) -> None:
        """Run the calls, unless the block has raised."""
        if self._close(error):
            self._replies = self._run(self._parts)


class AsyncTransaction(_Collector):
    """The asyncio version of ``Transaction``."""

    def __init__(self, run: Callable[[list[Part]], Awaitable[list[Any]]]) -> None:
        """Prepare a transaction. ``run`` executes its calls, and returns their JSON replies."""
        super().__init__()
        self._run = run

    async def __aenter__(self) -> Self:
        """Begin to collect calls."""
        self._open()
        return self

    async def __aexit__(self, error: type[BaseException] | None, *_: object) -> None:
        """Run the calls, unless the block has raised."""
        if self._close(error):
            self._replies = await self._run(self._parts)


def transaction_body(parts: list[Part]) -> bytes:
    """Return the ``$transaction`` call, which goes to the first entity."""
    calls = rpc.request(
        ((body_of(*part), 0) for part in parts), timeout_ms=0, client=0, acked=0, token=b""
    )
    return body_of(parts[0].entity, "$transaction", calls)


def replies_of(call: Call, count: int, on_warning: OnWarning | None) -> list[Any]:
    """Return the JSON values of a transaction's replies, or raise why there are none."""
    try:
        results = rpc.read_reply(payload_of(call, None, on_warning), count)
    except rpc.Malformed as why:
        raise Internal(f"the transaction was executed, but its reply is invalid: {why}") from None
    return [value_of(result.payload) for result in results]
