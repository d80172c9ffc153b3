"""Code that is made for one class or method, as dataclasses make ``__init__``.

It runs for each call: a test of the state before it, the call with the request's members, and the text
of the state after it. What is known of the types is worked in, so nothing is left to find out.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Mapping
from math import inf
from typing import TYPE_CHECKING, Any, cast

from ..faults import CALLER
from .jsontext import quote, write

if TYPE_CHECKING:
    from .records import Hint, Record

_WORDS = {True: "true", False: "false"}
# How a value of a type is written into an f-string. {} is its name.
_FORMATS: dict[frozenset[type], str] = {
    frozenset((int,)): "{}",
    frozenset((float, int)): "{}!r",
    frozenset((str,)): "quote({})",
    frozenset((bool,)): "words[{}]",
}


def _tests(
    members: Mapping[str, Hint], member: Callable[[str], str], names: dict[str, Any], parsed: bool
) -> list[str]:
    """Return an expression for each member that tells whether it fits, and add its ``names``.

    ``parsed``: the values come straight from JSON, so nothing in them can get lost.
    """
    parts: list[str] = []
    for i, (name, hint) in enumerate(members.items()):
        value = member(name)
        if len(hint.types) == 1:
            names[f"h{i}"] = next(iter(hint.types))
            parts.append(f"type({value}) is h{i}")
        else:
            names[f"h{i}"] = hint.types or (hint.accepts if parsed else hint.fits)
            parts.append(f"type({value}) in h{i}" if hint.types else f"h{i}({value})")
    return parts


def _function(source: str, file: str, names: dict[str, Any]) -> Callable[..., Any]:
    exec(compile(source, file, "exec"), names)  # noqa: S102
    return cast("Callable[..., Any]", names["made"])


def test_of(
    members: Mapping[str, Hint], begin: str, member: str, parsed: bool = False, **names: Any
) -> Callable[[Any], bool]:
    """Make a test of all members, in one expression.

    ``begin`` is tested first, and ``member`` is how a member of ``v`` is reached; ``names`` are known
    to both.
    """
    tests = " and ".join([begin, *_tests(members, member.format, names, parsed)])
    return _function(f"def made(v): return {tests}", __file__, names)


def identity_test_of(names: Iterable[str]) -> Callable[[Any, Any], bool]:
    """Make what tells whether two dicts have the very same objects under these names."""
    tests = " and ".join(f"a[{name!r}] is b[{name!r}]" for name in names)
    return _function(f"def made(a, b): return {tests}", __file__, {})


def maker_of(
    cls: type[Any],
    fields: Record,
    stored: Mapping[str, str] | None = None,
    otherwise: Callable[[Any], Any] = lambda _: None,
) -> Callable[[Any], Any]:
    """Make what returns an object of a class that takes over a dict.

    ``stored`` has the dict's key for each attribute with a different name. ``otherwise`` gives the
    result if the dict does not fit.
    """
    names: dict[str, Any] = {"cls": cls, "new": object.__new__, "otherwise": otherwise}
    if not fields.native:
        return otherwise
    tests = [f"len(v) == {len(fields.members)}"]
    tests += _tests(fields.members, "v[{!r}]".format, names, parsed=True) or ["type(v) is dict"]
    attributes = {key: name for name, key in (stored or {}).items()}
    renamed = ", ".join(f"{attributes.get(key, key)!r}: v[{key!r}]" for key in fields.members)
    source = f"""
def made(v):
    try:
        fits = {" and ".join(tests)}
    except (KeyError, TypeError):
        fits = False
    if not fits:
        return otherwise(v)
    entity = new(cls)
    entity.__dict__ = {"{" + renamed + "}" if stored else "v"}
    return entity
"""
    return _function(source, __file__, names)


def list_maker_of(
    cls: type[Any], fields: Record, otherwise: Callable[[Any], Any]
) -> Callable[[Any], list[Any]] | None:
    """Make what applies ``maker_of`` to a list of dicts, without a call for each."""
    names: dict[str, Any] = {"cls": cls, "new": object.__new__, "otherwise": otherwise}
    if not fields.native or not fields.members:
        return None
    tests = _tests(fields.members, "v[{!r}]".format, names, parsed=True)
    source = f"""
def made(given):
    items = []
    for v in given:
        try:
            if len(v) == {len(tests)} and {" and ".join(tests)}:
                item = new(cls)
                item.__dict__ = v
                items.append(item)
                continue
        except (KeyError, TypeError):
            pass
        items.append(otherwise(v))
    return items
