"""Notices a coroutine that a method drops. It never runs, and being truthy, it could admit any user.

CPython reports such a coroutine to a function of ``warnings`` when its last reference goes, before
any filter applies. Wrapping that function costs correct code nothing.
"""

from __future__ import annotations

import gc
import warnings
from contextvars import ContextVar
from functools import cache
from threading import get_ident
from typing import Any

from ..late import note_dropped

misuses: ContextVar[list[TypeError] | None] = ContextVar("troupe_misuses", default=None)
"""The errors of the running roles method and of the tasks that it has started. Otherwise None."""

_HOOK = "_warn_unawaited_coroutine"


def missing_await(title: str) -> TypeError:
    """Return the error for a coroutine that was not awaited."""
    return TypeError(f"{title} is async: `await` is missing before its call")


@cache
def watch_coroutines() -> None:
    """Add dropped coroutines to ``misuses``, or to the work of their call, from now on."""
    warn = getattr(warnings, _HOOK)
    collector: int | None = None  # the thread that is collecting the garbage of all entities

    def on_collection(phase: str, _: object) -> None:
        nonlocal collector
        collector = get_ident() if phase == "start" else None

    def on_dropped(coroutine: Any) -> None:
        found = misuses.get()
        if collector == get_ident():
            warn(coroutine)
        elif found is not None:
            found.append(missing_await(coroutine.__qualname__))
        elif not note_dropped(coroutine):
            warn(coroutine)

    gc.callbacks.append(on_collection)
    setattr(warnings, _HOOK, on_dropped)
