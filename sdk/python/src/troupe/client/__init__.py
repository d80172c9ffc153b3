"""Call a cluster: ``Client``, and ``AsyncClient`` for programs with an event loop.

    troupe = Client("n1:7700,n2:7700")
    troupe(Venue, "opera").book(seat=7, guest="ann")
    for news in troupe.watch("chat:lobby"):
        print(news.event)

Both are the same client (``core``); ``Client`` runs it in a thread of its own.
"""

from .aio import AsyncClient, AsyncWatch
from .call import Ack, Unanswered
from .sync import Client, Watch
from .watching import News

__all__ = ["Ack", "AsyncClient", "AsyncWatch", "Client", "News", "Unanswered", "Watch"]
