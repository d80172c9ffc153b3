"""Turns a prefix into the exclusive bounds that the node reads by.

Keys have a maximum length, so there is a greatest key below all those with the prefix, and a least
key above them.
"""

from __future__ import annotations

from ..limits import ENTRY_KEY_BYTES_MAX

_GREATEST = ("", "\x7f", "\u07ff", "\uffff", "\U0010ffff")  # characters of 0 to 4 bytes in UTF-8


def narrowed(prefix: str, after: str | None, before: str | None) -> tuple[str | None, str | None]:
    """Return the bounds of those keys of a range that start with the prefix."""
    lower = [key for key in (after, _key_below(prefix)) if key is not None]
    upper = [key for key in (before, _key_above(prefix)) if key is not None]
    return max(lower, default=None), min(upper, default=None)


def _key_below(prefix: str) -> str | None:
    if not prefix:
        return None
    start, last = prefix[:-1], ord(prefix[-1])
    if last == 0:
        return start
    lower = start + chr(0xD7FF if last == 0xE000 else last - 1)  # skips the surrogates
    room = ENTRY_KEY_BYTES_MAX - len(lower.encode())
    return lower + _GREATEST[4] * (room // 4) + _GREATEST[room % 4]


def _key_above(prefix: str) -> str | None:
    for i in reversed(range(len(prefix))):
        last = ord(prefix[i])
        if last == 0x10FFFF:
            continue
        higher = prefix[:i] + chr(0xE000 if last == 0xD7FF else last + 1)
        if len(higher.encode()) <= ENTRY_KEY_BYTES_MAX:
            return higher
    return None
