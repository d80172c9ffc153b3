"""The watches of a world."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ..errors import Refused, refused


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
