"""Assembles the output of an entity's tasks from ``$task`` events and ``$output`` snapshots."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any, Literal

_ENDED_MAX = 256


@dataclass(frozen=True)
class TaskOutput:
    """The live output of a task."""

    name: str
    """The task's name."""
    label: str
    """The label given to ``start_task``."""
    key: str
    """Identifies the task across its attempts."""
    attempt: int
    """The number of the current attempt."""
    output: list[Any]
    """All items so far. A retry cuts them back to the last checkpoint."""
    start: int = 0
    """The index of the first item that is new in this update."""
    ended: Literal["ok", "failed", "cancelled", "unknown"] | None = None
    """Set in the last update. ``"unknown"`` means that the task ended during a gap."""


class Outputs:
    """The tasks that one watcher knows, by key."""

    def __init__(self) -> None:
        """Begin without any."""
        self.needs_snapshot = True
        self._running: dict[str, TaskOutput] = {}
        self._ended: dict[str, int] = {}  # the last attempt; a snapshot can overtake its events
        self._early: dict[str, dict[str, Any]] = {}  # the last event that lacks earlier items

    @property
    def keys(self) -> list[str]:
        """Return the tasks that a snapshot should list even if they have ended."""
        return list({**self._running, **self._early})

    def take_event(self, told: dict[str, Any]) -> TaskOutput | None:
        """Return the update for a ``$task`` event, or None if it has nothing to show."""
        key, attempt, start, ended = told["key"], told["attempt"], told["from"], told.get("ended")
        known = self._running.get(key)
        if attempt <= self._ended.get(key, -1) or (known and attempt < known.attempt):
            return None
        output = known.output if known else []
        items: list[Any] = told["items"]
        if not self._continues(known, told):
            self.needs_snapshot = True
            self._early[key] = told
            return None
        if known and attempt == known.attempt:
            start, items = len(output), items[len(output) - start :]
            if not items and not ended:
                return None
        output = output[:start] + items
        return self._keep(
            TaskOutput(told["name"], told["label"], key, attempt, output, start, ended)
        )

    def take_snapshot(self, tasks: list[dict[str, Any]]) -> list[tuple[TaskOutput, int]]:
        """Return the updates for the reply of ``$output``, each with -1 if items are missing."""
        self.needs_snapshot = False
        listed = {task["key"] for task in tasks}
        ends = [self._end_incomplete(key) for key in self.keys if key not in listed]
        self._early.clear()
        updates = map(self.take_event, tasks)
        return [(task, -1) for task in ends if task] + [(task, 0) for task in updates if task]

    def _end_incomplete(self, key: str) -> TaskOutput | None:
        """End a task that the node no longer has."""
        known, told = self._running.get(key), self._early.get(key, {})
        if ended := told.get("ended"):
            output = known.output if known and known.attempt == told["attempt"] else []
            name, label, attempt = told["name"], told["label"], told["attempt"]
            return self._keep(TaskOutput(name, label, key, attempt, output, len(output), ended))
        return known and self._keep(replace(known, start=len(known.output), ended="unknown"))

    def _continues(self, known: TaskOutput | None, told: dict[str, Any]) -> bool:
        """Tell whether the known items before ``from`` are those of the event's attempt."""
        attempt: int = told["attempt"]
        start: int = told["from"]
        if known is None or start == 0:
            return start == 0
        # `from` is the checkpoint only in an attempt's first event, which has no items.
        is_first = not told["items"] and not told.get("ended")
        is_next = is_first and attempt == known.attempt + 1 and not self.needs_snapshot
        return start <= len(known.output) and (attempt == known.attempt or is_next)

    def _keep(self, task: TaskOutput) -> TaskOutput:
        if task.ended:
            self._running.pop(task.key, None)
            self._ended[task.key] = task.attempt
            if len(self._ended) > _ENDED_MAX:
                del self._ended[next(iter(self._ended))]
        else:
            self._running[task.key] = task
        return replace(task, output=task.output.copy())
