"""JSON texts of what authors have in memory, made and read by the C code of ``json``."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping
from dataclasses import fields
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from functools import cached_property
from importlib import import_module
from json import encoder
from types import CoroutineType
from typing import Any, cast
from uuid import UUID

from ..errors import TooLarge
from . import scalars, unknown
from .model_members import add_unknown

_SHOWN_MAX = 60
_LINE_MAX = 64 << 10

TAG_PREFIX = "$py."  # see tags.py
has_read_tag = False  # until a text with the prefix is read, no value has to be searched for tags

TEXT_OF: dict[type, Callable[[Any], str]] = {
    datetime: scalars.write_datetime,
    date: date.isoformat,
    time: time.isoformat,
    timedelta: scalars.write_duration,
    Decimal: scalars.write_decimal,
    UUID: str,
    bytes: scalars.write_bytes,
}


def stand_in(value: Any) -> Any:
    """Return what stands in JSON for a value of a type that JSON does not have."""
    plain = _declared(value)
    if not unknown.has_kept:
        return plain
    if hasattr(value, "__dataclass_fields__"):
        return plain | {
            name: item for name, item in unknown.kept(value).items() if name not in plain
        }
    if hasattr(value, "model_dump"):
        add_unknown(plain, value)
    return plain


def _declared(value: Any) -> Any:
    """Do the same, without the members that unknown.py keeps."""
    kind: type[object] = value.__class__
    if hasattr(value, "__dataclass_fields__") and not isinstance(value, type):
        held: dict[str, Any] = getattr(value, "__dict__", {})
        if hasattr(value, "__slots__"):
            held = {field.name: getattr(value, field.name) for field in fields(value)} | held
        if len(held) <= len(value.__dataclass_fields__) and unknown.KEY not in held:
            return held
        return {
            name: item
            for name, item in held.items()
            if name != unknown.KEY and not isinstance(getattr(kind, name, None), cached_property)
        }
    if isinstance(value, Enum):
        return value.value
    if isinstance(value, (set, frozenset)):
        return sorted(cast("set[Any]", value), key=write)  # equal sets have equal texts
    for base in kind.__mro__:
        if base in TEXT_OF:
            return TEXT_OF[base](value)
    if hasattr(value, "__get_pydantic_core_schema__") and not isinstance(value, type):
        return dump_model(value)
    if isinstance(value, CoroutineType):
        value.close()  # or Python warns that it was never awaited
        raise TypeError(f"{value.__name__}() is async: `await` is missing before its call")
    raise TypeError(f"{code(value)} is not JSON serializable")


def dump_model(value: Any, *, exclude_unset: bool = False) -> Any:
    """Return a pydantic model, or a value of a type of pydantic, as plain JSON values."""
    options = {"mode": "json", "by_alias": True, "round_trip": True, "warnings": False}
    try:
        if hasattr(value, "model_dump"):
            return value.model_dump(exclude_unset=exclude_unset, **options)
        return import_module("pydantic").TypeAdapter(value.__class__).dump_python(value, **options)
    except (RuntimeError, ValueError) as error:
        raise TypeError(f"{code(value)} is not JSON serializable: {error}") from None


def _public_stand_in(value: Any) -> Any:
    return value.isoformat() if isinstance(value, datetime) else _declared(value)


def _with_text_keys(value: Any, default: Callable[[Any], Any]) -> Any:
    """Return a value with keys that ``json`` takes. It has no hook for keys such as UUIDs."""
    if value is None or isinstance(value, (str, int, float)):
        return value
    given: Any = value
    if issubclass(given.__class__, dict):
        return {
            default(key) if isinstance(key, (Enum, *TEXT_OF)) else key: _with_text_keys(
                item, default
            )
            for key, item in given.items()
        }
    if isinstance(value, (list, tuple)):
        return [_with_text_keys(item, default) for item in given]
    return _with_text_keys(default(value), default)


def replace_texts(value: Any, texts: Mapping[str, str]) -> Any:
    """Return a value with the same JSON, except that strings are replaced as ``texts`` says."""
    given: Any = value
    if isinstance(value, str):
        return texts.get(value, value)
    if value is None or isinstance(value, (int, float, datetime)):
        return value
    if isinstance(value, (list, tuple)):
        return [replace_texts(item, texts) for item in given]
    if isinstance(value, dict):
        return {key: replace_texts(item, texts) for key, item in given.items()}
    return replace_texts(stand_in(value), texts)


def _encoder(default: Callable[[Any], Any]) -> Callable[[Any, int], Iterable[str]]:
    """Return an encoder to be used again and again. ``JSONEncoder.encode`` makes one each time."""
    module: Any = encoder
    try:
        quick: Callable[[Any, int], Iterable[str]] = module.c_make_encoder(
            None, default, module.encode_basestring, None, ":", ",", False, False, False
        )
        return quick
    except AttributeError, TypeError:  # a Python whose json has no such function
        slow = json.JSONEncoder(
            ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=default
        )
        return lambda value, _level: slow.iterencode(value)


def _writer(default: Callable[[Any], Any]) -> Callable[[Any], str]:
    encode = _encoder(default)

    def write(value: Any) -> str:
        try:
            text = "".join(encode(value, 0))
        except TypeError as error:
            if not str(error).startswith("keys must be"):
                raise
            text = "".join(encode(_with_text_keys(value, default), 0))
        except ValueError as error:
            if str(error).startswith("Exceeds the limit"):  # of digits; it has no class of its own
                raise TooLarge(str(error).partition(";")[0]) from None
            raise
        if not text.isascii():
            _check(text)
        return text

    return write


write = _writer(stand_in)
"""Returns the JSON text of a value. Raises TypeError, ValueError or RecursionError."""
write_public = _writer(_public_stand_in)
"""Like ``write``, for readers in any language: times are RFC 3339, without a zone's name."""
quote: Callable[[str], str] = cast(Any, encoder).encode_basestring
"""Writes a text as JSON. Whoever uses this has to see to halves of surrogate pairs."""
_scan: Callable[[str, int], tuple[Any, int]] = cast(Any, json.JSONDecoder()).scan_once


