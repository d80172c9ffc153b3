"""Finds the attributes of a dataclass that ``__post_init__`` derives from its other fields.

A derived attribute is computed again whenever the value is read or written. Any other keeps its
stored value. Stored data cannot tell the two apart: a total that differs from what the class computes
may be stale, or may have been changed on purpose. So the source code decides:

- ``__post_init__`` computes the attribute from other fields, with functions known to be pure;
- no other code of the application assigns to an attribute of that name, or changes it in place.

Computing an attribute again could lose data, so each doubt ends in keeping it, with a warning.
"""

from __future__ import annotations

import ast
import builtins
import inspect
import linecache
import sys
from collections.abc import Collection, Iterator
from enum import Flag, auto
from functools import cached_property, lru_cache
from types import FunctionType
from typing import Any, NamedTuple

from ..faults import is_authors

_PURE_BUILTINS = frozenset(
    [
        "abs",
        "all",
        "any",
        "bool",
        "bytes",
        "chr",
        "dict",
        "divmod",
        "enumerate",
        "filter",
        "float",
        "format",
        "frozenset",
        "int",
        "isinstance",
        "len",
        "list",
        "map",
        "max",
        "min",
        "ord",
        "pow",
        "range",
        "repr",
        "reversed",
        "round",
        "set",
        "sorted",
        "str",
        "sum",
        "tuple",
        "zip",
    ]
)
_PURE_MODULES = frozenset(
    [
        "base64",
        "binascii",
        "calendar",
        "collections",
        "copy",
        "datetime",
        "decimal",
        "enum",
        "fractions",
        "functools",
        "hashlib",
        "itertools",
        "json",
        "math",
        "operator",
        "re",
        "statistics",
        "string",
        "textwrap",
        "unicodedata",
        "zlib",
        "zoneinfo",
    ]
)
_GENERATORS = frozenset(("now", "today", "utcnow", "next", "random", "secrets", "time", "uuid"))
_MUTATORS = frozenset(
    [
        "add",
        "append",
        "clear",
        "difference_update",
        "discard",
        "extend",
        "insert",
        "intersection_update",
        "pop",
        "popitem",
        "popleft",
        "remove",
        "reverse",
        "setdefault",
        "sort",
        "symmetric_difference_update",
        "update",
    ]
)
_UNKNOWN: Any = object()
_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
_READING = (ast.Compare, ast.BinOp, ast.UnaryOp, ast.FormattedValue, ast.comprehension, ast.For)


class _Source(Flag):
    """The inputs of an expression."""

    NONE = 0
    FIELDS = auto()
    GENERATED = auto()  # a clock, a random number or an InitVar
    UNKNOWN = auto()


class Derivation(NamedTuple):
    """The verdict on a dataclass."""

    derived: frozenset[str]
    doubtful: list[str]  # attributes that may be derived, but are kept


# ---- syntax trees ----


def _text_of(file: str) -> str:
    return "".join(linecache.getlines(file))


@lru_cache(maxsize=4)
def _parse(text: str) -> ast.Module | None:
    try:
        return ast.parse(text)
    except (SyntaxError, ValueError):
        return None


def _tree_of(function: FunctionType) -> ast.FunctionDef | ast.AsyncFunctionDef | None:
    code = function.__code__
    module = _parse(_text_of(code.co_filename))
    for node in ast.walk(module) if module else ():
        if isinstance(node, _FUNCTIONS) and node.name == code.co_name:
            first = min(each.lineno for each in (node, *node.decorator_list))
            if first == code.co_firstlineno:
                return node
    return None


def _is_name(node: ast.AST, name: str) -> bool:
    return isinstance(node, ast.Name) and node.id == name


def _setattr_of(node: ast.AST) -> tuple[ast.expr, str | None, ast.expr] | None:
    """Return the object, name and value of a call of ``setattr``. The name is None if it varies."""
    if not isinstance(node, ast.Call) or len(node.args) != 3:
        return None
    if not _is_name(node.func, "setattr") and getattr(node.func, "attr", "") != "__setattr__":
        return None
    owner, name, value = node.args
    return owner, str(name.value) if isinstance(name, ast.Constant) else None, value


