"""Examples of requests, which ``troupe methods`` and ``/v1/openapi.json`` show for people to copy."""

from __future__ import annotations

from math import inf
from typing import Any

from .records import Schema

_PLAIN = {"boolean": True, "null": None}
_TEXTS = {
    "byte": "aGVsbG8=",
    "date": "2030-12-24",
    "date-time": "2030-12-24T18:00:00Z",
    "decimal": "12.50",
    "duration": "PT1H30M",
    "email": "ann@example.org",
    "time": "18:00:00",
    "uri": "https://example.org",
    "uuid": "7f3b2f6e-58a1-4c1e-9f0a-0d6b1f1f2c11",
}


def _number(schema: Schema, usual: float) -> float:
    """Return a number within the bounds of a schema."""
    low: Any = schema.get("minimum", schema.get("exclusiveMinimum", -inf))
    high: Any = schema.get("maximum", schema.get("exclusiveMaximum", inf))
    for number in (schema.get("multipleOf", usual), low, low + 1, high, high - 1):
        is_excluded = number in (schema.get("exclusiveMinimum"), schema.get("exclusiveMaximum"))
        if low <= number <= high and abs(number) != inf and not is_excluded:
            return float(number) if isinstance(number, float) else int(number)
    return float((low + high) / 2)


def example_of(schema: Schema, name: str = "") -> Any:
    """Return a value of a schema. A text in it is the ``name`` of its place."""
    if "default" in schema:
        return schema["default"]
    if "const" in schema:
        return schema["const"]
    if "enum" in schema:
        return schema["enum"][0]
    if "anyOf" in schema:
        return example_of(schema["anyOf"][0], name)
    kind = schema.get("type")
    if kind == "string":
        return _TEXTS.get(schema.get("format", ""), name)
    if kind in ("integer", "number"):
        return _number(schema, 1 if kind == "integer" else 0.5)
    if kind == "array":
        items = schema.get("prefixItems") or [schema.get("items", {})]
        return [example_of(item, name) for item in items]
    if kind == "object":
        members = schema.get("properties", {}).items()
        all_members = {member: example_of(of, member) for member, of in members}
        return {member: value for member, value in all_members.items() if value is not None}
    return _PLAIN.get(kind or "", name)
