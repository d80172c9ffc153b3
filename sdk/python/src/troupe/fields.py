"""The fields of a class of entities: their hints and defaults, and the checks of a state."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import MISSING
from typing import Annotated, Any, ClassVar, Final, TypeAlias, get_args, get_origin

from .entries.declared import Declared
from .entries.handles import CollectionField, Log, Table
from .faults import Mistake
from .limits import COLLECTION_NAME_BYTES_MAX, COLLECTIONS_MAX
from .renames import removed_paths, stored_names
from .shared_names import SHARED_FIELDS
from .snapshots import Snapshot, depth_of, take
from .values.classes import Makers, hints_of, maker_of_default
from .values.compiled import identity_test_of, maker_of, writer_of
from .values.hints import hint_of
from .values.jsontext import code, read, write
from .values.models import with_field_info
from .values.records import Hint, Lossy, Misfit, Record, Schema, Unsuitable, Violation
from .values.saved import check_same, write_checked, write_stored
from .values.tags import may_have_tags, restore, with_tags
from .values.unions import is_mutable
from .values.untyped import check_finite
from .values.varying import filled_defaults, varying_members

Blame: TypeAlias = Callable[[str, str], Mistake]  # of a text and the name of a field

WATCHERS = "$watchers"  # names the hidden member, table, reminder and timer of presence.py


def take_hidden(state: Any) -> dict[str, Any]:
    """Remove the members that belong to the SDK from a state, and return them."""
    users = state.pop(WATCHERS, None) if state.__class__ is dict else None
    is_valid = users and users.__class__ is list and all(type(user) is str for user in users)
    return {WATCHERS: users} if is_valid or users is True else {}


def origin_of(hint: Any) -> Any:
    """Return ``ClassVar`` of ``ClassVar[int]``, and so on."""
    plain = hint.__origin__ if get_origin(hint) is Annotated else hint
    return get_origin(plain) or plain


def warnings_of(hint: Hint) -> list[str]:
    """Return what an author should know about a hint."""
    return sorted({part.warning for part in hint.walk() if part.warning})


class Fields:
    """The fields of a class, which are an entity's state."""

    def __init__(self, cls: type[Any], base: type[Any], mistake: Blame) -> None:
        """Look at a subclass of ``base``, which is Entity. Raises Mistake."""
        self._cls, self._base, self._mistake = cls, base, mistake
        self.warnings: list[Mistake] = []
        try:
            self.annotations = hints_of(cls)
        except Unsuitable as why:
            raise mistake(f"has a field that is not JSON serializable: {why}", "") from None
        self._types: dict[str, Any] = {}
        self._defaults: Makers = {}
        self.members: dict[str, Hint] = {}
        self.collections: dict[str, Declared] = {}  # by field
        self._closed_entries: dict[str, Hint] = {}
        for name, hint in self.annotations.items():
            if name in base.__annotations__ or origin_of(hint) in (ClassVar, Final):
                continue
            if hasattr(base, name) and name not in SHARED_FIELDS:
                raise mistake("is reserved by Entity: rename it", name)
            if origin_of(hint) in (Table, Log):
                self._add_collection(name, hint)
            else:
                self._add(name, hint)
        self.renamed = stored_names(cls, [*self.members, *self.collections], mistake)
        self.removed = removed_paths(cls, mistake)
        self._keys = {name: self.renamed.get(name, name) for name in self.members}  # in the state
        self.record = Record(self._stored(self.members), (), open=True)
        self.collection_keys = self._name_collections()
        self.text = writer_of(self.members, stored=self.renamed)  # of the fields, if they fit
        self.take_over = maker_of(cls, self.record, self.renamed)  # `load` for most states
        self.constrained = [
            name for name, hint in self.members.items() if any(h.constrained for h in hint.walk())
        ]
        mutable = [name for name, hint in self.members.items() if is_mutable(hint)]
        # Tells whether the mutable fields of two states are the same objects. None: there are none.
        self.same_objects = identity_test_of(mutable) if mutable else None
        self.depths = tuple((name, depth_of(self.members[name])) for name in mutable)
        nested = {n for n, hint in self.members.items() if any(h.varying for h in hint.walk())}
        self._varying = varying_members(cls, {name: self._given(name) for name in self.members})
        self._varying |= {name for name in nested if self._defaults[name]()}
        self.varies = bool(self._varying or nested)  # a default does, at any depth
        self._closed: Record | None = None  # the fields, where no others are allowed

    def _hint(self, name: str, annotation: Any) -> Hint:
        try:
            hint = hint_of(annotation, open=True)
        except Unsuitable as why:
            raise self._mistake(f"is not JSON serializable: {why}", name) from None
        self.warnings += [self._mistake(f"is ambiguous: {w}", name) for w in warnings_of(hint)]
        return hint

    def _add_collection(self, name: str, annotation: Any) -> None:
        if get_origin(annotation) is Annotated:
            raise self._mistake("cannot be Annotated; annotate the type of its values", name)
        if (make := maker_of_default(self._given(name))) and make():
            raise self._mistake("is a collection, which starts empty: remove its default", name)
        if len(self.collections) == COLLECTIONS_MAX:
            raise self._mistake(f"exceeds the limit of {COLLECTIONS_MAX} collections", name)
        self.collections[name] = Declared(
            field=name,
            name=name,
            title=f"{self._cls.__name__}.{name}",
            is_log=origin_of(annotation) is Log,
            hint=self._hint(name, (*get_args(annotation), Any)[0]),
            version=self._cls.__troupe_options__.version,
        )
        type.__setattr__(self._cls, name, CollectionField(name))

    def _name_collections(self) -> dict[str, Declared]:
        """Apply renames. Returns the collections by each name that a state may have for them."""
        for field, of in self.collections.items():
            of.name = self.renamed.pop(field, field)
            if len(of.name.encode()) > COLLECTION_NAME_BYTES_MAX:
                raise self._mistake(f"has a name of over {COLLECTION_NAME_BYTES_MAX} bytes", field)
        stored = {of.name: of for of in self.collections.values()}
        taken = stored.keys() | self.record.members.keys()
        return stored | {name: of for name, of in self.collections.items() if name not in taken}

    def _add(self, name: str, annotation: Any) -> None:
        given = self._given(name)
        self._types[name] = with_field_info(annotation, given)
        hint = self.members[name] = self._hint(name, self._types[name])
        make = maker_of_default(given) or hint.empty
        if make is None:
            raise self._mistake(f"needs a default value, such as `{name}: … = …`", name)
        self._defaults[name] = make
        try:
            if write_stored(hint, make()) is None:
                raise self._mistake(
                    f"defaults to {code(make())}, which is not of type {hint.code}", name
                )
        except Violation:
            pass  # see `violations`
        except (TypeError, ValueError) as why:
            self.warnings.append(self._mistake(f"has a default that cannot be saved: {why}", name))

    def _given(self, name: str) -> Any:
        """Return what the class assigns to a field, or MISSING."""
        known: dict[str, Any] = getattr(self._cls, "__dataclass_fields__", {})
        owners = (owner for owner in self._cls.__mro__ if owner is not self._base)
        given = known.get(name, next((vars(o)[name] for o in owners if name in vars(o)), MISSING))
        return MISSING if isinstance(given, CollectionField) else given

    def _stored(self, by_field: Mapping[str, Any]) -> dict[str, Any]:
        """Return the same values under the fields' stored names."""
        return {self._keys[name]: value for name, value in by_field.items()}

    def layout(self) -> Schema:
        """Return how the fields and collections are stored, as ``layout`` in ``hello`` has it."""
        schema = self.record.schema()
        for of in self.collections.values():
            values = {"$log" if of.is_log else "$table": {"type": "array", "items": of.layout()}}
            schema["properties"][of.name] = {"type": "object", "properties": values}
        # A field also reads a member with its new name.
        return {"language": "python", "schema": schema, "removed": [*self.removed, *self.renamed]}

    # ---- reading ----

    def with_stored_names(self, state: dict[str, Any]) -> dict[str, Any]:
        """Return a state in which a renamed field that has only its new name has its old one.

        Code without the declaration may have saved such a state.
        """
        for name, key in self.renamed.items():
            if key not in state and name in state and name not in self.record.members:
                state = {key if found == name else found: value for found, value in state.items()}
        return state

    def _restored(self, state: dict[str, Any]) -> dict[str, Any]:
        """Return a state whose fields have what their tags stand for. Other members stay JSON."""
        if not may_have_tags(state):
            return state
        return {k: restore(v) if k in self.record.members else v for k, v in state.items()}

    def load(self, state: dict[str, Any] | None) -> tuple[Any, dict[str, Any] | None]:
        """Return an entity with a state, which becomes the entity's, and what no field is for.

        Raises Misfit if the state is not one of this class.
        """
        entity: Any = object.__new__(self._cls)
        others = self.record.read(self._restored(self.with_stored_names(state or {})))
        entity.__dict__ = {
            name: others.pop(key) if key in others else self._defaults[name]()
            for name, key in self._keys.items()
        }
        if not others:
            return entity, None
        return entity, self.without_collections(others) or None

    def lacks_varying(self, state: dict[str, Any]) -> bool:
        """Tell whether a state lacks a field whose default varies."""
        return any(name not in state and self._keys[name] not in state for name in self._varying)

    def with_varying_defaults(self, text: str) -> str | None:
        """Return a state with all its defaults, or None if it needs none that varies."""
        state = read(text)
        lacks = self.lacks_varying(state)
        try:
            with filled_defaults() as filled:
                entity, others = self.load(state)
        except Misfit:
            return None  # the next call reports this
        return self.write(entity, others, self.violations(entity)) if lacks or filled else None

    def without_collections(self, state: dict[str, Any], advice: str = "") -> dict[str, Any]:
        """Return a state without members named like collections. Raises Misfit if one has data."""
        for name in self.collection_keys:
            if state.get(name) not in (None, [], {}):
                raise Misfit(
                    f"is now a collection, but the state still has data for it{advice}", name
                )
        return {name: value for name, value in state.items() if name not in self.collection_keys}

    def violations(self, entity: Any) -> dict[str, str]:
        """Return the JSON of the fields that break a constraint when the entity is loaded.

        Such a value is a default, or older than the constraint. It may stay until it is changed.
        """
        values = entity.__dict__
        broken = (name for name in self.constrained if not self.members[name].keeps(values[name]))
        return {name: write(with_tags(self.members[name], values[name])) for name in broken}

    def snapshot(self, entity: Any) -> Snapshot:
        """Return a snapshot of all that is inside of an entity's fields."""
        values: dict[str, Any] = entity.__dict__
        return [part for name, depth in self.depths for part in take([values.get(name)], depth)]

    def closed_entry_hint(self, field: str) -> Hint:
        """Return the hint of a collection's values that rejects unknown members."""
        if field not in self._closed_entries:
            values = (*get_args(self.annotations[field]), Any)[0]
            self._closed_entries[field] = hint_of(values, open=False)
        return self._closed_entries[field]

    def judge(self, state: dict[str, Any]) -> dict[str, Any]:
        """Return all fields of a state that comes from outside. Raises Misfit, which names one.

        As in SQL, null stands for a missing value, unless the field can be None.
        """
        members = self.record.members
        if self._closed is None:
            closed = {name: hint_of(hint, open=False) for name, hint in self._types.items()}
            self._closed = Record(self._stored(closed), (), open=False)
        check_finite(state)
        hidden = take_hidden(state)
        state = self.without_collections(state, "; import each entry as its own line")
        given = self._closed.read(
            {
                name: value
                for name, value in self._restored(state).items()
                if value is not None or name not in members or members[name].keeps(None)
            }
        )
        is_tagged = may_have_tags(state)
        for name, key in self._keys.items():
            if key not in given or is_tagged:
                value = given[key] if key in given else self._defaults[name]()
                given[key] = with_tags(members[key], value)
        return {key: given[key] for key in self._keys.values()} | hidden

    # ---- writing ----

    def write(
        self, entity: Any, others: dict[str, Any] | None, violations: Mapping[str, str]
    ) -> str:
        """Return an entity's state as JSON. Raises TypeError, which names the field."""
        values: dict[str, Any] = entity.__dict__
        title = self._cls.__name__
        texts = {key: self._write_field(n, values, violations) for n, key in self._keys.items()}
        for name in values.keys() - self.members.keys():
            raise TypeError(
                f"{title} has no field {name}: declare it in the class with a type, `{name}: … = …`"
            )
        texts |= {name: write(value) for name, value in (others or {}).items()}
        return "{" + ",".join(f"{write(name)}:{text}" for name, text in texts.items()) + "}"

    def _write_field(self, name: str, values: dict[str, Any], violations: Mapping[str, str]) -> str:
        title, hint = f"{self._cls.__name__}.{name}", self.members[name]
        if name not in values:
            raise TypeError(f"{title} was deleted; assign a value instead")
        return write_checked(title, hint, values[name], violations.get(name))

    def verify(self, entity: Any, text: str) -> None:
        """Read a written state back. Raises TypeError if a value or a type differs."""
        title = self._cls.__name__
        try:
            again = self.load(read(text))[0].__dict__
        except Misfit as misfit:
            raise Lossy(f"the state of {title} cannot be read back: {misfit}") from None
        for name, value in entity.__dict__.items():
            check_same(f"{title}.{name}", value, again[name])
