"""Members that Entity got after its first release. An author's member of such a name wins."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from typing import Any, TypeVar, cast

F = TypeVar("F", bound=Callable[..., Any])

ADDED_NAMES = frozenset(
    ("caller", "on_taken", "on_reread", "start_task", "cancel_task", "on_watch", "on_unwatch")
) | {"upgrade_entry", "also"}


class _Added:
    def __init__(self, function: Any) -> None:
        self.__func__ = function

    def __set_name__(self, owner: type[Any], name: str) -> None:
        self._name = name

    def __get__(self, entity: object, owner: type[Any]) -> Any:
        if entity is None and self._name in inspect.get_annotations(owner):
            raise AttributeError(self._name)
        return self.__func__.__get__(entity, owner)


def added(method: F) -> F:
    """Keep ``@dataclass`` from taking a method for the default of a field with the same name."""
    return cast(F, _Added(method))


def prefer_mixins(cls: type[Any], base: type[Any]) -> None:
    """Let the members of ``Mixin`` win over added ones in ``class A(Entity, Mixin)``."""
    for mixin in cls.__mro__[cls.__mro__.index(base) + 1 :]:
        for name in ADDED_NAMES & vars(mixin).keys():
            if inspect.getattr_static(cls, name) is vars(base)[name]:
                setattr(cls, name, vars(mixin)[name])
