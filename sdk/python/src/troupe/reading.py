"""Notices code that changes its entity although it may only read, for the change would be lost."""

from __future__ import annotations

from typing import Any

from . import snapshots
from .methods import Method

# A copy of the fields, and a snapshot of each field that can change in place, if there are any.
type Before = tuple[dict[str, Any], list[tuple[str, snapshots.Snapshot]] | None]


def before(method: Method, fields: dict[str, Any], _always: bool = True) -> Before:
    """Note an entity's fields before a method reads them."""
    if not method.depths:
        return fields.copy(), None
    inside = [(name, snapshots.take([fields[name]], depth)) for name, depth in method.depths]
    return fields.copy(), inside


def changed(noted: Before, fields: dict[str, Any]) -> list[str]:
    """Return the names of fields that are not as they were."""
    old, inside = noted
    names = [name for name, snapshot in inside if snapshots.changes(snapshot)] if inside else []
    if fields == old:
        return names
    replaced = (
        n for n in {*fields, *old} if n not in fields or n not in old or fields[n] != old[n]
    )
    return sorted({*names, *replaced})
