"""Runs the tasks of a world. Their frames share its line, as sdk/testkit/remote.h describes."""

from __future__ import annotations

import asyncio
import copy
import inspect
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from threading import Event
from typing import Any

from ..connection import Connection
from ..frames import Done
from ..kinds import Kind
from ..tasks.attempt import Attempt
from ..tasks.definition import TaskFunction, named
from ..tasks.runner import Runner
from ..values.jsontext import write


@dataclass(frozen=True)
class PendingTask:
    """A task whose outcome has not reached its entity."""

    name: str
    label: str
    key: str
    phase: str  # "queued", "running", "backoff", "finished" or "parked"
    attempt: int
    input: dict[str, Any]  # as JSON values
    output: list[Any]
    status: str  # of the last failed attempt; "OK" if none has failed
    error: str
    on_behalf_of: str  # the name of a caller


@dataclass(frozen=True)
class Output:
    """The output of a running task, as a client reads it."""

    name: str
    label: str
    items: list[Any]  # as JSON values


class _TaskLine(Connection):
    def __init__(self, line: Connection) -> None:
        self.link, self.pid, self._line = line.link, line.pid, line

    def send(self, *messages: str) -> None:
        self._line.send(*(f'{{"task":{message}}}' for message in messages))


class _VirtualSignal(Event):
    def __init__(self, attempt: Attempt) -> None:
        super().__init__()
        self._attempt = attempt

    def wait(self, timeout: float | None = None) -> bool:
        work = asyncio.Event().wait if timeout is None else partial(asyncio.sleep, timeout)
        with suppress(asyncio.CancelledError):
            self._attempt.block_on(work)
        return self.is_set()


class WorldRunner(Runner):
    """Declares each task when an entity first starts it."""

    def __init__(self, kinds: Mapping[str, Kind], line: Connection) -> None:
        """Serve the tasks that these kinds start."""
        super().__init__({}, {}, _TaskLine(line))
        self.declared: set[str] = set()
        self._kinds = kinds

    @property
    def is_open(self) -> bool:
        """Whether the world waits for some attempt."""
        return not all(attempt.has_finished for attempt in self.attempts.values())

    def _exit(self, numbers: list[int]) -> None:
        """Abort and close the attempts of a process that has ended in the world."""
        for attempt in filter(None, map(self.attempts.get, numbers)):
            attempt.abort()
            attempt.has_finished = True

    def signal_for(self, attempt: Attempt) -> Event:
        """Return an event on which a blocking task waits in virtual time."""
        return Event() if attempt.task.is_async else _VirtualSignal(attempt)

    def _find(self, name: str) -> TaskFunction[..., Any] | None:
        started = (kind.started[name] for kind in self._kinds.values() if name in kind.started)
        return self.tasks.get(name) or next(started, None) or named(name)

    def declare_started(self, done: list[Done]) -> None:
        """Declare the new tasks that the results of a ``done`` message start."""
        effects = (effect for each in done for result in each.results for effect in result.effects)
        for name in (effect.subject for effect in effects if effect.name == "task"):
            if name not in self.declared and (task := self._find(name)):
                self.tasks[name] = task
                self.declared.add(name)
                hello = {
                    "protocol": 1,
                    "causes": True,
                    "finishes": True,
                    "overdue": True,
                    "tasks": [task.declaration],
                }
                self.node.send(write({"hello": hello}))

    def stub(self, task: TaskFunction[..., Any] | str, function: Callable[..., Any]) -> None:
        """Run another function in a task's later attempts, with the task's options and types."""
        real = self._find(task) if isinstance(task, str) else task
        real = real or TaskFunction[..., Any](function, name=str(task))
        real.check()
        stub = self.tasks[real.name] = copy.copy(real)
        stub.function, stub.is_async = function, inspect.iscoroutinefunction(function)
