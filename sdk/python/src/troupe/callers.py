"""The caller of an entity."""

from __future__ import annotations

from collections.abc import Mapping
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
