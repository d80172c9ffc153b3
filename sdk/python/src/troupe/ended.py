"""Makes an entity read-only once its call has ended.

A thread, a callback or an unawaited coroutine may still refer to the entity, and would change an object
that is never saved. Reads keep working, and return read-only copies.
"""

from __future__ import annotations

from functools import cache
from types import MemberDescriptorType
from typing import Any, NoReturn, cast

from .values.frozen import MUTATORS

_CONTAINERS: tuple[Any, ...] = (list, set, dict)


def refuse_late_write(*_: object, **__: object) -> NoReturn:
    """Raise the error for a write after the call."""
    raise RuntimeError(
        "an entity was changed after its call ended, so the change would be lost; "
        "await all work before the method returns, or use a task"
    )


class _Ended:
    """The first base of a read-only subclass."""

    __slots__ = ()
    __setattr__ = __delattr__ = refuse_late_write

    def __init_subclass__(cls) -> None:
        """Keep the author's class from registering the subclass."""

    def __getattribute__(self, name: str) -> Any:
        if name == "__class__":  # so that equality, copies and pickles use the author's class
            return type(self).__bases__[1]
        value = super().__getattribute__(name)
        if name.startswith("__"):
            return value
        members = getattr(self, "__dict__", {})
        if name in members:
            value = members[name] = _read_only(value)
        elif name in getattr(self, "__dataclass_fields__", ()):  # in a slot
            value = _read_only(value)
        return value

    def __reduce_ex__(self, protocol: Any) -> Any:
        """Make copies and pickles writable."""
        cls: Any = self.__class__
        if cls in _CONTAINERS:
            return cls, (cls(self),)
        return _copy_as(cls, self).__reduce_ex__(protocol)


@cache
def _ended_class(cls: Any) -> Any:
    names = [name for name in MUTATORS if cls in _CONTAINERS and hasattr(cls, name)]
    body: dict[str, Any] = {
        "__slots__": (),
        "__module__": cls.__module__,
        **dict.fromkeys(names, refuse_late_write),
    }
    if cls in _CONTAINERS:  # `asdict` and others make their own copy by calling the type

        def writable(_: object, *items: Any) -> Any:
            return cls(*items)

        body["__new__"] = writable
    return type(cls.__name__, (_Ended, cls), body)


def _ended_container(cls: Any, items: Any) -> Any:
    made = cls.__new__(_ended_class(cls))
    cls.__init__(made, items)
    return made


# The effects of a turn that has ended.
NO_MORE_EFFECTS: list[str] = _ended_container(list, ())


def seal(entity: Any) -> None:
    """Make each later write to the entity raise. Its turn must have ended."""
    entity._turn.effects = NO_MORE_EFFECTS
    object.__setattr__(entity, "__class__", _ended_class(entity.__class__))


def _read_only(value: Any) -> Any:
    """Return a copy that cannot be changed. The value may be a constant of the module."""
    cls: Any = value.__class__
    if issubclass(cast(Any, type(value)), _Ended):
        return value
    if cls in _CONTAINERS:
        copies = map(_read_only, value.values() if cls is dict else value)
        return _ended_container(cls, zip(value, copies, strict=True) if cls is dict else copies)
    if cls is tuple:
        return tuple(map(_read_only, value))
    if hasattr(cls, "__dataclass_fields__") or hasattr(cls, "model_fields"):
        return _copy_as(_ended_class(cls), value)
    return value


def _copy_as(cls: type[Any], value: Any) -> Any:
    """Return a shallow copy of an object as an instance of a class with the same slots."""
    made = object.__new__(cls)
    getattr(made, "__dict__", {}).update(getattr(value, "__dict__", {}))
    for base in type(value).__mro__:
        for name, slot in vars(base).items():
            if isinstance(slot, MemberDescriptorType) and hasattr(value, name):
                slot.__set__(made, getattr(value, name))
    return made