def _assignments(
    node: ast.AST, around: list[ast.expr]
) -> Iterator[tuple[ast.expr, list[ast.expr]]]:
    """Yield what is assigned to or changed, with the values and conditions that it depends on."""
    if isinstance(node, (ast.For, ast.comprehension)):
        around = [*around, node.iter]
        yield node.target, around
    elif isinstance(node, (ast.If, ast.While)):
        around = [*around, node.test]
    elif isinstance(node, ast.Match):
        around = [*around, node.subject]
    elif isinstance(node, ast.Assign):
        yield from ((target, [*around, node.value]) for target in node.targets)
    elif isinstance(node, ast.AugAssign):
        yield node.target, [*around, node.value, node.target]
    elif isinstance(node, (ast.AnnAssign, ast.NamedExpr)) and node.value:
        yield node.target, [*around, node.value]
    elif (call := _setattr_of(node)) and call[1]:
        yield ast.Attribute(call[0], call[1], ast.Store()), [*around, call[2]]
    elif (
        isinstance(node, ast.Call)
        and isinstance(node.func, ast.Attribute)
        and node.func.attr in _MUTATORS
    ):
        yield node.func.value, [*around, node.func.value, *node.args]
    for child in ast.iter_child_nodes(node):
        yield from _assignments(child, around)


class _Function:
    """A function's source, with the expressions that its variables and attributes depend on."""

    def __init__(self, function: FunctionType, *, is_method: bool) -> None:
        self.tree = tree = _tree_of(function)
        self.function = function
        names = function.__code__.co_varnames
        self.self = names[0] if is_method and names else ""
        self.parameters = set(inspect.signature(function).parameters)
        self.variables: dict[str, list[ast.expr]] = {}
        self.attributes: dict[str, list[ast.expr]] = {}
        self._unknown = {*names, *function.__code__.co_cellvars}  # if they are no variables
        for node in ast.walk(tree) if tree else ():
            if isinstance(node, (ast.Global, ast.Nonlocal)):
                self._unknown.update(node.names)
            elif isinstance(node, ast.Lambda):
                self.variables |= {argument.arg: [] for argument in node.args.args}
        outer = self._unknown.difference(names, function.__code__.co_cellvars)
        for target, inputs in _assignments(tree, []) if tree else ():
            self._note(target, inputs, outer)

    def _note(self, target: ast.expr, inputs: list[ast.expr], outer: set[str]) -> None:
        if isinstance(target, ast.Attribute) and _is_name(target.value, self.self):
            self.attributes.setdefault(target.attr, []).extend(inputs)
        elif isinstance(target, (ast.Attribute, ast.Subscript, ast.Starred)):
            self._note(target.value, inputs, outer)
        elif isinstance(target, (ast.Tuple, ast.List)):
            for element in target.elts:
                self._note(element, inputs, outer)
        elif isinstance(target, ast.Name) and target.id not in outer:
            if isinstance(target.ctx, ast.Store) or target.id in self._unknown - {self.self}:
                self.variables.setdefault(target.id, []).extend(inputs)
            else:
                outer.add(target.id)
                self._unknown.add(target.id)

    @property
    def is_opaque(self) -> bool:
        """Whether the method may assign attributes that its source does not name."""
        if self.tree is None:
            return True
        calls = (node for node in ast.walk(self.tree) if isinstance(node, ast.Call))
        return any(
            any(_is_name(argument, self.self) for argument in call.args)
            and not ((setter := _setattr_of(call)) and setter[1])
            and getattr(call.func, "id", "") not in ("super", "type", "hasattr", *_PURE_BUILTINS)
            and getattr(call.func, "attr", "") != "__post_init__"
            for call in calls
        )

    @property
    def is_repeatable(self) -> bool:
        """Whether a later call of this method can only assign what ``__post_init__`` would."""
        reads_own = (
            isinstance(node, ast.Attribute)
            and node.attr == name
            and _is_name(node.value, self.self)
            for name, inputs in self.attributes.items()
            for each in inputs
            for node in ast.walk(each)
        )
        is_first = self.function.__name__ == "__post_init__"
        return is_first or (len(self.parameters) == 1 and not any(reads_own))

    def lookup(self, name: str) -> Any:
        """Return the value of a name outside of the function, or _UNKNOWN if it may vary."""
        function = self.function
        cells = dict(zip(function.__code__.co_freevars, function.__closure__ or (), strict=True))
        if name in self._unknown:
            return _UNKNOWN
        try:
            return cells[name].cell_contents
        except (KeyError, ValueError):
            return function.__globals__.get(name, getattr(builtins, name, _UNKNOWN))


# ---- what __post_init__ computes ----


