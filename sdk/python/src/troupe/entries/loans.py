"""Notices entries that a method changes in place and does not save.

A read returns a copy, and ``set`` saves one, so a later change to either object would be lost. Both
kinds of object are *on loan* until the call ends, or until their entry is written again.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from .. import snapshots
from ..values.jsontext import code
from .declared import Declared
from .journal import Journal


class _Loan(NamedTuple):
    of: Declared
    keys: list[Any]
    values: list[Any]
    snapshot: snapshots.Snapshot
    is_written: bool  # by `set`; otherwise the values were read


class Loans:
    """The mutable values that one call has read or written."""

    __slots__ = ("_ends", "_loans")

    def __init__(self) -> None:
        """Begin without any."""
        self._loans: list[_Loan] = []
        # By collection and key, or None for all keys: the number of loans before its last write.
        self._ends: dict[tuple[Declared, Any], int] = {}

    def add(self, of: Declared, keys: list[Any], values: list[Any], is_written: bool) -> None:
        """Note values that the method has in its hands."""
        self._loans.append(_Loan(of, keys, values, snapshots.take(values, of.depth), is_written))

    def end(self, of: Declared, key: Any) -> None:
        """Note that an entry was set or deleted. The key None stands for all entries."""
        self._ends[of, key] = len(self._loans)

    def check(self, journal: Journal, state: Callable[[], snapshots.Snapshot]) -> None:
        """Raise TypeError if a change would be lost. ``state`` takes a snapshot of the fields."""
        saved: set[int] | None = None
        for number, loan in enumerate(self._loans):
            if len(loan.keys) == 1 and self._has_ended(number, loan.keys[0], journal):
                continue
            changed = snapshots.changes(loan.snapshot)
            if changed and loan.is_written:
                saved = self._saved_elsewhere(state()) if saved is None else saved
                changed -= saved
            for key in self._keys_with(number, changed, journal) if changed else ():
                raise TypeError(_explain(loan, key))

    def _has_ended(self, number: int, key: Any, journal: Journal) -> bool:
        of, ends = self._loans[number].of, self._ends
        if ends.get((of, key), 0) > number or ends.get((of, None), 0) > number:
            return True
        return of.is_log and key < journal.changes(of).first

    def _keys_with(self, number: int, changed: set[int], journal: Journal) -> Iterator[Any]:
        """Yield the keys of a loan's values that are still on loan and have a changed container."""
        loan = self._loans[number]
        for key, value in zip(loan.keys, loan.values, strict=True):
            if not self._has_ended(number, key, journal):
                snapshot = snapshots.take([value], loan.of.depth)
                if changed & snapshots.containers(snapshot):
                    yield key

    def _saved_elsewhere(self, state: snapshots.Snapshot) -> set[int]:
        """Return the containers whose present content is in a field, or in another entry.

        A method may ``set`` a field's list and then clear it, or use one object for many keys.
        """
        saved = snapshots.containers(state)
        for loan in self._loans:
            if loan.is_written:
                saved |= snapshots.containers(loan.snapshot) - snapshots.changes(loan.snapshot)
        return saved


def _explain(loan: _Loan, key: Any) -> str:
    of, shown = loan.of, code(key)
    return (
        f"{of.title}[{shown}] was changed in place{' after it was set' * loan.is_written}, and the "
        f"change would be lost. To save it, call `self.{of.field}.set({shown}, value)` after the "
        "change; otherwise change a copy, made with `copy.deepcopy(value)`"
    )
