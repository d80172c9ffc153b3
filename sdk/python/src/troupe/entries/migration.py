"""Moves the lists and dicts that ``upgrade`` returns for collections out of the state."""

from __future__ import annotations

from typing import Any

from ..errors import Refused
from ..fields import Fields
from ..values.jsontext import read, show, write
from ..values.records import Misfit
from .declared import Declared
from .journal import Journal


def move_entries(fields: Fields, state: Any, journal: Journal) -> tuple[Any, list[str]]:
    """Return the rest of the state, and the effects that write the entries. Raises Misfit."""
    effects: list[str] = []
    if not issubclass(state.__class__, dict):
        return state, effects
    rest = dict(state)
    for name, of in fields.collection_keys.items():
        given = read(write(rest.pop(name, None)))
        if given in (None, [], {}):
            continue
        if name != of.name and state.get(of.name):
            raise Misfit(
                f"also has data under its old name {of.name}: `upgrade` must return only one", name
            )
        try:
            effects += _fill(of, given, journal)
        except Refused as why:
            raise Misfit(why.text, name) from None
    return rest, effects


def _fill(of: Declared, given: Any, journal: Journal) -> list[str]:
    if not issubclass(given.__class__, list if of.is_log else dict):
        raise Misfit(f"{show(given)} is not {'a list' if of.is_log else 'a dict'}")
    effects: list[str] = []
    for key, value in enumerate(given, journal.changes(of).next) if of.is_log else given.items():
        effects.append(journal.put(of, of.key(key), write(value)))
        try:
            of.hint.read(value)
        except Misfit as misfit:
            raise Misfit(f"entry {show(key)}: {misfit}") from None
    return effects
