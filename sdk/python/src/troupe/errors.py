"""Refusals: how a call ends that is not done, for handlers and callers alike."""

from __future__ import annotations

import re
from functools import cached_property
from typing import ClassVar

_REFUSAL = re.compile(r"([a-z][a-z0-9_]*/.+?) refused the transaction: (.*)", re.DOTALL)


def split_refusal(text: str) -> tuple[str | None, str]:
    """Return the entity that refused a transaction, if the text names one, and the reason."""
    found = _REFUSAL.match(text)
    return (found[1], found[2]) if found else (None, text)


class Refused(Exception):
    """A failed call. ``status`` is the status code and ``text`` is the error message.

    For ``Unavailable``, ``DeadlineExceeded`` and ``Unknown``, a client's ``text`` states whether
    the call may have been executed.
    """

    status: ClassVar[str] = "FAILED_PRECONDITION"
    text: str = ""

    def __init__(self, text: str = "") -> None:
        """Create an error. ``text`` is the message for the caller."""
        super().__init__(text)
        self.text = str(text)  # also of `raise InvalidArgument(error)`

    @cached_property  # unlike a property, it lets a subclass set an attribute of this name
    def refused_by(self) -> str | None:
        """The participant that refused a transaction, such as ``"wallet/ann"``, or ``None``."""
        return split_refusal(self.text)[0]


class InvalidArgument(Refused):
    """The request is invalid, regardless of the state."""

    status = "INVALID_ARGUMENT"


class NotFound(Refused):
    """The requested item does not exist."""

    status = "NOT_FOUND"


class AlreadyExists(Refused):
    """The item to be created already exists."""

    status = "ALREADY_EXISTS"


class PermissionDenied(Refused):
    """The caller does not have permission."""

    status = "PERMISSION_DENIED"


class Unauthenticated(Refused):
    """The caller's credentials are missing or invalid."""

    status = "UNAUTHENTICATED"


class FailedPrecondition(Refused):
    """The current state does not allow the operation."""

    status = "FAILED_PRECONDITION"


class OutOfRange(Refused):
    """A value is outside the valid range."""

    status = "OUT_OF_RANGE"


class ResourceExhausted(Refused):
    """A limit was reached."""

    status = "RESOURCE_EXHAUSTED"


class Aborted(Refused):
    """The call conflicted with a concurrent operation. Retry it."""

    status = "ABORTED"


class Cancelled(Refused):
    """The caller cancelled the call."""

    status = "CANCELLED"


class Unavailable(Refused):
    """The service is temporarily unavailable. Retry later."""

    status = "UNAVAILABLE"


class DeadlineExceeded(Refused):
    """The call did not complete before its deadline."""

    status = "DEADLINE_EXCEEDED"


class Unimplemented(Refused):
    """There is no such kind or method."""

    status = "UNIMPLEMENTED"


class Internal(Refused):
    """The handler failed unexpectedly."""

    status = "INTERNAL"


class DataLoss(Refused):
    """Data is lost or corrupt."""

    status = "DATA_LOSS"


class Unknown(Refused):
    """The outcome is unknown. Read the state before calling again."""

    status = "UNKNOWN"


BY_STATUS: dict[str, type[Refused]] = {c.status: c for c in Refused.__subclasses__()}


def refused(status: str, text: str) -> Refused:
    """Return the exception for a status by its name. One of a newer node is a plain ``Refused``."""
    return BY_STATUS.get(status, Refused)(text)
