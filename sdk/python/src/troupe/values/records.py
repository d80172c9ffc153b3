"""Objects whose members have names and hints: requests, states, dataclasses and TypedDicts."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from difflib import get_close_matches
from typing import Any, TypeAlias

from ..errors import InvalidArgument, PastLimit
from .compiled import test_of
from .jsontext import show, write

Schema: TypeAlias = dict[str, Any]

_SCALAR_TYPES = ("string", "integer", "number", "boolean")


class Misfit(InvalidArgument):
    """A value is not what its hint says. ``where`` is its place in the value that was read."""

    def __init__(self, why: str, where: str = "") -> None:
        """Say what is wrong, and with which member."""
        super().__init__(f"{where}: {why}" if where else why)
        self.why = why
        self.where = where

    def inside(self, where: str) -> Misfit:
        """Return the same misfit, as seen from the value around it."""
        dot = "." if self.where and not self.where.startswith("[") else ""
        return Misfit(self.why, f"{where}{dot}{self.where}")


class Unsuitable(Exception):
    """A type hint is of something that cannot be JSON."""


class Lossy(TypeError):
    """A value is of its type, but cannot be kept: it would not read back the same."""


class Untyped(Lossy):
    """A value would lose its type, because no hint says what it is."""

    def __str__(self) -> str:
        """Add what to do."""
        return f"{super().__str__()}; use a type without Any, such as dict[int, str] or a dataclass"


class TooDeep(Lossy, PastLimit):
    """A value is nested too deep for a node."""


class Violation(Lossy):
    """A value breaks a constraint of its ``Annotated`` hint."""


@dataclass(frozen=True, eq=False)
class Hint:
    """A type hint, looked at."""

    name: str  # for callers: "a list"
    schema: Schema
    fits: Callable[[Any], bool]  # whether a value in memory has the type; may raise Lossy
    read: Callable[[Any], Any]  # makes a value of JSON; raises Misfit
    native: bool = False  # a value looks the same in JSON
    types: frozenset[type] = frozenset()  # if there are any, they alone decide what fits
    key: type | None = None  # str or int, if a value can be the key of a dict
    empty: Callable[[], Any] | None = (
        None  # makes the value with which a field without a default begins
    )
    code: str = ""  # for authors: "set[int]"
    # Writes a value as JSON, quicker than `write`. None: it does not fit, or `write` has to.
    writes: Callable[[Any], str | None] | None = None
    read_all: Callable[[Any], list[Any]] | None = None  # quicker than `read` for each item
    takes: Callable[[Any], bool] | None = None  # see `accepts`; None: `fits` does that
    parts: Callable[[], Iterable[Hint]] = tuple  # the hints of items, members or choices
    members: frozenset[str] = frozenset()  # the keys that a value always has in JSON
    warning: str = ""  # for the author, when the class is loaded
    constrained: bool = False  # `fits` may raise Violation
    validates: bool = False  # `fits` reads the value back, which runs its validators
    unbounded: bool = False  # values can be nested to any depth
    is_model: bool = False  # of pydantic: even a closed hint may accept unknown members
    # For each class with a default that varies: all its keys, and those that do. See varying.py.
    varying: tuple[tuple[frozenset[str], frozenset[str]], ...] = ()

    @property
    def accepts(self) -> Callable[[Any], bool]:
        """Tells whether parsed JSON is already a value of this native hint."""
        return self.takes or self.fits

    def walk(self) -> Iterator[Hint]:
        """Yield this hint and all inside of it, each once."""
        todo: list[Hint] = [self]
        seen = set(todo)
        while todo:
            hint = todo.pop()
            yield hint
            new = [part for part in hint.parts() if part not in seen]
            seen.update(new)
            todo += new

    def locate(self, value: Any) -> tuple[str, Any, Hint]:
        """Return the innermost part of a value that is not of its type: its path, itself, its hint."""
        for place, part, hint in self._parts_of(value):
            if not hint.keeps(part):
                path, wrong, wanted = hint.locate(part)
                return place + path, wrong, wanted
        return "", value, self

    def _parts_of(self, value: Any) -> list[tuple[str, Any, Hint]]:
        hints, schema, kind = list(self.parts()), self.schema, value.__class__
        if "items" in schema and kind is list and len(hints) == 1:
            return [(f"[{i}]", item, hints[0]) for i, item in enumerate(value)]
        if "properties" in schema and kind.__name__ == self.code.rpartition(".")[2]:
            members = zip(schema["properties"], hints, strict=False)
            return [(f".{name}", getattr(value, name, None), hint) for name, hint in members]
        if (
            "properties" not in schema
            and "anyOf" not in schema
            and kind is dict
            and len(hints) == 2
        ):
            return [(f"[{key!r}]", item, hints[1]) for key, item in value.items()]
        return []

    def keeps(self, value: Any) -> bool:
        """Tell whether a value has the type, and reads back the same."""
        try:
            return self.fits(value)
        except TypeError, ValueError:
            return False

    def text(self, value: Any) -> str | None:
        """Return a value as JSON. None: it does not fit, or `write` has to write what is around it."""
        if self.writes is not None:
            return self.writes(value)
        return write(value) if self.fits(value) else None


class Record:
    """The members of an object. ``open``: it may have others, which are kept."""

    def __init__(self, members: Mapping[str, Hint], required: Iterable[str], *, open: bool) -> None:
        """Compile the members. The ``required`` ones must not be missing."""
        self.members = dict(members)
        self.required = frozenset(required)
        self.open = open
        self.native = all(hint.native for hint in self.members.values())
        # Read first, so that a union soon leaves a wrong choice: the others may be whole trees.
        has_trees = any(
            hint.schema.get("type") not in _SCALAR_TYPES and "enum" not in hint.schema
            for hint in self.members.values()
        )
        self._tags = [n for n, hint in self.members.items() if has_trees and "enum" in hint.schema]
        self.example = ""  # as JSON, for who sends something else than an object
        # Tells whether a dict has all members, no others, and each fits. Raises KeyError or
        # TypeError if one is missing, or if the value is no dict.
        whole = f"len(v) == {len(self.members)}"
        self.test = test_of(self.members, whole, "v[{!r}]")
        self._test_json = test_of(self.members, whole, "v[{!r}]", parsed=True)

    def fits(self, value: Any) -> bool:
        """Tell whether a dict has all members, no others, and each fits."""
        try:
            return self.test(value) and type(value) is dict
        except KeyError, TypeError:
            return False

    def takes(self, value: Any) -> bool:
        """Tell the same of parsed JSON, if the members are native."""
        try:
            return self._test_json(value) and type(value) is dict
        except KeyError, TypeError:
            return False

    def read(self, value: Any) -> dict[str, Any]:
        """Return the members of a JSON object. Those that may be missing, and are, are left out."""
        given: dict[str, Any] = value
        if self.native:
            try:
                if self._test_json(value) and self.members:
                    return given
            except KeyError, TypeError:
                pass  # the loop below finds out what is wrong
        if type(value) is not dict:
            such = f" such as {self.example}" if self.example else ""
            raise Misfit(f"{show(value)} is not an object{such}")
        made: dict[str, Any] = {}
        for name in self._tags:
            if name in given:
                self._read_member(name, given[name])
        for name, hint in self.members.items():
            if name in given:
                try:
                    made[name] = hint.read(given[name])
                except Misfit as misfit:
                    raise misfit.inside(name) from None
            elif name in self.required:
                raise Misfit(f"is missing; expected {hint.name}{self._stray(name, given)}", name)
        if len(made) < len(given):
            others = {name: given[name] for name in given if name not in made}
            if not self.open:
                raise Misfit(self._unknown(next(iter(others))))
            made.update(others)
        return made

    def _read_member(self, name: str, value: Any) -> None:
        try:
            self.members[name].read(value)
        except Misfit as misfit:
            raise misfit.inside(name) from None

    def _stray(self, missing: str, given: dict[str, Any]) -> str:
        """Name the unknown member that is most likely a misspelling of the missing one."""
        unknown = [name for name in given if name not in self.members and type(name) is str]
        named = get_close_matches(missing, unknown, 1) or ([] if self.open else unknown)
        return f". There is no field {show(named[0])}" if named else ""

    def _unknown(self, name: str) -> str:
        near = get_close_matches(name, self.members, 1)
        if near:
            return f"there is no field {show(name)}; did you mean {near[0]}?"
        known = ", ".join(self.members) or "none"
        return f"there is no field {show(name)}; known fields: {known}"

    def schema(self) -> Schema:
        """Return the JSON Schema."""
        schema: Schema = {
            "type": "object",
            "properties": {name: hint.schema for name, hint in self.members.items()},
        }
        if self.required:
            schema["required"] = [name for name in self.members if name in self.required]
        if not self.open:
            schema["additionalProperties"] = False
        return schema
