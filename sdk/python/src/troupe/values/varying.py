"""Finds the defaults that vary, such as a random code or the current time.

A stored value that lacks such a member would get another one at each load. So the readers report
it, and a state is saved at once (docs/reference/worker-protocol.md#varying-defaults).
"""

from __future__ import annotations

import ast
import dataclasses
import inspect
import re
import sys
import textwrap
from collections import defaultdict
from collections.abc import Callable, Generator, Iterable, Mapping
from contextlib import contextmanager, suppress
from functools import partial
from threading import local
from typing import Any

# The standard library's sources of time and chance.
_SOURCES = re.compile(
    r"now|utcnow|today|(time|monotonic|perf_counter|clock_gettime)(_ns)?|uuid[1467]|"
    r"token_(hex|bytes|urlsafe)|urandom|random|getrandbits|rand(int|range|below|bits|bytes)|choices?"
    r"|uniform"
)
_SOURCE_MODULES = ("time", "os", "posix", "nt", "_random", "random", "secrets", "uuid")


class _Filled(local):
    names: list[str] | None = None


_filled = _Filled()


@contextmanager
def filled_defaults() -> Generator[list[str]]:
    """Collect the names of the varying defaults that readers use, such as ``Line.code``."""
    names: list[str] = []
    outer, _filled.names = _filled.names, names
    try:
        yield names
    finally:
        _filled.names = outer


def note_filled(kind: type[Any], names: Iterable[str]) -> None:
    """Report that these members of an object have got their varying defaults."""
    if _filled.names is not None:
        _filled.names += (f"{kind.__name__}.{name}" for name in sorted(names))


def _is_source(function: Any) -> bool:
    owner = getattr(function, "__self__", None)
    return _SOURCES.fullmatch(getattr(function, "__name__", "")) is not None and (
        getattr(function, "__module__", None) in _SOURCE_MODULES
        or hasattr(owner, "getrandbits")
        or (isinstance(owner, type) and hasattr(owner, "toordinal"))
    )


def _factory_varies(factory: Any) -> bool:
    """Tell whether two results differ, or the factory reads the clock or draws a random number."""
    if _is_source(getattr(factory, "func", factory)):
        return True
    used: list[Any] = []
    previous = sys.getprofile()
    sys.setprofile(lambda _, event, called: used.append(called) if event == "c_call" else None)
    try:
        first, second = factory(), factory()
        differs = bool(first != second) and repr(first) != repr(second)  # a class may lack `==`
    except Exception:  # noqa: BLE001  # the load that needs the default reports this
        differs = False
    finally:
        sys.setprofile(previous if callable(previous) else None)
    return differs or any(map(_is_source, used))


def _factory_of(given: Any) -> Callable[[], Any] | None:
    """Return the factory of ``dataclasses.field(…)`` or ``pydantic.Field(…)``, if it has one."""
    if given.__class__ is dataclasses.Field:
        factory: Any = given.default_factory
        return _factory_of(given.default) if factory is dataclasses.MISSING else factory
    factory = getattr(given, "default_factory", None)
    if factory and getattr(given, "default_factory_takes_validated_data", False):
        return partial(factory, defaultdict[str, str](str))
    return factory if callable(factory) else None


def _has_plain_default(given: Any) -> bool:
    """Tell whether a default is a value that an expression such as ``uuid4()`` may have made."""
    value = getattr(given, "default", given)
    is_missing = value is dataclasses.MISSING or repr(value) == "PydanticUndefined"
    return not is_missing and bool(value) and _factory_of(given) is None


def _calls_source(tree: ast.AST) -> bool:
    """Tell whether code calls something like ``uuid4()``. ``time(9, 30)`` is a time of day."""
    for call in ast.walk(tree):
        if isinstance(call, ast.Call):
            name = getattr(call.func, "attr", None) or getattr(call.func, "id", "")
            if _SOURCES.fullmatch(name) and not (name == "time" and (call.args or call.keywords)):
                return True
    return False


def _drawn_at_import(kind: type[Any]) -> set[str]:
    """Return the names that a class body assigns a value which differs between processes."""
    found: set[str] = set()
    for owner in kind.__mro__[-2::-1]:
        if owner.__module__.partition(".")[0] in ("troupe", "pydantic"):
            continue
        with suppress(OSError, TypeError, SyntaxError):  # the class has no source
            definition: Any = ast.parse(textwrap.dedent(inspect.getsource(owner))).body[0]
            for line in definition.body:
                if isinstance(line, ast.AnnAssign) and line.value:
                    add = found.add if _calls_source(line.value) else found.discard
                    add(ast.unparse(line.target))
    return found


def _drawn_after_init(kind: type[Any]) -> set[str]:
    """Return the attributes to which a hook that follows ``__init__`` assigns a varying value."""
    hook = getattr(kind, "__post_init__", None) or vars(kind).get("model_post_init")
    if hook is not None:
        with suppress(OSError, TypeError, SyntaxError):
            return {
                target.attr
                for line in ast.walk(ast.parse(textwrap.dedent(inspect.getsource(hook))))
                if isinstance(line, ast.Assign) and _calls_source(line.value)
                for target in line.targets
                if isinstance(target, ast.Attribute)
            }
    return set()


def varying_members(kind: type[Any], defaults: Mapping[str, Any]) -> frozenset[str]:
    """Return the members whose default varies. ``defaults`` has what the class assigns to each."""
    found = {n for n, given in defaults.items() if (f := _factory_of(given)) and _factory_varies(f)}
    if plain := {name for name, given in defaults.items() if _has_plain_default(given)}:
        found |= plain & _drawn_at_import(kind)
    return frozenset(found | (defaults.keys() & _drawn_after_init(kind)))
