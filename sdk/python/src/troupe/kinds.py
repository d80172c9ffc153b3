"""Classes of entities as kinds: name, fields and methods, each looked at once."""

from __future__ import annotations

import inspect
import linecache
import re
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from types import FunctionType
from typing import Any

from . import presence
from .checking import checker_of
from .decorators import terms_of
from .entries.declared import is_entry_upgrader
from .faults import Mistake, short
from .fields import WATCHERS, Fields, warnings_of
from .frames import FailedSend, InvocationCall
from .history import find_history
from .indexes.api import Index
from .indexes.declared import check_index_placement, find_indexes
from .limits import NAME
from .methods import Method, no_answer
from .policy.rules import Rules, check_placement
from .reflection import attributes_used, signature_of
from .shared import protect_class
from .shared_names import SHARED_METHODS, check_mixins
from .snapshots import Depths
from .tasks.definition import TaskFunction
from .tasks.outcome import receiver_of
from .values.compiled import answerer_of
from .values.hints import hint_of
from .values.records import Misfit, Schema, Unsuitable

_METHODS_MAX = 250
_HOLDS_UP = "awaiting would block the entity"

# Types of calls, with the methods for which a class gets them. Reminders and timers are not here:
# they name the method that they call.
_HANDLES: dict[str, tuple[str, ...]] = {
    "start": ("on_start", "view"),
    "view": ("view",),
    "upgrade": ("upgrade",),
    "taken": ("on_taken",),
    "reread": ("on_reread",),
    "event": ("on_event",),
    "sent": ("on_given_up",),
}
_CALL_DETAILS = ("id", "now", "caller")  # members of Entity that do not lead to the fields
_BATCH_BYTES = 2048  # a smaller state costs little to write after each call
_GIVEN_UP_OPTIONS = ("request", "code", "data")  # further parameters of `on_given_up`
_HOOKS = tuple(dict.fromkeys(hook for hooks in _HANDLES.values() for hook in hooks))


@dataclass(frozen=True)
class Options:
    """Says of a class what is in neither fields nor methods."""

    where: tuple[str, int]  # the file and line of the class
    version: int
    renamed: Mapping[str, str] | None
    removed: Collection[str]
    events: Any
    limits: Mapping[str, int]  # as the protocol has them
    indexes: Mapping[str, Index | None] | None


def snake(name: str) -> str:
    """Return a class's name as a kind's: ``LineItem`` is ``line_item``."""
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", "_", name).lower()


def _signature(cls: type[Any], name: str) -> str:
    """Return how a method is defined, without its hints and its optional parameters."""
    static = inspect.getattr_static(cls, name)
    function: Any = getattr(static, "__func__", static)  # of a classmethod
    names = list(signature_of(function).parameters)
    while name == "on_given_up" and names and names[-1] in (*_GIVEN_UP_OPTIONS, "args", "kwargs"):
        names.pop()
    decorator = "@classmethod " if isinstance(static, classmethod) else ""
    return f"{decorator}def {name}({', '.join(names)})"


