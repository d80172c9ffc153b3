"""The rules for values that would not read back the same, but have an obvious JSON form.

A hint's ``fits`` raises Lossy for such a value, such as a datetime under ``Any``. ``prepare`` then
repeats the check with a Conversion in effect, under which the checks note the value and continue.
"""

from __future__ import annotations

import logging
from enum import Enum, auto
from threading import local
from typing import Any, Final

from .frozen import thawed
from .jsontext import read, replace_texts, write
from .records import Hint, Lossy, Violation

UNFIT: Final[Any] = object()

_logger = logging.getLogger("troupe")
_warned: set[str] = set()


class Use(Enum):
    """The destination of a value, which decides what may be converted."""

    STORED = auto()  # a state, an entry or a checkpoint: nothing, but values get tags (tags.py)
    SENT = auto()  # an argument or a task's result: values whose JSON has all their data
    PUBLIC = auto()  # a reply or an event, which is read as plain JSON: all that has a JSON form


class Conversion:
    """The parts of one value that JSON changes."""

    def __init__(self, use: Use) -> None:
        """Begin without any."""
        self.use = use
        self.parts: dict[int, object] = {}  # by id
        self.texts: dict[str, str] = {}  # RFC 3339 by RFC 9557, for the times among the parts

    @property
    def drops_zones(self) -> bool:
        """Whether a declared datetime may keep only its offset."""
        return self.use in (Use.SENT, Use.PUBLIC)


class _Current(local):
    conversion: Conversion | None = None


current = _Current()


def prepare(hint: Hint, value: Any, use: Use, place: str) -> Any:
    """Return what to write for a value, or UNFIT if it is not of the type. Raises Lossy.

    The first conversion at each ``place``, such as an argument, is logged. A stored value still
    needs its tags.
    """
    why: Lossy | None = None
    try:
        if hint.fits(value):
            return value
    except Violation:
        raise
    except Lossy as error:
        why = error
    if (writable := thawed(value)) is not value:
        return prepare(hint, writable, use, place)
    if why is None:
        return UNFIT
    conversion = Conversion(use)
    outer, current.conversion = current.conversion, conversion
    try:
        if not hint.fits(value):
            return UNFIT
    finally:
        current.conversion = outer
    if use is Use.STORED:
        return value
    if place not in _warned and (conversion.parts or use is not Use.PUBLIC):
        _warned.add(place)
        _logger.warning("%s: %s", place, why)
    if conversion.texts and use is not Use.PUBLIC:
        # Reading restores the declared times, which keep their zones. The others are texts then.
        return replace_texts(hint.read(read(write(value))), conversion.texts)
    return value
