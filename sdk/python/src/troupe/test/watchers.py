"""The watches of a world."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ..errors import Refused, refused
from ..indexes.query import Page, Query


class Watcher:
    """A user's connection to an entity, from ``world.watch``."""

    def __init__(self, tell: Callable[[str], Any]) -> None:
        """Wrap ``tell``, which sends a command about this watch to the world."""
        self._tell = tell

    @property
    def error(self) -> Refused | None:
        """The refusal with which the policy has ended the watch, within 5 s of a revocation."""
        error = self._tell("watch_error")
        return None if error is None else refused(error[0], error[1], None)

    def close(self) -> None:
        """Close the connection, unless it has ended."""
        self._tell("close_watch")


class QueryWatcher(Watcher):
    """A live query, from ``world.watch_query``."""

    def __init__(self, tell: Callable[[str], Any], query: Query) -> None:
        """Wrap ``tell``, which sends a command about this watch to the world."""
        super().__init__(tell)
        self._query = query
        self._page: Page | None = None

    @property
    def page(self) -> Page | None:
        """The newest page, or ``None`` after an error. A change arrives within 0.5 s."""
        if pages := self._tell("watch_pages"):
            self._page = self._query.read_reply(pages[-1])
        return None if self.error else self._page
