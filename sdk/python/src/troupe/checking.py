"""Answers `troupe reload --check`: does a stored state, entry, reminder, message or task fit?

No method runs except ``upgrade`` and ``upgrade_entry``.
docs/reference/worker-protocol.md describes the ``check`` call.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, TypeAlias

from .decorators import read as reads
from .entries.journal import Journal
from .entries.migration import move_entries
from .faults import Mistake
from .fields import WATCHERS, take_hidden
from .methods import Method
from .tasks.outcome import result_hint
from .values.jsontext import read, write
from .values.records import Misfit
from .values.tags import restore

if TYPE_CHECKING:
    from .frames import Check
    from .kinds import Kind
    from .tasks.definition import TaskFunction

Finding: TypeAlias = list[str]  # the problem, the field or method, and details


def checker_of(kind: Kind) -> Method:
    """Return the built-in method that answers a ``check`` call."""

    def check(_: Any, item: str, name: str = "", json: str = "", version: int = 0) -> list[Finding]:
        if item == "state":
            return list(_check_state(kind, read(json), version))
        if item == "entry":
            return [] if name == WATCHERS else list(_check_entry(kind, name, json, version))
        if item == "outcome":
            return _check_outcome(kind, name, *read(json))
        if item == "reminder" and not json and kind.has(name):  # such as a task's `done`
            return []
        method = kind.own(name) if item == "reminder" else kind.methods.get(name)
        if method is None:
            return [[f"{item}_gone", name, ""]]
        try:
            if json:
                _check_arguments(method, read(json))
        except Misfit as misfit:
            return [[f"{item}_invalid", name, misfit.text]]
        return []

    function: Any = reads(check)
    return Method(kind.cls.__name__, "check", function, open=True)


def _check_arguments(method: Method, request: Any) -> None:
    """Raise Misfit if the method rejects or ignores any of the arguments."""
    given = method.request.read({} if request is None else request)
    for unknown in given.keys() - method.request.members.keys():
        raise Misfit("is no longer a parameter", unknown)


def check_task(task: TaskFunction[..., Any], pending: Check) -> Iterator[str]:
    """Yield the reasons for which the next attempt of a pending task would fail to start."""
    try:
        _check_arguments(task.method, read(pending.input or "null"))
    except Misfit as misfit:
        yield misfit.text
    try:
        if pending.checkpoint:
            task.checkpoints.read(restore(read(pending.checkpoint)))
    except Misfit as misfit:
        yield f"the checkpoint: {misfit.text}"


def _check_outcome(kind: Kind, name: str, task: str, result: str) -> list[Finding]:
    """Check a ``done`` method. ``result`` is JSON, or "" unless the task has succeeded."""
    try:
        done = kind.receiver(name)
        if done is None:
            return [["reminder_gone", name, ""]]
        if result and (hint := result_hint(kind, done, task)):
            hint.read(read(result))
    except (Mistake, Misfit) as why:
        return [["outcome_invalid", name, str(why)]]
    return []


def _upgraded(kind: Kind, state: Any, version: int) -> dict[str, Any]:
    take_hidden(state)
    if version < kind.options.version and kind.upgrades:
        before = read(write(state))
        state = kind.cls.upgrade(state, version)
        state = read(write(move_entries(kind.fields, before, version, state, Journal(None))[0]))
    return kind.fields.without_collections(state or {})


def state_to_check(kind: Kind, request: dict[str, Any]) -> str | None:
    """Return the upgraded state in a ``check`` request as JSON, if it has one that loads."""
    if request["item"] != "state":
        return None
    try:
        state = _upgraded(kind, read(request["json"]), request.get("version", 0))
        kind.fields.record.read(restore(state))
    except Misfit:
        return None
    return write(state)


def _check_state(kind: Kind, state: Any, version: int) -> Iterator[Finding]:
    try:
        state = _upgraded(kind, state, version)
    except Misfit as misfit:
        yield ["state_invalid", misfit.where, misfit.text]
        return
    members = kind.fields.record.members
    for name, stored in kind.fields.with_stored_names(state).items():
        if name not in members:
            yield from _unread(name, stored, kind.fields.renamed.get(name))
            continue
        try:
            stored = restore(stored)
            loaded = members[name].read(stored)
        except Misfit as misfit:
            yield ["state_invalid", name, misfit.inside(name).text]
        else:
            yield from _gone_inside(name, stored, loaded)


def _check_entry(kind: Kind, name: str, json: str, version: int) -> Iterator[Finding]:
    of = kind.fields.collection_keys.get(name)
    if of is None or of.name != name:
        yield ["collection_gone", name, ""]
    elif json:
        stored = restore(of.upgraded(read(json), version))
        try:
            loaded = of.hint.read(stored)
        except Misfit as misfit:
            yield ["entry_invalid", name, misfit.text]
        else:
            yield from _gone_inside(f"{name}.*", stored, loaded)


def _unread(path: str, stored: Any, old_name: str | None = None) -> Iterator[Finding]:
    """Report a value that no field gets. `old_name` is the member that is read instead."""
    problem = "field_gone" if old_name is None else "field_shadowed"
    if stored is not None:
        yield [problem if stored else f"empty_{problem}", path, old_name or ""]


def _attributes(cls: Any) -> dict[str, str] | None:
    """Return the attributes of a dataclass or model by their keys in JSON; None for other classes."""
    if hasattr(cls, "__dataclass_fields__"):
        return {field.name: field.name for field in dataclasses.fields(cls)}
    if not hasattr(cls, "model_fields") or cls.model_config.get("extra") == "allow":
        return None
    if cls.__pydantic_root_model__ or cls.__pydantic_decorators__.model_serializers:
        return None
    return {
        key: name
        for name, field in (cls.model_fields | cls.model_computed_fields).items()
        for key in (name, field.alias, getattr(field, "serialization_alias", None))
        if key
    }


def _gone_inside(path: str, stored: Any, loaded: Any) -> Iterator[Finding]:
    """Yield the stored members that nested dataclasses and models no longer declare."""
    cls = loaded.__class__
    if stored is loaded:
        return
    if stored.__class__ is list and issubclass(cls, (list, tuple)):
        for item, made in zip(stored, loaded, strict=False):
            yield from _gone_inside(f"{path}.*", item, made)
    elif stored.__class__ is dict and issubclass(cls, dict):
        for (key, item), made in zip(stored.items(), loaded.values(), strict=False):
            yield from _gone_inside(f"{path}.*", item, loaded.get(key, made))
    elif stored.__class__ is dict and (attributes := _attributes(cls)) is not None:
        for key, item in stored.items():
            if key in attributes:
                made = getattr(loaded, attributes[key], None)
                yield from _gone_inside(f"{path}.{key}", item, made)
            else:
                yield from _unread(f"{path}.{key}", item)
