"""Refusals: how a call ends that is not done, for handlers and callers alike."""

from __future__ import annotations

from functools import cached_property
from typing import Any, ClassVar

from .causes import FAULT, MAY_HAVE_RUN, Cause

_FIELDS = frozenset(("code", "data", "application_message", "reason", "error_id"))


class Refused(Exception):
    """A failed call. ``status`` is the status code and ``text`` is the error message.

        raise FailedPrecondition("sold out", code="sold_out", data={"next": day})

    For ``Unavailable``, ``DeadlineExceeded`` and ``Unknown``, a client's ``text`` states whether
    the call may have been executed.

    These attributes are ``None`` where they do not apply:

    - ``code`` and ``data``: the application's own. A caller gets the data as plain JSON values.
    - ``application_message``: the handler's own sentence, without the node's additions.
    - ``reason``: the error's origin, such as ``"APPLICATION"``, ``"FAULT"`` or ``"NODE"``.
    - ``error_id``: the id under which the node has logged a message that it hid from a user.

    A subclass can have its own attributes of these names. Those are never sent.
    """

    status: ClassVar[str] = "FAILED_PRECONDITION"
    text: str = ""
    __troupe_cause__: Cause = Cause()
    __troupe_received__: bool = False  # with a cause, which raising it passes on

    def __init__(self, text: str = "", *, code: str | None = None, data: object = None) -> None:
        """Create an error. ``text`` is the message for the caller.

        :param code: a name for this refusal that programs can test, of up to 64 bytes
        :param data: details, converted like a reply, of up to 2,048 bytes as JSON

        A code or data that cannot be sent is dropped, and the caller's message says so.
        """
        super().__init__(text)
        self.text = str(text)  # also of `raise InvalidArgument(error)`
        if code is not None or data is not None:
            self.__troupe_cause__ = Cause(
                "APPLICATION", application_message=self.text, code=code, data=data
            )

    # Declared attributes would conflict with those of subclasses, also for type checkers.
    def __getattr__(self, name: str) -> Any:
        """Return a field that the subclass does not define."""
        if name not in _FIELDS:
            raise AttributeError(f"{type(self).__name__!r} object has no attribute {name!r}")
        return getattr(self.__troupe_cause__, name)

    @cached_property  # unlike a property, it lets a subclass set an attribute of this name
    def refused_by(self) -> str | None:
        """The participant that refused a transaction, such as ``"wallet/ann"``, or ``None``."""
        return self.__troupe_cause__.refused_by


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


class BadValue(InvalidArgument, ValueError):
    """A method has given Troupe an invalid value, which may come from its caller."""


class BadTime(BadValue, OverflowError):
    """A time or a duration is not finite."""


class TooLarge(ResourceExhausted, ValueError):
    """A method has given Troupe a value past a limit, which may come from its caller."""


class PastLimit(ResourceExhausted, TypeError):
    """A value is nested too deep or has too many digits, and may come from a method's caller."""


def refused(status: str, text: str, cause: Cause | None = None) -> Refused:
    """Return the exception for a received error. A status of a newer node is a plain ``Refused``."""
    error = BY_STATUS.get(status, Refused)(text)
    error.__troupe_cause__ = cause if cause and cause.reason else MAY_HAVE_RUN
    error.__troupe_received__ = bool(cause and cause.reason)
    return error


def fault(error: Refused) -> Refused:
    """Mark an error as the result of a bug, whose text the node hides from end users."""
    error.__troupe_cause__ = FAULT
    return error
