"""Finds mutable class attributes. All entities of a worker share them, and they are never saved.

They are taken for constants, and reported if they change. An empty one also gets a warning when the
class is loaded, because it is probably a field without a type. ``ClassVar`` says that the sharing is meant.
"""

from __future__ import annotations

from collections import ChainMap, UserDict, UserList, deque
from collections.abc import Mapping
from types import MappingProxyType, SimpleNamespace
from typing import Any, Final

from .faults import Mistake
from .fields import Blame, origin_of

_CONTAINERS = (list, dict, set, bytearray, deque)
_WATCHED = (*_CONTAINERS, tuple, MappingProxyType, SimpleNamespace, ChainMap, UserDict, UserList)


def _may_change(value: Any) -> bool:
    """Tell whether a constant can change. A frozen dataclass can, if it has a list."""
    marks = ("__dataclass_params__", "__pydantic_fields_set__")
    return any(hasattr(value.__class__, mark) for mark in marks) or isinstance(value, _WATCHED)


class SharedData:
    """The mutable attributes of a class that are not fields."""

    def __init__(self, cls: type[Any], annotations: Mapping[str, Any], mistake: Blame) -> None:
        """Look at the class and its bases."""
        self._cls, self._mistake = cls, mistake
        self.warnings: list[Mistake] = []
        self._constants: dict[str, str] = {}  # the repr of each
        attributes = {n: v for owner in reversed(cls.__mro__) for n, v in vars(owner).items()}
        for name, value in attributes.items():
            is_final = origin_of(annotations.get(name)) is Final
            if name.endswith("__") or (name in annotations and not is_final):
                continue
            if _may_change(value):
                self._constants[name] = repr(value)
            if isinstance(value, _CONTAINERS) and (not value or name == "renamed"):
                self.warnings.append(self._blame("is", name))

    def _blame(self, how: str, name: str) -> Mistake:
        keyword = f". To rename fields, write `class {self._cls.__name__}(Entity, renamed={{…}})`"
        return self._mistake(
            f"{how} shared by all entities of a worker and is never saved. To save it for each "
            f"entity, write `{name}: <its type> = …`; to share it, `{name}: ClassVar = …`"
            + (keyword if name == "renamed" else ""),
            name,
        )

    def changed(self) -> Mistake | None:
        """Return a constant that has changed since the last look."""
        for name, before in self._constants.items():
            now = self._constants[name] = repr(getattr(self._cls, name, None))
            if now != before:
                return self._blame("has changed, but is", name)
        return None
