"""Looks at an author's function, whose annotations and imports Python may evaluate late."""

import inspect
from annotationlib import Format
from collections.abc import Callable
from types import LazyImportType
from typing import Any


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
