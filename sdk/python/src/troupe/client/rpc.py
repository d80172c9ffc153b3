"""The messages between a client and a node, written and read by hand.

They are those of ``proto/rpc.proto`` and ``proto/topic.proto``; ``docs/reference/wire-protocol.md`` tells how they
travel. A client needs so few fields of them that a protobuf library would be more than the rest of
it. Unknown fields are skipped, as nodes of a later version may have more.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from enum import IntEnum
from itertools import islice
from typing import Any, NamedTuple

from ..causes import EXECUTIONS, NOT_STARTED, REASONS, Cause
from ..errors import Refused, refused

FRAME_BYTES_MAX = 32 << 20
HEAD_BYTES_MAX = 19_456
"""Of a request, beside its calls."""
TOKEN_BYTES_MAX = 16384
USER_BYTES_MAX = 255
TIMEOUT_MS_MAX = 3_600_000
SEQUENCE_COUNTER_BITS = 20


class Status(IntEnum):
    """How a call ended: gRPC's numbers."""

    OK = 0
    CANCELLED = 1
    UNKNOWN = 2
    INVALID_ARGUMENT = 3
    DEADLINE_EXCEEDED = 4
    NOT_FOUND = 5
    ALREADY_EXISTS = 6
    PERMISSION_DENIED = 7
    RESOURCE_EXHAUSTED = 8
    FAILED_PRECONDITION = 9
    ABORTED = 10
    OUT_OF_RANGE = 11
    UNIMPLEMENTED = 12
    INTERNAL = 13
    UNAVAILABLE = 14
    DATA_LOSS = 15
    UNAUTHENTICATED = 16


ACK_DURABLE = 2
AGAIN = b"\x48\x01"
"""The field that is appended to a call when it is resent."""


class Malformed(ValueError):
    """The bytes are no such message."""


def status_name(status: int) -> str:
    """Return the name of a status; of one that later versions may add, its number."""
    return _NAMES.get(status) or f"STATUS_{status}"


_NAMES = {int(status): status.name for status in Status}


# ---- fields ----


def varint(value: int) -> bytes:
    """Write a number as protobuf does, seven bits to a byte."""
    if value < 0x80:
        return bytes((value,))
    out = bytearray()
    while value >= 0x80:
        out.append(value & 0x7F | 0x80)
        value >>= 7
    out.append(value)
    return bytes(out)


def put_number(field: int, value: int) -> bytes:
    """Write a varint field; one that has its default value is left out."""
    return b"" if value == 0 else varint(field << 3) + varint(value)


def put_fixed64(field: int, value: int) -> bytes:
    """Write a fixed64 field; one that has its default value is left out."""
    return b"" if value == 0 else varint(field << 3 | 1) + value.to_bytes(8, "little")


def put_bytes(field: int, value: bytes) -> bytes:
    """Write a field of bytes, or a message, even if it is empty."""
    return varint(field << 3 | 2) + varint(len(value)) + value


def read_fields(message: bytes) -> Iterator[tuple[int, int | bytes]]:
    """Read the fields of a message one by one: number, and value."""
    at, end = 0, len(message)
    try:
        while at < end:
            tag = message[at]
            at += 1
            if tag >= 0x80:
                tag, at = _read_varint(message, at - 1)
            wire = tag & 7
            if wire == 0 or wire == 2:
                value = message[at]
                at += 1
                if value >= 0x80:
                    value, at = _read_varint(message, at - 1)
                if wire == 0:
                    yield tag >> 3, value
                    continue
                part = message[at : at + value]
                at += value
                yield tag >> 3, part
            elif wire == 1 or wire == 5:
                size = 8 if wire == 1 else 4
                yield tag >> 3, int.from_bytes(message[at : at + size], "little")
                at += size
            else:
                raise Malformed("unknown field type")
    except IndexError:
        at = end + 1
    if at != end:
        raise Malformed("truncated message")


def _read_varint(message: bytes, at: int) -> tuple[int, int]:
    value = 0
    for shift in range(0, 70, 7):
        byte = message[at]
        at += 1
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            return value & 0xFFFF_FFFF_FFFF_FFFF, at
    raise Malformed("varint longer than ten bytes")


def _bytes(value: int | bytes) -> bytes:
    if isinstance(value, int):
        raise Malformed("expected bytes, got a number")
    return value


def _number(value: int | bytes) -> int:
    if isinstance(value, bytes):
        raise Malformed("expected a number, got bytes")
    return value


def _text(value: int | bytes) -> str:
    return _bytes(value).decode("utf-8", "replace")


# ---- requests ----


def call_head(kind: bytes, entity: bytes, method: bytes) -> bytes:
    """Write the fields of a call that say who is to do what."""
    return put_bytes(1, kind) + put_bytes(2, entity) + put_bytes(3, method)


