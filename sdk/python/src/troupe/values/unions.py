"""Hints of unions. JSON does not name the choice, so the reader takes the first one that fits."""

from __future__ import annotations

from collections.abc import Collection
from functools import cached_property
from itertools import combinations
from typing import Any

from .jsontext import show
from .records import Hint, Lossy, Misfit, Schema
from .roundtrip import fits_by_trial
from .shapes import NULL

_FIX = 'make each member of the union a class with a field such as `kind: Literal["…"]`'
_JSON_TYPES: dict[type, str] = {
    str: "string",
    int: "integer",
    float: "number",
    bool: "boolean",
    list: "array",
    dict: "object",
    type(None): "null",
}


def _values(schema: Schema) -> list[Any] | None:
    return [schema["const"]] if "const" in schema else schema.get("enum")


def json_types(schema: Schema) -> set[str]:
    """Return the JSON types that the values of a schema can have."""
    if "anyOf" in schema:
        return {name for choice in schema["anyOf"] for name in json_types(choice)}
    if (values := _values(schema)) is not None:
        return {_JSON_TYPES.get(value.__class__, "string") for value in values}
    name = schema.get("type")
    if name == "number":
        return {"number", "integer"}
    return {name} if isinstance(name, str) else set(_JSON_TYPES.values())


def is_mutable(hint: Hint) -> bool:
    """Tell whether a value of the hint may be changed in place."""
    return not json_types(hint.schema).isdisjoint(("array", "object"))


def _overlap(first: Schema, later: Schema, written: Collection[str] = ()) -> bool:
    """Tell whether JSON of the ``later`` schema may be read as the ``first``.

    ``written`` are members that the later one always has, beside those that it requires.
    """
    if not json_types(first) & json_types(later):
        return False
    ours, theirs = _values(first), _values(later)
    if ours is not None and theirs is not None:
        return any(value in theirs for value in ours)
    if "properties" not in first or "properties" not in later:
        return True
    known, given = first["properties"], later["properties"]
    return given.keys() >= set(first.get("required", ())) and all(
        name in known and _overlap(known[name], given[name])
        for name in {*written, *later.get("required", ())}
    )


def _tags(hint: Hint) -> dict[str, list[Any]]:
    """Return the members that can have only some values, with these values."""
    members: Schema = hint.schema.get("properties", {})
    return {name: values for name, schema in members.items() if (values := _values(schema))}


def _are_distinct(one: Hint, other: Hint) -> bool:
    """Tell whether JSON surely tells two choices apart: by its type, or by a tag."""
    if not json_types(one.schema) & json_types(other.schema):
        return True
    ours, theirs = _tags(one), _tags(other)
    return any(
        not any(value in theirs[name] for value in ours[name])
        for name in ours.keys() & theirs.keys()
        if all(name in h.members or name in h.schema.get("required", ()) for h in (one, other))
    )


def _can_read(hint: Hint, value: Any) -> bool:
    try:
        hint.read(value)
    except Misfit:
        return False
    return True


def _is_confusing(first: Hint, later: Hint) -> bool:
    """Tell whether the types alone show that values of the later choice are read as the first."""
    if first.code == later.code or (first.native and later.native):
        return False
    if not _overlap(first.schema, later.schema, later.members):
        return False
    if values := _values(later.schema):
        return any(_can_read(first, value) for value in values)
    if "format" in first.schema and "format" in later.schema:
        return (first.schema["format"], later.schema["format"]) == ("date-time", "date")
    return first.empty is None or later.empty is None or first.empty() != later.empty()


class _Union:
    """Reads and checks values of a union."""

    def __init__(self, choices: list[Hint], exact: list[Hint]) -> None:
        self.name = " or ".join(choice.name for choice in choices)
        self.native = all(choice.native for choice in choices)
        self._choices = choices
        self._doubtful = {
            choice
            for pair in combinations(choices, 2)
            if not self.native and not _are_distinct(*pair)
            for choice in pair
        }
        self._nullable = any(choice is NULL for choice in choices)
        some = [choice for choice in choices if choice is not NULL]
        self._only = some[0] if len(some) == 1 and not some[0].types else None
        self._passes = [exact] if exact is choices else [exact, choices]
        self._types = {c: json_types(c.schema) for hints in self._passes for c in hints}

    @cached_property
    def _keeping(self) -> dict[Hint, Hint]:
        """The exact choices whose models would drop unknown members, with those that keep them."""
        return {
            exact: choice
            for exact, choice in zip(self._passes[0], self._choices, strict=True)
            if exact is not choice and any(part.is_model for part in exact.walk())
        }

    def fits(self, value: Any) -> bool:
        lossy: Lossy | None = None
        for choice in self._choices:
            try:
                if choice not in self._doubtful:
                    if choice.fits(value):
                        return True
                elif fits_by_trial(choice, self.read, value, _FIX):
                    return True
            except Lossy as error:
                lossy = lossy or error
        if lossy is not None:
            raise lossy
        return False

    def takes(self, value: Any) -> bool:
        return any(choice.accepts(value) for choice in self._choices)

    def read(self, value: Any) -> Any:
        if value is None and self._nullable:
            return None
        if self._only is not None:
            return self._only.read(value)  # a Misfit then names the place inside the value
        if self.native and self.takes(value):
            return value
        misfits: dict[Hint, Misfit] = {}
        for choices in self._passes:
            for choice in sorted(choices, key=lambda choice: self._distance(choice, value)):
                try:
                    made = choice.read(value)
                    return self._keeping[choice].read(value) if choice in self._keeping else made
                except Misfit as misfit:
                    misfits[choice] = misfit
        given: Any = value if value.__class__ is dict else {}
        for choice in self._choices:
            tags = _tags(choice)
            if tags and all(given.get(name, ...) in values for name, values in tags.items()):
                raise misfits[choice]  # this choice was meant
        raise Misfit(f"{show(value)} is not {self.name}")

    def _distance(self, choice: Hint, value: Any) -> tuple[bool, int]:
        """Return how badly a choice matches: by JSON type, then by members that it does not know."""
        known = choice.schema.get("properties")
        unknown = 0 if known is None or value.__class__ is not dict else len(value.keys() - known)
        return _JSON_TYPES.get(value.__class__) not in self._types[choice], unknown


def union_of(choices: list[Hint], exact: list[Hint]) -> Hint:
    """Return the hint of a union.

    ``exact`` are the same choices, but refusing members that they do not know. They are tried first.
    """
    union = _Union(choices, exact)
    plain = all(choice.types for choice in choices)
    warnings = (
        f"{later.code} can look like {first.code} in JSON, and such a value is rejected; {_FIX}"
        for first, later in combinations(choices, 2)
        if _is_confusing(first, later)
    )
    return Hint(
        union.name,
        {"anyOf": [choice.schema for choice in choices]},
        union.fits,
        union.read,
        union.native,
        frozenset(kind for choice in choices for kind in choice.types if plain),
        empty=type(None) if any(choice is NULL for choice in choices) else None,
        takes=union.takes,
        parts=lambda: choices,
        warning=next(warnings, ""),
    )
