"""Compares what pydantic has read or written with the JSON, at every depth of a model.

Pydantic drops the members that a class does not declare. They are attached to their objects after a
read, and added to the JSON after a write.
"""

from __future__ import annotations

import dataclasses
import typing
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache
from typing import Any, NamedTuple

from . import unknown
from .varying import note_filled, varying_members

_SEQUENCES: tuple[Any, ...] = (list, tuple, deque)
_SETS: tuple[Any, ...] = (set, frozenset)
_CONTAINERS = (dict, list, tuple)  # of JSON, and of the arguments of a dataclass


class _Field(NamedTuple):
    name: str
    keys: tuple[str, ...]  # the field's possible keys in JSON
    annotation: Any
    has_typed_dict: bool


class _Layout(NamedTuple):
    fields: tuple[_Field, ...]
    keys: frozenset[str]
    varying: frozenset[str]


def _is_record(kind: Any) -> bool:
    return hasattr(kind, "__pydantic_fields__") or hasattr(kind, "__dataclass_fields__")


def _types_in(annotation: Any) -> Iterator[Any]:
    """Yield a type and its arguments, without the members of classes."""
    todo, seen = [annotation], set[int]()
    while todo:
        if id(each := todo.pop()) not in seen:
            seen.add(id(each))
            yield each
            todo += typing.get_args(each)
            if isinstance(each, typing.TypeAliasType):
                todo.append(each.__value__)
            elif origin := typing.get_origin(each):
                todo.append(origin)


def _annotations(kind: Any) -> dict[str, Any]:
    try:
        return typing.get_type_hints(kind)
    except NameError:
        return {}


def _keys(name: str, info: Any) -> tuple[str, ...]:
    """Return a field's possible keys. A plain dataclass gets its aliases from the model around it."""
    if info.__class__ is dataclasses.Field:
        pascal = name.title().replace("_", "")
        return name, pascal[:1].lower() + pascal[1:], pascal
    accepted = getattr(info.validation_alias, "choices", [info.validation_alias])
    aliases = (info.serialization_alias, info.alias, *accepted, name)
    return tuple(getattr(alias, "path", [alias])[0] for alias in aliases if alias)


@cache
def _layout_of(kind: Any) -> _Layout:
    declared: dict[str, Any] | None = getattr(kind, "__pydantic_fields__", None)
    if declared is None:
        declared, types = {f.name: f for f in dataclasses.fields(kind)}, _annotations(kind)
    else:
        types = {name: info.annotation for name, info in declared.items()}
    fields = tuple(
        _Field(
            name,
            _keys(name, info),
            types.get(name),
            any(hasattr(each, "__required_keys__") for each in _types_in(types.get(name))),
        )
        for name, info in declared.items()
    )
    keys = frozenset(key for field in fields for key in field.keys)
    return _Layout(fields, keys, varying_members(kind, declared))


def varying_keys(kind: Any) -> tuple[tuple[frozenset[str], frozenset[str]], ...]:
    """Return ``Hint.varying`` for a model, and for the classes at any depth inside of it."""
    todo, seen = [kind], set[Any]()
    found: list[tuple[frozenset[str], frozenset[str]]] = []
    while todo:
        for each in _types_in(todo.pop()):
            if not isinstance(each, type) or each in seen:
                continue
            seen.add(each)
            if _is_record(each):
                fields, keys, names = _layout_of(each)
                if varying := frozenset(k for f in fields if f.name in names for k in f.keys):
                    found.append((keys, varying))
                todo += (field.annotation for field in fields)
            elif hasattr(each, "__required_keys__") or hasattr(each, "_fields"):
                todo += _annotations(each).values()
    return tuple(found)


