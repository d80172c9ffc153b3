"""Writes the notes that accompany results (docs/reference/worker-protocol.md)."""

from __future__ import annotations

from .faults import TookTooLong, authors_line, first_leaf, whole
from .values.jsontext import write_line

_STACK_MAX = 4096  # characters; the log has the whole traceback
_MESSAGE_MAX = 1024


def write_error(error: BaseException, where: str, message: str = "") -> str:
    """Return the ``error`` member of a note.

    ``where`` is the place of the failed function. ``message`` is for a result without a text.
    """
    leaf = first_leaf(error)
    # A timeout strikes at any line, which would split one failure into many groups.
    frame = where if isinstance(leaf, TookTooLong) else authors_line(error) or where
    name, stack = write_line(type(leaf).__name__), write_line(whole(error, _STACK_MAX))
    text = message and f',"message":{write_line(message[:_MESSAGE_MAX])}'
    return f'"error":{{"class":{name}{text},"frame":{write_line(frame)},"stack":{stack}}}'


def write_note(span: str | None, error: str) -> str:
    """Return a note with a span and the result of ``write_error``, or "" if there is neither."""
    if span is None:
        return error and f"{{{error}}}"
    return f'{{"span":"{span}"{error and ","}{error}}}'
