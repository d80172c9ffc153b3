"""A collection as its class declares it, with the checks and the encoding of keys and values."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from ..errors import InvalidArgument, ResourceExhausted
from ..frames import Row
from ..limits import ENTRY_KEY_BYTES_MAX, check_size
from ..reflection import signature_of
from ..snapshots import depth_of
from ..values import jsontext
from ..values.jsontext import code, is_whole, read, write
from ..values.records import Hint, Misfit, Schema
from ..values.saved import check_same, write_checked
from ..values.tags import restore
from ..values.varying import filled_defaults


def _requiring(schema: Any, varying: list[tuple[frozenset[str], frozenset[str]]]) -> Any:
    """Return a schema whose objects require their members with a default that varies."""
    if schema.__class__ is list:
        return [_requiring(each, varying) for each in schema]
    if schema.__class__ is not dict:
        return schema
    made = {name: _requiring(each, varying) for name, each in schema.items()}
    own = set(made.get("properties", ())) if made.get("type") == "object" else set[str]()
    if more := {key for keys, varies in varying if own <= keys for key in own & varies}:
        made["required"] = sorted(more.union(made.get("required", ())))
    return made


@dataclass(eq=False)
class Declared:
    """One table or log of a kind."""

    field: str
    name: str  # in the store; differs from `field` after a rename
    title: str  # "Chat.messages"
    is_log: bool
    hint: Hint
    version: int  # of the class
    upgrade: Callable[[str, Any, int], Any] | None = None

    @cached_property
    def depth(self) -> int:
        """How many levels of containers a value can have. 0: it cannot change in place."""
        return depth_of(self.hint)

    @cached_property
    def _varying(self) -> list[tuple[frozenset[str], frozenset[str]]]:
        return [each for part in self.hint.walk() for each in part.varying]

    def layout(self) -> Schema:
        """Return the schema of a stored value, which must have each member whose default varies."""
        schema: Schema = _requiring(self.hint.schema, self._varying)
        return schema

    def describe(self) -> Schema:
        """Return the collection for ``hello``."""
        form = "log" if self.is_log else "table"
        return {"name": self.name, "type": form, "value": self.hint.schema}

    def key(self, key: Any, bound: str = "") -> Any:
        """Return a key, or the named bound of a range, as a plain str or int. Raises Refused."""
        what = f"{self.title}: {bound or 'the key'}"
        if self.is_log:
            if not isinstance(key, int) or isinstance(key, bool):
                raise InvalidArgument(f"{what} must be a sequence number, not {code(key)}")
            return int(key)
        if not isinstance(key, str):
            raise InvalidArgument(f"{what} must be a string, not {code(key)}")
        if not is_whole(key):
            raise InvalidArgument(f"{what} has an unpaired surrogate")
        error = InvalidArgument if bound else ResourceExhausted
        check_size(key, ENTRY_KEY_BYTES_MAX, what, error=error)
        return str.__str__(key)  # of a member of an Enum, this is its value

    def encode(self, key: Any, value: Any, strict: bool) -> str:
        """Return a value as JSON. Raises TypeError if it would not read back the same."""
        title = f"{self.title}[{code(key)}]"
        text = write_checked(title, self.hint, value)
        if strict:
            check_same(title, value, self.decode(key, read(text), self.version))
        return text

    def upgraded(self, stored: Any, version: int) -> Any:
        """Return a JSON value in the format of the class's version."""
        if version >= self.version or self.upgrade is None:
            return stored
        return read(write(self.upgrade(self.field, stored, version)))

    def decode(self, key: Any, stored: Any, version: int) -> Any:
        """Return a JSON value as the declared type. Raises TypeError."""
        try:
            if version < self.version:
                stored = self.upgraded(stored, version)
            if jsontext.has_read_tag:
                stored = restore(stored)
            return self._read_stable(key, stored) if self._varying else self.hint.read(stored)
        except Misfit as misfit:
            raise TypeError(
                f"the saved entry {self.title}[{code(key)}] does not match its type: {misfit}; "
                "increase the class's `version` and convert it in `upgrade_entry`"
            ) from None

    def _read_stable(self, key: Any, stored: Any) -> Any:
        """Read a value. Raises TypeError if each read would give another, since none saves it."""
        with filled_defaults() as filled:
            value = self.hint.read(stored)
        for member in filled:
            raise TypeError(
                f"the saved entry {self.title}[{code(key)}] lacks {member}, whose default varies: "
                "use a constant default, such as None, or increase the class's `version` and set "
                "it in `upgrade_entry`"
            )
        return value

    def decode_all(self, rows: list[Row]) -> list[Any]:
        """Return the values of some rows as the declared type. Raises TypeError."""
        is_plain = self.upgrade is None and not jsontext.has_read_tag and not self._varying
        if self.hint.read_all and is_plain:
            with suppress(Misfit):  # `decode` names the entry
                return self.hint.read_all([row.value for row in rows])
        return [self.decode(row.key, row.value, row.version) for row in rows]


def is_entry_upgrader(member: Any) -> bool:
    """Tell whether a member of a class's body can serve as ``upgrade_entry``."""
    if member.__class__ not in (classmethod, staticmethod):
        return False
    function = member.__get__(None, object)
    try:
        signature_of(function).bind("name", "value", "version")
    except TypeError:
        return False
    return not inspect.iscoroutinefunction(function)