def call_body(head: bytes, payload: bytes, *, json: bool, ack: int = 0) -> bytes:
    """Write a call without its request id, which is drawn when it leaves."""
    end = (bytes((0x30, ack)) if ack else b"") + (b"\x38\x01" if json else b"")
    return b"".join((head, put_bytes(4, payload) if payload else b"", end))


def read_call_head(body: bytes) -> tuple[str, str, str]:
    """Return the kind, id and method of a call that ``call_body`` has written."""
    kind, id, method = (_text(value) for _, value in islice(read_fields(body), 3))
    return kind, id, method


def with_trace(body: bytes, trace: str | None) -> bytes:
    """Add a traceparent to a call, if there is one."""
    return body if trace is None else body + put_bytes(18, trace.encode())


def request(
    calls: Iterable[tuple[bytes, int]],
    *,
    timeout_ms: int,
    client: int,
    acked: int,
    token: bytes,
    user: bytes = b"",
) -> bytes:
    """Write a request of calls, each with its sequence (0: it has no request id)."""
    parts = [put_number(1, timeout_ms), put_fixed64(2, client), put_fixed64(6, acked)]
    if token:
        parts.append(put_bytes(9, token))
    tag = b"\x1a"
    if user:
        parts.append(put_bytes(12, user))
        tag = b"\x8a\x01"  # field 17, where a node that would pass over the user finds no calls
    for body, sequence in calls:
        if sequence:
            parts += tag, varint(len(body) + 9), body, b"\x29", sequence.to_bytes(8, "little")
        else:
            parts += tag, varint(len(body)), body
    return b"".join(parts)


# ---- replies ----


class Result(NamedTuple):
    """A node's answer to a call."""

    status: int = 0
    payload: bytes = b""
    message: str = ""
    version: int = 0
    ack: int = 0
    owner: bytes = b""
    """An ``Owner`` as it came, see ``read_owner``; empty if the node that was asked is it."""
    sequence_from: int = 0
    cause: Cause = Cause()
    """Empty in a success."""

    def error(self) -> Refused:
        """Return the exception for a result that is not OK."""
        return refused(status_name(self.status), self.message, self.cause)

    @property
    def is_refusal(self) -> bool:
        """Say whether this attempt came to nothing, which tells nothing of earlier ones.

        The statuses can be a handler's as well. Then there is a version; or nothing is to be saved,
        and the answer is durable.
        """
        is_open = self.version == 0 and self.ack != ACK_DURABLE
        return is_open and self.status in _REFUSALS and self.cause.reason != "TIME_LIMIT"


_REFUSALS = frozenset(
    (
        Status.UNAVAILABLE,
        Status.ABORTED,
        Status.DEADLINE_EXCEEDED,
        Status.RESOURCE_EXHAUSTED,
        Status.FAILED_PRECONDITION,
        Status.DATA_LOSS,
        Status.UNAUTHENTICATED,
    )
)


def read_reply(message: bytes, calls: int) -> list[Result]:
    """Read the results of so many calls. A refusal of the whole request is that of each call."""
    results: list[Result] = []
    status, why = 0, ""
    for field, value in read_fields(message):
        if field == 1:
            results.append(_read_result(_bytes(value)))
        elif field == 2:
            status = _number(value)
        elif field == 3:
            why = _text(value)
    if status != Status.OK:
        return [Result(status, message=why, cause=NOT_STARTED)] * calls
    if len(results) != calls:
        raise Malformed(f"got {len(results)} results for {calls} calls")
    return results


def _read_result(message: bytes) -> Result:
    status = version = ack = sequence_from = 0
    payload = owner = cause = b""
    why = ""
    for field, value in read_fields(message):
        if field == 2:
            payload = _bytes(value)
        elif field == 4:
            version = _number(value)
        elif field == 5:
            ack = _number(value)
        elif field == 1:
            status = _number(value)
        elif field == 3:
            why = _text(value)
        elif field == 6:
            owner = _bytes(value)
        elif field == 7:
            sequence_from = _number(value)
        elif field == 8:
            cause = _bytes(value)
    if cause:
        return Result(
            status, payload, why, version, ack, owner, sequence_from, _read_cause(cause, why)
        )
    return Result(status, payload, why, version, ack, owner, sequence_from)


