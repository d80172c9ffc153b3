"""Reports writes through a reference that code has taken from a field, and kept beyond its call.

Such writes are not saved. The object cannot be made read-only, because it may be a constant of the
module. So the worker keeps the fields of a few ended calls, and compares their JSON later.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Callable
from functools import partial
from heapq import heappop, heappush
from itertools import count
from typing import Any, TypeAlias

from .methods import Method
from .values.jsontext import write

_FIRST_LOOK = 1.0  # s after the call; also the least time between two samples of a method
_LAST_LOOK = 10.0
_BYTES_PER_S = 10_000  # of one method's samples
_IMMUTABLE = (str, int, float, bytes, type(None))

_Sample: TypeAlias = "list[tuple[str, Any, str | None]]"  # each field's title, value and JSON

_steps: list[tuple[float, int, Callable[[], None]]] = []  # a heap, by time
_numbers = count()
_reported: set[str] = set()


def sample_fields(entity: Any, method: Method) -> None:
    """Keep the fields of an entity whose call has ended."""
    title, now = entity.__class__.__name__, time.monotonic()
    sample: _Sample = [
        (f"{title}.{name}", value, _text_of(value))
        for name, value in entity.__dict__.copy().items()
        if not isinstance(value, _IMMUTABLE)
    ]
    rest = max(_FIRST_LOOK, sum(len(text or "") for _, _, text in sample) / _BYTES_PER_S)
    method.is_sampled = True
    _schedule(now + rest, partial(setattr, method, "is_sampled", False))
    for delay in _FIRST_LOOK, _LAST_LOOK:
        _schedule(now + delay, partial(_compare, sample, method))


def _schedule(due: float, step: Callable[[], None]) -> None:
    heappush(_steps, (due, next(_numbers), step))


def look_for_late_writes(now: float) -> None:
    """Compare the samples that are due, and log one warning for each field of a class."""
    while _steps and _steps[0][0] <= now:
        heappop(_steps)[2]()


def _compare(sample: _Sample, method: Method) -> None:
    for field, value, text in sample:
        if field not in _reported and _text_of(value) != text:
            _reported.add(field)
            logging.getLogger("troupe").warning(
                "%s was changed after %s had finished, and that change is not saved; "
                "await all work in the method, use a task, or store a copy of a shared object",
                field,
                method.title,
            )


def _text_of(value: Any) -> str | None:
    try:
        return write(value)
    except Exception:  # noqa: BLE001  # a late write may have left anything, or be in progress
        return None
