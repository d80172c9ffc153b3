"""Type hints, and what follows from them: a test of values in memory, a reader of JSON, a schema.

A value that passes the test reads back equal, with the same types. Each hint is looked at once. Most
values are the same in JSON and in memory (``native``), so reading one is a test, and copies nothing.
"""

from __future__ import annotations

import dataclasses
import typing
from collections.abc import Iterable, Mapping
from contextlib import suppress
from datetime import date, datetime, tzinfo
from enum import Enum, Flag
from functools import cache, partial
from inspect import formatannotation
from pathlib import PurePath
from typing import Any, Literal, Union, cast

from .classes import KEY_QUALIFIERS, dataclass_of, named_tuple_of, typed_dict_of
from .constraints import constrained
from .jsontext import write, write_public
from .models import is_pydantic, model_of
from .records import Hint, Unsuitable
from .shapes import ATOMS, bare_dict, dict_of, enum_of, list_of, literal_of, tuple_of
from .texts import TEXTS, moment_of
from .unions import union_of
from .untyped import ANYTHING, check_depth

_MOMENT_MARKERS = ("AwareDatetime", "NaiveDatetime", "PastDatetime", "FutureDatetime")  # pydantic's

# By the hint, its text, and `open`. The text has the order of a union, which equality ignores.
_known: dict[tuple[Any, str, bool], Hint] = {}


def hint_of(hint: Any, *, open: bool) -> Hint:
    """Look at a type hint. Raises Unsuitable if it is of something that cannot be JSON.

    ``open`` is for what programs of the author have written: a newer one may have added members to
    a class, which are kept. What comes from outside has no members that its class does not know.
    """
    found = _cached(hint, open)
    if not any(part.unbounded for part in found.walk()):
        return found

    def fits(value: Any) -> bool:
        if not found.fits(value):
            return False
        check_depth(write(value))
        return True

    return dataclasses.replace(found, fits=fits, writes=None, takes=found.accepts)


def public_hint_of(hint: Any) -> Hint:
    """Look at the hint of a reply, which has no names of zones, and no unknown members of models."""
    found = hint_of(hint, open=True)
    if not any(p.is_model or p.schema.get("format") == "date-time" for p in found.walk()):
        return found

    def writes(value: Any) -> str | None:
        return write_public(value) if found.fits(value) else None

    return dataclasses.replace(found, writes=writes)


@cache
def hint_of_value(cls: type[Any]) -> Hint:
    """Return the hint of an event or of a refusal's data, which have no declared type."""
    with suppress(Unsuitable):
        if (
            dataclasses.is_dataclass(cls)
            or hasattr(cls, "model_validate")
            or hasattr(cls, "_fields")
        ):
            return hint_of(cls, open=True)
    return ANYTHING


def _cached(hint: Any, open: bool) -> Hint:
    key = (hint, repr(hint), open)
    try:
        if hint in ATOMS:
            return ATOMS[hint]
        if key in _known:
            return _known[key]
    except TypeError:  # not hashable, such as Annotated[int, []]
        return _look_at(hint, open)
    is_object = isinstance(hint, type) and not hasattr(hint, "_fields")
    _known[key] = Hint(  # for a type that contains itself, until it has been looked at
        getattr(hint, "__name__", "an object"),
        {"type": "object"} if is_object else {},
        lambda value: _known[key].fits(value),
        lambda value: _known[key].read(value),
        code=getattr(hint, "__name__", ""),
        parts=lambda: [_known[key]] if key in _known else [],
        unbounded=True,
    )
    try:
        _known[key] = _look_at(hint, open)
    except BaseException:
        del _known[key]
        raise
    return _known[key]


def _look_at(hint: Any, open: bool) -> Hint:
    found = _look(hint, open)
    if found.code:
        return found
    return dataclasses.replace(found, code=formatannotation(hint).replace("typing.", ""))


def _look(hint: Any, open: bool) -> Hint:
    origin: Any = typing.get_origin(hint)
    inner = typing.get_args(hint)
    look = partial(_cached, open=open)
    if origin is Literal:
        return literal_of(inner)
    if origin is typing.Annotated:
        return constrained(look(inner[0]), inner[0], _markers(inner[1:]), open=open)
    if getattr(origin, "_name", "") in KEY_QUALIFIERS:
        return look(inner[0])
    if hasattr(hint, "__supertype__"):  # NewType("Seat", int)
        return look(hint.__supertype__)
    if hasattr(hint, "__value__"):  # type Seat = int
        return look(hint.__value__)
    if origin is Union:
        choices = list(map(look, inner))
        return union_of(choices, [_cached(choice, False) for choice in inner] if open else choices)
    kind = origin or hint
    if kind in (list, set, frozenset):
        return list_of(look(inner[0] if inner else Any), kind)
    if kind is tuple and inner and inner[-1] is not Ellipsis:
        return tuple_of(tuple(map(look, inner)))
    if kind is tuple:
        return list_of(look(inner[0] if inner else Any), tuple)
    if kind is dict:
        return dict_of(*map(look, inner)) if inner else bare_dict()
    if isinstance(hint, str):  # type Seats = list["Seat"]
        raise Unsuitable(f'"{hint}" in quotes; put the whole type around it in quotes')
    if isinstance(hint, typing.TypeVar):
        raise Unsuitable(f"the type variable {hint.__name__}; write a class without one")
    if isinstance(kind, type):
        return _class(cast("type[Any]", kind), open)
    raise Unsuitable(getattr(hint, "__name__", str(hint)))


def _markers(given: Iterable[Any]) -> list[Any]:
    """Return the markers of ``Annotated``, with those of a type such as PositiveInt among them."""
    return [one for marker in given for one in getattr(marker, "__metadata__", [marker])]


def _class(kind: type[Any], open: bool) -> Hint:
    look = partial(_cached, open=open)
    if kind in TEXTS:
        return TEXTS[kind]
    if issubclass(kind, Flag):
        raise Unsuitable(f"{kind.__name__}, whose members can be combined; use a set of an Enum")
    if issubclass(kind, Enum):
        return enum_of(kind)
    if issubclass(kind, date):
        return moment_of(kind, open)
    if hasattr(kind, "__troupe_options__"):
        raise Unsuitable(f"{kind.__name__}, which is an entity; keep its id, a str")
    if hasattr(kind, "__troupe_unsuitable__"):
        raise Unsuitable(f"{kind.__name__}; {kind.__troupe_unsuitable__}")
    if dataclasses.is_dataclass(kind):
        return dataclass_of(kind, look, open)
    if hasattr(kind, "__required_keys__"):
        return typed_dict_of(kind, look, open)
    if hasattr(kind, "_field_defaults"):
        return named_tuple_of(kind, look)
    if is_pydantic(kind) and kind.__name__ in _MOMENT_MARKERS:
        return constrained(look(datetime), datetime, [kind], open=open)
    if is_pydantic(kind):
        return model_of(kind, look, open)
    raise Unsuitable(f"{kind.__name__}; use {_instead(kind)}")


def _instead(kind: type[Any]) -> str:
    """Return what to use for a class that cannot be JSON."""
    if issubclass(kind, Iterable) and kind.__module__.startswith("collections"):
        return "a dict" if issubclass(kind, Mapping) else "a list"
    if issubclass(kind, frozendict):
        return "a dict"
    if issubclass(kind, (PurePath, tzinfo)):
        return "a str"
    return "bytes" if kind in (bytearray, memoryview) else "a dataclass"
