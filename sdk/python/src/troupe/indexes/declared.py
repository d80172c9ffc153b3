"""The indexes of a class, validated against its fields and properties."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from ..faults import Mistake
from ..limits import INDEX_ORDER_MAX, INDEXES_MAX, NAME
from ..values.classes import hints_of
from ..values.hints import hint_of
from ..values.jsontext import code
from ..values.records import Hint, Record, Schema, Unsuitable
from .api import Index
from .key_types import can_group, describe_groups, order_type

if TYPE_CHECKING:
    from ..kinds import Kind


def check_index_placement(cls: type[Any], mistake: Callable[[str, str], Mistake]) -> None:
    """Raise Mistake for an index in the class body."""
    for owner in cls.__mro__:
        for name, value in vars(owner).items():
            values = value.values() if value.__class__ is dict else [value]
            if any(isinstance(each, Index) for each in values):
                advice = f'write `class {cls.__name__}(Entity, indexes={{"name": Index(…)}})`'
                raise mistake(f"has no effect in the class body: {advice}", name)


def find_indexes(kind: Kind) -> dict[str, DeclaredIndex]:
    """Return a class's own and inherited indexes. Raises Mistake."""
    given: dict[str, object] = {}
    for owner in reversed(kind.cls.__mro__):
        own: Any = getattr(vars(owner).get("__troupe_options__"), "indexes", None) or {}
        if not issubclass(own.__class__, Mapping):
            raise kind.mistake('has invalid `indexes`: expected {"name": Index(…)}')
        given.update(own)
    found = {name: DeclaredIndex(kind, name, of) for name, of in given.items() if of is not None}
    if len(found) > INDEXES_MAX:
        raise kind.mistake(f"has {len(found)} indexes; the limit is {INDEXES_MAX}")
    return found


class DeclaredIndex:
    """One index of a kind."""

    def __init__(self, kind: Kind, name: str, index: object) -> None:
        """Validate an index. Raises Mistake."""
        self._kind = kind
        self.name = name
        self.title = f"{kind.cls.__name__}.{name}"
        if not isinstance(index, Index):
            raise self._mistake(f"expected Index(…), not {code(index)}")
        if not NAME.fullmatch(str(name)):
            raise self._mistake("its name must have up to 63 lowercase letters, digits and _")
        if type(index.version) is not int or not 0 <= index.version < 1 << 32:
            raise self._mistake("`version` must be an int from 0 to 4294967295")
        self._version = index.version
        self.has_getter = False  # computing the rows runs the author's code
        self.by = None if index.by is None else self._member("by", index.by)
        self.where = None if index.where is None else self._member("where", index.where)
        self.order = self._members("order", index.order)
        if len(self.order) > INDEX_ORDER_MAX:
            raise self._mistake(f"`order` can name {INDEX_ORDER_MAX} values at most")
        hints = {field: self._hint(field) for field in self._members("fields", index.fields)}
        self.value = Record(hints, (), open=True)
        self._check_key_types()
        self.groups = describe_groups(self._annotation(self.by)) if self.by else {}

    def _check_key_types(self) -> None:
        if self.by and not can_group(self._annotation(self.by)):
            raise self._mistake(f"`by` names {self.by}, whose type cannot be a group: use a str")
        for name in self.order:
            if not order_type(self._annotation(name)):
                raise self._mistake(
                    f"`order` names {name}, whose type cannot be sorted: "
                    "use a str, a bool, an int, a float, a date or a datetime"
                )

    def _mistake(self, text: str) -> Mistake:
        return self._kind.mistake(f"has an invalid index {self.name}: {text}")

    def _members(self, option: str, given: Any) -> list[str]:
        names = given if given.__class__ in (list, tuple) else [given]
        return [self._member(option, name) for name in names]

    def _member(self, option: str, name: object) -> str:
        kind = self._kind
        if not isinstance(name, str):
            raise self._mistake(f"`{option}` expects the name of a field or property")
        if name == "id" or name in kind.fields.members:
            return name
        member = inspect.getattr_static(kind.cls, name, None)
        if name in kind.collections:
            why = "is a table or log"
        elif kind.has(name):
            why = "is a method: make it a synchronous @property"
        elif not isinstance(member, property) or member is vars(kind.base).get(name):
            why = f"is neither a field nor a @property of {kind.cls.__name__}"
        elif inspect.iscoroutinefunction(member.fget):
            why = "must be synchronous"
        else:
            self.has_getter = True
            return name
        raise self._mistake(f"`{option}` names {name}, which {why}")

    def _annotation(self, name: str) -> Any:
        if name in self._kind.fields.members:
            return self._kind.fields.annotations[name]
        getter = getattr(self._kind.cls, name).fget
        try:
            return hints_of(getter).get("return", Any) if inspect.isfunction(getter) else Any
        except Unsuitable as why:
            raise self._mistake(f"{name} has the type {why}") from None

    def _hint(self, name: str) -> Hint:
        if name in self._kind.fields.members:
            return self._kind.fields.members[name]
        try:
            return hint_of(self._annotation(name), open=True)
        except Unsuitable as why:
            raise self._mistake(f"{name} is not JSON serializable: {why}") from None

    def describe(self) -> Schema:
        """Return the index for ``hello``. Renaming a field keeps it, as the stored name counts."""
        renamed, policy = self._kind.fields.renamed, self._kind.policy
        about: Schema = {
            "name": self.name,
            "order": " ".join(renamed.get(name, name) for name in self.order),
            "fields": " ".join(self.value.members),
            "version": self._version,
            "value": self.value.schema() | {"required": list(self.value.members)},
            **self.groups,
        }
        if self.order:
            about["order_types"] = " ".join(order_type(self._annotation(n)) for n in self.order)
        for option, name in ("by", self.by), ("where", self.where):
            if name is not None:
                about[option] = renamed.get(name, name)
        return about if policy is None else about | policy.queries.get(self.name, {})
