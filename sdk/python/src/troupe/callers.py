"""The caller of an entity."""

from __future__ import annotations

from collections.abc import Mapping
from copy import deepcopy
from dataclasses import dataclass, field
from typing import Any, Literal, TypeAlias

Proof: TypeAlias = Literal[
    "none", "certificate", "token", "jwt", "uid", "secret", "impersonated", "unknown"
]


@dataclass(frozen=True)
class Caller:
    """The caller's identity, as authenticated by the node. Falsy for an anonymous caller."""

    name: str = ""
    """The caller's name in the ACL, or ``""`` for an anonymous caller."""
    proof: Proof = "none"
    """The method by which the caller was authenticated."""
    claims: Mapping[str, Any] = field(default_factory=dict[str, Any], hash=False)
    """The token claims allowed by ``jwt-claims``, as of the time of the call."""
    through: str = ""
    """The server that is impersonating the caller with the ``impersonate`` role, or ``""``."""
    on_behalf: bool = False
    """True if an entity or reminder called on the caller's behalf; false for a direct call."""

    def __bool__(self) -> bool:
        """Tell whether he has a name."""
        return bool(self.name)


def caller_in(call: list[Any], calls: list[list[Any]]) -> Caller:
    """Return the caller of one of an errand's calls, which are as docs/reference/worker-protocol.md has them."""
    return caller_from(told_in(call, calls))


def told_in(call: list[Any], calls: list[list[Any]]) -> Any:
    """Return a call's caller as the node has sent it, following a reference to an earlier call."""
    told: Any = call[6] if len(call) > 6 else None
    return calls[told][6] if isinstance(told, int) else told


def caller_from(told: dict[str, Any] | None) -> Caller:
    """Return the caller that an object of the worker protocol describes."""
    if told is None:
        return Caller()
    claims = told.get("claims")  # other calls share them
    return Caller(
        told["name"],
        told["proof"],
        deepcopy(claims) if claims else {},
        told.get("through", ""),
        told.get("on_behalf", False),
    )
