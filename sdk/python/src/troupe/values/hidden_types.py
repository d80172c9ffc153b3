"""Keeps a class's members from hiding the types in its annotations.

An annotation is evaluated on first use, in the namespace of the finished class (PEP 649). There a
method named ``list`` hides the type in ``items: list[str]``.
"""

from __future__ import annotations

import inspect
from types import CellType, ModuleType
from typing import Any, get_origin

from ..reflection import global_of


def unhide_types(cls: type[Any]) -> None:
    """Let the annotations of a class, its bases and their methods see the types that members hide."""
    for base in cls.__mro__:
        members = [getattr(v, "__func__", v) for v in vars(base).values()]
        for owner in (base, *filter(inspect.isfunction, members)):
            if inspect.isfunction(annotate := getattr(owner, "__annotate__", None)):
                _unhide(annotate)


def _unhide(annotate: Any) -> None:
    """Remove the members that hide a type from the namespace which an annotate function reads first."""
    cells: dict[str, CellType] = dict(
        zip(annotate.__code__.co_freevars, annotate.__closure__ or (), strict=True)
    )
    namespace = cells.get("__classdict__")
    if namespace is None:
        return
    members: dict[str, Any] = namespace.cell_contents
    hiding = {
        name
        for name in members.keys() & {*annotate.__code__.co_names, *cells}
        if not _is_type(members[name]) and _is_type(_outer(annotate, cells, name))
    }
    if hiding:
        namespace.cell_contents = {n: value for n, value in members.items() if n not in hiding}


def _outer(annotate: Any, cells: dict[str, CellType], name: str) -> Any:
    """Return what a name means outside of the class, or None."""
    if name not in cells:
        return global_of(annotate, name)
    try:
        return cells[name].cell_contents
    except ValueError:  # the enclosing function has not assigned it yet
        return None


def _is_type(value: Any) -> bool:
    """Tell whether a value can be, or can contain, the type in an annotation."""
    is_alias = get_origin(value) is not None or type(value).__module__ == "typing"
    return is_alias or isinstance(value, type | ModuleType)
