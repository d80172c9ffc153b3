"""Runs errands: all calls of one, and then there is an answer."""

from __future__ import annotations

import logging
from asyncio import CancelledError
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, TypeAlias

from .batches import Batches
from .entries.turn import EntriesTurn, ReadEntries
from .errors import Refused
from .faults import Mistake
from .kinds import Kind
from .turn import PREPARES, SURELY_FITS, Ask, Turn
from .values.jsontext import write

# Waits for what an async method returns.
Wait: TypeAlias = Callable[[Turn, Awaitable[Any]], Awaitable[Any]]

_logger = logging.getLogger("troupe")


class Errands:
    """Runs errands with the kinds of a program."""

    def __init__(
        self, kinds: Mapping[str, Kind], ask: Ask, wait: Wait, read: ReadEntries | None = None
    ) -> None:
        """Have ``ask`` call other entities, ``wait`` await methods, and ``read`` read entries."""
        self.kinds = kinds
        self.features = frozenset[str]()  # of the node
        self.turn: Turn | None = None  # of the entity whose methods run now
        # Exceptions that fail only their own call. World lets pytest.fail and Ctrl-C through.
        self.faults: tuple[type[BaseException], ...] = (BaseException,)
        self._ask = ask
        self._wait = wait
        self._read = read

    def waits(self, errand: list[Any]) -> bool:
        """Tell whether an errand may have to wait for something."""
        kind = self.kinds.get(errand[1])
        if kind is None or not kind.waits:
            return False
        for call in errand[6]:
            if call[0] in PREPARES:
                continue
            try:
                method = kind.methods.get(call[1]) if call[0] == "call" else kind.find(call)[0]
            except Mistake:  # raised again when the call runs, and fails it
                continue
            if method is not None and method.waits:
                return True
        return False

    def run(self, errand: list[Any]) -> str:
        """Return the answer to an errand of which ``waits`` is not true."""
        kind = self.kinds.get(errand[1])
        if kind is None:
            return self._refuse(errand)
        self.turn = turn = (
            EntriesTurn(kind, errand, self._ask, self._read)
            if kind.collections
            else Turn(kind, errand, self._ask)
        )
        methods = kind.methods
        results: list[str] = []
        size = 0
        calls = errand[6]
        joins = len(calls) > 1 and any("joins" in (call[5] or ()) for call in calls)
        batches = Batches(turn, calls) if joins else None
        for call in calls:
            if results:
                turn.hand_over(call)
            try:
                if call[0] != "call":
                    result = turn.run(call)
                elif batches is None:
                    result = turn.end(turn.begin(call, methods.get(call[1]), call[2]))
                elif not batches.can_run(results, size):
                    break
                else:
                    result = batches.run(len(results))
            except Refused as why:
                result = turn.refused(why, self.features)
            except self.faults as why:
                _logger.exception("%s failed", turn.method.title)
                result = turn.failed(why)
            size += len(result)
            if size > SURELY_FITS and results:
                break  # the node asks for this call and the rest anew
            results.append(result)
            if turn.participants:
                break  # the next call has to see whether the transaction commits
        if len(calls) > 1:
            turn.close()
        self.turn = turn.entity = None  # which refers to the turn; no need for a garbage collection
        return f"[{errand[0]},[{','.join(results)}]]"

    async def run_side_by_side(self, errand: list[Any]) -> str:
        """Return the answer to an errand while others run, too."""
        kind = self.kinds[errand[1]]
        turn = (
            EntriesTurn(kind, errand, self._ask, self._read)
            if kind.collections
            else Turn(kind, errand, self._ask)
        )
        results: list[str] = []
        size = 0
        self.turn = turn
        for call in errand[6]:
            try:
                if call[0] in PREPARES:
                    result = turn.run(call)
                else:
                    turn.questions = 0
                    reply = turn.begin(call, *kind.find(call))
                    result = turn.end(await self._wait(turn, reply) if turn.method.waits else reply)
            except CancelledError as why:  # by the node, which drops the answer, or by the method
                results.append(turn.failed(why))
                break
            except Refused as why:
                result = turn.refused(why, self.features)
            except self.faults as why:
                if isinstance(why, GeneratorExit) and self.turn is not turn:
                    raise  # the coroutine is being closed between two steps
                _logger.exception("%s failed", turn.method.title)
                result = turn.failed(why)
            size += len(result)
            if size > SURELY_FITS and results:
                break
            results.append(result)
            if turn.participants:
                break
            if len(errand[6]) > 1:
                turn.retire()
        self.turn = turn.entity = None
        return f"[{errand[0]},[{','.join(results)}]]"

    def _refuse(self, errand: list[Any]) -> str:
        why = write(f"this worker has no kind {errand[1]}")
        return f'[{errand[0]},[["failed",{why}]]]'
