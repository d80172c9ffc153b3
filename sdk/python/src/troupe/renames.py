"""Declared renames: a field has a new name in the class and keeps its old name in the state.

The stored state does not change, so code that knows only the old name can still read and write it.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from typing import Any

from .faults import Mistake


def stored_names(
    cls: type[Any], fields: Collection[str], mistake: Callable[[str, str], Mistake]
) -> dict[str, str]:
    """Return the stored name of each renamed field, including inherited ones. Raises Mistake."""
    declared: dict[str, str] = {}
    for owner in reversed(cls.__mro__):
        given = getattr(vars(owner).get("__troupe_options__"), "renamed", None) or declared
        if not _is_valid(given):
            raise mistake('has an invalid `renamed`: expected {"new_name": "old_name"}', "")
        declared.update(given)
    unused = dict(declared)
    owners: dict[str, str] = {}
    for field in fields:
        name = unused.pop(field, field)
        chain = {field}
        while name in declared and name not in fields:  # renamed more than once
            if name in chain:
                raise mistake("has a cycle in `renamed`", field)
            chain.add(name)
            unused.pop(name, None)
            name = declared[name]
        if owners.setdefault(name, field) != field:
            raise mistake(f'and {owners[name]} would both be stored as "{name}"', field)
    for name in unused:
        raise mistake(f'has no field {name}: `renamed` expects {{"new_name": "old_name"}}', "")
    return {field: name for name, field in owners.items() if name != field}


def removed_paths(cls: type[Any], mistake: Callable[[str, str], Mistake]) -> list[str]:
    """Return the paths in ``removed``, including inherited ones. Raises Mistake."""
    paths: list[str] = []
    for owner in reversed(cls.__mro__):
        given: Any = getattr(vars(owner).get("__troupe_options__"), "removed", ())
        if given.__class__ not in (list, tuple, set, frozenset) or {*map(type, given)} - {str}:
            raise mistake('has an invalid `removed`: expected ["old_name"]', "")
        paths += sorted(given)
    return paths


def _is_valid(given: Any) -> bool:
    return issubclass(given.__class__, Mapping) and all(
        isinstance(name, str) and name.isidentifier() for name in (*given, *given.values())
    )
