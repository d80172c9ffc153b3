"""Runs invocations: all calls of one, and then there is an answer."""

from __future__ import annotations

from asyncio import CancelledError
from collections.abc import Awaitable, Callable, Mapping
from sys import getrefcount
from typing import Any, TypeAlias

from .batches import Batches, has_batches
from .ended import seal
from .entries.prefetch import ReadEntries, Reader
from .entries.turn import EntriesTurn
from .errors import Refused
from .faults import Mistake, log_fault
from .frames import UNREADABLE, Invocation, InvocationCall
from .kinds import Kind
from .late import watch_work
from .observing.current import async_call
from .policy.misuse import watch_coroutines
from .policy.turn import GuardedEntriesTurn, GuardedTurn
from .room import Room
from .turn import PREPARES, SURELY_FITS, Ask, Host, Turn
from .values.jsontext import write

# Waits for what an async method returns.
Wait: TypeAlias = Callable[[Turn, Awaitable[Any]], Awaitable[Any]]

_ERRORS = ('["refused"', '["failed"', '["unfit"', '["denied"')


def _add_last(turn: Turn, results: list[str], result: str, room: Room | None) -> None:
    """Add the result that fills the frame. Behind others, it has space only if there is a room."""
    if not results or room:
        results.append(result)
    elif turn.notes:
        turn.notes.pop(len(results), None)


def _answer(turn: Turn, results: str) -> str:
    """Return an element of ``done``."""
    if not turn.notes:
        return f"[{turn.invocation.number},[{results}]]"
    notes = ",".join([f"[{index},{note}]" for index, note in turn.notes.items()])
    return f"[{turn.invocation.number},[{results}],[{notes}]]"


def _is_certain(room: Room, turn: Turn, call: InvocationCall, result: str) -> bool:
    """Tell whether the node will use the next call's result after this one."""
    if result.startswith(_ERRORS):
        # Calls depend on the hooks before them, and a sender's next message on its previous one.
        return call.type in ("call", UNREADABLE) and not call.is_message
    if room.is_used_up or result.startswith('["delete"') or not room.holds(result):
        return False
    if result.endswith(",[]]") or result.startswith('["batched"'):  # a batch counts its own effects
        return True
    if call.type == "upgrade":
        return not turn.effects
    return call.type != "view" and room.take(turn.effects)


