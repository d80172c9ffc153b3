"""Brings the items that ``upgrade`` moves into a collection to the current format.

An entity that was loaded in every release has moved its items earlier, and reads them through
``upgrade_entry``. One that slept through a release must get the same values. The class does not say
which release moved the items, so their format follows from what ``upgrade`` did with them. Where that
leaves two possibilities, the upgrade fails until the author says.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any

from ..values.jsontext import read, write
from ..values.records import Misfit
from .declared import Declared


@dataclass(frozen=True)
class VersionedItems:
    """The result of :func:`entries_of_version`."""

    version: int
    items: Any


def entries_of_version(version: int, items: Iterable[Any] | Mapping[str, Any] | None) -> object:
    """Say, in the result of ``upgrade``, that the items for a table or log have a version's format.

    They are then passed through ``upgrade_entry`` with that version:
    ``return {**state, "payments": entries_of_version(1, amounts)}``.
    """
    if type(version) is not int or version < 0:
        raise TypeError("expected entries_of_version(version, items)")
    return VersionedItems(version, items)


@dataclass(frozen=True)
class Origin:
    """The state before ``upgrade``, and the collections for which its result has no member."""

    state: Any
    version: int
    others: list[Declared]


def current_values(of: Declared, given: Any, values: list[Any], origin: Origin) -> list[Any]:
    """Return the values of a list or dict from ``upgrade`` in the current format. Raises Misfit."""
    if of.upgrade is None:
        return values
    if _contains(origin.state, given):
        return _of_saved_items(of, values, origin)
    return _of_built_items(of, values, origin.version)


def upgrade_all(of: Declared, values: list[Any], version: int) -> list[Any]:
    """Return copies of a version's values in the current format."""
    return [of.upgraded(value, version) for value in read(write(values))]


def _of_saved_items(of: Declared, values: list[Any], origin: Origin) -> list[Any]:
    """Convert items that are as the old version saved them, and so lack every conversion since."""
    version = origin.version
    first = _attempt(of, values, version)  # the hook need not know a version that had no entries
    differs = first is not None and first != values
    # Entities of earlier releases of Troupe have moved to version 1 without the hook, and sleeping
    # ones must equal them.
    if differs and version == 0:
        if of.version == 1:
            _warn_unconverted(of.title)
    elif first is not None and differs:
        if version == of.version - 1 and any(
            _attempt(other, values, version) == first for other in origin.others
        ):
            raise _unclear(of, version)  # the conversion may be meant only for the other collection
        return first
    for later in range(version + 1, of.version):
        converted = upgrade_all(of, values, later)
        if converted != values:
            return converted
    return values


def _of_built_items(of: Declared, values: list[Any], version: int) -> list[Any]:
    """Convert items that ``upgrade`` has built, in the current format or an earlier release's."""
    for later in range(version + 1, of.version):
        converted = _attempt(of, values, later)
        if converted is None or converted == values:
            continue
        if not _fit(of, values) or all(map(_is_part_of, values, converted)):
            return converted
        raise _unclear(of, version)
    return values


def _attempt(of: Declared, values: list[Any], version: int) -> list[Any] | None:
    """Return the converted values, or None if the hook cannot convert them to the declared type."""
    try:
        converted = upgrade_all(of, values, version)
    except Exception:  # noqa: BLE001  # the hook is tried on values that may not be meant for it
        return None
    return converted if _fit(of, converted) else None


@cache
def _warn_unconverted(title: str) -> None:
    logging.getLogger("troupe").warning(
        "%s: the items of a version 0 state do not pass through `upgrade_entry`. In `upgrade`, return "
        "entries_of_version(0, items) to convert them, or entries_of_version(1, items) to keep them",
        title,
    )


def _unclear(of: Declared, version: int) -> Misfit:
    return Misfit(
        f"cannot tell whether the items of a version {version} state still need `upgrade_entry`. "
        "In `upgrade`, return entries_of_version(N, items), where N is the version whose format "
        f"they have ({of.version} if it is the current one)"
    )


def _fit(of: Declared, values: list[Any]) -> bool:
    try:
        for value in read(write(values)):
            of.hint.read(value)
    except Misfit:
        return False
    return True


def _is_part_of(part: Any, whole: Any) -> bool:
    """Tell whether ``whole`` differs from ``part`` only by further members."""
    if part.__class__ is not dict or whole.__class__ is not dict:
        return bool(part == whole)
    return all(name in whole and _is_part_of(member, whole[name]) for name, member in part.items())


def _contains(state: Any, given: Any) -> bool:
    """Tell whether a member of a state, at any depth, equals the given value."""
    members = state.values() if state.__class__ is dict else ()
    return any(member == given or _contains(member, given) for member in members)