class _Analysis:
    """Follows the inputs of the attributes that ``__post_init__`` assigns."""

    def __init__(self, kind: type[Any], arguments: Collection[str]) -> None:
        self._kind, self._arguments = kind, arguments
        self._functions: dict[FunctionType, _Function] = {}
        self.steps: list[_Function] = []  # each `__post_init__`, and the methods that it calls
        for base in kind.__mro__:
            self._add_step(vars(base).get("__post_init__"))
        self._seen: set[object] = set()
        self._read: set[str] = set()

    def _function(self, member: Any, *, is_method: bool) -> _Function | None:
        if member.__class__ in (staticmethod, classmethod):
            is_method = False
        for wrapped in ("fget", "func", "__func__", "__wrapped__"):
            member = getattr(member, wrapped, member)
        if not isinstance(member, FunctionType):
            return None
        if member not in self._functions:
            self._functions[member] = _Function(member, is_method=is_method)
        return self._functions[member]

    def _add_step(self, member: Any) -> None:
        step = self._function(member, is_method=True)
        if step is None or step in self.steps:
            return
        self.steps.append(step)
        for node in ast.walk(step.tree) if step.tree else ():
            if isinstance(node, ast.Attribute) and _is_name(node.value, step.self):
                self._add_step(inspect.getattr_static(self._kind, node.attr, None))

    def inputs_of(self, name: str) -> tuple[_Source, set[str]]:
        """Return the inputs of an attribute, and the attributes among them."""
        self._seen, self._read = set(), set()
        found = _Source.NONE
        for step in self.steps:
            found |= self._of_all(step.attributes.get(name, ()), step)
            if name in step.attributes and not step.is_repeatable:
                found |= _Source.UNKNOWN
        return found, self._read

    def is_copy(self, name: str) -> bool:
        """Tell whether an attribute starts as another one, as a counter or a snapshot does."""
        return all(
            isinstance(node, ast.Attribute)
            and _is_name(node.value, step.self)
            and node.attr in self._arguments
            for step in self.steps
            for node in step.attributes.get(name, ())
        )

    def _of_all(self, nodes: Any, inside: _Function) -> _Source:
        found = _Source.NONE
        for node in nodes:
            if node not in self._seen:
                self._seen.add(node)
                found |= self._of_node(node, inside)
        return found

    def _of_node(self, node: ast.AST, inside: _Function) -> _Source:
        if isinstance(node, ast.Attribute):
            if _is_name(node.value, inside.self):
                return self._of_attribute(node.attr)
            if node.attr in ("now", "today", "utcnow"):
                return _Source.GENERATED
        if isinstance(node, ast.Name):
            return self._of_name(node.id, inside)
        found = self._of_all(ast.iter_child_nodes(node), inside)
        if isinstance(node, ast.Attribute) and node.attr in _MUTATORS:
            is_local = isinstance(node.value, ast.Name) and node.value.id in inside.variables
            return found if is_local else found | _Source.UNKNOWN
        return found

    def _of_attribute(self, name: str) -> _Source:
        member = inspect.getattr_static(self._kind, name, None)
        if isinstance(member, cached_property):
            return _Source.UNKNOWN
        if function := self._function(member, is_method=True):
            return self._of_function(function)
        self._read.add(name)
        return _Source.NONE

    def _of_name(self, name: str, inside: _Function) -> _Source:
        if name == inside.self:
            return _Source.UNKNOWN
        if name in inside.parameters and inside.function.__name__ == "__post_init__":
            return _Source.GENERATED
        if name in inside.variables or name in inside.parameters:
            return self._of_all(inside.variables.get(name, ()), inside)
        value = inside.lookup(name)
        return _Source.UNKNOWN if value is _UNKNOWN else self._of_global(name, value)

    def _of_global(self, name: str, value: Any) -> _Source:
        if value is getattr(builtins, name, ...):
            if name in _PURE_BUILTINS or (isinstance(value, type) and issubclass(value, Exception)):
                return _Source.NONE
            return _Source.GENERATED if name in _GENERATORS else _Source.UNKNOWN
        owner: Any = getattr(value, "__self__", None) or value
        if inspect.ismodule(owner):
            module: str = owner.__name__
        else:
            module = (
                owner if inspect.isroutine(owner) or inspect.isclass(owner) else type(owner)
            ).__module__
        module = (module or "").partition(".")[0].lstrip("_")
        if module in _GENERATORS or getattr(value, "__name__", "") in ("now", "today", "utcnow"):
            return _Source.GENERATED
        if module in _PURE_MODULES or module == "builtins" or hasattr(owner, "__members__"):
            return _Source.NONE
        function = self._function(value, is_method=False)
        return self._of_function(function) if function else _Source.UNKNOWN

    def _of_function(self, function: _Function) -> _Source:
        if function.tree is None:
            return _Source.UNKNOWN
        return self._of_all(function.tree.body, function)


# ---- what the rest of the application changes ----


