"""Writes the effects by which an entity starts and cancels tasks."""

from __future__ import annotations

from typing import Any

from .. import limits
from ..kinds import Kind
from ..limits import check_name, check_size
from ..values.jsontext import code, write
from ..values.untyped import check_depth
from .definition import TaskFunction


def _identity(task: Any, label: object) -> str:
    if not issubclass(task.__class__, (TaskFunction, str)):
        raise TypeError(f"expected a function marked @task, or a task's name, not {code(task)}")
    if not isinstance(label, str):
        raise TypeError(f"a task's label must be a str, not {code(label)}")
    name = task if isinstance(task, str) else task.name
    check_name(label, limits.TASK_LABEL_BYTES_MAX, "the task's label")
    return f"{write(name)},{write(label)}"


def start_effect(
    kind: Kind,
    entity: object,
    task: TaskFunction[..., Any] | str,
    done: Any,
    label: str,
    args: tuple[Any, ...],
    named: dict[str, Any],
) -> str:
    """Return the effect that starts a task. Raises TypeError or ValueError."""
    is_own = getattr(done, "__self__", None) is entity and kind.receiver(done.__name__)
    if args or (done is not None and not is_own):
        raise TypeError(
            "`done` must be a method of this entity, and the task's arguments need keywords: "
            "start_task(charge, done=self.charged, cents=500)"
        )
    identity = _identity(task, label)
    if isinstance(task, str):
        input = write(named)
        check_depth(input)
    else:
        task.check()
        input = task.method.bind((), named)
        kind.started[task.name] = task
    check_size(input, limits.TASK_INPUT_BYTES_MAX, "the task's input")
    return f'["task",{identity},{input},{write(done and done.__name__)}]'


def cancel_effect(task: TaskFunction[..., Any] | str, label: str) -> str:
    """Return the effect that cancels a task."""
    return f'["cancel_task",{_identity(task, label)}]'
