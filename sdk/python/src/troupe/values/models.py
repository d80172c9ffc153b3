"""Hints of pydantic's models and types. Version 2 is imported only if an author has used it."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from importlib import import_module
from typing import Annotated, Any, cast

from . import jsontext
from .conversions import Use, current
from .jsontext import dump_model, read, write
from .model_members import Keeper, varying_keys
from .records import Hint, Misfit, Schema, Unsuitable
from .roundtrip import with_trial

_UNUSED_KEYWORDS = ("$defs", "$ref", "discriminator")  # these refer to definitions
_UNKNOWN_MEMBER = ("extra_forbidden", "unexpected_keyword_argument")
KEEPER = Keeper(dump_model, write)


def is_pydantic(thing: Any) -> bool:
    """Tell whether a class, or a marker in ``Annotated``, needs pydantic to be understood."""
    origin: str = thing.__class__.__module__
    return hasattr(thing, "__get_pydantic_core_schema__") or origin.startswith("pydantic.")


def is_field_info(default: Any) -> bool:
    """Tell whether a default is ``pydantic.Field(…)``."""
    return is_pydantic(default) and default.__class__.__name__ == "FieldInfo"


def with_field_info(hint: Any, default: Any) -> Any:
    """Return a hint with the constraints of its default, if that is ``pydantic.Field(…)``."""
    return cast(Any, Annotated)[hint, default] if is_field_info(default) else hint


def adapter_of(hint: Any) -> Any:
    """Return pydantic's validator of a type. Raises Unsuitable."""
    try:
        return import_module("pydantic").TypeAdapter(hint)
    except (TypeError, ValueError, RuntimeError, NameError, ImportError) as error:
        raise Unsuitable(f"pydantic cannot use it: {str(error).splitlines()[0]}") from None


def misfit_of(error: Any) -> Misfit:
    """Return the first finding of a ValidationError."""
    if not hasattr(error, "errors"):
        return Misfit(str(error))
    first = error.errors()[0]
    misfit = Misfit(first["msg"])
    for place in reversed(first["loc"]):
        misfit = misfit.inside(place if isinstance(place, str) else f"[{place}]")
    return misfit


def schema_of(adapter: Any) -> Schema | None:
    """Return the JSON Schema without references, which nodes do not take. None: it has none."""
    base = import_module("pydantic.json_schema").GenerateJsonSchema

    def decimal_schema(*_: Any) -> Schema:
        return {"type": "string", "format": "decimal"}

    generator = type("Generator", (base,), {"decimal_schema": decimal_schema})
    try:
        schema: Schema = adapter.json_schema(schema_generator=generator)
    except TypeError, RuntimeError:  # PydanticInvalidForJsonSchema
        return None
    whole: Schema = _inline(schema, schema.get("$defs", {}), ())
    return whole


def _inline(value: Any, definitions: Schema, inside: tuple[str, ...]) -> Any:
    """Replace references by their definitions. A recursive one becomes any value."""
    if value.__class__ is list:
        return [_inline(item, definitions, inside) for item in value]
    if value.__class__ is not dict:
        return value
    name = str(value.get("$ref", "")).rpartition("/")[2]
    known = name in definitions and name not in inside
    schema: Schema = _inline(definitions[name], definitions, (*inside, name)) if known else {}
    for keyword, item in value.items():
        if keyword == "properties" and item.__class__ is dict:
            schema[keyword] = {n: _inline(of, definitions, inside) for n, of in item.items()}
        elif keyword not in _UNUSED_KEYWORDS:
            schema["anyOf" if keyword == "oneOf" else keyword] = _inline(item, definitions, inside)
    return schema


def _note_conversions(model: Any, look: Callable[[Any], Hint]) -> None:
    """Check a model's fields as those of a dataclass, which notes the values under ``Any``."""
    for name, field in model.__class__.model_fields.items():
        with suppress(Unsuitable, TypeError, ValueError):  # the trial of the model decides
            look(field.annotation).fits(getattr(model, name, None))


def _read_stored(adapter: Any, value: Any) -> Any:
    """Return a model with all members of a JSON value, even if its class forbids unknown ones."""
    text = write(value)
    try:
        made = adapter.validate_json(text)
    except ValueError as error:
        findings = getattr(error, "errors", list[Any])()
        if all(each["type"] not in _UNKNOWN_MEMBER for each in findings):
            raise
        made = adapter.validate_json(text, extra="ignore")
    KEEPER.visit(read(text) if jsontext.has_read_tag else value, made)
    return made


def model_of(kind: type[Any], look: Callable[[Any], Hint], open: bool) -> Hint:
    """Return the hint of a model, or of a type such as ``EmailStr``.

    If ``open``, members that a model does not know are kept.
    """
    adapter = adapter_of(kind)
    schema = schema_of(adapter) or {}
    is_model = hasattr(kind, "model_validate")

    def read_value(value: Any) -> Any:
        try:
            if open and is_model:
                return _read_stored(adapter, value)
            return adapter.validate_json(write(value))
        except ValueError as error:
            raise misfit_of(error) from None

    def fits(value: Any) -> bool:
        if is_model:
            conversion = current.conversion  # pydantic's JSON has no place for tags
            if conversion and conversion.use is not Use.STORED and type(value) is kind:
                _note_conversions(value, look)
            return type(value) is kind
        try:
            adapter.validate_python(value, strict=True)
        except ValueError:
            return False
        return True

    name = f"an object ({kind.__name__})" if is_model else f"of type {kind.__name__}"
    members = frozenset(schema.get("properties", ()))
    hint = Hint(
        name,
        schema,
        fits,
        read_value,
        members=members,
        unbounded=True,
        is_model=is_model,
        varying=varying_keys(kind) if is_model else (),
    )
    return with_trial(hint, "pydantic's JSON loses that, so keep it outside of the model")