class Invocations:
    """Runs invocations with the kinds of a program."""

    def __init__(
        self, kinds: Mapping[str, Kind], ask: Ask, wait: Wait, read: ReadEntries | None = None
    ) -> None:
        """Have ``ask`` call other entities, ``wait`` await methods, and ``read`` read entries."""
        self.kinds = kinds
        self.host = Host(ask)
        self.turn: Turn | None = None  # of the entity whose methods run now
        # Exceptions that fail only their own call. World lets pytest.fail and Ctrl-C through.
        self.faults: tuple[type[BaseException], ...] = (BaseException,)
        self._wait = wait
        self._read = None if read is None else Reader(read)
        watch_work()
        watch_coroutines()

    def waits(self, invocation: Invocation) -> bool:
        """Tell whether an invocation may have to wait for something."""
        kind = self.kinds.get(invocation.kind)
        if kind is None or not kind.waits:
            return False
        if kind.policy and kind.policy.waits and any(call.needs_roles for call in invocation.calls):
            return True
        for call in invocation.calls:
            if call.type in PREPARES:
                continue
            try:
                method = kind.methods.get(call.name) if call.type == "call" else kind.find(call)[0]
            except Mistake:  # raised again when the call runs, and fails it
                continue
            if method is not None and method.waits:
                return True
        return False

    def run(self, invocation: Invocation) -> str:
        """Return the answer to an invocation of which ``waits`` is not true."""
        kind = self.kinds.get(invocation.kind)
        if kind is None:
            return self._refuse(invocation)
        self.turn = turn = (Turn() if kind.is_plain else self._new_turn(kind)).open(
            kind, invocation, self.host
        )
        call = invocation.calls[0]
        if turn.has_several or call.type != "call" or self.host.observes:
            results = self._run_calls(turn, invocation.calls)
        else:  # most invocations
            try:
                results = turn.end(turn.begin(call, kind.methods.get(call.name), call.request))
            except self.faults as why:
                results = self._error(turn, why)
        self.turn = turn.entity = None
        if getrefcount(turn.made) > 2 and turn.made is not None:  # the author's code has kept it
            seal(turn.made)
        turn.made = None  # which refers to the turn; no need for a garbage collection
        return _answer(turn, results) if turn.notes else f"[{invocation.number},[{results}]]"

    def _new_turn(self, kind: Kind) -> Turn:
        """Return a turn for a kind with a policy or collections."""
        if kind.policy is None:
            return EntriesTurn(self._read)
        return GuardedEntriesTurn(self._read) if kind.collections else GuardedTurn()

    def _run_calls(self, turn: Turn, calls: list[InvocationCall]) -> str:
        """Return the results of the calls, or of the first ones."""
        methods = turn.kind.methods
        results: list[str] = []
        size = 0
        room = Room(turn.invocation.room) if turn.invocation.room else None
        small = min(room.small, SURELY_FITS) if room else SURELY_FITS
        if self.host.observes:
            small = 0  # each call has to be concluded
        batches = Batches(turn, calls, room) if has_batches(calls) else None
        for call in calls:
            if results and call.origin is not turn.call.origin:
                turn.hand_over()
            try:
                if call.type != "call":
                    result = turn.run(call)
                elif batches is None:
                    result = turn.end(turn.begin(call, methods.get(call.name), call.request))
                    if not (turn.effects or turn.ends) and (more := size + len(result)) <= small:
                        size = more  # most calls: nothing that needs a closer look
                        results.append(result)
                        continue
                elif not batches.can_run(results, size):
                    break
                else:
                    result = batches.run(len(results))
            except self.faults as why:
                result = self._error(turn, why)
            if turn.observation is not None:
                turn.conclude()
            size += len(result + turn.notes.get(len(results), "")) if turn.notes else len(result)
            if size > SURELY_FITS:
                _add_last(turn, results, result, room)
                break
            results.append(result)
            if turn.participants:
                break  # the next call has to see whether the transaction commits
            if room and not _is_certain(room, turn, call, result):
                break
        if turn.has_several:
            turn.close()
        return ",".join(results)

    def _error(self, turn: Turn, why: BaseException) -> str:
        """Return the result of a call that has raised."""
        if isinstance(why, Refused):
            return turn.refused(why)
        log_fault(why, "%s failed", turn.method.title)
        return turn.failed(why)

    async def run_side_by_side(self, invocation: Invocation) -> str:
        """Return the answer to an invocation while others run, too."""
        kind = self.kinds[invocation.kind]
        turn = (Turn() if kind.is_plain else self._new_turn(kind)).open(kind, invocation, self.host)
        results: list[str] = []
        size = 0
        room = Room(invocation.room) if invocation.room else None
        self.turn = turn
        for call in invocation.calls:
            try:
                async_call.set((turn, call))
                if call.type in PREPARES:
                    result = turn.run(call)
                else:
                    turn.call, turn.questions = call, 0
                    reply = turn.begin(call, *kind.find(call))
                    result = turn.end(await self._wait(turn, reply) if turn.method.waits else reply)
            except CancelledError as why:  # by the node, which drops the answer, or by the method
                results.append(turn.failed(why) if turn.is_cancelled() else self._error(turn, why))
                break
            except self.faults as why:
                if isinstance(why, GeneratorExit) and self.turn is not turn:
                    raise  # the coroutine is being closed between two steps
                result = self._error(turn, why)
            if turn.observation is not None:
                turn.conclude()
            size += len(result + turn.notes.get(len(results), "")) if turn.notes else len(result)
            if size > SURELY_FITS:
                _add_last(turn, results, result, room)
                break
            results.append(result)
            if turn.participants or (room and not _is_certain(room, turn, call, result)):
                break
            if turn.has_several:
                turn.retire()
        if isinstance(turn, EntriesTurn):
            turn.end_reads()
        self.turn = turn.entity = None
        if turn.made is not None:
            seal(turn.made)
        turn.made = None
        return _answer(turn, ",".join(results))

    def _refuse(self, invocation: Invocation) -> str:
        why = write(f"this worker has no kind {invocation.kind}")
        return f'[{invocation.number},[["failed",{why}]]]'
