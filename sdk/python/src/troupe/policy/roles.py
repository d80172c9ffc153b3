"""The names of roles. The limits are those of node/kinds/policy.c."""

from __future__ import annotations

import re
from collections.abc import Iterable
from inspect import isawaitable
from typing import Any

ROLES_MAX = 32
BUILT_IN_ROLES = ("@anybody", "@user", "@self")  # the node decides these
_ROLE_BYTES_MAX = 63
_ROLE = re.compile(r"(?!@)[^\x00- ,*\x7f\ud800-\udfff]+")
_LISTS: tuple[Any, ...] = (list, tuple, set, frozenset)


def is_role_name(name: str) -> bool:
    """Return whether an application may use this name for a role."""
    return _ROLE.fullmatch(name) is not None and len(name.encode()) <= _ROLE_BYTES_MAX


def usable_roles(roles: Iterable[str]) -> list[str]:
    """Return the distinct roles that a rule could list."""
    return sorted(filter(is_role_name, set(roles)))


def strings_of(given: Any) -> list[str] | None:
    """Return one or several strings, or members of a str enum, as plain ones. Otherwise None."""
    items: Any = given if issubclass(given.__class__, _LISTS) else (given,)
    try:
        return list(map(str.__str__, items))
    except TypeError:
        return None


def checked_roles(result: Any) -> list[str]:
    """Return the result of a roles method as a list. Raises TypeError if it is invalid."""
    if not result:
        return []
    roles = strings_of(result)
    if roles is None:
        if isawaitable(result):
            raise TypeError("the roles are an awaitable: write `return await …` in an `async def`")
        raise TypeError("the roles must be a str, a list of str or None")
    if len(roles) > ROLES_MAX and len(usable_roles(roles)) > ROLES_MAX:
        raise TypeError(f"a caller can have {ROLES_MAX} roles at most")
    return roles
