"""Methods of entities, each looked at once: what they take and return, and on which terms."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from copy import deepcopy
from dataclasses import replace
from functools import partial
from typing import Any, TypeAlias, get_args

from .decorators import Terms, terms_of
from .durations import milliseconds
from .errors import InvalidArgument, TooLarge
from .faults import Mistake, short
from .fields import warnings_of
from .reflection import signature_of
from .snapshots import Depths
from .values.classes import Makers, hints_of, maker_of_default, with_defaults
from .values.compiled import caller_of
from .values.conversions import UNFIT, Use, prepare
from .values.examples import example_of
from .values.hints import hint_of, public_hint_of
from .values.jsontext import code, dump_model, read, write
from .values.models import is_field_info, with_field_info
from .values.records import Hint, Misfit, Record, Schema, Unsuitable, Violation
from .values.roundtrip import same
from .values.unions import is_mutable
from .values.untyped import check_finite, takes_floats, unwritable

Function: TypeAlias = Callable[..., Any]
UNCHANGED: Any = object()  # returned by a built-in method that has nothing to save


def type_argument(function: Function, place: int, blame: Callable[[str], Mistake]) -> Hint | None:
    """Return the hint of ``T`` if the parameter at that place has a type such as ``Outcome[T]``."""
    name = "".join(list(signature_of(function).parameters)[place : place + 1])
    try:
        inner = get_args(hints_of(function).get(name))
        return hint_of(inner[0], open=True) if len(inner) == 1 and inner[0] is not Any else None
    except Unsuitable as why:
        raise blame(f"has `{name}`, which is not JSON serializable: {why}") from None


def no_answer(_reply: Any, _fields: Any) -> str | None:
    """Leave the result of each call to the general way."""
    return None


def _without_unset(hint: Hint, value: Any) -> Any:
    """Return a pydantic model without the fields that were not set, if it reads back the same.

    The receiver then knows which were set, as a method that applies a patch needs to.
    """
    if not hasattr(value.__class__, "__pydantic_fields_set__"):
        return value
    sparse = dump_model(value, exclude_unset=True)
    try:
        return sparse if same(value, hint.read(read(write(sparse)))) else value
    except Misfit:
        return value


def _unwritable(arguments: dict[str, Any]) -> str:
    """Return the name of the argument that cannot be JSON."""
    for name, value in arguments.items():
        try:
            write(value)
        except ValueError:
            return name
    return ""


class Method:
    """A method with its hints, as the protocol and others' calls need it."""

    def __init__(self, title: str, name: str, function: Function, *, open: bool) -> None:
        """Look at a function. ``open``: its requests come from the entity itself."""
        made_of = inspect.unwrap(function).__code__
        self.title = f"{title}.{name}" if title else name
        self.where = f"{short(made_of.co_filename)}:{made_of.co_firstlineno}"
        self.name = name
        self.function = function
        self.terms = terms_of(function) or Terms()
        self.keep = self.terms.keep
        self.reads = self.keep == "read"
        self.waits = inspect.iscoroutinefunction(function)
        self.suits_batches = False  # at its last run in batches.py
        self.depths: Depths = ()  # of the fields that it can reach; set by its kind
        self.blamed = False  # a roles method was seen to change something
        try:
            self._look(open)
        except Unsuitable as why:
            raise self.mistake(f"is not JSON serializable: {why}") from None

    def mistake(self, text: str) -> Mistake:
        """Return what is wrong with the method."""
        return Mistake(f"{self.title} {text}", self.where)

    def _look(self, open: bool) -> None:
        hints = hints_of(self.function)
        members: dict[str, Hint] = {}
        required: list[str] = []
        self.places: list[str] = []  # of arguments without a name
        self._defaults: Makers = {}  # of which each call gets a copy
        for parameter in list(signature_of(self.function).parameters.values())[1:]:
            name = parameter.name
            if parameter.kind not in (parameter.POSITIONAL_OR_KEYWORD, parameter.KEYWORD_ONLY):
                raise self.mistake(f"has {parameter}, but callers pass every argument by name")
            members[name], is_required = self._parameter(parameter, hints.get(name, Any), open)
            if is_required:
                required.append(name)
            if parameter.kind is parameter.POSITIONAL_OR_KEYWORD:
                self.places.append(name)
        self.request = Record(members, required, open=open)
        self.request.example = write(example_of(self.request.schema()))
        self._finite = {name: check_finite for name, hint in members.items() if takes_floats(hint)}
        reader = self.read_request if self._defaults or self._finite else self.request.read
        self.call = caller_of(self.function, self.request, self.places, reader, self._finite)
        self.reply = public_hint_of(hints.get("return", Any))
        self._reply_has_floats = takes_floats(self.reply)
        # Writes the result of a call that has nothing special, of the reply and the entity's fields.
        self.answer: Callable[[Any, Any], str | None] = no_answer
        named = {f"`{name}`": hint for name, hint in members.items()} | {"result": self.reply}
        self.warnings = [
            self.mistake(f"has an ambiguous {name}: {warning}")
            for name, hint in named.items()
            for warning in warnings_of(hint)
        ]

    def _parameter(self, parameter: inspect.Parameter, of: Any, open: bool) -> tuple[Hint, bool]:
        """Return a parameter's hint, and whether it is required."""
        name, default = parameter.name, parameter.default
        if is_field_info(default):
            of = with_field_info(of, default)
            make = maker_of_default(default)
            default = parameter.empty if make is None else self._defaults.setdefault(name, make)()
        try:
            hint = hint_of(of | None if default is None else of, open=open)
        except Unsuitable as why:
            raise self.mistake(f"has `{name}`, which is not JSON serializable: {why}") from None
        if default is parameter.empty:
            return hint, True
        is_of_type = hint.keeps(default)
        if isinstance(default, (list, dict, set)) or (is_of_type and default and is_mutable(hint)):
            self._defaults.setdefault(name, partial(deepcopy, default))
        if is_of_type:
            schema: Schema = {**hint.schema, "default": default}
            return replace(hint, schema=schema, parts=lambda: (hint,)), False
        return hint, False

    def read_request(self, value: Any) -> dict[str, Any]:
        """Return the arguments that a JSON value stands for. Raises Misfit."""
        if self._finite:
            check_finite(value)
        return with_defaults(self.request.read(value), self._defaults)

    def distrust_requests(self) -> None:
        """Enforce constraints although the hints are open: anybody can publish an event."""
        if not any(h.constrained for hint in self.request.members.values() for h in hint.walk()):
            return

        def read_and_check(request: Any) -> dict[str, Any]:
            given = self.read_request(request)
            for name, hint in self.request.members.items():
                self._checked(name, hint, given[name])
            return given

        self.call = caller_of(self.function, self.request, self.places, read_and_check, {})

    def bind(self, args: tuple[Any, ...], named: dict[str, Any]) -> str:
        """Return the request of a call with these arguments.

        Raises TypeError, as a call would, or InvalidArgument if a value breaks a constraint.
        """
        given = dict(zip(self.places, args, strict=False)) if args else named
        if args and (len(args) > len(self.places) or given.keys() & named.keys()):
            raise TypeError(f"{self.title} takes {', '.join(self.request.members) or 'nothing'}")
        given |= named
        for name, value in given.items():
            hint = self.request.members.get(name)
            if hint is None:
                raise TypeError(f"{self.title} has no parameter {name}")
            if type(value) not in hint.types:
                given[name] = _without_unset(hint, self._checked(name, hint, value))
        for name in self.request.required - given.keys():
            raise TypeError(f"{self.title} needs {name}")
        try:
            return write(given)
        except ValueError as why:
            error = TooLarge if isinstance(why, TooLarge) else ValueError
            raise error(f"{self.title}: {_unwritable(given)}: {why}") from None

    def _checked(self, name: str, hint: Hint, value: Any) -> Any:
        """Return what to write for an argument."""
        try:
            if (prepared := prepare(hint, value, Use.SENT, f"{self.title}: {name}")) is not UNFIT:
                return prepared
        except Violation as why:
            raise InvalidArgument(f"{name}: {why}") from None
        except (TypeError, RecursionError) as why:
            raise unwritable(f"{self.title}: {name}", value, why) from None
        raise TypeError(f"{self.title}: {name}={code(value)} is not of type {hint.code}")

    def read_reply(self, reply: Any) -> Any:
        """Return what the method has returned, out of its JSON value."""
        if self._reply_has_floats:
            try:
                check_finite(reply)
            except Misfit as misfit:  # would tell the node that the asking handler has not run
                raise InvalidArgument(misfit.text) from None
        try:
            return self.reply.read(reply)
        except Misfit as misfit:
            raise TypeError(f"{self.title} returned an unexpected value: {misfit}") from None

    def describe(self) -> Schema:
        """Return the method as ``hello`` has it."""
        request = self.request.schema()
        about: Schema = {
            "name": self.name,
            "keep": self.terms.keep,
            "timeout_ms": milliseconds(self.terms.timeout),
            "request": {**request, "examples": [example_of(request)]},
            "reply": self.reply.schema,
        }
        if text := inspect.getdoc(self.function):
            about["text"] = text
        if not self.terms.ids:
            about["ids"] = False
        if self.terms.internal:
            about["internal"] = True
        if self.terms.transaction:
            about["transaction"] = True
        return about
