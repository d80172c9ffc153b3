"""Loads authors' files, and finds the kinds and tasks in them."""

from __future__ import annotations

import importlib
import sys
from dataclasses import dataclass
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from types import ModuleType
from typing import Any

from .entity import Entity, kind_of
from .faults import Mistake, authors_line, short
from .kinds import Kind
from .observing.api import Layer, Middleware, created, layers_of
from .policy.rules import parent_warnings
from .tasks.definition import TaskFunction, defined


@dataclass(frozen=True)
class Application:
    """The kinds and tasks of a worker, by name, and its middleware."""

    kinds: dict[str, Kind]
    tasks: dict[str, TaskFunction[..., Any]]
    layers: tuple[Layer, ...] = ()

    @property
    def files(self) -> list[str]:
        """The files with the definitions."""
        files = [kind.options.where[0] for kind in self.kinds.values()]
        return files + [task.file for task in self.tasks.values()]

    @property
    def warnings(self) -> list[Mistake]:
        """The mistakes that do not prevent serving."""
        found = [w for kind in self.kinds.values() for w in kind.warnings]
        found += parent_warnings(self.kinds)
        unused = "this middleware does not run: make it a global of one of the worker's files"
        found += [Mistake(unused, layer.where) for layer in created if layer not in self.layers]
        return found + [w for task in self.tasks.values() for w in task.method.warnings]


def load(names: list[str], *, strict: bool = False) -> Application:
    """Return what files and modules define or import. Raises Mistake."""
    values = [value for name in names for value in _globals(name)]
    kinds = _kinds(values, strict)
    tasks: dict[str, TaskFunction[..., Any]] = {}
    for task in defined:
        other = tasks.setdefault(task.name, task)
        if (other.file, other.where) != (task.file, task.where) or _is_twin(task, other):
            raise task.mistake(f'is also defined in {other.where}; set `name="…"` for one of them')
        task.check()
    if not kinds and not tasks:
        raise Mistake("found only middleware: add a file with kinds or tasks", " ".join(names))
    return Application(kinds, tasks, layers_of(values))


def _is_twin(task: TaskFunction[..., Any], other: TaskFunction[..., Any]) -> bool:
    """Tell whether one line has made two tasks, other than by an import under two module names."""
    return task is not other and task.function.__module__ == other.function.__module__


def _globals(name: str) -> list[Any]:
    """Import a file or a module, and return its values. Raises Mistake if a worker can use none."""
    known = len(defined)
    values = list(vars(_module(name)).values())
    is_useful = any(
        _is_kind(value) or type(value) in (TaskFunction, Middleware) for value in values
    )
    if not is_useful and len(defined) == known:
        raise Mistake(
            "no Entity subclass found; expected, for example, `class Counter(Entity):` or a @task",
            name,
        )
    return values


def _kinds(values: list[Any], strict: bool) -> dict[str, Kind]:
    kinds: dict[str, Kind] = {}
    for cls in filter(_is_kind, values):
        kind = kind_of(cls)
        if strict:
            kind.make_strict()
        other = kinds.setdefault(kind.name, kind)
        if other is not kind:
            raise kind.mistake(
                f'has the same kind name, {kind.name}, as {other.cls.__name__} in {other.where}; set `kind="…"` '
                "in one of them"
            )
    return kinds


def _is_kind(value: object) -> bool:
    """Tell whether a value is a class of entities. One whose name begins with _ is a base class."""
    if not isinstance(value, type) or not issubclass(value, Entity):
        return False
    return value is not Entity and not value.__name__.startswith("_")


def _module(name: str) -> ModuleType:
    """Import a file, or a module by its name."""
    path = Path(name)
    try:
        if path.suffix != ".py" and "/" not in name:
            return importlib.import_module(name)
        if not path.is_file():
            raise Mistake("no such file", name)
        return _file(path.resolve(), name)
    except Mistake:
        raise
    except SyntaxError as error:
        text = " ".join((error.text or "").split())
        raise Mistake(
            f"{error.msg}: {text}", f"{short(error.filename or name)}:{error.lineno}"
        ) from None
    except (Exception, SystemExit) as error:
        raise Mistake(f"{type(error).__name__}: {error}", authors_line(error) or name) from error


def _file(path: Path, name: str) -> ModuleType:
    """Import a file, as Python does when it runs it: what is beside it can be imported, too."""
    if path.stem in sys.stdlib_module_names:
        raise Mistake("a standard library module has this name; rename the file", name)
    if str(path.parent) not in sys.path:
        sys.path.insert(0, str(path.parent))
    known = sys.modules.get(path.stem)
    if known is not None:
        if known.__file__ == str(path):
            return known  # another of the files has imported it
        raise Mistake(f"{known.__file__} has the same name; rename one of them", name)
    spec = spec_from_file_location(path.stem, path)
    assert spec is not None and spec.loader is not None
    module = sys.modules[path.stem] = module_from_spec(spec)
    spec.loader.exec_module(module)
    return module
