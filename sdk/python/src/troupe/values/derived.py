"""Keeps the attributes that ``__post_init__`` derives up to date, and never overwrites an assigned one.

Each instance gets a note of these attributes when it is constructed, copied or loaded. When it is saved,
an attribute that differs from the note was assigned, and is kept. Any other follows its fields if the
class reproduces the noted value from the noted fields, which a clock or a changed global prevents.

Loading keeps the stored value, with one exception, because stored states can have stale values: a *pure*
attribute (sources.py) is computed again. If one is assigned after all, the member KEPT records that.
"""

from __future__ import annotations

import copy
import logging
from collections.abc import Collection, Mapping
from contextlib import suppress
from functools import wraps
from typing import Any, NamedTuple

from .roundtrip import same

KEPT = "$kept"
_TRIALS = 8  # equal results that tell a formula from a random choice
_ABSENT = object()

_logger = logging.getLogger("troupe")


class _Note(NamedTuple):
    values: dict[str, Any]
    arguments: dict[str, Any]


# By id, because an instance may have no room for a note or a weak reference.
_notes: dict[int, _Note] = {}


def doubt(kind: type[Any], name: str) -> str:
    """Return the warning for an attribute that may be stale."""
    return (
        f"{kind.__name__}.{name} keeps its stored value, although `__post_init__` may derive it from "
        "other fields. If it must follow them, make it a @property; otherwise remove `init=False`, "
        "and set it only where it has no value yet"
    )


def _values(value: Any, names: Collection[str]) -> dict[str, Any]:
    return {name: getattr(value, name) for name in names if hasattr(value, name)}


class Derived:
    """The derived attributes of one dataclass."""

    def __init__(
        self, kind: type[Any], arguments: Collection[str], names: set[str], pure: set[str]
    ) -> None:
        """Begin to take notes of the class's instances."""
        self.kind, self.names, self.pure, self._arguments = kind, names, pure, arguments
        self._init = kind.__init__
        self._warned: set[str] = set()
        self._watch()

    def _watch(self) -> None:
        kind: Any = self.kind
        finalize, notes, copier = getattr(kind, "__del__", None), _notes, vars(copy)["_reconstruct"]

        @wraps(self._init)
        def init(value: Any, /, *args: Any, **kwargs: Any) -> None:
            self._init(value, *args, **kwargs)
            if value.__class__ is kind:
                self.note(value)

        def forget(value: Any) -> None:
            notes.pop(id(value), None)
            if finalize:
                finalize(value)

        def duplicate(value: Any, memo: Any = None) -> Any:
            made = copier(value, memo, *value.__reduce_ex__(4))
            if id(value) in notes:
                notes[id(made)] = notes[id(value)]
            elif value.__class__ is kind:  # such as a default, which is older than the notes
                with suppress(ValueError, TypeError):
                    self.note(made, _values(self._make(_values(made, self._arguments)), self.names))
            return made

        kind.__init__, kind.__del__ = init, forget
        for name in ("__copy__", "__deepcopy__"):
            if not hasattr(kind, name):
                setattr(kind, name, duplicate)

    def note(self, value: Any, computed: dict[str, Any] | None = None) -> None:
        """Remember an instance's fields, and its derived attributes or the ``computed`` ones."""
        values = _values(value, self.names) if computed is None else computed
        arguments = _values(value, () if self.names == self.pure else self._arguments)
        with suppress(Exception):  # a value that cannot be copied must not fail the constructor
            _notes[id(value)] = _Note(*copy.deepcopy((values, arguments)))

    def _make(self, arguments: Mapping[str, Any]) -> Any:
        made = object.__new__(self.kind)
        self._init(made, **copy.deepcopy(arguments))
        return made

    def _yields(self, arguments: Mapping[str, Any], name: str, result: Any) -> bool:
        """Tell whether the class always computes this result from these arguments."""
        return name in self.pure or all(
            same(result, getattr(self._make(arguments), name, _ABSENT)) for _ in range(_TRIALS)
        )

    def _follows(self, name: str, note: _Note, live: Any) -> bool:
        """Tell whether an attribute is still what the class computed, and would compute again."""
        is_untouched = name in note.values and same(live, note.values[name])
        return is_untouched and self._yields(note.arguments, name, live)

    def _warn(self, text: str) -> None:
        if text not in self._warned:
            self._warned.add(text)
            _logger.warning("%s", text)

    def keeps(self, made: Any, name: str, stored: Any) -> bool:
        """Tell whether a stored value replaces the one that the constructor has just computed."""
        if name not in self.names or same(stored, getattr(made, name, _ABSENT)):
            return True
        if name in self.pure and name not in getattr(made, KEPT, ()):
            self._warn(
                f"{self.kind.__name__}.{name} had a stale stored value, and was computed again. To "
                "keep stored values, remove `init=False`, and set it only where it has no value yet"
            )
            return False
        self._warn(doubt(self.kind, name))
        return True

    def refresh(self, value: Any) -> bool:
        """Update the attributes that no code has assigned, before a save. Returns True."""
        note = _notes.get(id(value)) or _Note({}, {})
        arguments, noted = _values(value, self._arguments), dict(note.values)
        with suppress(ValueError, TypeError):  # the trial reports why the value cannot be read
            for name, new in _values(self._make(arguments), self.names).items():
                old, kept = getattr(value, name, _ABSENT), getattr(value, KEPT, [])
                if name in kept:
                    continue
                if same(old, new):
                    noted[name] = new
                elif self._follows(name, note, old) and self._yields(arguments, name, new):
                    object.__setattr__(value, name, new)
                    noted[name] = new
                else:
                    self._warn(doubt(self.kind, name))
                    if name in self.pure:
                        vars(value)[KEPT] = [*kept, name]
            self.note(value, noted)
        return True
