"""Judges whether the node will certainly accept a call's effects.

If not, the invocation ends after that call, so that a refusal makes no other call run again
(docs/reference/worker-protocol.md#room). Doubt costs only a round trip. So sizes are those of whole
effects, and a name with a Unicode escape is uncertain.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from typing import Any

from . import limits

_NAME_BYTES_MAX = 255  # of an id or a topic
_LETTER_BYTES = 128  # counted for each cast and event, besides its size

_NAME = r'"((?:[^"\\]|\\[^u]){1,1000})"'
_TIME = r"(\d{1,15})"
_MESSAGE = re.compile(rf'\["\w+","(\w+)",{_NAME},"(\w+)",')
_DELAY = re.compile(rf",{_TIME}\]$")
_REMIND = re.compile(rf'\["remind",{_NAME},{_TIME},{_TIME},"(?:once|each|skip)",')
_TIMER = re.compile(rf'\["timer",{_NAME},(?:null|{_TIME}),')
_PUBLISH = re.compile(rf'\["publish",(?:null|{_NAME}),')
_NAMED = re.compile(rf'\["\w+",{_NAME}[,\]]')


def _size(text: str) -> int:
    return len(text) if text.isascii() else len(text.encode("utf-8", "surrogatepass"))


class Room:
    """The remaining room of an invocation."""

    __slots__ = ("_left", "is_used_up", "small")

    def __init__(self, amounts: dict[str, Any]) -> None:
        """Take over the amounts of the invocation, and change them."""
        self._left = amounts
        self.small: int = amounts["state"] // 4  # a result of so many characters fits
        self.is_used_up = False  # the node might refuse the last call

    def holds(self, result: str) -> bool:
        """Tell whether the node accepts the state in a result."""
        return bool(_size(result) <= self._left["state"])

    def take(self, effects: Iterable[str]) -> bool:
        """Count a call's effects. Returns False if the node might refuse one."""
        for effect in effects:
            judge = _JUDGES.get(effect[2 : effect.index('"', 2)])
            if judge is None or not judge(self, effect):
                self.is_used_up = True
        return not self.is_used_up

    def use(self, amount: str, n: int = 1) -> bool:
        """Subtract from an amount, and tell whether it was enough."""
        self._left[amount] -= n
        return bool(self._left[amount] >= 0)

    def use_bytes(self, amount: str, effect: str, most: int, overhead: int = 0) -> bool:
        """Subtract the size of an effect, which must be at most ``most``."""
        size = _size(effect)
        return size <= most and self.use(amount, size + overhead)

    def allows_name(self, name: str) -> bool:
        """Tell whether a reminder or timer can have this name."""
        return bool(_size(name) <= self._left["name_bytes"])

    def can_deliver(self, effect: str) -> bool:
        """Tell whether a message has a valid recipient that accepts any request."""
        head = _MESSAGE.match(effect)
        return (
            head is not None
            and _size(head[2]) <= _NAME_BYTES_MAX
            and f"{head[1]}.{head[3]}" in self._left["to"]
        )


def _send(room: Room, effect: str) -> bool:
    return (
        room.can_deliver(effect)
        and _DELAY.search(effect[-20:]) is not None
        and room.use("sends")
        and room.use_bytes("plan_bytes", effect, limits.MESSAGE_BYTES_MAX)
    )


def _cast(room: Room, effect: str) -> bool:
    return room.can_deliver(effect) and room.use("letter_bytes", _size(effect) + _LETTER_BYTES)


def _remind(room: Room, effect: str) -> bool:
    head = _REMIND.match(effect)
    return (
        head is not None
        and room.allows_name(head[1])
        and not 0 < int(head[3]) < limits.PERIOD_MS_MIN
        and room.use("reminders")
        and room.use_bytes("plan_bytes", effect, limits.PLAN_BYTES_MAX)
    )


def _timer(room: Room, effect: str) -> bool:
    head = _TIMER.match(effect)
    if head is None or head[2] is None:  # without a delay, the timer is cancelled
        return head is not None
    return (
        room.allows_name(head[1]) and _size(effect) <= limits.PLAN_BYTES_MAX and room.use("timers")
    )


def _publish(room: Room, effect: str) -> bool:
    head = _PUBLISH.match(effect)
    return (
        head is not None
        and _size(head[1] or "") <= _NAME_BYTES_MAX
        and '"$task"' not in effect
        and room.use_bytes("letter_bytes", effect, limits.EVENT_BYTES_MAX, _LETTER_BYTES)
    )


def _entry(room: Room, effect: str) -> bool:
    most = limits.ENTRY_VALUE_BYTES_MAX
    return room.use_bytes("entry_bytes", effect, most, limits.ENTRY_OVERHEAD_BYTES)


def _cancel(_: Room, effect: str) -> bool:
    return _NAMED.match(effect) is not None and "\\u0000" not in effect


_JUDGES: dict[str, Callable[[Room, str], bool]] = {
    "send": _send,
    "cast": _cast,
    "remind": _remind,
    "timer": _timer,
    "publish": _publish,
    "later": lambda room, _: room.use("deferred"),
    **dict.fromkeys(("answer", "view", "view_failed", "unchanged"), lambda _room, _: True),
    "refuse": lambda _, effect: "\\u0000" not in effect,
    **dict.fromkeys(("put", "remove", "trim", "clear"), _entry),
    **dict.fromkeys(("forget", "unsubscribe", "cancel_task"), _cancel),
}
