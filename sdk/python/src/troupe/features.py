"""The optional parts of the worker protocol, which a node lists in its ``welcome``."""

from __future__ import annotations

_SINCE = {
    **dict.fromkeys(("redeclare", "unfit", "view", "stale", "reload"), "0.4"),
    **dict.fromkeys(("tasks", "internal", "schedules", "watchers", "entries"), "0.4"),
    "transactions": "0.4",
    "access": "0.5",
    "indexes": "0.5",
    "history": "0.5",
}
_missing: set[str] = set()  # on the node that sent the last welcome
_needed: dict[str, str] = {}


class NodeTooOld(Exception):
    """The node lacks a feature that the application needs."""


def why_missing(feature: str, user: str) -> str:
    """Return the error message for a feature that the node lacks."""
    return f'{user} needs the node feature "{feature}"; upgrade the node to Troupe {_SINCE[feature]} or later'


def need(feature: str, user: str) -> None:
    """Make the worker exit on a node without a feature. ``user`` names the code that needs it."""
    _needed.setdefault(feature, why_missing(feature, user))


def use(feature: str, user: str) -> None:
    """Raise NodeTooOld if the node lacks a feature whose use shows only during a call."""
    if feature in _missing:
        raise NodeTooOld(why_missing(feature, user))


def adopt(features: frozenset[str]) -> None:
    """Note the features of a node that has sent its welcome. Raises NodeTooOld."""
    _missing.update(_SINCE.keys() - features)
    _missing.difference_update(features)
    for feature, message in _needed.items():
        if feature not in features:
            raise NodeTooOld(message)
