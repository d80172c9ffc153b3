"""Runs one attempt of a task, on the event loop or in a thread.

A blocking task's thread hands everything except ``emit`` to the loop, and waits for the result.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import os
from collections import deque
from collections.abc import Callable, Coroutine
from contextlib import nullcontext, suppress
from contextvars import copy_context
from functools import cached_property, partial
from threading import Event
from typing import TYPE_CHECKING, Any

from .. import logs
from ..callers import Caller
from ..errors import Internal, InvalidArgument, Refused, fault
from ..faults import TookTooLong, log_fault, one_line
from ..forks import exit_child
from ..frames import WHY, Run
from ..indexes.query import Query
from ..methods import Method
from ..notes import write_error, write_note
from ..observing.api import CallInfo
from ..observing.current import current_attempt
from ..observing.observation import Observation
from ..observing.tracing import is_tracing
from ..refusals import write_refusal
from ..values.conversions import UNFIT, Use, prepare
from ..values.jsontext import code, write, write_public
from ..values.records import Hint, Misfit
from ..values.tags import with_tags
from ..values.untyped import check_depth, unwritable
from . import offloaded
from .context import BlockingTask, Task
from .definition import TaskFunction

if TYPE_CHECKING:
    from .runner import Runner

# The node enforces the real limits, which are lower. This one bounds frames and memory.
_CHARACTERS_MAX = 2 << 20
_LIMITS = "results and checkpoints are limited to 256 KiB, items to 60 KiB, and output to 1 MiB"


def _encode(hint: Hint | None, value: Any, use: Use, what: str) -> str:
    """Return a value as JSON. With a hint, it must also be of that type. Raises TypeError."""
    try:
        prepared = value if hint is None else prepare(hint, value, use, what)
        if hint is not None and prepared is UNFIT:
            raise TypeError(f"{code(value)} is not of type {hint.code}")
        if hint is not None and use is Use.STORED:
            prepared = with_tags(hint, prepared)
        text = (write_public if use is Use.PUBLIC else write)(prepared)
        check_depth(text)
    except (TypeError, ValueError, RecursionError) as why:
        raise unwritable(what, value, why) from None
    if len(text) > _CHARACTERS_MAX:
        raise InvalidArgument(f"{what} is too large: {_LIMITS}")
    return text


class Attempt:
    """An attempt, from the node's ``run`` until its function has ended."""

    def __init__(self, runner: Runner, task: TaskFunction[..., Any], run: Run) -> None:
        """Start the attempt that an element of ``run`` describes."""
        self.task = task
        self.number = run.number
        self.about = run
        self.is_over = False  # the node ignores further messages, except for `finish`
        self.has_finished = False
        self._runner = runner
        self._loop = asyncio.get_running_loop()
        self._unsaved: deque[asyncio.Future[None]] = deque()
        self._waits: set[asyncio.Future[Any]] = set()  # cancelled when the attempt is over
        self._questions = self._emitted = 0
        self._has_thread = False
        self._error = ""  # for the note
        self._observation: Observation | None = None
        if runner.layers or is_tracing():  # `abort` ends the observation before it cancels
            self._observation = Observation(self.info, runner.layers, lambda: runner.is_loop_ending)
        self._span = self._observation.span if self._observation else None
        self.work = self._loop.create_task(self._run())

    @cached_property
    def caller(self) -> Caller:
        """The caller of the method that started the task."""
        return self.about.caller

    @cached_property
    def info(self) -> CallInfo:
        """The attempt, as logs and middleware see it."""
        run = self.about
        kind, _, id = run.entity.partition("/")
        again = run.attempt > 1
        return CallInfo(kind, id, run.name, "task", run.input, self.caller, None, run.trace, again)

    @cached_property
    def signal(self) -> Event:
        """The event that ``abort`` sets. Threads that race to create it get the same one."""
        event: Event = self.__dict__.setdefault("signal", self._runner.signal_for(self))
        return event

    def time_out(self) -> None:
        """Report that the node is about to abort the attempt for its timeout."""
        if self._observation:
            self._observation.fail(TookTooLong(f"the task {self.task.name} timed out"))

    def abort(self) -> None:
        """Interrupt the function as far as possible, and discard its result."""
        if self.is_over:
            return
        self._end("CANCELLED")
        self.signal.set()
        if not self._has_thread:
            self.work.cancel()

    def _end(self, status: str | None = None) -> None:
        if self._observation:
            self._observation.end(status)
        self.is_over = True
        if logs.unfinished:
            logs.send_unfinished()
        for waiting in self._waits:
            waiting.cancel()

    async def _run(self) -> None:
        current_attempt.set(self)
        offloaded.track()
        try:
            ending = f'"OK",{await self._result()}'
        except self._runner.faults as why:
            if isinstance(why, GeneratorExit) and asyncio.current_task(self._loop) is not self.work:
                raise  # the garbage collector is closing this coroutine
            if self._runner.is_loop_ending:  # as by another task's `sys.exit`: this attempt is lost
                self._runner.close()
                return
            ending = self._write_error(why)
        if self.is_over:
            await offloaded.wait()
        else:
            self._end()
            self.finish(self._with_note(ending))

    def _with_note(self, ending: str) -> str:
        note = write_note(self._span, self._error)
        if not note:
            return ending
        return f"{ending},null,{note}" if ending.startswith('"OK"') else f"{ending},{note}"

    def finish(self, ending: str) -> None:
        """Tell the node, once, that the function has ended. That frees the slot."""
        if not self.has_finished:
            self.has_finished = True
            self._runner.post("finish", f"[{self.number},{ending}]")

    async def _result(self) -> str:
        task, about = self.task, self.about
        if not about.is_readable:
            raise InvalidArgument(WHY)
        try:
            t = (Task if task.is_async else BlockingTask)(self)
            arguments = task.method.read_request({} if about.input is None else about.input)
        except Misfit as why:  # retried, because a deploy may be about to bring the right code
            raise TypeError(f"the input or checkpoint does not match {task.name}: {why}") from None
        call = partial(task.function, t, **arguments)
        try:
            if task.is_async:
                with self._observation or nullcontext():
                    result = await call()
            else:
                result = await self._in_thread(call)
        finally:
            self._end_forked_child()
        self._check()
        try:
            return _encode(task.method.reply, result, Use.SENT, f"the result of {task.name}")
        except TypeError as why:  # permanent, because a retry would repeat work that has succeeded
            raise fault(InvalidArgument(self._blame(why))) from None

    def _write_error(self, why: BaseException) -> str:
        error = why if isinstance(why, Refused) else fault(Internal(self._blame(why)))
        ending = write_refusal(error, self.task.name)
        if self._observation:
            self._observation.end(error.status)
        return ending

    def _blame(self, why: BaseException) -> str:
        """Log an exception, and return its text for the node."""
        if not self.is_over or isinstance(why, Exception):
            place = self.about.entity, self.task.name
            log_fault(why, "the task %s failed", self.task.name, troupe_task=place)
            self._error = write_error(why, self.task.where)
            if self._observation:
                self._observation.fail(why)
        return one_line(why, self.task.where)

    def _end_forked_child(self) -> None:
        if os.getpid() != self._runner.node.pid:
            exit_child()

    def speaker(self) -> logs.Speaker | None:
        """Return the speaker for the attempt's log lines, unless the node would ignore them."""
        node, context = self._runner.node, logs.write_context(self.info)
        return None if self.is_over else logs.Speaker(node, self.number, context, self)

    # ---- requests of the function ----

    def _check(self) -> None:
        if self.is_over:
            raise asyncio.CancelledError

    def _track(self, future: asyncio.Future[Any]) -> asyncio.Future[Any]:
        self._waits.add(future)
        future.add_done_callback(self._waits.discard)
        if self.is_over:
            future.cancel()
        return future

    def emit(self, item: object) -> None:
        """Send an output item. Any thread may call this."""
        self._check()
        text = _encode(None, item, Use.PUBLIC, "the emitted item")
        self._emitted += len(text) + 1
        if self._emitted > _CHARACTERS_MAX:
            raise InvalidArgument(f"the output is too large: {_LIMITS}")
        self._runner.post("emit", f"[{self.number},{text}]")

    async def checkpoint(self, value: object) -> None:
        """Send a checkpoint, and wait for its commit."""
        self._check()
        task = self.task
        what = f"the checkpoint of {task.name}'s `t: Task[…]`"
        text = _encode(task.checkpoints, value, Use.STORED, what)
        self._runner.post("checkpoint", f"[{self.number},{text}]")
        self._unsaved.append(saved := self._loop.create_future())
        await self._track(saved)

    def confirm(self) -> None:
        """Note that the oldest unconfirmed checkpoint is committed."""
        if self._unsaved and not (saved := self._unsaved.popleft()).done():
            saved.set_result(None)

    async def ask(self, to: str, method: Method | Query, request: str, timeout_ms: int) -> Any:
        """Call an entity, and return its reply."""
        self._check()
        self._questions += 1
        key = str(self._questions)  # the node adds the attempt's token
        members, answer = self._runner.question(self.number, key, to, method, request, timeout_ms)
        if self._span:
            members += f',null,"{self._span}"'
        self._runner.post("call", f"[{members}]")
        return await self._track(answer)

    # ---- blocking tasks ----

    async def _in_thread(self, call: Callable[[], Any]) -> Any:
        threads, ended = self._runner.threads, asyncio.Event()
        result: concurrent.futures.Future[Any] = concurrent.futures.Future()

        def job() -> None:
            try:
                with self._observation or nullcontext():
                    value = call()
                result.set_result(value)
            except BaseException as why:  # noqa: BLE001
                self._end_forked_child()
                result.set_exception(why)
            self._end_forked_child()
            with suppress(RuntimeError):  # the loop is closed
                self._runner.call_soon(ended.set)

        threads.start(partial(copy_context().run, job))
        self._has_thread = True
        threads.busy.add(self)
        await ended.wait()
        self._has_thread = False
        threads.busy.discard(self)
        threads.release()
        if (error := result.exception()) is not None:
            raise error  # without the frames of `result`
        return result.result()

    def block_on(self, work: Callable[[], Coroutine[Any, Any, Any]]) -> Any:
        """Run a coroutine on the loop, from another thread, and return its result."""
        busy = self._runner.threads.busy
        ended: concurrent.futures.Future[asyncio.Future[Any]] = concurrent.futures.Future()

        def begin() -> None:
            busy.discard(self)
            self._track(self._loop.create_task(work())).add_done_callback(end)

        def end(done: asyncio.Future[Any]) -> None:
            if self._has_thread:
                busy.add(self)
            ended.set_result(done)

        self._check()
        self._runner.call_soon(begin)
        return ended.result().result()
