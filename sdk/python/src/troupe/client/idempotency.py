"""Request ids that are made of a caller's key, as for HTTP's Idempotency-Key (``proto/key.h``).

A call with the same key is then the same call, whichever client repeats it. An entity forgets ids in
time, and executes a repetition that comes later. A UUID of version 7 tells when it was made, so it
becomes an ordinary request id, and such a repetition is refused.
"""

from __future__ import annotations

import re
import time
from collections.abc import Iterable
from typing import Any, NamedTuple

from .call import check_name
from .rpc import SEQUENCE_COUNTER_BITS
from .xxh3 import MASK, rotate, xxh3

_KEYED = 0x4B45 << 48
_UUID_7 = re.compile(
    r"([0-9a-f]{8})-([0-9a-f]{4})-7[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}", re.IGNORECASE
)


class KeyedId(NamedTuple):
    """The request id of a key."""

    client: int
    sequence: int
    acked: int


def id_of_key(
    key: str | None, method: str, user: bytes, parts: Iterable[tuple[str, str, str]] = ()
) -> KeyedId | None:
    """Return the id of a call of this method, or None without a key. Raises ``InvalidArgument``.

    The id of a transaction also depends on the entities and methods of its ``parts``.
    """
    if key is None:
        return None
    given: Any = key
    if not isinstance(given, str):
        raise TypeError(f"a key must be a str, such as str(uuid4()), not {key!r}")
    hashed = xxh3(method.encode() + b"\0" + check_name(key, "a key"))
    for entity, part_method, _ in parts:
        for text in (*entity.split("/", 1), part_method):
            hashed = (rotate(hashed, 23) * 0x9E3779B97F4A7C15 & MASK) ^ xxh3(text.encode())
    client, made_ms = _client_of(hashed), _time_of(key)
    if not made_ms:  # nodes bind such an id to its user
        now_ms = time.time_ns() // 1_000_000
        return KeyedId(client, ((now_ms + 1) << SEQUENCE_COUNTER_BITS) - 1, 0)
    if user:
        client = _client_of(xxh3(client.to_bytes(8, "little") + b"\0" + user))
    sequence = made_ms << SEQUENCE_COUNTER_BITS | hashed >> 48
    return KeyedId(client, sequence, sequence)  # this client makes no other call


def _client_of(hashed: int) -> int:
    return _KEYED | (hashed & (1 << 48) - 1)


def _time_of(key: str) -> int:
    """Return when a UUID of version 7 was made, in ms since 1970, or 0 for any other key."""
    found = _UUID_7.fullmatch(key)
    ms = int(found[1] + found[2], 16) if found else 0
    return 0 if ms >> 43 else ms
