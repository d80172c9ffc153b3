"""Constraints in ``Annotated``, of annotated-types and pydantic.

They hold for all that comes from outside, and all that is written. What the program has stored itself
is read without them, since it may be older than the constraint.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from decimal import Decimal
from fractions import Fraction
from operator import ge, gt, le, lt
from typing import Annotated, Any, NamedTuple, cast

from .jsontext import code
from .models import adapter_of, is_pydantic, misfit_of, schema_of
from .records import Hint, Misfit, Schema, Unsuitable, Violation


class _Rule(NamedTuple):
    """A class of annotated-types."""

    attribute: str  # the attribute with the bound
    holds: Callable[[Any, Any], Any]  # of a value and the bound
    text: str  # follows "must"
    keywords: dict[str, str]  # of JSON Schema, by the JSON type


def _is_multiple(value: Any, of: Any) -> bool:
    if not isinstance(value, (int, float, Decimal)):
        return not value % of
    step = Fraction(str(of))  # as texts, so that 0.3 is a multiple of 0.1
    _, digits, exponent = Decimal(str(value)).as_tuple()
    # Beyond this exponent the answer stays the same, and 1e999999 would take 0.2 s to expand.
    limit = len(digits) + step.numerator.bit_length() + step.denominator.bit_length()
    near = Decimal((0, digits, max(-limit, min(int(exponent), limit))))
    return not Fraction(str(near)) % step


def _is_in_zone(value: Any, zone: Any) -> bool:
    if zone is None or zone is ...:
        return (value.tzinfo is None) == (zone is None)
    return value.tzinfo is not None and str(value.tzinfo) == str(zone)


def _is_long_enough(value: Any, least: int) -> bool:
    return len(value) >= least


def _is_short_enough(value: Any, most: int) -> bool:
    return len(value) <= most


def _satisfies(value: Any, test: Callable[[Any], Any]) -> Any:
    return test(value)


def _numbers(keyword: str) -> dict[str, str]:
    return {"integer": keyword, "number": keyword}


def _lengths(side: str) -> dict[str, str]:
    return {"string": f"{side}Length", "array": f"{side}Items", "object": f"{side}Properties"}


_RULES = {
    "Gt": _Rule("gt", gt, "be greater than {}", _numbers("exclusiveMinimum")),
    "Ge": _Rule("ge", ge, "be at least {}", _numbers("minimum")),
    "Lt": _Rule("lt", lt, "be less than {}", _numbers("exclusiveMaximum")),
    "Le": _Rule("le", le, "be at most {}", _numbers("maximum")),
    "MultipleOf": _Rule("multiple_of", _is_multiple, "be a multiple of {}", _numbers("multipleOf")),
    "MinLen": _Rule("min_length", _is_long_enough, "have a length of at least {}", _lengths("min")),
    "MaxLen": _Rule("max_length", _is_short_enough, "have a length of at most {}", _lengths("max")),
    "Timezone": _Rule("tz", _is_in_zone, "have the time zone {}", {}),
    "Predicate": _Rule("func", _satisfies, "satisfy {}", {}),
}
# Markers of pydantic that may be meant for input of another type.
_CONVERTERS = ("BeforeValidator", "WrapValidator", "PlainValidator")


def _flatten(markers: Iterable[Any]) -> Iterator[Any]:
    """Yield the markers, and the members of groups such as ``Interval`` and ``Len``."""
    for marker in markers:
        if getattr(marker, "__is_annotated_types_grouped_metadata__", False):
            yield from _flatten(marker)
        else:
            yield marker


def _rules(markers: Iterable[Any]) -> list[tuple[_Rule, Any]]:
    """Return the rules of the markers, each with its bound."""
    return [
        (rule, getattr(marker, rule.attribute))
        for marker in _flatten(markers)
        for cls in marker.__class__.__mro__
        if cls.__module__ == "annotated_types" and (rule := _RULES.get(cls.__name__))
    ]


def _schema_with(schema: Schema, rules: list[tuple[_Rule, Any]]) -> Schema:
    if "anyOf" in schema:
        return {**schema, "anyOf": [_schema_with(choice, rules) for choice in schema["anyOf"]]}
    json_type = "" if "format" in schema else schema.get("type", "")
    return schema | {
        rule.keywords[json_type]: bound
        for rule, bound in rules
        if json_type in rule.keywords and isinstance(bound, (int, float))
    }


def _by_rules(rules: list[tuple[_Rule, Any]]) -> Callable[[Any], Any]:
    def validate(value: Any) -> Any:
        for rule, bound in rules if value is not None else ():
            try:
                holds = rule.holds(value, bound)
            except (
                TypeError,
                ValueError,
                ArithmeticError,
            ):  # such as a naive time against one with a zone
                holds = False
            if not holds:
                shown = "(any)" if bound is ... else getattr(bound, "__name__", bound)
                raise Misfit(f"{code(value)} must {rule.text.format(shown)}")
        return value

    return validate


def _annotated(of: Any, markers: Sequence[Any]) -> Any:
    arguments = (of, *markers)
    return cast(Any, Annotated)[arguments]


def _by_pydantic(of: Any, markers: Sequence[Any]) -> tuple[Callable[[Any], Any], Schema | None]:
    try:
        adapter = adapter_of(_annotated(of, markers))
        schema = schema_of(adapter)
    except Unsuitable:  # pydantic does not know the type, but can apply the markers
        adapter, schema = adapter_of(_annotated(Any, markers)), None

    def validate(value: Any) -> Any:
        try:
            return adapter.validate_python(value)
        except ValueError as error:
            raise misfit_of(error) from None

    return validate, schema


def constrained(base: Hint, of: Any, markers: Sequence[Any], *, open: bool) -> Hint:
    """Return the hint of ``Annotated[of, *markers]``. ``base`` is the hint of ``of``."""
    schema = base.schema
    if any(map(is_pydantic, markers)):
        validate, theirs = _by_pydantic(of, markers)
        if theirs and "format" not in schema and "properties" not in schema:
            schema = theirs | {key: schema[key] for key in schema if key != "anyOf"}
    elif rules := _rules(markers):
        validate, schema = _by_rules(rules), _schema_with(schema, rules)
    else:
        return base
    converts = any(marker.__class__.__name__ in _CONVERTERS for marker in markers)

    def fits(value: Any) -> bool:
        if not base.fits(value):
            return False
        try:
            validate(value)
        except Misfit as misfit:
            raise Violation(str(misfit)) from None
        return True

    def read(value: Any) -> Any:
        try:
            value = base.read(value)
        except Misfit:
            if not converts:
                raise
        return validate(value)

    return replace(
        base,
        schema=schema,
        fits=fits,
        read=base.read if open else read,
        read_all=None,
        native=False,
        types=frozenset(),
        writes=None,
        parts=lambda: (base,),
        warning="",
        constrained=True,
    )
