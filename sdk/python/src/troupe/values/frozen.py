"""Makes constants read-only, and makes writable copies of them.

A frozen value is an instance of a subclass whose mutators raise. It compares, prints and copies as
the original did. Containers are replaced by frozen copies. Other objects change their class in place,
because their identity may matter.
"""

from __future__ import annotations

import copy
import os
import sys
from collections import OrderedDict, defaultdict, deque
from collections.abc import Iterator, MutableMapping, MutableSequence, MutableSet
from contextlib import suppress
from enum import Enum
from functools import cache
from types import MappingProxyType, MemberDescriptorType, SimpleNamespace
from typing import Any, NoReturn

from ..faults import is_in_project

MUTATORS = (
    *("__setitem__", "__delitem__", "__iadd__", "__imul__", "__ior__", "__iand__", "__isub__"),
    *("__ixor__", "append", "extend", "insert", "remove", "pop", "popitem", "clear", "sort"),
    *("reverse", "setdefault", "update", "add", "discard", "difference_update"),
    *("intersection_update", "symmetric_difference_update", "appendleft", "extendleft"),
    *("popleft", "rotate", "move_to_end", "subtract", "resize", "take_bytes"),
)
_CONTAINERS: tuple[type[Any], ...] = (OrderedDict, dict, list, set, deque, bytearray)
_WRAPPERS = (SimpleNamespace, MutableMapping, MutableSequence, MutableSet)


def _is(cls: Any, *bases: Any) -> bool:
    """Do as ``issubclass`` does, without narrowing the type to one with unknown parameters."""
    return issubclass(cls, bases)


class Unfreezable(Exception):
    """A value has a state that cannot be made read-only. The text names its class."""


class _Frozen:
    """The first base of a frozen class."""

    __slots__ = ()

    def __init_subclass__(cls) -> None:
        """Keep the original class from registering the subclass."""

    def __copy__(self) -> Any:
        return _copy_as(self.__class__, self)

    def __deepcopy__(self, memo: dict[int, Any]) -> Any:
        return copy.deepcopy(copy.copy(self), memo)

    def __reduce_ex__(self, protocol: Any) -> Any:
        return copy.copy, (copy.copy(self),)


@cache
def _frozen_class(cls: type[Any], complaint: str) -> type[Any]:
    def refuse(*_: object, **__: object) -> NoReturn:
        raise TypeError(complaint)

    def writable(_: object, *args: Any, **named: Any) -> Any:
        return cls(*args, **named)

    def default(self: Any, key: object) -> Any:
        if self.default_factory is None:
            raise KeyError(key)
        return freeze(self.default_factory(), cls, complaint)

    body: dict[str, Any] = {"__slots__": (), "__module__": cls.__module__, "__new__": writable}
    body["__class__"] = property(lambda _: cls)  # for equality, copies and pickles
    body |= {"__qualname__": cls.__qualname__, "__setattr__": refuse, "__delattr__": refuse}
    if _is(cls, *_CONTAINERS):
        body |= {name: refuse for name in MUTATORS if hasattr(cls, name)}
    if _is(cls, defaultdict):  # a lookup would add the key
        body["__missing__"] = default
    return type(cls.__name__, (_Frozen, cls), body)


def _slots(value: Any) -> Iterator[tuple[MemberDescriptorType, Any]]:
    for base in type(value).__mro__:
        for slot in vars(base).values() if hasattr(base, "__slots__") else ():
            if isinstance(slot, MemberDescriptorType) and slot.__name__ != "__dict__":
                with suppress(AttributeError):  # an empty slot
                    yield slot, slot.__get__(value)


def _copy_as(cls: type[Any], value: Any, items: Any = None) -> Any:
    """Return a shallow copy as an instance of a class. A container can get other ``items``."""
    base: Any = next((b for b in (*_CONTAINERS, SimpleNamespace) if isinstance(value, b)), object)
    made = base.__new__(cls)
    items = value if items is None else items
    if _is(base, OrderedDict):
        for key, item in items.items():
            base.__setitem__(made, key, item)
    elif _is(base, deque):
        base.__init__(made, items, value.maxlen)
    elif base in _CONTAINERS:
        base.__init__(made, items)
    if _is(cls, defaultdict):
        vars(defaultdict)["default_factory"].__set__(made, value.default_factory)
    getattr(made, "__dict__", {}).update(getattr(value, "__dict__", {}))
    for slot, member in _slots(value):
        slot.__set__(made, member)
    return made


