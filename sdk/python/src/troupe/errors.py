"""Refusals: how a call ends that is not done, for handlers and callers alike."""

from __future__ import annotations

from typing import ClassVar


class Refused(Exception):
    """A call was not done. ``status`` says of which kind the reason is, ``text`` what to do.

    With ``Unavailable``, ``DeadlineExceeded`` and ``Unknown``, a client's ``text`` also says whether
    the call may have been executed.
    """

    status: ClassVar[str] = "FAILED_PRECONDITION"
    text: str = ""

    def __init__(self, text: str = "") -> None:
        """Say why, in words for the caller."""
        super().__init__(text)
        self.text = str(text)  # also of `raise InvalidArgument(error)`


class InvalidArgument(Refused):
    """The request is wrong, whatever the state."""

    status = "INVALID_ARGUMENT"


class NotFound(Refused):
    """There is no such thing."""

    status = "NOT_FOUND"


class AlreadyExists(Refused):
    """Refuses to make something that is there already."""

    status = "ALREADY_EXISTS"


class PermissionDenied(Refused):
    """The caller may not do that."""

    status = "PERMISSION_DENIED"


class Unauthenticated(Refused):
    """The caller has not said who they are, or the node does not believe it."""

    status = "UNAUTHENTICATED"


class FailedPrecondition(Refused):
    """Not in this state."""

    status = "FAILED_PRECONDITION"


class OutOfRange(Refused):
    """A value lies outside its range."""

    status = "OUT_OF_RANGE"


class ResourceExhausted(Refused):
    """A limit is reached."""

    status = "RESOURCE_EXHAUSTED"


class Aborted(Refused):
    """Something else happened meanwhile: try again."""

    status = "ABORTED"


class Cancelled(Refused):
    """The caller has given up."""

    status = "CANCELLED"


class Unavailable(Refused):
    """Not now: try again later."""

    status = "UNAVAILABLE"


class DeadlineExceeded(Refused):
    """Tells that the call was not done in time."""

    status = "DEADLINE_EXCEEDED"


class Unimplemented(Refused):
    """There is no such kind or method."""

    status = "UNIMPLEMENTED"


class Internal(Refused):
    """The handler has a fault."""

    status = "INTERNAL"


class DataLoss(Refused):
    """Data are lost or damaged."""

    status = "DATA_LOSS"


class Unknown(Refused):
    """Nobody can say whether it was done: look before you try again."""

    status = "UNKNOWN"


BY_STATUS: dict[str, type[Refused]] = {c.status: c for c in Refused.__subclasses__()}


def refused(status: str, text: str) -> Refused:
    """Return the exception for a status by its name. One of a newer node is a plain ``Refused``."""
    return BY_STATUS.get(status, Refused)(text)
