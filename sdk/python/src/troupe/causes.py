"""The fields of an error that programs decide by, beside its status and its text."""

from __future__ import annotations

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