def _read_cause(message: bytes, text: str) -> Cause:
    fields = dict(read_fields(message))
    reason, execution = _number(fields.get(1, 0)), _number(fields.get(2, 0))
    if reason == 0:
        return Cause()
    name = REASONS[reason - 1] if reason <= len(REASONS) else "NODE"
    texts = {field: _text(fields[field]) for field in range(3, 8) if field in fields}
    return Cause(
        reason=name,
        execution=EXECUTIONS[execution - 1] if 1 <= execution <= len(EXECUTIONS) else None,
        refused_by=texts.get(3) or None,
        error_id=texts.get(4) or None,
        application_message=texts.get(7, text) if name == "APPLICATION" else None,
        code=texts.get(5) or None,
        data=_read_data(texts.get(6)),
    )


def _read_data(text: str | None) -> Any:
    try:
        return json.loads(text) if text else None
    except ValueError:
        raise Malformed("the data of an error is not JSON") from None


class Owner(NamedTuple):
    """A node that owns an entity."""

    node: str = ""
    address: str = ""
    cluster_uid: str = ""


def read_owner(message: bytes) -> Owner:
    """Read who owns an entity, out of a result."""
    texts = {field: _text(value) for field, value in read_fields(message) if field in (1, 2, 5)}
    return Owner(texts.get(1, ""), texts.get(2, ""), texts.get(5, ""))


class NodeStatus(NamedTuple):
    """A node's name and cluster, and its state: "serving", "suspended" and so on."""

    name: str = ""
    cluster_uid: str = ""
    state: str = ""


def read_status(message: bytes) -> NodeStatus:
    """Read what ``$node`` answers to the method ``status``."""
    texts = {field: _text(value) for field, value in read_fields(message) if field in (1, 4, 6)}
    return NodeStatus(texts.get(1, ""), texts.get(4, ""), texts.get(6, ""))


# ---- topics ----


def poll_request(
    watches: Iterable[tuple[str, str, bool, str | None]], wait_ms: int, *, leave: bool = False
) -> bytes:
    """Write a poll of topics: name, token, whether only the latest event counts, and view token.

    A view token of None asks for no changed views.
    With ``leave``, it ends the caller's other polls of these topics.
    """
    parts = [
        put_bytes(
            1,
            put_bytes(1, topic.encode())
            + put_bytes(2, token.encode())
            + put_number(3, latest)
            + put_number(4, 1)
            + (b"" if view is None else put_number(5, 1) + put_bytes(6, view.encode())),
        )
        for topic, token, latest, view in watches
    ]
    return b"".join((*parts, put_number(2, wait_ms), put_number(3, 1), put_number(4, leave)))


class TopicEvent(NamedTuple):
    """An event: as JSON text if the node knows its type, and as it was published."""

    token: str
    json: str
    payload: bytes


class TopicNews(NamedTuple):
    """The part of a poll's answer that is about one topic."""

    topic: str
    token: str
    events: list[TopicEvent]
    resync: bool
    missed: int
    has_view: bool
    view_json: str
    view: bytes
    fault: Result | None = None
    """The error of an entity that keeps failing to start, or of a live query."""
    view_token: str = ""
    view_changed: bool = False
    waiting: str = ""
    """Why a live query has no current page."""


def read_poll_reply(message: bytes) -> list[TopicNews]:
    """Read the news of a poll."""
    return [_read_news(_bytes(value)) for field, value in read_fields(message) if field == 1]


def _read_news(message: bytes) -> TopicNews:
    events: list[TopicEvent] = []
    numbers: dict[int, int] = {}
    parts: dict[int, bytes] = {}
    for field, value in read_fields(message):
        if field == 3:
            events.append(_read_event(_bytes(value)))
        elif isinstance(value, int):
            numbers[field] = value
        else:
            parts[field] = value
    topic = _text(parts.get(1, b""))
    fault, is_query = None, is_query_topic(topic)
    if numbers.get(9):
        cause = Cause() if is_query else Cause("FAULT", "MAY_HAVE_RUN")
        fault = Result(numbers[9], message=_text(parts.get(10, b"")), cause=cause)
    return TopicNews(
        topic=topic,
        token=_text(parts.get(2, b"")),
        events=events,
        resync=bool(numbers.get(4, 0)),
        missed=numbers.get(5, 0),
        has_view=bool(numbers.get(6, 0)),
        view_json=_text(parts.get(8, b"")),
        view=parts.get(7, b""),
        fault=fault,
        view_token=_text(parts.get(11, b"")),
        view_changed=bool(numbers.get(12, 0)),
        waiting=_text(parts.get(13, b"")),
    )


def is_query_topic(topic: str) -> bool:
    """Return whether a watch of the topic is a live query: ``$query/KIND/…``."""
    return topic.startswith("$query/") and topic.count("/") > 1


def _read_event(message: bytes) -> TopicEvent:
    parts = {field: _bytes(value) for field, value in read_fields(message) if field in (1, 2, 3)}
    return TopicEvent(_text(parts.get(1, b"")), _text(parts.get(3, b"")), parts.get(2, b""))