def _check(text: str) -> None:
    """Raise ValueError if a text has half a surrogate pair, for which no node takes a message."""
    try:
        text.encode()
    except UnicodeEncodeError as error:
        half = ascii(text[error.start])
        raise ValueError(
            f"a string with the unpaired surrogate {half} is not JSON serializable"
        ) from None


def is_whole(text: str) -> bool:
    """Tell whether a text has no half of a surrogate pair, for which no node takes a message."""
    if text.isascii():
        return True
    try:
        text.encode()
    except UnicodeEncodeError:
        return False
    return True


def write_line(text: str) -> str:
    """Return the JSON of a text for people, in which half a surrogate pair is spelt out.

    A long one is cut, since it may quote a request, and must fit into a frame.
    """
    text = text[:_LINE_MAX]
    return write(text if text.isascii() else text.encode("utf-8", "backslashreplace").decode())


def expect_tags() -> None:
    """Have stored values searched for tags from now on. Call this for JSON from another parser."""
    global has_read_tag
    has_read_tag = True


def read(text: str) -> Any:
    """Return the value of a JSON text without leading whitespace. Raises ValueError."""
    if "$" in text and TAG_PREFIX in text:  # the first test is much quicker
        expect_tags()
    try:
        return _scan(text, 0)[0]
    except StopIteration as stop:
        raise json.JSONDecodeError("Expecting value", text, stop.value) from None


def show(value: object) -> str:
    """Return a JSON value as messages for callers have it: on one line, and not too long."""
    return _cut(json.dumps(value, ensure_ascii=False, skipkeys=True, default=stand_in))


def code(value: object) -> str:
    """Return a value as messages for authors have it, who know Python."""
    try:
        return _cut(" ".join(repr(value).split()))
    except ValueError, RecursionError:  # thousands of digits, or of levels
        return f"a {type(value).__name__}"


def _cut(text: str) -> str:
    return text if len(text) <= _SHOWN_MAX else text[: _SHOWN_MAX - 1] + "…"
