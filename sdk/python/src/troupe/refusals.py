"""Writes an error as the worker protocol has it: the status, the text and the cause."""

from __future__ import annotations

import logging
from typing import Any

from .causes import Cause
from .errors import Refused
from .values.hints import hint_of_value
from .values.jsontext import code, write, write_line
from .values.saved import write_outgoing

_logger = logging.getLogger("troupe")
_EXPECTED = {"code": "a string", "data": "JSON"}
_DATA_CHARACTERS_MAX = (
    64 << 10
)  # bounds the frame; the node enforces the real limit, which is lower


def write_refusal(why: Refused, title: str) -> str:
    """Return the elements of an error that the method or task ``title`` has raised.

    A code or data that cannot be sent is dropped, and the text says so.
    """
    cause, text = why.__troupe_cause__, why.text
    application: dict[str, str | None] = {"message": None}
    for name, value, writer in ("code", cause.code, _code), ("data", cause.data, _data):
        try:
            application[name] = None if value is None else writer(value, title)
        except Exception as error:  # noqa: BLE001  # writing runs the serializers of models
            _logger.warning("%s; it was dropped", error)
            text += f" (its {name} was dropped: it is not {_EXPECTED[name]})"
    if (why.__troupe_received__ or text != why.text) and cause.application_message is not None:
        application["message"] = write_line(cause.application_message)
    members = {"application": _object(application)}
    if why.__troupe_received__:
        members |= _passed_on(cause)
    elif cause.reason == "FAULT":
        members["reason"] = '"FAULT"'
    return f"{write(why.status)},{write_line(text)},{_object(members) or '{}'}"


def _code(given: Any, title: str) -> str:
    if not isinstance(given, str):
        raise TypeError(f"the code of a refusal by {title} must be a str, not {code(given)}")
    return write_line(given)


def _data(data: Any, title: str) -> str:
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
