"""Hints of values without members of their own: atoms, containers and enums."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from enum import Enum
from functools import partial
from inspect import formatannotation
from itertools import repeat
from typing import Any, cast

from .jsontext import quote, show, write
from .records import Hint, Misfit, Schema, Unsuitable
from .untyped import ANYTHING

_SEQUENCES: tuple[type[Any], ...] = (
    list,
    tuple,
    set,
    frozenset,
)  # the last three were stored with tags
_EXACT_MAX = 2**53  # above it, a float may not be the integer that was written


def _atom(name: str, schema: Schema, *kinds: type, key: type | None = None) -> Hint:
    """Return the hint of a type that has no parts, and is the same in JSON."""
    allowed = frozenset(kinds)

    def read(value: Any) -> Any:
        if type(value) in allowed:
            return value
        if (
            int in allowed
            and type(value) is float
            and value.is_integer()
            and abs(value) <= _EXACT_MAX
        ):
            return int(value)  # some languages write 5 as 5.0
        raise Misfit(f"{show(value)} is not {name}")

    kind = kinds[0]
    code = formatannotation(kind)
    put: Callable[[Any], str] = {int: repr, str: quote}.get(kind, write)
    return Hint(
        name,
        schema,
        lambda v: type(v) in allowed,
        read,
        native=True,
        types=allowed,
        key=key,
        empty=kind,
        code=code,
        writes=lambda v: put(v) if type(v) in allowed else None,
    )


NULL = _atom("null", {"type": "null"}, type(None))
ATOMS: dict[Any, Hint] = {
    Any: ANYTHING,
    object: ANYTHING,
    type(None): NULL,
    bool: _atom("true or false", {"type": "boolean"}, bool),
    int: _atom("an integer", {"type": "integer"}, int, key=int),
    float: _atom("a number", {"type": "number"}, float, int),
    str: _atom("a string", {"type": "string"}, str, key=str),
}


# ---- containers ----


def _every(hint: Hint, *, parsed: bool = False) -> Callable[[Iterable[Any]], bool]:
    """Return a test that all of some values fit, which is no loop in Python where it can be."""
    if hint is ANYTHING and parsed:
        return lambda _: True
    if hint.types:
        superset = hint.types.issuperset
        return lambda values: superset(map(type, values))
    if hint is ANYTHING:
        return lambda values: ANYTHING.fits(list(values))
    fits = hint.accepts if parsed else hint.fits
    return lambda values: all(map(fits, values))


def _items(given: Any, hints: Iterable[Hint]) -> list[Any]:
    """Read the items of a JSON list, and say which one does not fit."""
    made: list[Any] = []
    for item, hint in zip(given, hints, strict=False):
        try:
            made.append(hint.read(item))
        except Misfit as misfit:
            raise misfit.inside(f"[{len(made)}]") from None
    return made


def list_of(item: Hint, kind: Callable[[list[Any]], Any]) -> Hint:
    """Return the hint of a list, of a set, or of a tuple of any length."""
    every, every_parsed = _every(item), _every(item, parsed=True)
    write_item: Any = item.writes
    native = item.native and kind is list

    def fits(value: Any) -> bool:
        return type(value) is kind and every(value)

    def takes(value: Any) -> bool:
        given: list[Any] = value
        return type(value) is list and every_parsed(given)

    def read(value: Any) -> Any:
        given: list[Any] = value
        if native and takes(value):
            return given
        if type(value) not in _SEQUENCES:
            raise Misfit(f"{show(value)} is not a list")
        try:
            made = item.read_all(given) if item.read_all else list(map(item.read, given))
        except Misfit:
            made = _items(given, repeat(item))
        try:
            return made if kind is list else kind(made)
        except TypeError:
            raise Misfit(f"{show(given)} has an item that cannot be in a set") from None

    def text(value: Any) -> str | None:
        given: list[Any] = value
        if type(value) is not list:
            return None
        try:
            return "[" + ",".join(map(write_item, given)) + "]"
        except TypeError:  # an item is None: it does not fit
            return None

    schema: Schema = {"type": "array", "items": item.schema}
    if kind in (set, frozenset):
        schema["uniqueItems"] = True
    writes = text if kind is list and write_item and not item.native else None
    return Hint(
        "a list",
        schema,
        fits,
        read,
        native,
        empty=partial(kind, []),
        writes=writes,
        takes=takes,
        parts=lambda: (item,),
    )


def tuple_of(items: tuple[Hint, ...]) -> Hint:
    """Return the hint of a tuple that has a type for each place."""
    n = len(items)
    name = f"a list of {n}"

    def fits(value: Any) -> bool:
        given: tuple[Any, ...] = value
        return (
            type(value) is tuple
            and len(given) == n
            and all(hint.fits(item) for hint, item in zip(items, given, strict=True))
        )

    def read(value: Any) -> Any:
        given: list[Any] = value
        if type(value) not in (list, tuple) or len(given) != n:
            raise Misfit(f"{show(given)} is not {name}")
        return tuple(_items(given, items))

    schemas = [item.schema for item in items]
    schema: Schema = {"type": "array", "prefixItems": schemas, "minItems": n, "maxItems": n}
    return Hint(name, schema, fits, read, parts=lambda: items)


_KEY_DIGITS_MAX = 4300  # Python converts no more
_KEYS: dict[frozenset[type], Callable[[Any], str]] = {
    frozenset((str,)): lambda key: f"{quote(key)}:",
    frozenset((int,)): lambda key: f'"{key}":',
}


def _write_text_key(key: Any) -> str:
    return f"{write(key)}:"


def dict_of(key: Hint, item: Hint) -> Hint:
    """Return the hint of a dict, whose keys are texts in JSON."""
    if key.key is None:
        raise Unsuitable(
            f"a dict with keys that are {key.name}; they can be str, int, or an Enum of these, "
            "a UUID, a Decimal, a date or a time"
        )
    every_key, every_value = _every(key), _every(item)
    every_parsed = _every(item, parsed=True)
    has_text_keys = key.key is str and not key.types and not key.native  # such as UUIDs
    write_key = cast(Any, _write_text_key if has_text_keys else _KEYS.get(key.types))
    write_item = cast(Any, item.text if has_text_keys else None if item.native else item.writes)
    native = key.native and key.key is str and item.native

    def fits(value: Any) -> bool:
        given: dict[Any, Any] = value
        return type(value) is dict and every_key(given) and every_value(given.values())

    def takes(value: Any) -> bool:
        given: dict[Any, Any] = value
        return type(value) is dict and every_key(given) and every_parsed(given.values())

    def takes_any_object(value: Any) -> bool:
        return type(value) is dict

    def read_key(text: Any) -> Any:
        if key.key is str or type(text) is not str:  # the latter was stored with a tag
            return key.read(text)
        digits = text.removeprefix("-")
        if not digits.isascii() or not digits.isdecimal() or len(digits) > _KEY_DIGITS_MAX:
            raise Misfit(f"{show(text)} is not {key.name}")
        return key.read(int(text))

    def read(value: Any) -> Any:
        given: dict[str, Any] = value
        if native and takes(value):
            return given
        if type(value) is not dict:
            raise Misfit(f"{show(value)} is not an object")
        made: dict[Any, Any] = {}
        for text, member in given.items():
            try:
                made[read_key(text)] = item.read(member)
            except Misfit as misfit:
                raise misfit.inside(f"[{show(text)}]") from None
        if len(made) < len(given):
            raise Misfit(f"{show(given)} has two spellings of the same key")
        return made

    def text(value: Any) -> str | None:
        given: dict[Any, Any] = value
        if type(value) is not dict or not every_key(given):
            return None
        try:
            return "{" + ",".join([write_key(k) + write_item(v) for k, v in given.items()]) + "}"
        except TypeError:  # an item is None: it does not fit
            return None

    schema: Schema = {"type": "object", "additionalProperties": item.schema}
    if "format" in key.schema:
        schema["propertyNames"] = {"format": key.schema["format"]}
    elif key.schema.get("type") == "integer":
        schema["propertyNames"] = {"format": "integer"}
    writes = text if write_key and write_item else None
    return Hint(
        "an object",
        schema,
        fits,
        read,
        native,
        empty=dict,
        writes=writes,
        takes=takes_any_object if key is ATOMS[str] and item is ANYTHING else takes,
        parts=lambda: (key, item),
    )


def bare_dict() -> Hint:
    """Return the hint of ``dict`` without arguments. As under ``Any``, its keys can have any type."""
    of_texts = dict_of(ATOMS[str], ANYTHING)

    def fits(value: Any) -> bool:
        return of_texts.accepts(value) and ANYTHING.fits(value)

    def read(value: Any) -> Any:
        return value if of_texts.accepts(value) else of_texts.read(value)

    return replace(of_texts, fits=fits, read=read)


# ---- choices ----


def literal_of(values: tuple[Any, ...]) -> Hint:
    """Return the hint of some values, which are texts or integers."""
    kinds: set[type] = {type(value) for value in values}
    if not kinds <= {str, int, bool, type(None)}:
        raise Unsuitable("a Literal or Enum with values other than strings and integers")
    allowed: set[tuple[type, Any]] = {(type(value), value) for value in values}
    name = ("one of " if len(values) > 1 else "") + ", ".join(map(show, values))

    def fits(value: Any) -> bool:
        return type(value) in kinds and (type(value), value) in allowed

    def read(value: Any) -> Any:
        if fits(value):
            return value
        raise Misfit(f"{show(value)} is not {name}")

    key = next((kind for kind in (str, int) if kinds == {kind}), None)
    return Hint(name, {"enum": list(values)}, fits, read, native=True, key=key)


def enum_of(kind: type[Enum]) -> Hint:
    """Return the hint of an Enum. In JSON its members are their values."""
    members: dict[tuple[type, Any], Enum] = {(type(m.value), m.value): m for m in kind}
    values = literal_of(tuple(member.value for member in kind))

    def read(value: Any) -> Any:
        return members[type(value), values.read(value)]

    return Hint(values.name, values.schema, lambda value: type(value) is kind, read, key=values.key)
