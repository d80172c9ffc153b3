"""Cluster clients: the blocking ``Client``, and ``AsyncClient`` for asyncio.

    troupe = Client("n1:7700,n2:7700")
    troupe(Venue, "opera").book(seat=7, guest="ann")
    for update in troupe.watch("chat:lobby"):
        print(update.event)

Both share one implementation (``core``), which ``Client`` runs in a background thread.
"""

from .aio import AsyncClient, AsyncWatch
from .call import Ack, Unanswered
from .outputs import TaskOutput
from .pages import AsyncQueryWatch, QueryWatch
from .statuses import http_status
from .sync import Client, Watch
from .transactions import AsyncTransaction, Transaction
from .watching import News

__all__ = [
    "Ack",
    "AsyncClient",
    "AsyncQueryWatch",
    "AsyncTransaction",
    "AsyncWatch",
    "Client",
    "News",
    "QueryWatch",
    "TaskOutput",
    "Transaction",
    "Unanswered",
    "Watch",
    "http_status",
]
