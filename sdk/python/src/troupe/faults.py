"""Exceptions of authors' code: one line for the caller, and the traceback for the log."""

from __future__ import annotations

import inspect
import logging
import os
import sys
import sysconfig
import traceback
from contextlib import suppress
from types import CodeType
from typing import cast

from .sources import is_library

_HERE = os.path.dirname(os.path.abspath(__file__)) + os.sep
_OTHERS = tuple(
    path + os.sep
    for name in ("stdlib", "platstdlib", "purelib", "platlib")
    if (path := sysconfig.get_path(name))
)


_CAUSES_MAX = 16  # there may be a circle of them
CALLER = "<call>"  # the file of code that this package makes, and that calls authors' methods

_logger = logging.getLogger("troupe")


class Mistake(Exception):
    """The author's code says something that cannot be; ``where`` is its file and line."""

    def __init__(self, text: str, where: str) -> None:
        """Say what is wrong, and what to write instead."""
        super().__init__(text, where)
        self.text = text
        self.where = where

    def __str__(self) -> str:
        """Return both on one line."""
        return f"{self.where}: {self.text}"


class TookTooLong(BaseException):
    """A handler has run for longer than its ``timeout``. ``except Exception`` does not stop it."""


def log_fault(error: BaseException, text: str, *values: object, **extra: object) -> None:
    """Log an exception of the author's code.

    The logger's filters pass it to the node or to ``World``, so they run even if the application
    has disabled the logger, as ``dictConfig`` does by default.
    """
    if _logger.isEnabledFor(logging.ERROR):
        _logger.error(text, *values, exc_info=error, extra=extra, stacklevel=2)
        return
    raised = type(error), error, error.__traceback__
    _logger.filter(
        _logger.makeRecord(_logger.name, logging.ERROR, "", 0, text, values, raised, extra=extra)
    )


def caller() -> tuple[str, int]:
    """Return the file and line that have called the function that calls this one."""
    frame = inspect.currentframe()
    for _ in range(2):
        frame = frame and frame.f_back
    while frame and frame.f_code.co_name == "__new__":  # of a metaclass
        frame = frame.f_back
    return (frame.f_code.co_filename, frame.f_lineno) if frame else ("?", 0)


def is_ours(code: CodeType) -> bool:
    """Tell whether code is this package's."""
    return code.co_filename.startswith(_HERE)


def _leads_to_author(code: CodeType) -> bool:
    return is_ours(code) or code.co_filename == CALLER


def is_authors(file: str) -> bool:
    """Tell whether a file is outside of this package, the standard library and installed packages."""
    return not file.startswith((_HERE, "<", *_OTHERS))


def is_in_project(file: str, kind: type[object]) -> bool:
    """Tell whether a file is the author's. The package of a kind counts even if it is installed."""
    if is_authors(file) and not is_library(file):
        return True
    top: str = getattr(sys.modules.get(kind.__module__.partition(".")[0]), "__file__", None) or ""
    return bool(top) and file.startswith(top.removesuffix("__init__.py"))


def short(file: str) -> str:
    """Return a file's path as people say it: from the folder where the program runs."""
    relative = os.path.relpath(file)
    return file if relative.startswith("..") else relative


def first_leaf(error: BaseException) -> BaseException:
    """Return the first exception inside of nested groups, as from a TaskGroup, or the error itself."""
    while isinstance(error, BaseExceptionGroup):
        error = cast("BaseExceptionGroup[BaseException]", error).exceptions[0]
    return error


def authors_line(error: BaseException) -> str:
    """Return the file and line of the author's code that an exception comes from, or ""."""
    for why in first_leaf(error), error:
        for frame in reversed(traceback.extract_tb(why.__traceback__)):
            if is_authors(frame.filename):
                return f"{short(frame.filename)}:{frame.lineno}"
    return ""


def one_line(error: BaseException, where: str) -> str:
    """Return an exception's type and text, and the author's line: ``where`` if there is none."""
    text, leaf = "", first_leaf(error)
    with suppress(Exception):  # the author's __str__ may fail
        text = " ".join(str(leaf).split())
    where = authors_line(error) or where
    return f"{type(leaf).__name__}{': ' if text else ''}{text} ({where})"


def begin_with_author(error: BaseException) -> BaseException:
    """Take this package's frames from the beginning of a traceback, and of those that led to it.

    What this package finds wrong, such as a reply of another type, has no others. A fault of the
    package itself keeps them.
    """
    why: BaseException | None = error
    for _ in range(_CAUSES_MAX):
        if why is None:
            break
        trace = why.__traceback__
        while trace is not None and _leads_to_author(trace.tb_frame.f_code):
            trace = trace.tb_next
        if trace is not None or isinstance(why, TypeError | ValueError):
            why.__traceback__ = trace
        why = why.__cause__ or why.__context__
    return error


def whole(error: BaseException, most: int = 60_000) -> str:
    """Return the traceback, beginning with the author's code. A long one loses its middle."""
    text = "".join(traceback.format_exception(begin_with_author(error))).rstrip()
    return text if len(text) <= most else f"{text[: most // 2 - 3]}...{text[-most // 2 :]}"
