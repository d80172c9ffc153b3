"""Notices changes that are made in place, inside of lists, dicts, sets and objects.

A snapshot has a shallow copy of each container in a value. Comparing a container with its copy is
quick, because untouched items are the same objects. The value is walked one level at a time, so that
the loops run in C, and only as deep as its hint allows containers.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import cache, cached_property
from itertools import chain
from operator import attrgetter
from types import MemberDescriptorType
from typing import Any, NamedTuple

from .values.records import Hint
from .values.unions import is_mutable
from .values.untyped import DEPTH_MAX

# For each class on each level: the class, its containers, and their copies.
type Snapshot = list[tuple[type[Any], list[Any], list[Any]]]
type Depths = tuple[tuple[str, int], ...]  # the name and `depth_of` of each mutable field


def depth_of(hint: Hint) -> int:
    """Return how many levels of containers a value can have. 0: it cannot change."""
    if not is_mutable(hint):
        return 0
    parts = list(hint.parts())
    if not parts or any(part.unbounded for part in hint.walk()):
        return DEPTH_MAX
    return max(map(depth_of, parts)) + ("anyOf" not in hint.schema)


class _Slots:
    """Shows an object with slots as a dict would."""

    __slots__ = ("owner",)
    __hash__ = None  # type: ignore[assignment]

    def __init__(self, owner: Any) -> None:
        self.owner = owner

    def copy(self) -> dict[str, Any]:
        owner = self.owner
        slots = {name: getattr(owner, name, None) for name in _slots_of(owner.__class__)}
        return slots | getattr(owner, "__dict__", {})

    def values(self) -> Iterable[Any]:
        return self.copy().values()

    def __eq__(self, other: object) -> bool:
        return self.copy() == other


@cache
def _slots_of(cls: Any) -> list[str]:
    bases: tuple[type[object], ...] = cls.__mro__
    members = chain.from_iterable(vars(base).items() for base in bases)
    names = (name for name, member in members if isinstance(member, MemberDescriptorType))
    return [name for name in names if name != "__pydantic_fields_set__"]


class _Access(NamedTuple):
    """The functions for the values of one class."""

    container: Callable[[Any], Any] | None  # None: the value is its own container
    copy: Callable[[Any], Any] | None  # None: the container is immutable
    items: Callable[[Any], Iterable[Any]] | None  # None: nothing in it can change


@cache
def _access(of: Any) -> _Access | None:
    cls: type[object] = of
    if issubclass(cls, dict):
        return _Access(None, dict[Any, Any].copy, dict[Any, Any].values)
    if issubclass(cls, list):
        return _Access(None, list[Any].copy, iter)
    if issubclass(cls, set):
        return _Access(None, set[Any].copy, None)
    if issubclass(cls, tuple):
        return _Access(None, None, iter)
    if not hasattr(cls, "__dataclass_fields__") and not hasattr(cls, "__pydantic_fields_set__"):
        return None
    if _slots_of(of):
        return _Access(_Slots, _Slots.copy, _Slots.values)
    return _Access(attrgetter("__dict__"), dict[Any, Any].copy, dict[Any, Any].values)


def take(values: list[Any], depth: int) -> Snapshot:
    """Return a snapshot of some values, which have at most ``depth`` levels. It keeps the list."""
    snapshot: Snapshot = []
    while values:
        depth -= 1
        below: list[Any] = []
        classes: set[Any] = set(map(type, values))
        for cls in classes:
            if (access := _access(cls)) is None:
                continue
            container, copy, items = access
            found = values if len(classes) == 1 else [v for v in values if type(v) is cls]
            if container is not None:
                found = list(map(container, found))
            if copy is not None:
                snapshot.append((cls, found, list(map(copy, found))))
            if depth > 0 and items is not None:
                below += chain.from_iterable(map(items, found))
        values = below
    return snapshot


def _identity(container: Any) -> int:
    return id(container.owner if container.__class__ is _Slots else container)


def containers(snapshot: Snapshot) -> set[int]:
    """Return the identities of all containers in a snapshot. They are valid while it exists."""
    return {_identity(container) for _, found, _ in snapshot for container in found}


def changes(snapshot: Snapshot) -> set[int]:
    """Return the identities of the containers that have changed."""
    changed: set[int] = set()
    for cls, found, copies in snapshot:
        if found != copies:
            changed.update(_changed(cls, found, copies))
    return changed


def _changed(cls: type[Any], found: list[Any], copies: list[Any]) -> Iterator[int]:
    for container, old in zip(found, copies, strict=True):
        if container != old and _without_caches(cls, container.copy()) != _without_caches(cls, old):
            yield _identity(container)


def _without_caches(cls: type[Any], members: Any) -> Any:
    """Return an object's members without those that a mere read of a property has added."""
    if issubclass(cls, (dict, list, set)):
        return members
    return {
        n: v for n, v in members.items() if not isinstance(getattr(cls, n, None), cached_property)
    }
