"""Hints of classes with named members: dataclasses, TypedDicts and NamedTuples."""

from __future__ import annotations

import dataclasses
import typing
from collections.abc import Callable, Mapping
from copy import deepcopy
from functools import cached_property, partial
from inspect import getattr_static
from types import MemberDescriptorType
from typing import Any, TypeAlias

from .compiled import maker_of, test_of, writer_of
from .jsontext import show
from .records import Hint, Lossy, Misfit, Record, Unsuitable
from .roundtrip import same, with_trial
from .unions import is_mutable
from .untyped import ANYTHING

Look: TypeAlias = Callable[[Any], Hint]  # returns the hint of a member's type
Makers: TypeAlias = dict[str, Callable[[], Any]]

_FRESH: tuple[Any, ...] = (list, dict, set)


def hints_of(owner: Any) -> dict[str, Any]:
    """Return the hints of a class or a function. Raises Unsuitable if a name is not defined."""
    try:
        return typing.get_type_hints(owner, include_extras=True)
    except NameError as error:
        raise Unsuitable(
            f"{error.name}, which is not defined when the program runs; "
            "define or import it outside of functions and of `if TYPE_CHECKING`"
        ) from None


def default_of(field: dataclasses.Field[Any]) -> Callable[[], Any] | None:
    """Return what makes a field's default. The result shares nothing with an earlier one."""
    factory = field.default_factory
    if factory is not dataclasses.MISSING:
        return factory if factory in _FRESH else lambda: deepcopy(factory())
    return None if field.default is dataclasses.MISSING else partial(deepcopy, field.default)


def with_defaults(given: dict[str, Any], defaults: Makers) -> dict[str, Any]:
    """Return the given members, and a fresh default for each that is missing."""
    return {name: make() for name, make in defaults.items() if name not in given} | given


# ---- dataclasses ----


def _runs_own_code(kind: type[Any]) -> bool:
    """Tell whether making an instance does more than store the arguments."""
    fields = dataclasses.fields(kind)
    made_by: Any = getattr(kind.__init__, "__code__", None)
    guards = (getattr_static(kind, field.name, None) for field in fields)
    inherited: list[Any] = [kind.__new__, kind.__setattr__]
    return (
        made_by is None
        or made_by.co_filename != "<string>"  # not by `dataclasses`
        or made_by.co_argcount + made_by.co_kwonlyargcount != 1 + len(fields)  # InitVar, init=False
        or not all(field.init for field in fields)
        or hasattr(kind, "__post_init__")
        or inherited[0] is not object.__new__
        or (inherited[1] is not object.__setattr__ and not _is_frozen(kind))
        or any(hasattr(g, "__set__") and not isinstance(g, MemberDescriptorType) for g in guards)
    )


def _is_frozen(kind: Any) -> bool:
    return bool(kind.__dataclass_params__.frozen)


class _Dataclass:
    """Reads and checks instances of a dataclass."""

    def __init__(self, kind: type[Any], look: Look, open: bool) -> None:
        hints, fields = hints_of(kind), dataclasses.fields(kind)
        self.kind = kind
        self.members = {f.name: look(hints[f.name]) for f in fields if f.init}
        self.late = {f.name: _or_anything(look, hints[f.name]) for f in fields if not f.init}
        makers = {field.name: default_of(field) for field in fields if field.init}
        required = [name for name, make in makers.items() if make is None]
        self.record = Record(self.members, required, open=open)
        self._defaults = {n: make for n, make in makers.items() if make and self._is_mutable(n)}

    def _is_mutable(self, name: str) -> bool:
        return is_mutable(self.members[name])

    def others_fit(self, value: Any) -> bool:
        """Check the attributes that are no arguments of the class. Raises Lossy."""
        held: dict[str, Any] = getattr(value, "__dict__", {})
        for name in held.keys() - self.members.keys() - self.late.keys():
            if not hasattr(self.kind, name):
                ANYTHING.fits(held[name])
            elif not isinstance(getattr(self.kind, name), cached_property):
                raise Lossy(f"{self.kind.__name__}.{name} would be lost; give it a type hint")
        return all(h.fits(getattr(value, n)) for n, h in self.late.items() if hasattr(value, n))

    def read(self, value: Any) -> Any:
        late: dict[str, Any] = {}
        if self.late and value.__class__ is dict:
            late = {name: value[name] for name in self.late if name in value}
            value = {name: item for name, item in value.items() if name not in late}
        given = self.record.read(value)
        others: Mapping[str, Any] = {}
        if not given.keys() <= self.members.keys():
            others = {name: given[name] for name in given if name not in self.members}
            given = {name: given[name] for name in given if name in self.members}
        if len(given) < len(self.members):
            given = with_defaults(given, self._defaults)
        try:
            made = self.kind(**given)
        except ValueError as error:  # by __post_init__
            raise Misfit(str(error)) from error
        for name, item in others.items():
            if hasattr(made, "__dict__") and not hasattr(self.kind, name):
                made.__dict__[name] = item
        for name, item in late.items():
            self._set_late(made, name, item)
        return made

    def _set_late(self, made: Any, name: str, item: Any) -> None:
        """Restore a field with ``init=False``. Callers from outside cannot choose its value."""
        try:
            value = self.late[name].read(item)
        except Misfit as misfit:
            raise misfit.inside(name) from None
        if self.record.open:
            object.__setattr__(made, name, value)
        elif not same(getattr(made, name, None), value):
            raise Misfit("is set by the class, and cannot be given", name)


