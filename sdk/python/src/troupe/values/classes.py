"""Hints of classes with named members: dataclasses, TypedDicts and NamedTuples."""

from __future__ import annotations

import builtins
import dataclasses
import sys
import typing
from collections.abc import Callable, Mapping
from contextlib import suppress
from copy import deepcopy
from functools import cached_property, partial
from inspect import getattr_static
from types import MemberDescriptorType
from typing import Any, TypeAlias

from . import unknown
from .compiled import list_maker_of, maker_of, test_of, writer_of
from .derived import Derived, doubt
from .frozen import Unfreezable, freeze
from .hidden_types import unhide_types
from .jsontext import show
from .models import KEEPER, is_field_info, with_field_info
from .records import Hint, Lossy, Misfit, Record, Unsuitable
from .roundtrip import same, with_trial
from .sources import formulas_of
from .unions import is_mutable
from .untyped import ANYTHING
from .varying import note_filled, varying_members

Look: TypeAlias = Callable[[Any], Hint]  # returns the hint of a member's type
Makers: TypeAlias = dict[str, Callable[[], Any]]

KEY_QUALIFIERS = ("Required", "NotRequired", "ReadOnly")  # of a TypedDict
_SCALARS = (str, int, float, bool)
_FRESH: tuple[Any, ...] = (list, dict, set)

_derivations: dict[type[Any], tuple[Derived | None, str]] = {}  # with the warning


def _names_in(owner: Any) -> dict[str, Any] | None:
    """Return a class's own names, unless its modules or the built-ins have the same.

    Without them ``typing`` swaps globals and locals, and a lambda in a hint cannot see its module.
    """
    if not isinstance(owner, type):
        return None
    bases = owner.__mro__[::-1]
    modules = [builtins, *(sys.modules.get(base.__module__) for base in bases)]
    taken = {name for module in modules for name in dir(module)}
    return {name: v for base in bases for name, v in vars(base).items() if name not in taken}


def hints_of(owner: Any) -> dict[str, Any]:
    """Return the hints of a class or a function. Raises Unsuitable if a name is not defined."""
    if isinstance(owner, type):
        unhide_types(owner)
    try:
        return typing.get_type_hints(owner, None, _names_in(owner), include_extras=True)
    except NameError as error:
        raise Unsuitable(
            f"{error.name}, which is not defined when the program runs; "
            "define or import it outside of functions and of `if TYPE_CHECKING`"
        ) from None


def maker_of_default(given: Any) -> Callable[[], Any] | None:
    """Return what makes a fresh copy of a default. None: there is no default.

    ``given`` is a value, MISSING, ``dataclasses.field(…)`` or ``pydantic.Field(…)``.
    """
    if given.__class__ is dataclasses.Field:
        factory = given.default_factory
        if factory is dataclasses.MISSING:
            return maker_of_default(given.default)
        return factory if factory in _FRESH else lambda: deepcopy(factory())
    if is_field_info(given):
        if given.is_required():
            return None
        return lambda: deepcopy(given.get_default(call_default_factory=True))
    return None if given is dataclasses.MISSING else partial(deepcopy, given)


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


def _freeze_class_attributes(kind: type[Any], hints: Mapping[str, Any]) -> None:
    """Make the containers without a type hint read-only. They are no fields, and so are shared."""
    for name in dir(kind):
        value = getattr_static(kind, name, None)
        if name not in hints and not name.endswith("__") and issubclass(value.__class__, _FRESH):
            complaint = (
                f"{kind.__name__}.{name} is read-only, because all instances share it and it is never "
                "saved: make it a field by giving it a type, or declare it as ClassVar"
            )
            with suppress(Unfreezable):
                setattr(kind, name, freeze(value, kind, complaint))


