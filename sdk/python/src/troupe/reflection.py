"""Looks at an author's function, whose annotations and imports Python may evaluate late."""

import dis
import inspect
from annotationlib import Format
from collections.abc import Callable
from itertools import pairwise
from types import CodeType, LazyImportType
from typing import Any

_INTROSPECTION = frozenset(("locals", "vars", "eval", "exec", "super", "_getframe", "currentframe"))


def signature_of(function: Callable[..., Any]) -> inspect.Signature:
    """Return a signature, even if its annotations have names that only a type checker sees."""
    return inspect.signature(function, annotation_format=Format.FORWARDREF)


def global_of(function: Any, name: str) -> Any:
    """Return what a global or built-in name means in a function, or None. Runs a lazy import."""
    value = function.__globals__.get(name, function.__builtins__.get(name))
    if type(value) is not LazyImportType:
        return value
    try:
        return value.resolve()
    except Exception:  # noqa: BLE001  # Python raises it again where the name is used
        return None


def attributes_used(function: Callable[..., Any]) -> set[str] | None:
    """Return the attributes that a method reads from ``self``. None: it may do more with ``self``."""
    code: CodeType | None = getattr(function, "__code__", None)
    if code is None or code.co_argcount == 0 or not _INTROSPECTION.isdisjoint(code.co_names):
        return None
    me = code.co_varnames[0]
    if me in code.co_cellvars:
        return None
    names: set[str] = set()
    for step, following in pairwise(dis.get_instructions(code)):
        used: tuple[Any, ...] = step.argval if step.argval.__class__ is tuple else (step.argval,)
        if step.opcode not in dis.haslocal or me not in used:
            continue
        if me in used[:-1] or "LOAD_FAST" not in step.opname or following.opname != "LOAD_ATTR":
            return None
        names.add(following.argval)
    return names