"""
    return _function(source, __file__, names)


def caller_of(
    function: Callable[..., Any],
    request: Record,
    places: Container[str],
    read: Callable[[Any], Any],
    finite: Mapping[str, Callable[[Any], bool]],
) -> Callable[[Any, Any], Any]:
    """Make what calls a method of an entity with a request. For two parameters it is like this::

        def made(entity, request):
            try:
                seat, guest = request["seat"], request["guest"]
                fits = len(request) == 2 and type(seat) is int and type(guest) is str
            except (KeyError, TypeError):
                fits = False
            if fits:
                return function(entity, seat, guest)
            return function(entity, **read({} if request is None else request))

    ``places`` are the parameters that need no name. ``read`` makes arguments of any request, or raises
    Misfit. ``finite`` has a further test for each parameter that can contain floats.
    """
    names: dict[str, Any] = {"function": function, "read": read, "inf": inf, "ninf": -inf}
    source = "def made(entity, request):\n"
    if request.native and request.members:
        values = {name: f"v{i}" for i, name in enumerate(request.members)}
        given = [value if name in places else f"{name}={value}" for name, value in values.items()]
        tests = _tests(request.members, values.__getitem__, names, parsed=True)
        for name, test in finite.items():
            value = values[name]
            names[f"finite_{value}"] = test
            is_float = request.members[name].types == frozenset((float, int))
            tests.append(
                f"{value} != inf and {value} != ninf" if is_float else f"finite_{value}({value})"
            )
        source += f"""
    try:
        {"".join(f"{value}, " for value in values.values())}= {_members("request", values)}
        fits = {" and ".join([f"len(request) == {len(values)}", *tests])}
    except Exception:  # `read` says what is wrong
        fits = False
    if fits:
        return function(entity, {", ".join(given)})
"""
    source += "    return function(entity, **read({} if request is None else request))"
    return _function(source, CALLER, names)


def writer_of(
    members: Mapping[str, Hint],
    kind: type[Any] | None = None,
    stored: Mapping[str, str] | None = None,
) -> Callable[[Any], str | None]:
    """Make what writes a dict with these members as JSON, or an object of a class.

    For two members of a dict it is like this::

        def made(v):
            try:
                count, lines = v["count"], v["lines"]
            except KeyError:
                return None
            if len(v) == 2 and type(count) is int and (lines := text(lines)) is not None:
                return f'{{"count":{count},"lines":{lines}}}'
            return None

    None means that there are other members, or that one does not fit, or is no number.
    """
    names: dict[str, Any] = {"kind": kind}
    begin = "" if kind is None else "if type(v) is not kind: return None\n    v = v.__dict__"
    body = _writer(members, {}, "{}", names, stored or {})
    return _function(f"def made(v):\n    {begin}{body}", __file__, names)


def answerer_of(
    keep: str, reply: Hint, state: Mapping[str, Hint], stored: Mapping[str, str] | None = None
) -> Callable[[Any, Any], str | None]:
    """Make what writes the result of a call without effects, of its reply and the entity's fields.

    The result of a method that reads has no state; what it gets in place of the fields is empty.
    """
    names: dict[str, Any] = {}
    after = "null" if keep == "read" else "{}"
    body = _writer(state, {"reply": reply}, f'["{keep}",{{reply}},{after},[]]', names, stored or {})
    return _function(f"def made(reply, v):{body}", __file__, names)


def _writer(
    members: Mapping[str, Hint],
    others: Mapping[str, Hint],
    form: str,
    names: dict[str, Any],
    stored: Mapping[str, str],
) -> str:
    """Return code that writes a dict ``v``, and others that are there under their own names.

    ``form`` is what is returned: {} stands for the dict. ``stored`` has the key in JSON of each
    renamed member.
    """
    values = {
        **{name: f"v{i}" for i, name in enumerate(members)},
        **{name: name for name in others},
    }
    hints = {**members, **others}
    names |= {"quote": quote, "words": _WORDS}
    tests = [f"len(v) == {len(members)}", *_tests(hints, values.__getitem__, names, parsed=False)]
    written: dict[str, str] = {}
    for i, (name, hint) in enumerate(hints.items(), 1):
        value = values[name]
        way = _FORMATS.get(hint.types)
        if way is None:
            names[f"text{i}"] = hint.writes or hint.text
            tests[i] = f"({value} := text{i}({value})) is not None"
        elif float in hint.types:
            tests[i] += f" and {value} - {value} == 0"  # neither infinite nor NaN
        written[name] = f"{{{(way or '{}').format(value)}}}"
    whole = (
        "{{"
        + ",".join(f"{write(stored.get(name, name))}:{written[name]}" for name in members)
        + "}}"
    )
    text = form.replace("{}", whole)
    for name in others:
        text = text.replace(f"{{{name}}}", written[name])
    taken = "".join(f"{values[name]}, " for name in members) or "()"
    return f"""
    try:
        {taken} = {_members("v", members) or "()"}
    except KeyError:
        return None
    if {" and ".join(tests)}:
        return f'{text}'
    return None
"""


def _members(of: str, names: Iterable[str]) -> str:
    """Return a tuple of an object's members, as an expression."""
    return "".join(f"{of}[{name!r}], " for name in names)
