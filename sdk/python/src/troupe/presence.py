"""Turns the node's lists of watchers into calls of ``on_watch`` and ``on_unwatch``.

The previous list is a hidden member of the state, so it is saved together with the hooks' changes.
When the node finds it too long for that, it moves to a hidden table, and the member is True.
While it is not empty, a reminder reloads the entity in case its node and its watchers disappear
together. A timer then keeps the entity loaded until the node has a complete list.
"""

from __future__ import annotations

import inspect
import json
from typing import TYPE_CHECKING, Any

from .fields import WATCHERS
from .methods import UNCHANGED, Method

if TYPE_CHECKING:
    from .kinds import Kind
    from .turn import Turn

HOOKS = ("on_watch", "on_unwatch")
_CHECK_MS = 5 * 60_000
_STAY_MS = 30_000


def _store(turn: Turn, users: list[str] | bool) -> None:
    if not users:
        turn.effects.append(f'["forget","{WATCHERS}"]')
    else:
        due_ms = turn.call.now_ms + _CHECK_MS
        turn.effects.append(f'["remind","{WATCHERS}",{due_ms},{_CHECK_MS},"once",null]')
    turn.watchers = users


def _write_table(turn: Turn, before: set[str], after: set[str]) -> None:
    if not after:
        turn.effects.append(f'["clear","{WATCHERS}"]')
        return
    for user in sorted(before - after):
        turn.effects.append(f'["remove","{WATCHERS}",{json.dumps(user)}]')
    for user in sorted(after - before):
        turn.effects.append(f'["put","{WATCHERS}",{json.dumps(user)},true]')


def _changes(
    turn: Turn, users: list[str], partial: bool, table: list[str] | bool
) -> list[tuple[str, str]] | None:
    """Store the new list. Returns the hooks to call with their users, or None if it is the same."""
    saved = turn.watchers
    in_table = set(table) if isinstance(table, list) else None
    before = set(saved if isinstance(saved, list) else ()).union(in_table or ())
    after = before.union(users) if partial else set(users)
    if after == before and (saved is True) == (in_table is not None):
        return None
    if in_table is not None:
        _write_table(turn, in_table, after)
    _store(turn, sorted(after) if in_table is None or not after else True)
    return [
        (hook, user)
        for hook, changed in (("on_unwatch", before - after), ("on_watch", after - before))
        if hook in turn.kind.presence
        for user in sorted(changed)
    ]


def _update(entity: Any, users: list[str], partial: bool, table: Any) -> Any:
    changes = _changes(entity._turn, users, partial, table)
    is_alone = len(changes or ()) == 1
    for hook, user in changes or ():
        with entity._turn.isolated(hook, user), entity._turn.observe(hook, user, is_alone=is_alone):
            getattr(entity, hook)(user)
    return UNCHANGED if changes is None else None


async def _update_async(entity: Any, users: list[str], partial: bool, table: Any) -> Any:
    changes = _changes(entity._turn, users, partial, table)
    is_alone = len(changes or ()) == 1
    for hook, user in changes or ():
        with entity._turn.isolated(hook, user), entity._turn.observe(hook, user, is_alone=is_alone):
            if inspect.isawaitable(result := getattr(entity, hook)(user)):
                await result
    return UNCHANGED if changes is None else None


def _check(entity: Any) -> Any:
    turn: Turn = entity._turn
    if turn.call.type == "timer":
        return UNCHANGED
    if turn.kind.presence and turn.watchers:
        turn.effects.append(f'["timer","{WATCHERS}",{_STAY_MS},null]')
        return None
    if turn.watchers is True:
        _write_table(turn, set(), set())
    _store(turn, [])
    return None


def updater_of(kind: Kind) -> Method:
    """Return the method that handles a ``watchers`` call."""
    for name in kind.presence:
        if inspect.iscoroutinefunction(getattr(kind.cls, name)):
            return kind.adapter(name, _update_async)
    return kind.adapter(kind.presence[0], _update)


def reminder_of(kind: Kind) -> Method:
    """Return the method that handles the hidden reminder and timer."""
    return Method(kind.cls.__name__, WATCHERS, _check, open=True)
