"""Renders the Python SDK's public names, signatures and docstrings as Markdown."""

import re
from collections.abc import Iterator
from pathlib import Path

import griffe

MODULES = ("troupe", "troupe.client", "troupe.test")


def wrapped(signature: str) -> str:
    """Put each parameter of a long signature on its own line."""
    if len(signature) <= 88:
        return signature
    signature = re.sub(r", (?=\w+: |[*/])", ",\n    ", signature)
    return signature.replace("(", "(\n    ", 1).replace(") ->", ",\n) ->")


def signatures(function: griffe.Function) -> str:
    if "property" in function.labels:
        return f"{function.name}: {function.returns}"
    keyword = "async def" if "async" in function.labels else "def"
    variants = function.overloads or [function]
    lines = (f"{keyword} {variant.signature()}" for variant in variants)
    return "\n".join(map(wrapped, lines))


def prose(docstring: str) -> str:
    """Convert the little reStructuredText that the docstrings use."""
    return re.sub(r"(?m)^:param (\w+):", r"- `\1`:", docstring).replace("``", "`")


def declaration(item: griffe.Object) -> str:
    if isinstance(item, griffe.Function):
        return signatures(item)
    if isinstance(item, griffe.Class):
        bases = ", ".join(str(base) for base in item.bases)
        head = f"class {item.name}({bases})" if bases else f"class {item.name}"
        fields = [
            f"    {declaration(member)}"
            for member in members(item)
            if member.is_attribute and not member.docstring
        ]
        return "\n".join([head, *fields])
    assert isinstance(item, griffe.Attribute)
    if item.labels & {"class-attribute", "module-attribute"} or (
        item.annotation and item.value is None and "property" not in item.labels
    ):
        return item.source  # with its trailing comment
    return f"{item.name}: {item.annotation}" if item.annotation else item.name


def resolved(item: griffe.Object | griffe.Alias) -> griffe.Object:
    return item.final_target if isinstance(item, griffe.Alias) else item


def members(item: griffe.Class) -> list[griffe.Object]:
    """Return the public members, including those inherited from private classes."""
    found = dict(item.members)
    for base in item.mro():
        if base.name not in (item.package.exports or ()):
            found |= {n: m for n, m in base.members.items() if n not in found}
    return [
        resolved(member)
        for name, member in sorted(found.items(), key=lambda m: m[0] != "__init__")
        if not name.startswith("_") or name in ("__init__", "__call__")
    ]


def section(item: griffe.Object, name: str, level: int) -> Iterator[str]:
    yield f"{'#' * level} `{name}`"
    yield f"```python\n{declaration(item)}\n```"
    if item.docstring:
        yield prose(item.docstring.value)
    if isinstance(item, griffe.Class):
        for member in members(item):
            if member.docstring:
                yield from section(member, f"{name}.{member.name}", level + 1)


def render(root: Path) -> str:
    package = griffe.load("troupe", search_paths=[root / "sdk/python/src"])
    parts: list[str] = []
    seen: set[str] = set()
    for path in MODULES:
        module = package.modules_collection[path]
        parts += [f"## `{path}`", prose(module.docstring.value)]
        items = [resolved(module[str(name)]) for name in module.exports]
        for item in sorted(items, key=lambda item: item.module.name == "errors"):
            if item.path not in seen:
                seen.add(item.path)
                parts += section(item, item.name, 3)
    return "\n\n".join(parts)
