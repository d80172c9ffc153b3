"""Makes class attributes read-only. All entities of a worker share them, and they are never saved.

``ClassVar`` says that the sharing is meant.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from copy import deepcopy
from functools import cache
from types import MemberDescriptorType
from typing import TYPE_CHECKING, Any, ClassVar, NoReturn, Protocol

from .fields import Blame, Fields, origin_of
from .observing.current import current_attempt, current_turn
from .values.classes import hints_of
from .values.frozen import Unfreezable, freeze, is_changeable


def _advice(name: str) -> str:
    return (
        f"is shared by all entities of a worker and is never saved. To save it for each entity, "
        f"declare `{name}: <its type> = …` and change `self.{name}`; to share it, declare "
        f"`{name}: ClassVar = …`; to change a copy, use `copy.deepcopy`"
    )


def _complaint(cls: type[Any], name: str) -> str:
    return f"{cls.__name__}.{name} is read-only, because it {_advice(name)}"


def _is_pythons(name: str) -> bool:
    return name.endswith("__") or name.startswith("_abc_") or name == "_is_protocol"


@cache
def _class_variables(cls: Any) -> frozenset[str]:
    return frozenset(name for name, hint in hints_of(cls).items() if origin_of(hint) is ClassVar)


def _check_assignment(cls: Any, name: str) -> None:
    """Raise TypeError in a method or task. A module or a test may still set up the class."""
    if _is_pythons(name) or (current_turn() is None and current_attempt.get() is None):
        return
    if "__troupe_options__" in vars(cls) and name not in _class_variables(cls):
        raise TypeError(_complaint(cls, name))


class _Absent:
    """Hides a member of a metaclass, so that a kind can use its name."""

    def __get__(self, *_: object) -> NoReturn:
        raise AttributeError("register")


if TYPE_CHECKING:
    _Mixable = type
else:
    _Mixable = type(Protocol)  # so that a kind can also inherit from an ABC or a Protocol


class EntityType(_Mixable):
    """The metaclass of Entity, which refuses assignments through the class."""

    register = _Absent()
    __instancecheck__ = type.__instancecheck__
    __subclasscheck__ = type.__subclasscheck__

    def __new__(
        cls, name: str, bases: tuple[type, ...], body: dict[str, Any], /, **options: Any
    ) -> EntityType:
        """Make a class, which is an ABC only if one of its bases is."""
        if any(hasattr(base, "_abc_impl") for base in bases):
            return super().__new__(cls, name, bases, body, **options)
        return type.__new__(cls, name, bases, body, **options)

    def __setattr__(cls, name: str, value: object) -> None:
        """Assign a class attribute, unless that would leak between entities."""
        _check_assignment(cls, name)
        super().__setattr__(name, value)

    def __delattr__(cls, name: str) -> None:
        """Delete a class attribute, on the same terms."""
        _check_assignment(cls, name)
        super().__delattr__(name)


def protect_class(cls: Any, base: Any, fields: Fields, mistake: Blame) -> None:
    """Freeze the attributes of a kind's class, and of its bases. Raises Mistake."""
    seen: set[str] = set()
    owners: tuple[Any, ...] = cls.__mro__
    for owner in owners:
        for name, value in list(owner.__dict__.items()) if owner is not base else ():
            is_hidden = name in seen
            seen.add(name)
            if _is_pythons(name) or name in _class_variables(cls):
                continue
            _check_attribute(cls, name, value, fields, mistake)
            if issubclass(owner, base) and name in _class_variables(owner):
                continue
            if name in fields.members and not _is_plain(value):
                continue
            if name not in fields.members and is_changeable(value, cls):
                _check_not_global(owner, name, value, mistake)
            try:  # a field's default is frozen as a copy, since each new entity copies it
                given = deepcopy(value) if name in fields.members else value
                frozen = freeze(given, cls, _complaint(owner, name))
            except Unfreezable as why:
                raise mistake(f"has a changing {why}, which {_advice(name)}", name) from None
            if frozen is not value and issubclass(owner, base):
                type.__setattr__(owner, name, frozen)
            elif frozen is not value and not is_hidden:  # other classes may use the mixin, too
                type.__setattr__(cls, name, frozen)


def _check_not_global(owner: Any, name: str, value: object, blame: Blame) -> None:
    """Refuse a module's variable. A frozen copy would not follow it, and its other users may change it."""
    members: dict[str, object] = getattr(sys.modules.get(owner.__module__), "__dict__", {})
    for variable, other in members.items():
        if other is value:
            raise blame(
                f"is also the module variable {variable}, so it cannot be made read-only: declare "
                f"`{name}: ClassVar = {variable}` to share it, or assign a `copy.deepcopy` of it",
                name,
            )


def _is_plain(default: object) -> bool:
    """Tell whether a field's default is a value, and not a description such as ``field(…)``."""
    return type(default).__name__ not in ("Field", "FieldInfo") and not hasattr(default, "__get__")


def _check_attribute(cls: type[Any], name: str, value: Any, fields: Fields, blame: Blame) -> None:
    if isinstance(value, MemberDescriptorType):
        raise blame(
            "is a slot, which is never saved: remove `__slots__`, and declare a field", name
        )
    names = fields.members.keys() | fields.collections.keys()
    is_mapping = issubclass(value.__class__, Mapping)
    if name == "renamed" and name not in names and is_mapping and names & value.keys():
        advice = f"write `class {cls.__name__}(Entity, renamed={{…}})`"
        raise blame(f"has no effect in the class body: {advice}", name)
