"""Writes an error as the worker protocol has it: the status, the text and the cause."""

from __future__ import annotations

from typing import Any

from .causes import Cause
from .errors import Refused
from .values.hints import hint_of_value
from .values.jsontext import write, write_line
from .values.saved import write_outgoing

_DATA_CHARACTERS_MAX = (
    64 << 10
)  # bounds the frame; the node enforces the real limit, which is lower


def write_refusal(why: Refused, title: str) -> str:
    """Return the elements of an error that the method or task ``title`` has raised.

    Raises TypeError if its data has no JSON form.
    """
    head, cause = f"{write(why.status)},{write_line(why.text)}", why.__troupe_cause__
    members = {"application": _application(cause, title, with_message=why.__troupe_received__)}
    if why.__troupe_received__:
        members |= _passed_on(cause)
    elif cause.reason == "FAULT":
        members["reason"] = '"FAULT"'
    return f"{head},{_object(members) or '{}'}"


def _application(cause: Cause, title: str, *, with_message: bool) -> str | None:
    message = cause.application_message if with_message else None
    return _object(
        {
            "message": None if message is None else write_line(message),
            "code": None if cause.code is None else write_line(cause.code),
            "data": None if cause.data is None else _data(cause.data, title),
        }
    )


def _data(data: Any, title: str) -> str | None:
    what, hint = f"the data of a refusal by {title}", hint_of_value(data.__class__)
    text = write_outgoing(what, hint, data)
    if text is None:
        raise TypeError(f"{what} is not of type {hint.code}")
    # The beginning is still too long, so the node drops it and tells the caller.
    return text if len(text) <= _DATA_CHARACTERS_MAX else write_line(text)


def _passed_on(cause: Cause) -> dict[str, str | None]:
    fields = {
        "reason": cause.reason,
        "execution": cause.execution,
        "refused_by": cause.refused_by,
        "error_id": cause.error_id,
        "passed_on": True,
    }
    return {name: write(value) for name, value in fields.items() if value is not None}


def _object(members: dict[str, str | None]) -> str | None:
    """Return an object of the members that have a JSON text, or None if there are none."""
    given = ",".join(f'"{name}":{text}' for name, text in members.items() if text is not None)
    return f"{{{given}}}" if given else None
