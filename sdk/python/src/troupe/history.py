"""The declaration with which a kind asks the node to record its changes."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from .kinds import Kind

_CHANGES_MAX = 1_000_000
_DAYS_MAX = 3650
_NAMES_MAX = 64
_NAME_BYTES_MAX = 255


@dataclass(frozen=True)
class KeptHistory:
    """The result of :func:`keep_history`."""

    __troupe_unsuitable__ = "pass `keep_history(…)` as the class keyword `history`"

    changes: int
    days: int
    requests: tuple[str, ...]
    redact: tuple[str, ...]
    after_delete: bool


def keep_history(
    *,
    changes: int = 1000,
    days: int = 30,
    requests: Collection[str] = (),
    redact: Collection[str] = (),
    after_delete: bool = False,
) -> KeptHistory:
    """Record who changed a kind's entities, when and how.

    Pass the result as the class keyword ``history``, or assign it to a class attribute of any
    name. A subclass inherits it, unless it has its own::

        class Booking(Entity, history=keep_history(redact=["card"])): ...

    :param changes: how many records each entity keeps
    :param days: for how many days a record is kept
    :param requests: members of requests whose values are recorded, or methods whose whole
        request is; of other members, only the name is recorded
    :param redact: names of members, at any depth of requests and states, of methods, or of
        collections with secret keys; their values are not recorded. Names that contain ``passw``,
        ``secret`` or ``token`` are always redacted
    :param after_delete: whether the history outlives the entity's deletion
    """
    for name, value, most in (("changes", changes, _CHANGES_MAX), ("days", days, _DAYS_MAX)):
        if type(value) is not int or not 1 <= value <= most:
            raise ValueError(f"keep_history: `{name}` must be an integer from 1 to {most}")
    _check_names("requests", requests)
    _check_names("redact", redact)
    if type(after_delete) is not bool:
        raise ValueError("keep_history: `after_delete` must be True or False")
    return KeptHistory(changes, days, tuple(requests), tuple(redact), after_delete)


def _check_names(option: str, names: Collection[str]) -> None:
    is_list = hasattr(names, "__len__") and not isinstance(names, str)
    if not is_list or len(names) > _NAMES_MAX or not all(map(_is_name, names)):
        raise ValueError(
            f"keep_history: `{option}` must list up to {_NAMES_MAX} names of 1 to {_NAME_BYTES_MAX} bytes"
        )
    for name in names:
        if "," in name:
            raise ValueError(
                f"keep_history: {name!r} in `{option}` cannot contain a comma; list each name separately"
            )


def _is_name(name: object) -> bool:
    return isinstance(name, str) and 1 <= len(name.encode()) <= _NAME_BYTES_MAX


def find_history(kind: Kind) -> dict[str, Any] | None:
    """Return the declaration of the nearest class that has one, for ``hello``. Raises Mistake."""
    for members in map(vars, kind.cls.__mro__):
        if (
            "__troupe_history__" in members
            and type(members["__troupe_history__"]) is not KeptHistory
        ):
            raise kind.mistake("has an invalid history: write `history=keep_history()`")
        found = {value for value in members.values() if type(value) is KeptHistory}
        if len(found) > 1:
            raise kind.mistake("uses keep_history twice in one class: merge the options")
        if found:
            history = found.pop()
            return {**vars(history), "redact": _with_stored_names(kind, history.redact)}
    return None


def _with_stored_names(kind: Kind, names: tuple[str, ...]) -> list[str]:
    """Add the old names of renamed fields, as the node knows only those."""
    folded = set(map(_fold, names))
    collections = {field: of.name for field, of in kind.fields.collections.items()}
    stored = {**kind.fields.renamed, **collections}
    return sorted({*names, *(old for name, old in stored.items() if _fold(name) in folded)})


def _fold(name: str) -> str:
    """Return a name as the node compares it."""
    return name.lower().replace("_", "").replace("-", "")
