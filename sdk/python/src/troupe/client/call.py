"""A call: what it is made of, what becomes of it on its way, and how it ends for the caller."""

from __future__ import annotations

import json
import logging
from collections.abc import Callable
from functools import lru_cache, partial
from typing import TYPE_CHECKING, Any, Literal, TypeAlias

from ..entity import Entity, copy_of, kind_of
from ..errors import Internal, InvalidArgument, ResourceExhausted
from . import rpc
from .rpc import Status

if TYPE_CHECKING:
    from .idempotency import KeyedId
    from .ids import Span

Ack: TypeAlias = Literal["memory", "replica", "durable"]
"""The ack level: a change is in the owner's memory or in the database. ``replica`` means ``durable``."""
OnAck: TypeAlias = Callable[[Ack], object]
OnWarning: TypeAlias = Callable[[str], object]

_logger = logging.getLogger("troupe.client")

_ACKS: tuple[Ack, ...] = ("memory", "replica", "durable")  # by their numbers on the wire


class Unanswered(Exception):
    """No reply arrived before the deadline.

    If ``maybe_executed`` is true, the call may have taken effect: read the state before calling
    again. Otherwise the call did not change the entity.
    """

    def __init__(self, text: str = "", *, maybe_executed: bool = False) -> None:
        """Create an error. ``text`` explains why no reply arrived."""
        super().__init__(text)
        self.text = text
        self.maybe_executed = maybe_executed


class Call:
    """One call, from the caller to its answer.

    It waits to be sent, flies, is answered or lost, and is perhaps sent again after a pause, until
    ``done``. Its result or its error is there when ``on_done`` is called.
    """

    __slots__ = (
        "answered",
        "body",
        "deadline",
        "done",
        "due",
        "error",
        "flies",
        "has_id",
        "keeps_id",
        "keyed",
        "on_done",
        "refusal",
        "renewed",
        "result",
        "sequence",
        "span",
        "timeout",
        "tries",
        "unknown",
        "user",
    )

    def __init__(
        self,
        body: bytes,
        timeout: float,
        on_done: Callable[[], object],
        *,
        has_id: bool = True,
        user: bytes = b"",
        keyed: KeyedId | None = None,
    ) -> None:
        """Make a call of ``rpc.call_body``. Without an id it is sent once, in its own request."""
        self.body = body
        self.timeout = timeout
        self.on_done = on_done
        self.has_id = has_id
        self.user = user
        """In whose name it is made; empty: in the client's own."""
        self.renewed = False
        """The call has been repeated for a token that was refused."""
        self.deadline = 0.0
        self.due: set[Call] | None = None
        self.span: Span | None = None
        self.keyed = keyed
        """The id that a caller's key gives. Such a call has no span."""
        self.sequence = keyed.sequence if keyed else 0
        self.refusal: rpc.Result | None = None
        """The application's latest answer."""
        self.tries = 0
        self.flies = False
        self.answered = False
        """The latest attempt has been answered, and ``result`` is that answer."""
        self.unknown = False
        """An attempt may have been executed, and nobody could tell since."""
        self.keeps_id = keyed is not None
        """The id is the caller's, or an attempt may have reached the entity."""
        self.done = False
        self.result = rpc.Result()
        self.error: Unanswered | None = None


class Request:
    """Calls that travel as one message, and are answered as one."""

    __slots__ = ("calls", "sent", "token")

    def __init__(self, calls: list[Call], sent: float, token: bytes = b"") -> None:
        """Note what is sent, when, and with which token."""
        self.calls = calls
        self.sent = sent
        self.token = token

    @property
    def is_awaited(self) -> bool:
        """Say whether the node is to answer soon, unlike a poll, which waits for news."""
        return bool(self.calls) and self.calls[0].has_id


# ---- the caller's side ----


def level_of(ack: Ack, *, durable: bool) -> int:
    """Return the number of the level that a caller asks for. Raises ``InvalidArgument``."""
    if ack not in _ACKS:
        raise InvalidArgument(f'invalid ack={ack!r}: expected "memory", "replica" or "durable"')
    return rpc.ACK_DURABLE if durable else _ACKS.index(ack)


