"""The names of Entity that a class may use for its own members (docs/reference/runtimes.md)."""

from __future__ import annotations

import inspect
from annotationlib import Format, get_annotations
from collections.abc import Callable
from typing import Any, TypeVar, cast

from .faults import Mistake

F = TypeVar("F", bound=Callable[..., Any])

SHARED_FIELDS = frozenset(("caller", "start_task", "also"))
SHARED_METHODS = frozenset(("on_taken", "on_reread", "start_task", "also"))
# A base class that is listed after Entity must not define these names.
_NEVER_HIDDEN = frozenset(
    (*SHARED_FIELDS, *SHARED_METHODS, "cancel_task", "on_watch", "on_unwatch", "upgrade_entry")
)


class _NoDefault:
    def __init__(self, function: Any) -> None:
        self.__func__ = function

    def __set_name__(self, owner: type[Any], name: str) -> None:
        self._name = name

    def __get__(self, entity: object, owner: type[Any]) -> Any:
        if entity is None and self._name in get_annotations(owner, format=Format.FORWARDREF):
            raise AttributeError(self._name)
        return self.__func__.__get__(entity, owner)


def no_default(method: F) -> F:
    """Keep ``@dataclass`` from taking a method for the default of a field with the same name."""
    return cast(F, _NoDefault(method))


def check_mixins(cls: type[Any], base: type[Any], mistake: Callable[[str], Mistake]) -> None:
    """Raise Mistake if Entity hides such a member of ``Mixin`` in ``class A(Entity, Mixin)``."""
    for mixin in cls.__mro__[cls.__mro__.index(base) + 1 :]:
        for name in sorted(_NEVER_HIDDEN & vars(mixin).keys()):
            if inspect.getattr_static(cls, name) is vars(base)[name]:
                raise mistake(
                    f"cannot use {mixin.__name__}.{name}, which Entity hides: list "
                    f"{mixin.__name__} before Entity, or rename the member"
                )