class Kind:
    """A class of entities, looked at."""

    def __init__(self, cls: type[Any], base: type[Any]) -> None:
        """Look at a subclass of ``base``, which is Entity. Raises Mistake."""
        self.options: Options = cls.__troupe_options__
        self.strict = False  # see `make_strict`
        self.cls = cls
        self.base = base
        file, line = self.options.where
        self.where = f"{short(file)}:{line}"
        self.name: str = cls.__troupe_kind__
        if not NAME.fullmatch(self.name):
            raise self.mistake(
                f'has the invalid kind name "{self.name}": use lowercase letters, digits and _ in `class '
                f'{cls.__name__}({base.__name__}, kind="…")`'
            )
        try:
            self.events = hint_of(self.options.events or Any, open=True)
        except Unsuitable as why:
            raise self.mistake(f"has events that are not JSON serializable: {why}") from None
        check_mixins(cls, base, self.mistake)
        check_placement(cls, self.mistake)
        check_index_placement(cls, self.mistake)
        self.fields = Fields(cls, base, self.mistake)
        self.collections = self.fields.collections
        self.take_over = self.fields.take_over
        self.same_objects = self.fields.same_objects
        self.methods = self._look_at_methods()
        self.indexes = find_indexes(self)
        self.history = find_history(self)
        policy = getattr(cls, "__troupe_policy__", None)
        self.policy = None if policy is None else Rules(self, policy)
        self.is_plain = policy is None and not self.collections  # needs no subclass of Turn
        self._own: dict[str, Method] = {}
        self._receivers: dict[str, Method] = {}
        # By name. Tests can define several tasks of one name in a process.
        self.started: dict[str, TaskFunction[..., Any]] = {}
        self.warnings = [
            *self.fields.warnings,
            *(warning for method in self.methods.values() for warning in method.warnings),
            *(self.mistake(f"has ambiguous events: {w}") for w in warnings_of(self.events)),
        ]
        self.hooks = {name: self._hook(name) for name in _HOOKS if self._is_hook(name)}
        self.presence = [name for name in presence.HOOKS if self._is_hook(name)]
        # Even the default `upgrade` moves lists and dicts into collections.
        self.upgrades = "upgrade" in self.hooks or bool(self.collections and self.options.version)
        upgrade_entry = self._entry_upgrader()
        for collection in self.collections.values():
            collection.upgrade = upgrade_entry
        self.start = self.hooks.get("on_start") or self._hook("on_start")
        if "on_start" not in self.hooks:
            self.start.where = self.where
        self.view = self.has("view")
        for method in self.methods.values():
            if method.reads:
                method.answer = answerer_of("read", method.reply, {})
                method.depths = self._reachable_depths(method.function)
            elif not self.view and not self.indexes:
                fields, stored = self.fields.members, self.fields.renamed
                method.answer = answerer_of(method.keep or "durable", method.reply, fields, stored)
        if cls.__init__ is not base.__init__ and not hasattr(cls, "__dataclass_fields__"):
            mine = self._method("__init__", cls.__init__, open=True)
            raise mine.mistake("would never run: set field defaults in the class body")
        self.waits = any(inspect.iscoroutinefunction(getattr(cls, name, None)) for name in dir(cls))
        if self.start.waits:
            raise self.start.mistake(f"cannot be async: {_HOLDS_UP}")
        protect_class(cls, base, self.fields, self.mistake)

    def _reachable_depths(self, function: Callable[..., Any]) -> Depths:
        """Return the mutable fields that a method can reach, so that only those are compared."""
        used = attributes_used(function)
        if used is None or not used <= {*self.fields.members, *self.collections, *_CALL_DETAILS}:
            return self.fields.depths
        return tuple(field for field in self.fields.depths if field[0] in used)

    def _describe_method(self, method: Method) -> dict[str, Any]:
        if not method.terms.repeatable or method.reads:
            return method.describe()
        described = {**method.describe(), "repeatable": True}
        # A call that breaks a constraint must fail, even if a later call would repair the state.
        hints = (inner for hint in self.fields.members.values() for inner in hint.walk())
        is_checked = self.strict or any(hint.constrained or hint.validates for hint in hints)
        runs_alone = is_checked or method.waits or method.terms.transaction
        if runs_alone or method.keep not in ("durable", "soon"):
            return described
        return {**described, "batch_bytes": _BATCH_BYTES}

    def make_strict(self) -> None:
        """Read each state and entry back after writing it, as tests and ``troupe dev`` do."""
        self.strict = True
        for method in self.methods.values():
            method.answer = no_answer

    def _is_hook(self, name: str) -> bool:
        """Tell whether the class has a method that Troupe calls. Raises Mistake."""
        if not self.has(name) or name in self.methods:
            return False
        wanted = _signature(self.base, name)
        hook, wrong = self._hook(name), ""
        if _signature(self.cls, name) != wanted:
            wrong = f"must be `{wanted}`, as in Entity"
        elif hook.waits and name in SHARED_METHODS:
            wrong = f"cannot be async: {_HOLDS_UP}"
        if wrong and name not in SHARED_METHODS:
            raise hook.mistake(wrong)
        if wrong:  # the method is the author's own
            self.warnings.append(hook.mistake(f"is not called by Troupe: as a hook it {wrong}"))
        return not wrong

    def _entry_upgrader(self) -> Any:
        """Return the class's ``upgrade_entry``, or None. Raises Mistake."""
        name = "upgrade_entry"
        member = inspect.getattr_static(self.cls, name)
        if member is vars(self.base)[name]:
            return None
        if not is_entry_upgrader(member):
            raise self.mistake(
                f"must be `@classmethod def {name}(cls, name, value, version)`", name
            )
        return self.cls.upgrade_entry

    def _hook(self, name: str) -> Method:
        """Return a hook's name and place, for messages. Its arguments need not be JSON."""
        return self.adapter(name, self.base.on_start)

    def adapter(self, name: str, calls: Callable[..., Any]) -> Method:
        """Return a method that runs ``calls``, with the place and timeout of the method ``name``."""
        method = self._method(name, calls, open=True)
        function = getattr(self.cls, name)
        made_of = inspect.unwrap(function).__code__
        method.where = f"{short(made_of.co_filename)}:{made_of.co_firstlineno}"
        method.waits = inspect.iscoroutinefunction(function)
        method.terms = terms_of(function) or method.terms
        method.depths = self._reachable_depths(function)
        return method

    def mistake(self, text: str, name: str = "") -> Mistake:
        """Return what is wrong with the class, or with a field."""
        file, line = self.options.where
        if name:
            below = linecache.getlines(file)[line:]
            found = (i for i, text in enumerate(below, 1) if re.match(rf"\s+{name}\b", text))
            line += next(found, 0)
        of = f".{name}" if name else ""
        return Mistake(f"{self.cls.__name__}{of} {text}", f"{short(file)}:{line}")

    def _look_at_methods(self) -> dict[str, Method]:
        methods: dict[str, Method] = {}
        for name in dir(self.cls):
            is_hook = name in _HOOKS and name not in SHARED_METHODS
            if name.startswith("_") or is_hook or not self._is_decorated(name):
                continue
            method = self._method(name, getattr(self.cls, name), open=False)
            if isinstance(inspect.getattr_static(self.cls, name), (staticmethod, classmethod)):
                raise method.mistake(f"must be an instance method: write `def {name}(self, …)`")
            if terms_of(method.function) is None:
                raise method.mistake("needs a decorator, like the method that it overrides")
            if hasattr(self.base, name) and name not in SHARED_METHODS:
                raise method.mistake("is reserved by Entity: rename it")
            if not NAME.fullmatch(name):
                raise method.mistake(f"is not a valid method name: use `{snake(name)}`")
            methods[name] = method
        if len(methods) > _METHODS_MAX:
            raise self.mistake(f"has {len(methods)} methods; the limit is {_METHODS_MAX}")
        return methods

    def _is_decorated(self, name: str) -> bool:
        """Tell whether a class or one of its bases has a method that others can call."""
        found = (vars(cls).get(name) for cls in self.cls.__mro__)
        return any(terms_of(f) or terms_of(getattr(f, "__wrapped__", None)) for f in found)

    def _method(self, name: str, function: Callable[..., Any], *, open: bool) -> Method:
        method = Method(self.cls.__name__, name, function, open=open)
        method.depths = self.fields.depths
        return method

    def has(self, name: str) -> bool:
        """Tell whether the class, and not its base, has a method of that name."""
        static = inspect.getattr_static
        mine = static(self.cls, name, None)
        return isinstance(mine, (FunctionType, classmethod)) and mine is not static(
            self.base, name, None
        )

    def lacks(self, name: str) -> str:
        """Return why others cannot call a method of that name."""
        title = f"{self.cls.__name__}.{name}"
        if name in self.fields.members or name in self.collections:
            return f"{title} is a field; callers can only call methods"
        if self.has(name):
            return f"{title} has no decorator, such as @durable: only the entity itself can call it"
        known = ", ".join(self.methods) or "none"
        return f"{self.cls.__name__} has no method {name}; available methods: {known}"

    def own(self, name: str) -> Method | None:
        """Return a method that the entity calls by itself: planned by it, or a hook."""
        if name not in self._own:
            if not self.has(name):
                return self._presence_reminder if name == WATCHERS else None
            self._own[name] = self._method(name, getattr(self.cls, name), open=True)
            if name == "on_event":
                self._own[name].distrust_requests()
        return self._own[name]

    def receiver(self, name: str) -> Method | None:
        """Return a method that gets the outcomes of tasks. Raises Mistake."""
        if name not in self._receivers and self.has(name):
            self._receivers[name] = receiver_of(self, name)
        return self._receivers.get(name)

    @cached_property
    def _presence_reminder(self) -> Method:
        return presence.reminder_of(self)

    @cached_property
    def _presence_updater(self) -> Method | None:
        return presence.updater_of(self) if self.presence else None

    @cached_property
    def _checker(self) -> Method:
        return checker_of(self)

    def find(self, call: InvocationCall) -> tuple[Method | None, Any]:
        """Return the method and the request for a call."""
        reason, name, request = call.type, call.name, call.request
        if reason == "call":
            return self.methods.get(name), request
        if reason == "event":
            return self.own("on_event"), {"topic": name, "event": request}
        if reason == "check":
            return self._checker, request
        if reason == "roles":
            return self.policy.method if self.policy else None, request
        if reason == "sent":
            hook = self.own("on_given_up")
            return hook, hook and _given_up_arguments(hook, call.failed_send())
        if reason == "watchers":
            return self._presence_updater, call.watchers()._asdict()
        if call.is_outcome:
            return self.receiver(name), {"outcome": request}
        return self.own(name.partition(" ")[0]), request  # after the method comes a label

    def describe(self) -> Schema:
        """Return the kind as ``hello`` has it."""
        handles = [call for call, hooks in _HANDLES.items() if self.hooks.keys() & hooks]
        if self.upgrades and "upgrade" not in handles:
            handles.append("upgrade")
        if self.presence:
            handles.append("watchers")
        about: Schema = {
            "name": self.name,
            "state_version": self.options.version,
            "handles": ["timer", "reminder", "judge", *handles],
            "check": True,
            "options": self.options.limits,
            "methods": [self._describe_method(method) for method in self.methods.values()],
            "state": self.fields.record.schema() | {"title": self.name},  # marks it as complete
            "layout": self.fields.layout()
            | {
                "upgrade": "upgrade" in self.hooks,
                "upgrade_entry": self._entry_upgrader() is not None,
            },
        }
        if self.presence:
            about["watchers_table"] = True
        if self.fields.varies:
            about["varying_defaults"] = True
        if self.collections:
            about["collections"] = [each.describe() for each in self.collections.values()]
        if self.indexes:
            about["indexes"] = [index.describe() for index in self.indexes.values()]
        if self.policy is not None:
            about["policy"] = self.policy.describe()
        if self.history is not None:
            about["history"] = self.history
        if self.options.events is not None:
            about["events"] = self.events.schema
        if view := self.own("view"):
            about["view"] = view.reply.schema
        return about


known: dict[str, Kind] = {}
"""The kinds that this process has looked at, by name."""


def _given_up_arguments(hook: Method, failed: FailedSend) -> dict[str, Any]:
    """Return the arguments that an author's ``on_given_up`` declares."""
    declared = hook.request
    given = {
        name: value
        for name, value in failed._asdict().items()
        if name in declared.required or (name in declared.members and value is not None)
    }
    if "request" in given and declared.members["request"].native:
        recipient = known.get(failed.kind)
        method = recipient and recipient.methods.get(failed.method)
        if method and "properties" not in declared.members["request"].schema:
            with suppress(Misfit):  # invalid arguments may be why the message was rejected
                given["request"] = method.request.read(failed.request)
    return given