def _parts(plain: Any, value: Any, typed: bool) -> Iterator[tuple[Any, Any, bool]]:
    """Yield the JSON and the value of each part, and whether its dicts may be TypedDicts."""
    kind: Any = value.__class__
    if getattr(kind, "__pydantic_root_model__", False):
        yield plain, value.root, _layout_of(kind).fields[0].has_typed_dict
    elif plain.__class__ is not dict:
        if issubclass(kind, _SEQUENCES + _SETS) and len(plain) == len(value):
            yield from ((each, item, typed) for each, item in zip(plain, value, strict=True))
    elif _is_record(kind):
        for name, keys, _, has_typed_dict in _layout_of(kind).fields:
            for key in keys:
                if key in plain:
                    yield plain[key], getattr(value, name, None), has_typed_dict
                    break
    elif issubclass(kind, dict):
        if value.keys() <= plain.keys() or plain.keys() <= value.keys():
            yield from ((plain[key], value[key], typed) for key in plain.keys() & value.keys())
        elif len(plain) == len(value):  # the keys are no strings, or have aliases
            yield from ((a, b, typed) for a, b in zip(plain.values(), value.values(), strict=True))


class Keeper(NamedTuple):
    """Attaches unknown members to the objects that pydantic has read."""

    dump: Callable[[Any], Any]  # returns an object's JSON value
    write: Callable[[Any], str]

    def visit(self, stored: Any, made: Any, typed: bool = False) -> None:
        """Compare a JSON value with what was made of it. Also reports varying defaults."""
        if stored.__class__ not in _CONTAINERS:
            return
        kind: Any = made.__class__
        if issubclass(kind, _SETS) and stored.__class__ is list:
            stored = [self._origin(stored, item) for item in made]
        for part in _parts(stored, made, typed):
            if part[0].__class__ in _CONTAINERS:
                self.visit(*part)
        if stored.__class__ is not dict or getattr(kind, "__pydantic_root_model__", False):
            return
        if _is_record(kind):
            self._visit_record(stored, made)
        elif typed and kind is dict and made.keys() < stored.keys():
            made.update({key: item for key, item in stored.items() if key not in made})
            unknown.expect_kept()

    def _origin(self, stored: list[Any], item: Any) -> Any:
        """Return the JSON that an item of a set was made of."""
        own: Any = self.dump(item) if _is_record(item.__class__) else None
        if own is not None and own.__class__ is dict:
            for each in stored:
                if each.__class__ is dict and all(each.get(k, v) == v for k, v in own.items()):
                    return each
        return None

    def _visit_record(self, stored: dict[str, Any], made: Any) -> None:
        kind: Any = made.__class__
        layout = _layout_of(kind)
        if layout.varying:
            missing = {f.name for f in layout.fields if stored.keys().isdisjoint(f.keys)}
            given = getattr(made, "__pydantic_fields_set__", set[str]())
            note_filled(kind, layout.varying & missing - given)
        names = stored.keys() - layout.keys - set(getattr(made, "__pydantic_extra__", None) or ())
        if names and hasattr(kind, "model_validate_json"):
            written = self.dump(made)  # a serializer may choose other names
            names = {n for n in names if n not in written and self._is_ignored(stored, n, made)}
        if names:
            unknown.keep(made, {name: item for name, item in stored.items() if name in names})

    def _is_ignored(self, stored: dict[str, Any], name: str, made: Any) -> bool:
        """Tell whether no validator reads the member. One that converts an old name does."""
        validators = made.__pydantic_decorators__.model_validators.values()
        if all(validator.info.mode == "after" for validator in validators):
            return True
        with suppress(Exception):
            rest = self.write({key: item for key, item in stored.items() if key != name})
            again = made.model_validate_json(rest, extra="ignore")
            layout = _layout_of(made.__class__)
            compared = {field.name for field in layout.fields} - layout.varying
            return all(getattr(again, field) == getattr(made, field) for field in compared)
        return False


def add_unknown(plain: Any, value: Any, typed: bool = False) -> None:
    """Add the unknown members of a value's objects to the JSON value that pydantic has written."""
    if plain.__class__ not in _CONTAINERS:
        return
    for part in _parts(plain, value, typed):
        add_unknown(*part)
    if plain.__class__ is dict:
        is_typed = typed and value.__class__ is dict and plain.keys() < value.keys()
        for name, item in (value if is_typed else unknown.kept(value)).items():
            plain.setdefault(name, item)
