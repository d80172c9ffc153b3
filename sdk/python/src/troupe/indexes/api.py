"""The class with which a kind declares a sorted list of its entities."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True)
class Index:
    """Declares a sorted list of a kind's entities, which clients can query and watch.

    Pass it in the class keyword ``indexes``::

        class Gig(Entity, indexes={"by_city": Index(by="city", order="starts", fields=["title"])}):
            ...

    Each name is a field, or a synchronous property that depends only on the fields and ``id``. The
    rows are committed together with the entity's state. A subclass inherits the index, with rows of
    its own.
    """

    by: str | None = None
    """The group, which a query selects with ``eq``: a str, an int, a bool, a UUID or an Enum.

    A list, tuple or set gives one row for each distinct element. ``None`` and ``""`` give no row.
    By default, all rows are in one group.
    """
    order: str | Sequence[str] = ()
    """Up to three values that sort a group. The ID breaks ties.

    Each has a group's type, or is ``None``, a float, a date or a datetime. Naive times count as UTC.
    """
    where: str | None = None
    """The entity has rows only while this value is truthy."""
    fields: Sequence[str] = ()
    """The members of each row's ``value``."""
    version: int = 0
    """Changing it refreshes the rows, as every release does. Use it for a changed setting."""
