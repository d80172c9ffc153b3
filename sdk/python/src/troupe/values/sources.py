"""Reads from the source code which attributes of a dataclass ``__post_init__`` may derive.

No scan can find every assignment, so derived.py checks each verdict at run time.
"""

from __future__ import annotations

import ast
import inspect
import math
import os
import sys
from collections.abc import Collection, Iterator
from datetime import timedelta
from decimal import Decimal
from pathlib import Path
from typing import Any, NamedTuple

from ..reflection import global_of

_PURE: tuple[Any, ...] = (
    *(abs, all, any, bool, divmod, enumerate, float, int, len, list, map, max, min, object),
    *(range, round, sorted, str, sum, tuple, zip, math, Decimal, timedelta, ValueError, TypeError),
)
_PURE_MEMBERS = frozenset((*dir(str), *dir(math), *dir(Decimal), "get", "items", "keys", "values"))
_GENERATORS = frozenset(("now", "today", "utcnow", "next", "random", "secrets", "time", "uuid"))
_FILES_MAX = 5000


class Formulas(NamedTuple):
    """The attributes that ``__post_init__`` computes from other fields."""

    derived: set[str]
    pure: set[str]  # derived from the fields alone, and assigned nowhere else
    doubtful: set[str]  # not in `derived`: copies, and those that the class's module also assigns


def _is_self(node: ast.AST) -> bool:
    return isinstance(node, ast.Name) and node.id == "self"


def _assignments(tree: ast.AST) -> Iterator[tuple[ast.AST, str]]:
    """Yield each object and attribute that is assigned. The name is "*" if it varies."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Attribute) and node.attr == "__dict__":
            yield node.value, "*"
        elif isinstance(node, ast.Attribute) and not isinstance(node.ctx, ast.Load):
            yield node.value, node.attr
        elif isinstance(node, ast.Call) and node.args:
            called = getattr(node.func, "id", None) or getattr(node.func, "attr", None)
            if called in ("setattr", "__setattr__", "vars"):
                name = node.args[1] if len(node.args) == 3 else None
                yield node.args[0], str(name.value) if isinstance(name, ast.Constant) else "*"


def _steps(kind: type[Any], method: Any) -> Iterator[tuple[ast.stmt, Any]]:
    """Yield a method's statements with their function, expanding each call such as ``self.f()``."""
    function = inspect.unwrap(method)
    text = inspect.getsource(function)
    tree: Any = ast.parse(f"if True:\n{text}" if text[0].isspace() else text).body[0]
    for statement in (tree.body[0] if text[0].isspace() else tree).body:
        line = ast.unparse(statement)
        name = line.removeprefix("self.").removesuffix("()")
        if line == "super().__post_init__()":
            owners = [vars(base).get("__post_init__") for base in kind.__mro__]
            yield from _steps(kind, next(filter(None, owners[owners.index(method) + 1 :]), None))
        elif line == f"self.{name}()" and name.isidentifier():
            yield from _steps(kind, getattr(kind, name, None))
        else:
            yield statement, function


def _inputs(step: ast.stmt, function: Any, parts: Collection[str]) -> set[str]:
    """Return what a statement reads: ".attribute", "variable", "?" if unknown, "!" if generated."""
    code, found = function.__code__, set[str]()
    variables = {n.id for n in ast.walk(step) if isinstance(n, ast.Name) and _is_target(n)}
    variables |= {n.arg for n in ast.walk(step) if isinstance(n, ast.arg)}
    for node in ast.walk(step):
        if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Load):
            if _is_self(node.value):
                found.add(f".{node.attr}")
            elif node.attr not in (parts or _PURE_MEMBERS) and node.attr != "__setattr__":
                found.add("!" if node.attr in _GENERATORS else "?")
        elif isinstance(node, ast.Name) and not _is_self(node) and not _is_target(node):
            value = global_of(function, node.id)
            if node.id in code.co_varnames[: code.co_argcount]:  # an InitVar
                found.add("!")
            elif node.id in (*variables, *code.co_varnames, *code.co_cellvars):
                found.add(node.id)
            elif node.id in code.co_freevars or not any(value is each for each in _PURE):
                found.add("!" if node.id in _GENERATORS else "?")
        elif isinstance(node, (ast.Global, ast.Nonlocal, ast.Import, ast.ImportFrom)):
            found.add("?")
        elif isinstance(node, ast.Call) and not any(_assignments(node)):
            found.update("?*" if any(map(_is_self, node.args)) else "")
    return found


