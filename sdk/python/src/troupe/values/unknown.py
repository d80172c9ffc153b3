"""Keeps the stored members that an object's class does not declare, so that it saves them again.

Newer code may have added them. An ordinary dataclass has them as attributes. This module serves the
objects that cannot: models, whatever is inside of them, and dataclasses with slots.
"""

from __future__ import annotations

import sys
from typing import Any, TypeAlias

Members: TypeAlias = dict[str, Any]

KEY = "_troupe_unknown"  # in an object's __dict__, so that copies have the members too
has_kept = False  # until then, no value has to be searched

_SWEEP_MIN = 256
_NONE: Members = {}
# An object with slots has no room, and takes no weak reference. So this table holds it, by its id.
_slotted: dict[int, tuple[object, Members]] = {}
_sweep_at = _SWEEP_MIN


def _references(entry: tuple[object, Members]) -> int:
    return sys.getrefcount(entry[0])


def _sweep() -> None:
    """Drop the objects that only the table refers to."""
    global _sweep_at
    unused = _references((object(), _NONE))
    for key, entry in list(_slotted.items()):
        if _references(entry) <= unused:
            _slotted.pop(key, None)
    _sweep_at = max(_SWEEP_MIN, 2 * len(_slotted))


def expect_kept() -> None:
    """Have models searched for unknown members from now on."""
    global has_kept
    has_kept = True


def keep(owner: object, members: Members) -> None:
    """Attach members to an object."""
    expect_kept()
    if hasattr(owner, "__dict__"):
        vars(owner)[KEY] = members
        return
    if len(_slotted) >= _sweep_at:
        _sweep()
    _slotted[id(owner)] = owner, members


def kept(owner: object) -> Members:
    """Return the members that are attached to an object."""
    if not has_kept:
        return _NONE
    if entry := _slotted.get(id(owner)):
        return entry[1]
    members: Members = getattr(owner, "__dict__", _NONE).get(KEY, _NONE)
    return members
