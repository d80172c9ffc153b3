"""The class with which a kind declares what clients may do."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True)
class RolesOf:
    """A rule for queries whose roles come from another entity: ``RolesOf(Org, "owner")``."""

    kind: type[Any] | str
    """The kind, as a class or a name. The entity's ID is the query's ``eq``."""
    roles: str | Sequence[str]
    """The roles of which a caller needs one."""


@dataclass(frozen=True, kw_only=True)
class Policy:
    """Declares what clients may do with a kind's entities. Whatever is not listed is denied.

    Pass it as the class keyword ``access``::

        class Booking(Entity, access=Policy(roles="roles_of", calls={"cancel": "buyer"})):
            user: str

            def roles_of(self, caller: Caller) -> str | None:
                return "buyer" if caller.name == self.user else None

    A rule is a role, or a list of roles of which a caller needs one. ``"@anybody"`` is every
    client, ``"@user"`` is every client with a name, and ``"@self"`` is the caller whose name is
    the entity's ID.

    A subclass inherits the policy, unless it declares its own. A rule also holds for the calls
    that entities and tasks make for a client.
    """

    roles: str | None = None
    """The name of a method that takes a ``Caller`` and returns a role, a list of roles or ``None``.

    It runs only for callers with a name. It can read the fields and ``id``, and await collections.
    It cannot change anything or call other entities. An exception is logged and denies, and so
    do a coroutine that it drops without ``await``, and a future or task that it only tests for truth.

    Roles must not depend on the time, as they are cached for views, watches and children. There,
    ``time.time()`` and ``datetime.now()`` deny. In tests and ``troupe dev``, they always do.
    """
    parent: tuple[type[Any] | str, str] | None = None
    """A kind, as a class or a name, and the field that holds an ID.

    The caller also has all of its roles in that entity. There is no parent while the field is
    ``""``, ``0`` or ``None``.
    """
    calls: Mapping[str, str | Sequence[str]] | None = None
    """The rule for each method that clients may call, directly or through another entity."""
    view: str | Sequence[str] = ()
    """The rule for reading the view and for watching."""
    output: str | Sequence[str] = ()
    """The rule for reading the output of tasks."""
    queries: Mapping[str, str | Sequence[str] | RolesOf] | None = None
    """The rule for each index that clients may query.

    Here, ``"@self"`` is the caller whose name is the query's ``eq``.
    """