def _is_target(node: ast.Name) -> bool:
    return not isinstance(node.ctx, ast.Load)


def _has_effects(node: ast.AST) -> bool:
    if isinstance(node, (ast.Subscript, ast.Attribute)) and not _is_self(node.value):
        return not isinstance(node.ctx, ast.Load)
    return isinstance(node, ast.Expr)


def formulas_of(
    kind: type[Any], arguments: Collection[str], late: Collection[str], parts: Collection[str]
) -> Formulas:
    """Judge a class with these ``arguments``, whose own fields are ``parts``, and ``late`` fields."""
    try:
        steps = list(_steps(kind, kind.__post_init__))
    except OSError, TypeError, ValueError, SyntaxError, RecursionError:  # no source
        return Formulas(set(), set(), set(late))
    given = {f".{name}" for name in arguments}
    inputs: dict[str, set[str]] = {}
    always, copies = set[str](), set[str]()
    for step, function in steps:
        direct = _inputs(step, function, parts)
        targets = {f".{name}" for owner, name in _assignments(step) if _is_self(owner)}
        targets |= {n.id for n in ast.walk(step) if isinstance(n, ast.Name) and _is_target(n)}
        found = always.union(*(inputs.get(n, {n}) for n in direct if n in inputs or n[0] in ".?!*"))
        if any(isinstance(node, (ast.Return, ast.Global, ast.Nonlocal)) for node in ast.walk(step)):
            always = found
        if any(map(_has_effects, ast.walk(step))):  # may change what it reads in place
            for name in direct.difference(given, "?!*"):
                inputs[name] = inputs.get(name, {name}) | {each.replace("!", "?") for each in found}
        if "*" in found or ".*" in targets:
            return Formulas(set(), set(), set(late))
        if isinstance(step, ast.Assign) and ast.unparse(step.value).removeprefix("self") in given:
            copies |= {name[1:] for name in targets}  # a counter's start, or a snapshot
        for name in targets:
            inputs[name] = inputs.get(name, set()) | found
    computed = {
        name[1:]: found
        for name, found in inputs.items()
        if name[0] == "." and "!" not in found and name not in found and found - {"?"}
    }
    own = {(function.__code__.co_filename, function.__name__) for _, function in steps}
    files = {file for file, _ in own} | {inspect.getfile(kind)}
    others = copies.union(*(_assigned_in(file, kind, own) for file in files))
    has_helper = any(name[0] == "." and callable(getattr(kind, name[1:], None)) for name in inputs)
    doubtful = others if has_helper else others.intersection(computed)
    derived = computed.keys() - doubtful
    pure = {name for name in derived if computed[name] <= given}
    if pure:
        assigned = {name for file in _files_around(kind) for name in _assigned_in(file, kind, own)}
        pure = set[str]() if "*" in assigned else pure - assigned
    return Formulas(derived, pure, doubtful.intersection(late))


def _assigned_in(file: str, kind: type[Any], own: Collection[tuple[str, str]]) -> set[str]:
    """Return the attributes that a file may assign in this class, outside of the ``own`` methods."""
    try:
        module = ast.parse(Path(file).read_bytes())
    except OSError, SyntaxError, ValueError:
        return {"*"}
    names, found = {base.__name__ for base in kind.__mro__}, set[str]()
    skipped = {method for home, method in own if os.path.realpath(home) == os.path.realpath(file)}
    for node in ast.walk(module):
        if isinstance(node, ast.ClassDef) and node.name in names:
            members = (each for each in node.body if getattr(each, "name", "") not in skipped)
            found.update(name for member in members for _, name in _assignments(member))
    return found | {name for owner, name in _assignments(module) if not _is_self(owner)}


def _files_around(kind: type[Any]) -> list[str]:
    """Return the Python files of a class's project, imported or not; [""] if there are too many."""
    top = getattr(sys.modules.get(kind.__module__.partition(".")[0]), "__file__", None)
    if top is None:
        return [""]
    root = Path(top).absolute().parents[1 if Path(top).stem == "__init__" else 0]
    files, count = list[str](), 0
    for folder, below, names in os.walk(root):
        below[:] = [name for name in below if name.isidentifier() and name != "node_modules"]
        count += 1 + len(names)
        if count > _FILES_MAX or folder.endswith("-packages"):
            return [""]
        if "pyvenv.cfg" in names:
            below.clear()
        files += (str(Path(folder, name)) for name in names if name.endswith(".py"))
    return files
