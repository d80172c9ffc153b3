"""Define entity kinds and call entities."""

import sys
from typing import TYPE_CHECKING, Any

# pip checks the version, but PYTHONPATH does not, and the imports below would fail with a SyntaxError.
if sys.hexversion < 0x030F0000:
    raise ImportError(
        f"Troupe needs Python 3.15 or later, but {sys.executable} is {sys.version.split()[0]}"
    )

from .callers import Caller
from .decorators import durable, read, soon, transaction, volatile
from .entity import Entity
from .entries.handles import Log, Table
from .entries.moved import entries_of_version
from .errors import (
    Aborted,
    AlreadyExists,
    Cancelled,
    DataLoss,
    DeadlineExceeded,
    FailedPrecondition,
    Internal,
    InvalidArgument,
    NotFound,
    OutOfRange,
    PermissionDenied,
    Refused,
    ResourceExhausted,
    Unauthenticated,
    Unavailable,
    Unimplemented,
    Unknown,
)
from .history import KeptHistory, keep_history
from .indexes.api import Index
from .indexes.query import Page, QueryOptions, Row
from .observing.api import CallInfo, Middleware, middleware
from .observing.current import current_call
from .policy.api import Policy, RolesOf
from .tasks.context import BlockingTask, Task, TaskContext
from .tasks.definition import task
from .tasks.outcome import Outcome

if TYPE_CHECKING:
    from .client import Ack, AsyncClient, Client, News, TaskOutput, Unanswered, http_status

__all__ = [
    "Aborted",
    "Ack",
    "AlreadyExists",
    "AsyncClient",
    "BlockingTask",
    "CallInfo",
    "Caller",
    "Cancelled",
    "Client",
    "DataLoss",
    "DeadlineExceeded",
    "Entity",
    "FailedPrecondition",
    "Index",
    "Internal",
    "InvalidArgument",
    "KeptHistory",
    "Log",
    "Middleware",
    "News",
    "NotFound",
    "OutOfRange",
    "Outcome",
    "Page",
    "PermissionDenied",
    "Policy",
    "QueryOptions",
    "Refused",
    "ResourceExhausted",
    "RolesOf",
    "Row",
    "Table",
    "Task",
    "TaskContext",
    "TaskOutput",
    "Unanswered",
    "Unauthenticated",
    "Unavailable",
    "Unimplemented",
    "Unknown",
    "current_call",
    "durable",
    "entries_of_version",
    "http_status",
    "keep_history",
    "middleware",
    "read",
    "soon",
    "task",
    "transaction",
    "volatile",
]


def __dir__() -> list[str]:
    """Name the client as well, for completion in a console."""
    return __all__


def __getattr__(name: str) -> Any:
    """Import the client when it is wanted: without it workers start sooner."""
    if name not in __all__:
        raise AttributeError(f"module 'troupe' has no attribute {name!r}")
    from . import client

    return getattr(client, name)
