"""Brings the items that ``upgrade`` moves into a collection to the current format.

An entity that was loaded in every release has moved its items earlier, and reads them through
``upgrade_entry``. One that slept through a release must get the same values. The class does not say
which release moved the items, so their format follows from what ``upgrade`` did with them. Where that
leaves two possibilities, the upgrade fails until the author says.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

from ..values.jsontext import read, write
from ..values.records import Misfit
from ..values.tags import restore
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
    """The state before and after ``upgrade``, and the kind's collections."""

    before: Any
    after: dict[str, Any]
    version: int
    others: list[Declared]  # the collections that the result does not name
    all: list[Declared]


def current_values(of: Declared, given: Any, values: list[Any], origin: Origin) -> list[Any]:
    """Return the values of a list or dict from ``upgrade`` in the current format. Raises Misfit."""
    if of.upgrade is None:
        return values
    are_saved = _are_saved_items(of, given, values, origin)
    if are_saved and origin.version == 0 and _converts_version_0(of, values):
        raise _unclear(of, origin.version)
    for version in range(max(origin.version, 1), of.version):
        # The hook need not know a version that had no entries, nor values that `upgrade` has built.
        convert = upgrade_all if are_saved and version > origin.version else _attempt
        converted = convert(of, values, version)
        if converted is None or converted == values:
            continue
        if not _fit(of, values):
            return converted
        may_be_for_others = any(
            _attempt(one, values, version) == converted for one in origin.others
        )
        if may_be_for_others and not are_saved and origin.version == of.version - 1:
            return values
        if may_be_for_others:
            raise _unclear(of, origin.version)
        if all(map(_is_part_of, values, converted, strict=False)):
            return converted
        if are_saved and not _ignores_name(of, values, converted, version, origin):
            return converted
        raise _unclear(of, origin.version)
    return values


def _converts_version_0(of: Declared, values: list[Any]) -> bool:
    """Tell whether the hook has a conversion for these values that only version 0 gets.

    It may be meant for the items, or only for entries that version 0 has written.
    """
    converted = _attempt(of, values, 0)
    if converted in (None, values):
        return False
    return of.version == 1 or converted != _attempt(of, values, 1)


def _ignores_name(
    of: Declared, values: list[Any], converted: list[Any], version: int, origin: Origin
) -> bool:
    """Tell whether the hook converts under any name, while it could be meant for another collection.

    An entity that has slept through a release moves lists together that other entities moved apart.
    """
    if origin.version == of.version - 1:
        return False
    rivals = (one for one in origin.all if one is not of)
    return (
        any(_attempt(one, values, version) == converted for one in rivals)
        and _attempt(replace(of, field=""), values, version) == converted
    )


def upgrade_all(of: Declared, values: list[Any], version: int) -> list[Any]:
    """Return copies of a version's values in the current format."""
    return [of.upgraded(value, version) for value in read(write(values))]


def _are_saved_items(of: Declared, given: Any, values: list[Any], origin: Origin) -> bool:
    """Tell whether the values are as the old version saved them, though perhaps fewer or sorted."""
    members: dict[str, Any] = origin.before or {}
    own = {of.name: members[of.name]} if _items_in(members.get(of.name)) else {}
    texts = set(map(write, values))
    for name, member in (own or members).items():
        # A field that stays in the state could have the same values by chance, so only a whole
        # copy counts.
        stays = not own and origin.after.get(name) == member
        for part in _parts_of(member):
            if part == given if stays else texts <= set(map(write, _items_in(part))):
                return True
    return False


def _parts_of(value: Any) -> Iterator[Any]:
    """Yield a value and its members at any depth, outside of lists."""
    yield value
    for member in value.values() if value.__class__ is dict else ():
        yield from _parts_of(member)


def _items_in(value: Any) -> list[Any]:
    if value.__class__ is dict:
        return list(value.values())
    return value if value.__class__ is list else []


def _attempt(of: Declared, values: list[Any], version: int) -> list[Any] | None:
    """Return the converted values, or None if the hook cannot convert them to the declared type."""
    try:
        converted = upgrade_all(of, values, version)
    except Exception:  # noqa: BLE001  # the hook is tried on values that may not be meant for it
        return None
    return converted if _fit(of, converted) else None


def _unclear(of: Declared, version: int) -> Misfit:
    return Misfit(
        "`upgrade` must return entries_of_version(N, items). Troupe cannot tell whether the items "
        f"of a version {version} state still need `upgrade_entry`. N is the version whose format "
        f"they have; {of.version} is the current one"
    )


def _fit(of: Declared, values: list[Any]) -> bool:
    try:
        for value in read(write(values)):
            of.hint.read(restore(value))
    except Misfit:
        return False
    return True


def _is_part_of(part: Any, whole: Any) -> bool:
    """Tell whether ``whole`` differs from ``part`` only by further members."""
    if part.__class__ is not dict or whole.__class__ is not dict:
        return bool(part == whole)
    return all(name in whole and _is_part_of(member, whole[name]) for name, member in part.items())
