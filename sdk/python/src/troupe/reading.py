"""Notices code that changes its entity although it may only read, for the change would be lost."""

from __future__ import annotations

from typing import Any

from . import snapshots
from .methods import Method
from .snapshots import Depths

# A copy of the fields, and a snapshot of each field that can change in place, if there are any.
type Before = tuple[dict[str, Any], list[tuple[str, snapshots.Snapshot]] | None]


def note(depths: Depths, fields: dict[str, Any]) -> Before:
    """Note an entity's fields, and what is inside of those with a depth."""
    return fields.copy(), [(name, snapshots.take([fields[name]], n)) for name, n in depths]


def before(method: Method, fields: dict[str, Any]) -> Before:
    """Note an entity's fields before a method reads them."""
    return note(method.depths, fields) if method.depths else (fields.copy(), None)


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
