"""The fields of an error that programs decide by, beside its status and its text."""

from __future__ import annotations

import re
from typing import Any, NamedTuple

REASONS = (
    "APPLICATION",
    "NODE",
    "NO_KIND",
    "NO_METHOD",
    "AWAITS_DEPLOY",
    "ISOLATED",
    "REQUEST_ID_RANGE",
    "RETRY_SAME_ID",
    "FAULT",
    "TIME_LIMIT",
    "CONSTRAINT",
    "BUSY",
)
"""In the order of their numbers in ``rpc.proto``, from 1."""
EXECUTIONS = ("NOT_STARTED", "MAY_HAVE_RUN")

_REFUSAL = re.compile(r"([a-z][a-z0-9_]*/.+?) refused the transaction: ", re.DOTALL)
_ID_RANGE = (
    "this request id is older than the entity's",
    "this request id is below the client's",
    "not executed: the request id shows that",
)


class Cause(NamedTuple):
    """Why a call has failed. Each field is None if it is unknown or does not apply."""

    reason: str | None = None
    execution: str | None = None
    refused_by: str | None = None
    error_id: str | None = None
    application_message: str | None = None
    code: str | None = None
    data: Any = None


FAULT = Cause("FAULT")
NOT_STARTED = Cause("NODE", "NOT_STARTED")
MAY_HAVE_RUN = Cause("NODE", "MAY_HAVE_RUN")


def cause_from_text(status: str, text: str) -> Cause:
    """Derive the fields of an older node's error, which has none. Nothing else reads a text."""
    is_range = status == "OUT_OF_RANGE" and text.startswith(_ID_RANGE)
    found = _REFUSAL.match(text)
    return Cause(
        "REQUEST_ID_RANGE" if is_range else "NODE",
        "NOT_STARTED" if text.startswith("not executed") else "MAY_HAVE_RUN",
        refused_by=found[1] if found else None,
    )
