"""Other entities as authors see them: objects with the methods of their class."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from .errors import BadValue
from .kinds import Kind
from .limits import ID_BYTES_MAX, NAME
from .methods import Method
from .values.jsontext import code, is_whole, write
from .values.untyped import check_depth

__tracebackhide__ = True  # pytest shows tracebacks without this file


class Calls:
    """Stands for an entity. Each call of a method becomes a request, and leaves."""

    __slots__ = ("_kind", "_leave", "_name")

    def __init__(self, kind: Kind, id: str, leave: Callable[[Method, str], Any]) -> None:
        """Have ``leave`` do what a call is to do, with the method and the request as JSON."""
        self._kind = kind
        self._name = f"{kind.name}/{id}"
        self._leave = leave

    def __getattr__(self, name: str) -> Callable[..., Any]:
        """Return a method of the entity."""
        if name.startswith("_"):  # also what `copy` looks for before there is a kind
            raise AttributeError(f"{name} is not a public method")
        method = self._kind.methods.get(name)
        if method is None:
            raise AttributeError(self._kind.lacks(name))
        leave = self._leave
        return lambda *args, **named: leave(method, method.bind(args, named))

    def __deepcopy__(self, _: object) -> Calls:
        """Return this object, which is immutable."""
        return self

    def __str__(self) -> str:
        """Return the entity's name: ``venue/opera``."""
        return self._name

    def __repr__(self) -> str:
        """Return the entity's name, so that it does not look like a text."""
        return f"<{self._name}>"


class NamedCalls:
    """Stands for an entity whose kind has no class in this program, such as a kind in C."""

    __slots__ = ("_leave",)

    def __init__(self, kind: str, leave: Callable[[str, str], Any]) -> None:
        """Have ``leave`` make each call, with the method's name and the request as JSON."""
        if not NAME.fullmatch(kind):
            raise BadValue(f'expected the name of a kind, such as "wallet", not {code(kind)}')
        self._leave = leave

    def __getattr__(self, name: str) -> Callable[..., Any]:
        """Return a method of the entity, which takes its arguments by keyword."""
        if name.startswith("_") or not name.isascii() or not name.isidentifier():
            raise AttributeError(f"{name} is not a public method")

        def call(*args: object, **named: object) -> Any:
            if args:
                raise TypeError(f"pass the arguments of {name} by keyword: its kind has no class")
            request = write(named)
            check_depth(request)
            return self._leave(name, request)

        return call


def address(kind: str, id: str) -> str:
    """Return an entity's kind and id, as effects have them."""
    given: Any = id
    is_text = isinstance(given, str)
    if not is_text or not is_whole(id) or not 1 <= len(id.encode()) <= ID_BYTES_MAX:
        error = BadValue if is_text else ValueError  # a wrong type is a mistake in the code
        raise error(f"an id must be a str of 1 to {ID_BYTES_MAX} bytes, not {code(given)}")
    return f'"{kind}",{write(id)}'