def _or_anything(look: Look, hint: Any) -> Hint:
    try:
        return look(hint)
    except Unsuitable:
        return ANYTHING


def dataclass_of(kind: type[Any], look: Look, open: bool) -> Hint:
    """Return the hint of a dataclass. If ``open``, members that it does not know are kept."""
    about = _Dataclass(kind, look, open)
    members, has_dict = about.members, kind.__dictoffset__ != 0
    usual = f"len(v.__dict__) == {len(members)}" if has_dict else "True"
    begin = f"type(v) is kind and ({'False' if about.late else usual} or others_fit(v))"
    hint = Hint(
        f"an object ({kind.__name__})",
        about.record.schema(),
        test_of(members, begin, "v.{}", kind=kind, others_fit=about.others_fit),
        about.read,
        writes=writer_of(members, kind) if has_dict else None,
        parts=lambda: [*members.values(), *about.late.values()],
        members=frozenset(members),
    )
    if _runs_own_code(kind):
        return with_trial(hint, f"{kind.__name__}(…) runs each time that the value is read")
    if not has_dict or _is_frozen(kind):
        return hint
    take_over = maker_of(kind, about.record)

    def read(value: Any) -> Any:
        made = take_over(value)
        return about.read(value) if made is None else made

    return dataclasses.replace(hint, read=read)


# ---- TypedDicts and NamedTuples ----


def typed_dict_of(kind: Any, look: Look, open: bool) -> Hint:
    """Return the hint of a TypedDict."""
    members = {name: look(hint) for name, hint in hints_of(kind).items()}
    required: frozenset[str] = kind.__required_keys__
    record = Record(members, required, open=open)

    def test(value: Any, fits: Callable[[Hint, Any], bool]) -> bool:
        given: dict[str, Any] = value
        return (
            type(value) is dict
            and given.keys() >= required
            and all(
                fits(members[name], item)
                if name in members
                else open and fits(ANYTHING, {name: item})
                for name, item in given.items()
            )
        )

    return Hint(
        f"an object ({kind.__name__})",
        record.schema(),
        lambda value: record.fits(value) or test(value, lambda hint, item: hint.fits(item)),
        record.read,
        record.native,
        takes=lambda value: record.takes(value) or test(value, lambda h, item: h.accepts(item)),
        parts=members.values,
    )


def named_tuple_of(kind: Any, look: Look) -> Hint:
    """Return the hint of a NamedTuple. It is a list in JSON, and can also be given as an object."""
    names: tuple[str, ...] = kind._fields
    hints = hints_of(kind)
    members = {name: look(hints.get(name, Any)) for name in names}
    defaults: Makers = {name: partial(deepcopy, v) for name, v in kind._field_defaults.items()}
    record = Record(members, members.keys() - defaults.keys(), open=False)
    title = f"a list of {', '.join(names)} ({kind.__name__})"

    def read(value: Any) -> Any:
        if value.__class__ is list and len(value) <= len(names):
            value = dict(zip(names, value, strict=False))
        if value.__class__ is not dict:
            raise Misfit(f"{show(value)} is not {title}")
        given = with_defaults(record.read(value), defaults)
        return kind._make(given[name] for name in names)

    schema = {
        "type": "array",
        "prefixItems": [hint.schema for hint in members.values()],
        "minItems": len(record.required),
        "maxItems": len(names),
    }
    fits = test_of(members, "type(v) is kind", "v.{}", kind=kind)
    return Hint(title, schema, fits, read, parts=members.values)
