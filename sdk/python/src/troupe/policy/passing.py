"""The caller's own roles, which a possible parent passes with its ``ask`` and ``also`` calls.

The entity cannot answer for them while it waits (docs/reference/worker-protocol.md#policies). They
are kept in the call's ``extra``, instead of the node's request for them.
"""

from __future__ import annotations

from ..frames import InvocationCall
from ..values.jsontext import write

_KEY = "pass_roles"


def wants_roles(call: InvocationCall) -> bool:
    """Tell whether the node has asked for the roles."""
    return call.extra is not None and _KEY in call.extra


def keep_roles(call: InvocationCall, parent: str, roles: list[str]) -> None:
    """Note the ID of the entity's parent, and the caller's own roles."""
    call.extra = {**(call.extra or {}), _KEY: write([parent, roles])}


def passed_roles(call: InvocationCall) -> str:
    """Return a comma and the JSON that ends an ``ask`` or ``also``, or ""."""
    roles = call.extra.get(_KEY) if call.extra else None
    return f",{roles}" if isinstance(roles, str) else ""