def body_of(entity: str, method: str, request: str | bytes, ack: int = 0) -> bytes:
    """Return a call with JSON text or protobuf bytes. Raises ``Refused`` if no node would take it."""
    payload, is_json = (request.encode(), True) if isinstance(request, str) else (request, False)
    body = rpc.call_body(head_of(entity, method), payload, json=is_json, ack=ack)
    if len(body) > rpc.FRAME_BYTES_MAX - rpc.HEAD_BYTES_MAX:
        raise ResourceExhausted(
            f"{entity} {method}: the arguments are {len(body) >> 20} MiB of JSON; the limit is 32 MiB"
        )
    return body


def state_reader(kind: type[Entity] | str, id: str | None) -> tuple[str, Callable[[Any], Any]]:
    """Return an entity's name, and a function that converts its ``$get`` reply for the caller.

    Without an id the first argument is the whole name, and they get the JSON value.
    """
    if isinstance(kind, str):
        return kind, lambda state: state
    if id is None:
        raise TypeError(f'missing id for {kind.__name__}: use get({kind.__name__}, "…")')
    return f"{kind_of(kind).name}/{id}", partial(copy_of, kind, id)


def answer_of(call: Call, on_ack: OnAck | None = None, on_warning: OnWarning | None = None) -> Any:
    """Return the JSON value of the reply, or raise what there is instead."""
    return value_of(payload_of(call, on_ack, on_warning))


def payload_of(call: Call, on_ack: OnAck | None, on_warning: OnWarning | None) -> bytes:
    """Return the encoded reply, or raise the call's error."""
    if call.error is not None:
        raise call.error
    result = call.result
    if result.status != Status.OK:
        if result.status == Status.UNKNOWN and call.refusal and call.refusal is not result:
            raise result.error() from call.refusal.error()
        raise result.error()
    if on_ack is not None:
        on_ack(_ACKS[min(result.ack, rpc.ACK_DURABLE)])
    if result.message:
        (on_warning or _logger.warning)(result.message)
    return result.payload


def value_of(payload: bytes) -> Any:
    """Return the value of a JSON reply. Raises ``Internal``."""
    try:
        return json.loads(payload) if payload else None
    except ValueError as why:
        raise Internal(f"the call was executed, but its reply is not JSON: {why}") from None


@lru_cache(maxsize=4096)
def head_of(entity: str, method: str) -> bytes:
    """Return the encoded names of a call. Raises ``InvalidArgument``."""
    kind, slash, name = entity.partition("/")
    if not slash:
        raise InvalidArgument(f'invalid entity name "{entity}": expected kind/id, such as venue/42')
    letters = kind.removeprefix("$")
    if not (len(kind) <= 63 and _is_word(letters) and "a" <= letters[0] <= "z"):
        raise InvalidArgument(
            f'"{entity}": a kind must be 1 to 63 characters from a-z, 0-9 and _, starting with a letter'
        )
    if not _is_word(method.removeprefix("$")):
        raise InvalidArgument(f'"{method}" is not a valid method name')
    # An index and a group together can be longer than an id.
    id = name.encode() if method == "$query" else check_name(name, "an id")
    return rpc.call_head(kind.encode(), id, method.encode())


def _is_word(text: str) -> bool:
    return text.isascii() and text.replace("_", "a").isalnum()


def check_user(name: object) -> bytes:
    """Return a user's name. An empty one would mean the client itself, with all its rights."""
    try:
        data = name.encode() if isinstance(name, str) else b""
    except UnicodeEncodeError:
        data = b""
    if not 1 <= len(data) <= rpc.USER_BYTES_MAX:
        raise InvalidArgument(f"a user name must be 1 to {rpc.USER_BYTES_MAX} bytes of UTF-8")
    return data


def check_name(name: str, what: str) -> bytes:
    """Return an id, a topic or a key as a node takes it. Raises ``InvalidArgument``."""
    try:
        data = name.encode()
    except UnicodeEncodeError:
        data = b""
    if not 1 <= len(data) <= 255:
        raise InvalidArgument(f"{name[:300]!a}: {what} must be 1 to 255 bytes of UTF-8")
    return data
