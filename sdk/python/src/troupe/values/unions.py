"""Hints of unions. JSON does not name the choice, so the reader takes the first one that fits."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from .jsontext import show
from .records import Hint, Lossy, Misfit, Schema
from .roundtrip import try_round_trip
from .shapes import NULL

_FIX = 'tell the choices of the union apart, as with a field `kind: Literal["…"]` in each class'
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


def _is_confusing(first: Hint, later: Hint) -> bool:
    """Tell whether two overlapping choices deserve a warning. Most values of some are distinct."""
    if first.code == later.code or (first.native and later.native):
        return False
    if "format" in first.schema and "format" in later.schema:
        return (first.schema["format"], later.schema["format"]) == ("date-time", "date")
    return first.empty is None or later.empty is None or first.empty() != later.empty()


class _Union:
    """Reads and checks values of a union."""

    def __init__(self, choices: list[Hint], exact: list[Hint]) -> None:
        self.name = " or ".join(choice.name for choice in choices)
        self.native = all(choice.native for choice in choices)
        self.pairs = [
            (first, later)
            for i, later in enumerate(choices)
            for first in choices[:i]
            if not self.native and _overlap(first.schema, later.schema, later.members)
        ]
        self._choices = choices
        self._doubtful = {id(later) for _, later in self.pairs}
        self._nullable = any(choice is NULL for choice in choices)
        some = [choice for choice in choices if choice is not NULL]
        self._only = some[0] if len(some) == 1 and not some[0].types else None
        self._passes = [exact] if exact is choices else [exact, choices]
        self._types = {id(c): json_types(c.schema) for hints in self._passes for c in hints}

    def fits(self, value: Any) -> bool:
        lossy: Lossy | None = None
        for choice in self._choices:
            try:
                if choice.fits(value):
                    if id(choice) in self._doubtful:
                        try_round_trip(self.read, value, _FIX)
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
            return self._only.read(value)  # its Misfit names the place inside the value
        if self.native and self.takes(value):
            return value
        for choices in self._passes:
            for choice in sorted(choices, key=lambda choice: self._distance(choice, value)):
                try:
                    return choice.read(value)
                except Misfit:
                    continue
        raise Misfit(f"{show(value)} is not {self.name}")

    def _distance(self, choice: Hint, value: Any) -> tuple[bool, int]:
        """Return how badly a choice matches: by JSON type, then by members that it does not know."""
        known = choice.schema.get("properties")
        unknown = 0 if known is None or value.__class__ is not dict else len(value.keys() - known)
        return _JSON_TYPES[value.__class__] not in self._types[id(choice)], unknown


def union_of(choices: list[Hint], exact: list[Hint]) -> Hint:
    """Return the hint of a union.

    ``exact`` are the same choices, but refusing members that they do not know. They are tried first.
    """
    union = _Union(choices, exact)
    plain = all(choice.types for choice in choices)
    warnings = (
        f"{later.code} can look like {first.code} in JSON, and such a value is refused; {_FIX}"
        for first, later in union.pairs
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
