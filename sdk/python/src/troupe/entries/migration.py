"""Moves the lists and dicts that ``upgrade`` returns for collections out of the state."""

from __future__ import annotations

from itertools import count
from typing import Any

from ..errors import Refused
from ..fields import Fields
from ..values.jsontext import read, show, write
from ..values.records import Misfit
from ..values.tags import restore
from .declared import Declared
from .journal import Journal
from .moved import Origin, VersionedItems, current_values, upgrade_all


def move_entries(
    fields: Fields, before: Any, version: int, state: Any, journal: Journal
) -> tuple[Any, list[str]]:
    """Return the rest of a state, and the effects that write its entries. Raises Misfit.

    ``upgrade`` has made the state of ``before``, which is of ``version``.
    """
    effects: list[str] = []
    if not issubclass(state.__class__, dict):
        return state, effects
    rest = dict(state)
    moved = {of for name, of in fields.collection_keys.items() if name in state}
    collections = {*fields.collection_keys.values()}
    origin = Origin(before, state, version, list(collections - moved), list(collections))
    for name, of in fields.collection_keys.items():
        member = rest.pop(name, None)
        stated = member.version if isinstance(member, VersionedItems) else None
        given = read(write(member if stated is None else member.items))
        if given in (None, [], {}):
            continue
        if name != of.name and state.get(of.name):
            raise Misfit(
                f"also has data under its old name {of.name}: `upgrade` must return only one", name
            )
        try:
            effects += _fill(of, given, stated, origin, journal)
        except Refused as why:
            raise Misfit(why.text, name) from None
    return rest, effects


def _fill(
    of: Declared, given: Any, stated: int | None, origin: Origin, journal: Journal
) -> list[str]:
    if not issubclass(given.__class__, list if of.is_log else dict):
        raise Misfit(f"{show(given)} is not {'a list' if of.is_log else 'a dict'}")
    values = given if of.is_log else list(given.values())
    if stated is None:
        values = current_values(of, given, values, origin)
    else:
        values = upgrade_all(of, values, stated)
    effects: list[str] = []
    for key, value in zip(
        count(journal.changes(of).next) if of.is_log else given, values, strict=False
    ):
        effects.append(journal.put(of, of.key(key), write(value)))
        try:
            of.hint.read(restore(value))
        except Misfit as misfit:
            raise Misfit(f"entry {show(key)}: {misfit}") from None
    return effects