class _Dataclass:
    """Reads and checks instances of a dataclass."""

    def __init__(self, kind: type[Any], look: Look, open: bool) -> None:
        hints, fields = hints_of(kind), dataclasses.fields(kind)
        self.kind = kind
        _freeze_class_attributes(kind, hints)
        validates = hasattr(kind, "__pydantic_validator__")  # pydantic applies each Field(…)
        self.members = {
            f.name: look(hints[f.name] if validates else with_field_info(hints[f.name], f.default))
            for f in fields
            if f.init
        }
        self.late = {f.name: _or_anything(look, hints[f.name]) for f in fields if not f.init}
        makers = {field.name: maker_of_default(field) for field in fields if field.init}
        required = [name for name, make in makers.items() if make is None]
        self.record = Record(self.members, required, open=open)
        self._defaults = {
            field.name: make
            for field in fields
            if (make := makers.get(field.name))
            and (
                not validates
                if is_field_info(field.default)
                else is_mutable(self.members[field.name])
            )
        }
        self.varying = varying_members(kind, {field.name: field for field in fields})
        self._validates = validates and open
        if kind not in _derivations:
            _derivations[kind] = self._derivation()
        self.derived, self.warning = _derivations[kind]
        self._computed = self.derived.names if self.derived else set[str]()

    def _derivation(self) -> tuple[Derived | None, str]:
        kind, members, late = self.kind, self.members, self.late
        if not hasattr(kind, "__post_init__"):
            return None, ""
        schemas = [part.schema for hint in members.values() for part in hint.walk()]
        parts = {name for schema in schemas for name in schema.get("properties", ())}
        found = formulas_of(kind, members, late, parts)
        names = {
            n
            for n in found.derived
            if n in members or n in late or type(getattr_static(kind, n, None)) in _SCALARS
        }
        # No source shows a change in place, and an instance with slots has no room for KEPT.
        pure = {
            n for n in found.pure & late.keys() if kind.__dictoffset__ and not is_mutable(late[n])
        }
        warning = "; ".join(doubt(kind, name) for name in sorted(found.doubtful))
        return Derived(kind, members, names, pure) if names else None, warning

    def others_fit(self, value: Any) -> bool:
        """Check the attributes that are no fields. Returns True, or raises Lossy."""
        held: dict[str, Any] = getattr(value, "__dict__", {})
        ANYTHING.fits(unknown.kept(value))
        for name in held.keys() - self.members.keys() - self.late.keys() - self._computed:
            if not hasattr(self.kind, name):
                ANYTHING.fits(held[name])
            elif not isinstance(getattr(self.kind, name), cached_property):
                raise Lossy(f"{self.kind.__name__}.{name} would be lost; give it a type hint")
        return True

    def read(self, value: Any) -> Any:
        late: dict[str, Any] = {}
        stored = value
        if (self.late or self.derived) and value.__class__ is dict:
            late = {name: value[name] for name in self.late if name in value}
            made_here = (self.late.keys() | self._computed) - self.members.keys()
            value = {name: item for name, item in value.items() if name not in made_here}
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
        if self.varying:
            note_filled(self.kind, self.varying - stored.keys())
        if others:
            self._keep(made, others)
        if self._validates:
            self._restore_typed_dicts(made, given)
        for name, item in late.items():
            self._set_late(made, name, item)
        if self.derived and late:
            self.derived.note(made)
        return made

    def _keep(self, made: Any, others: Mapping[str, Any]) -> None:
        """Keep unknown members as attributes, or else apart."""
        apart: dict[str, Any] = {}
        for name, item in others.items():
            is_free = hasattr(made, "__dict__") and not hasattr(self.kind, name)
            (made.__dict__ if is_free else apart)[name] = item
        if apart:
            unknown.keep(made, apart)

    def _restore_typed_dicts(self, made: Any, given: dict[str, Any]) -> None:
        """Put back the unknown members that pydantic has dropped from TypedDicts."""
        for name in self._with_typed_dicts & given.keys():
            KEEPER.visit(given[name], getattr(made, name), typed=True)

    @cached_property
    def _with_typed_dicts(self) -> set[str]:
        return {
            name
            for name, hint in self.members.items()
            if any("properties" in part.schema and not part.members for part in hint.walk())
        }

    def _set_late(self, made: Any, name: str, item: Any) -> None:
        """Restore a field with ``init=False``. Callers from outside cannot choose its value."""
        try:
            value = self.late[name].read(item)
        except Misfit:
            value = item  # stored states can have these fields unchecked
        if self.record.open:
            if not self.derived or self.derived.keeps(made, name, value):
                object.__setattr__(made, name, value)
        elif self.derived and name in self.derived.pure:
            return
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
    usual = f"len(v.__dict__) == {len(members)}" if has_dict else "not kept(v)"
    begin = f"type(v) is kind and ({'False' if about.late else usual} or others_fit(v))"
    fits = test_of(
        members, begin, "v.{}", kind=kind, others_fit=about.others_fit, kept=unknown.kept
    )
    derived = about.derived
    hint = Hint(
        f"an object ({kind.__name__})",
        about.record.schema(),
        (lambda value: fits(value) and derived.refresh(value)) if derived else fits,
        about.read,
        writes=writer_of(members, kind) if has_dict else None,
        parts=lambda: [*members.values(), *about.late.values()],
        members=frozenset(members),
        warning=about.warning,
        varying=((frozenset(members), about.varying),) if about.varying else (),
    )
    if _runs_own_code(kind):
        return with_trial(hint, f"{kind.__name__}(…) runs each time that the value is read")
    if not has_dict or _is_frozen(kind):
        return hint
    read = maker_of(kind, about.record, otherwise=about.read)
    read_all = list_maker_of(kind, about.record, about.read)
    return dataclasses.replace(hint, read=read, read_all=read_all)


# ---- TypedDicts and NamedTuples ----


def _qualifiers(hint: Any) -> list[str]:
    """Return the names of what a type is wrapped in, such as NotRequired and Annotated."""
    origin: Any = typing.get_origin(hint)
    name: str = getattr(origin, "_name", None) or ""
    if origin is typing.Annotated or name in KEY_QUALIFIERS:
        return [name, *_qualifiers(typing.get_args(hint)[0])]
    return []


def typed_dict_of(kind: Any, look: Look, open: bool) -> Hint:
    """Return the hint of a TypedDict."""
    members: dict[str, Hint] = {}
    required: set[str] = set(kind.__required_keys__)  # wrong for qualifiers in quoted hints
    for name, hint in hints_of(kind).items():
        members[name] = look(hint)
        if "NotRequired" in (qualifiers := _qualifiers(hint)):
            required.discard(name)
        elif "Required" in qualifiers:
            required.add(name)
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
        if value.__class__ in (list, tuple) and len(value) <= len(names):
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
