"""A kind's policy, validated against its class."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator, Mapping
from copy import copy
from typing import TYPE_CHECKING, Any

from ..callers import Caller
from ..faults import Mistake
from ..limits import ID_BYTES_MAX, NAME
from ..methods import Method
from ..reflection import signature_of
from ..values.jsontext import code, is_whole, read, write
from .api import Policy, RolesOf
from .futures import watch_futures
from .misuse import watch_coroutines
from .roles import BUILT_IN_ROLES, ROLES_MAX, is_role_name, strings_of, usable_roles

if TYPE_CHECKING:
    from ..kinds import Kind


def check_placement(cls: type[Any], mistake: Callable[[str, str], Mistake]) -> None:
    """Raise Mistake for a policy in the class body, which would leave the kind open."""
    for owner in cls.__mro__:
        for name, value in vars(owner).items():
            if isinstance(value, Policy) and value is not getattr(owner, "__troupe_policy__", None):
                advice = f"write `class {cls.__name__}(Entity, access=Policy(…))`"
                raise mistake(
                    f"is a policy in the class body, where it has no effect: {advice}", name
                )


def parent_warnings(kinds: Mapping[str, Kind]) -> list[Mistake]:
    """Return warnings about parents that cannot give roles. Another program may serve a parent."""
    policies = (kind.policy for kind in kinds.values() if kind.policy)
    return [warning for policy in policies for warning in policy.warnings(kinds)]


def _name_of(kind: object) -> str:
    """Return the name of a kind that is given as a class or a name, or "" if it is neither."""
    name: object = getattr(kind, "__troupe_kind__", kind)
    return name if isinstance(name, str) and NAME.fullmatch(name) else ""


def _no_roles(_entity: Any, _caller: Any) -> Any:
    return None


def _waiting(method: Method) -> Method:
    twin = copy(method)
    twin.waits = True
    return twin


class Rules:
    """The rules of a kind, and its roles method."""

    def __init__(self, kind: Kind, policy: object) -> None:
        """Validate a policy. Raises Mistake."""
        self._kind = kind
        if not isinstance(policy, Policy):
            raise self._mistake(f"expected access=Policy(…), not {code(policy)}")
        calls: Any = policy.calls or {}
        if not issubclass(calls.__class__, Mapping):
            raise self._mistake('`calls` must be a dict, such as {"cancel": "owner"}')
        self._calls = {self._callable(name): self._rule(name, calls[name]) for name in calls}
        self._view = self._rule("view", policy.view)
        self._output = self._rule("output", policy.output)
        rules = (*self._calls.values(), self._view, self._output)
        if len(usable_roles(role for rule in rules for role in rule)) > ROLES_MAX:
            raise self._mistake(f"a policy can have {ROLES_MAX} roles at most")
        self._sources: list[tuple[str, Any]] = []  # other kinds that give roles, and for what
        self._parent_kind, self._parent_field = self._parent(policy.parent)
        queries: Any = policy.queries or {}
        if not issubclass(queries.__class__, Mapping):
            raise self._mistake('`queries` must be a dict, such as {"mine": "@self"}')
        # The members that each rule adds to its index in `hello`.
        self.queries = {name: self._query_rule(name, queries[name]) for name in queries}
        self._has_warned = False
        # The own roles that allow each method.
        self.allowed = {n: frozenset(usable_roles(self._calls.get(n, ()))) for n in kind.methods}
        self.function = self._function(policy.roles)
        self.has_function = policy.roles is not None
        if self.has_function:
            watch_coroutines()
            watch_futures(getattr(self.function, "__module__", ""))
        self.method = (  # stands for a `roles` call
            kind.adapter(policy.roles, _no_roles)
            if policy.roles
            else Method(kind.cls.__name__, "roles", _no_roles, open=True)
        )
        self.method.keep, self.method.reads = "read", True
        self.waits = self.method.waits
        # Each stands for its method, with the same time limit, while the roles are awaited.
        self.waiting = {name: _waiting(m) for name, m in kind.methods.items() if self.waits}

    def _mistake(self, text: str) -> Mistake:
        return self._kind.mistake(f"has an invalid policy: {text}")

    def _callable(self, name: str) -> str:
        method = self._kind.methods.get(name)
        if method is None:
            raise self._mistake(self._kind.lacks(str(name)))
        if method.terms.internal:
            raise self._mistake(f"{name} has a rule, but is internal, so no client can call it")
        return name

    def _rule(self, name: str, given: object) -> list[str]:
        roles = strings_of(given)
        if roles is None:
            raise self._mistake(f"the rule for {name} must be a role or a list of roles")
        for role in roles:
            if role not in BUILT_IN_ROLES and not is_role_name(role):
                expected = (
                    "the built-in roles are @anybody, @user and @self"
                    if role.startswith("@")
                    else "a role must have 1 to 63 bytes, without spaces, commas or `*`"
                )
                raise self._mistake(f"the rule for {name} has the role {role!r}, but {expected}")
        return sorted(roles)  # all workers must declare the same text, even for a set

    def _parent(self, given: Any) -> tuple[str, str]:
        if given is None:
            return "", ""
        kind, field = given if given.__class__ in (tuple, list) and len(given) == 2 else ("", "")
        name = _name_of(kind)
        if not name:
            raise self._mistake('`parent` must be a kind and a field, such as (Org, "org_id")')
        hint = self._kind.fields.members.get(str(field))
        if hint is None:
            raise self._mistake(f"`parent` names {field}, which is not a field of the state")
        if hint.schema.get("type") in ("array", "object", "boolean", "number"):
            raise self._mistake(f"`parent` names {field}, which must hold a str, an int or a UUID")
        self._sources.append(("has the parent", kind))
        return name, field

    def _query_rule(self, name: str, given: object) -> dict[str, str]:
        index = self._kind.indexes.get(name)
        if index is None:
            raise self._mistake(f"`queries` names {name}, which is not an index of the class")
        roles = self._rule(name, given.roles if isinstance(given, RolesOf) else given)
        about = {"roles": " ".join(roles)}
        if isinstance(given, RolesOf) and _name_of(given.kind):
            about["roles_of"] = _name_of(given.kind)
            self._sources.append(("takes the roles for a query from", given.kind))
        elif isinstance(given, RolesOf) or usable_roles(roles):
            raise self._mistake(
                f'the rule for {name} needs the kind that gives its roles: RolesOf(Org, "owner")'
            )
        if index.by is None and ("roles_of" in about or "@self" in roles):
            raise self._mistake(
                f"the rule for {name} depends on the query's `eq`, but the index has no `by`"
            )
        return about if roles else {}

    def _function(self, name: object) -> Callable[[Any, Caller], Any]:
        if name is None:
            return _no_roles
        if not isinstance(name, str) or not self._kind.has(name):
            raise self._mistake(f"`roles` must be the name of a method, not {code(name)}")
        function: Callable[[Any, Caller], Any] = getattr(self._kind.cls, name)
        try:
            signature_of(function).bind(None, None)
        except TypeError:
            raise self._mistake(f"expected `def {name}(self, caller)`") from None
        return function

    def warnings(self, kinds: Mapping[str, Kind]) -> Iterator[Mistake]:
        """Yield a warning for each kind that should give roles, but is unknown or has no policy."""
        for relation, given in self._sources:
            other = kinds.get(_name_of(given))
            if other is None and isinstance(given, str):
                why = "is not among this program's kinds"
            elif other is not None and other.policy is None:
                why = "has no policy and therefore gives no roles"
            else:
                continue
            yield self._kind.mistake(f"{relation} {_name_of(given)}, which {why}")

    def warn_of_invalid(self, roles: list[str]) -> None:
        """Warn, once for the kind, if the roles method has returned an invalid name."""
        for role in roles:
            if not self._has_warned and role and not is_role_name(role):
                self._has_warned = True
                logging.getLogger("troupe").warning(
                    "%s returned %.80r, which is ignored: a role must have 1 to 63 bytes, "
                    "without spaces, commas, `*` or a leading `@`",
                    self.method.title,
                    role,
                )

    def parent_id(self, entity: Any) -> str:
        """Return the ID of an entity's parent, or "" if the field holds no valid ID."""
        id = entity.__dict__.get(self._parent_field)
        if type(id) is str and id.isascii():  # nearly always
            return id if len(id) <= ID_BYTES_MAX and "\0" not in id else ""
        if id and id.__class__ not in (str, int):
            id = read(write(id))  # such as a UUID
        if not id or id.__class__ not in (str, int):
            return ""
        text = str(id)
        return text if len(text) <= ID_BYTES_MAX and "\0" not in text and is_whole(text) else ""

    def describe(self) -> dict[str, Any]:
        """Return the policy as ``hello`` has it."""
        about: dict[str, Any] = {
            "calls": {name: " ".join(rule) for name, rule in self._calls.items()},
            "view": " ".join(self._view),
            "output": " ".join(self._output),
        }
        if self._parent_kind:
            about["parent"] = self._parent_kind
        return about