def _is_data(value: Any, kind: type[Any]) -> bool:
    """Tell whether an object holds the author's data. A library's lock or client does not."""
    cls: type[Any] = value.__class__
    if isinstance(value, (type, Enum, str, int, float, bytes)) or hasattr(cls, "__get__"):
        return False
    if cls.__module__.startswith("troupe.") or value is os.environ:
        return False
    if hasattr(cls, "__pydantic_fields_set__") or issubclass(cls, _WRAPPERS):
        return True
    file: str | None = getattr(sys.modules.get(cls.__module__), "__file__", None)
    return file is not None and is_in_project(file, kind)


def is_changeable(value: Any, kind: type[Any]) -> bool:
    """Tell whether `freeze` would replace a value, or make it read-only for all its users."""
    cls: Any = type(value)  # pyright: ignore[reportUnknownVariableType]
    if _is(cls, _Frozen) or getattr(getattr(cls, "__dataclass_params__", None), "frozen", False):
        return False
    return _is(cls, *_CONTAINERS) or (not _is(cls, tuple) and _is_data(value, kind))


class _Freezer:
    def __init__(self, kind: type[Any], complaint: str) -> None:
        self._kind, self._complaint = kind, complaint
        self._seen: dict[int, tuple[Any, Any]] = {}  # by id: the value, and what replaces it

    def freeze(self, value: Any) -> Any:
        if id(value) not in self._seen:
            self._seen[id(value)] = value, value  # for a value that contains itself
            self._seen[id(value)] = value, self._freeze(value)
        return self._seen[id(value)][1]

    def _freeze(self, value: Any) -> Any:
        cls: Any = type(value)  # pyright: ignore[reportUnknownVariableType]
        if _is(cls, _Frozen):
            return value
        # By name, because a file of the project may hide the module queue.
        is_queue = any(base.__module__ in ("queue", "_queue") for base in cls.__mro__)
        if is_queue or (_is(cls, Iterator) and not hasattr(cls, "fileno")):
            raise Unfreezable(cls.__name__)
        if _is(cls, dict, MappingProxyType, frozendict):
            items: Any = {key: self.freeze(item) for key, item in value.items()}
        elif _is(cls, list, deque, tuple):
            items = list(map(self.freeze, value))
        elif _is(cls, set, bytearray):
            items = value
        else:
            return self._freeze_object(value) if _is_data(value, self._kind) else value
        if _is(cls, *_CONTAINERS):
            return _copy_as(_frozen_class(cls, self._complaint), value, items)
        old, new = (value, items) if _is(cls, tuple) else (value.values(), items.values())
        if all(a is b for a, b in zip(old, new, strict=True)) and not _is(cls, MappingProxyType):
            return value
        return getattr(cls, "_make", cls)(items)

    def _freeze_object(self, value: Any) -> Any:
        cls: Any = value.__class__
        if cls is SimpleNamespace:  # a namespace cannot change its class
            value = _copy_as(_frozen_class(cls, self._complaint), value)
        members: dict[str, Any] = getattr(value, "__dict__", {})
        members.update({name: self.freeze(member) for name, member in members.items()})
        for slot, member in list(_slots(value)):
            slot.__set__(value, self.freeze(member))
        if not getattr(getattr(cls, "__dataclass_params__", None), "frozen", False):
            try:
                vars(object)["__class__"].__set__(value, _frozen_class(cls, self._complaint))
            except TypeError:
                raise Unfreezable(cls.__name__) from None
        return value


def freeze(value: Any, kind: type[Any], complaint: str) -> Any:
    """Return a kind's constant so that it raises ``TypeError(complaint)`` at each change.

    Raises Unfreezable.
    """
    return _Freezer(kind, complaint).freeze(value)


def thawed(value: Any) -> Any:
    """Return a deep copy if a value has frozen parts, whose classes fit no hint. Otherwise itself."""
    todo, seen = [value], set[int]()
    while todo:
        part = todo.pop()
        if issubclass(type(part), _Frozen):
            return copy.deepcopy(value)
        if id(part) not in seen:
            seen.add(id(part))
            todo += parts_of(part)
    return value


def parts_of(value: Any) -> list[Any]:
    """Return the items of a container, or the fields of a dataclass or a model."""
    cls: type[object] = value.__class__
    if issubclass(cls, dict):
        return list(value.values())
    if issubclass(cls, (list, tuple)):
        return list(value)
    names = getattr(cls, "__dataclass_fields__", None) or getattr(cls, "model_fields", ())
    return [getattr(value, name, None) for name in names]