def _application_files(kind: type[Any]) -> set[str]:
    package = kind.__module__.partition(".")[0]
    files = {
        (name, inspect.getattr_static(module, "__file__", None))
        for name, module in list(sys.modules.items())
    }
    return {
        file
        for name, file in files
        if isinstance(file, str) and (name.partition(".")[0] == package or is_authors(file))
    }


def _may_change(node: ast.Attribute, parents: dict[ast.AST, ast.AST], *, is_own: bool) -> bool:
    """Tell whether this use of a flat list, set or dict can lead to its change."""
    parent = parents[node]
    if isinstance(parent, ast.Subscript):
        return not isinstance(parent.ctx, ast.Load)
    if isinstance(parent, ast.Attribute):
        return parent.attr in _MUTATORS
    if isinstance(parent, ast.Call):
        function = parent.func
        return (
            getattr(function, "id", "") not in _PURE_BUILTINS
            and getattr(function, "attr", "") != "join"
        )
    if isinstance(parent, ast.Return):
        return is_own
    return not isinstance(parent, (*_READING, ast.If))


def _changed_in(
    module: ast.Module, classes: set[str], skipped: set[int], mutable: Collection[str]
) -> Iterator[str | None]:
    """Yield the attributes that a module may change in instances of these classes; None for any.

    ``skipped`` are the first lines of the functions that derive attributes.
    """
    parents = {child: node for node in ast.walk(module) for child in ast.iter_child_nodes(node)}
    todo: list[tuple[ast.AST, bool]] = [(module, True)]
    while todo:
        node, is_own = todo.pop()
        if isinstance(node, _FUNCTIONS) and node.lineno in skipped:
            continue
        if isinstance(node, ast.ClassDef):
            is_own = node.name in classes
        todo += ((child, is_own) for child in ast.iter_child_nodes(node))
        if (call := _setattr_of(node)) and (is_own or not _is_name(call[0], "self")):
            yield call[1]
        elif isinstance(node, ast.Attribute) and (is_own or not _is_name(node.value, "self")):
            if not isinstance(node.ctx, ast.Load) or (
                node.attr in mutable and _may_change(node, parents, is_own=is_own)
            ):
                yield node.attr
            elif (
                node.attr == "__dict__"
                and isinstance(parents[node], (ast.Subscript, ast.Attribute))
                and _may_change(node, parents, is_own=False)
            ):
                yield None


def _changed_elsewhere(
    kind: type[Any], steps: list[_Function], names: set[str], mutable: Collection[str]
) -> set[str]:
    homes = {
        base: getattr(sys.modules.get(base.__module__), "__file__", None) for base in kind.__mro__
    }
    changed: set[str | None] = set()
    own = {step.function.__code__.co_filename for step in steps}
    for file in own | _application_files(kind):
        text = _text_of(file) if file.endswith(".py") else ""
        # Code that names neither the class nor the attribute has no reason to set it.
        if any(word in text for word in (kind.__name__, *names)) and (module := _parse(text)):
            here = (step for step in steps if step.function.__code__.co_filename == file)
            skipped = {step.tree.lineno for step in here if step.tree and step.is_repeatable}
            classes = {base.__name__ for base, home in homes.items() if home in (file, None)}
            changed.update(_changed_in(module, classes, skipped, mutable))
    return names if None in changed else {name for name in names if name in changed}


def derivation_of(
    kind: type[Any],
    arguments: Collection[str],
    late: Collection[str],
    flat: Collection[str],
    scalar: Collection[str],
) -> Derivation:
    """Judge a dataclass with these ``arguments`` of its constructor and ``late`` fields without one.

    ``scalar`` fields cannot change in place, and ``flat`` ones are containers of such values.
    """
    analysis = _Analysis(kind, arguments)
    if any(step.is_opaque for step in analysis.steps):
        return Derivation(frozenset(), sorted(late))
    assigned = {name for step in analysis.steps for name in step.attributes}
    variable = {*arguments, *late, *assigned}
    inputs = {name: analysis.inputs_of(name) for name in assigned}
    computed = {
        name
        for name, (sources, read) in inputs.items()
        if _Source.GENERATED not in sources
        and (_Source.UNKNOWN in sources or (read & variable) - {name})
        and not (name in arguments and name in read)
    }
    derived = {
        name
        for name in computed
        if _Source.UNKNOWN not in inputs[name][0]
        and not analysis.is_copy(name)
        and (name in scalar or name in flat)
    }
    if derived:
        derived -= _changed_elsewhere(kind, analysis.steps, derived, set(flat))
    # The constructor does not see a kept attribute, because that is restored after it has run.
    while lost := {n for n in derived if (inputs[n][1] & variable) - {*arguments, *derived}}:
        derived -= lost
    return Derivation(frozenset(derived), sorted((computed - derived).intersection(late)))
