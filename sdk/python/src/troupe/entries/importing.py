"""Validates the entries of an import, which come with the ``judge`` call of their state."""

from __future__ import annotations

from typing import Any

from ..errors import InvalidArgument
from ..fields import Fields
from ..values.jsontext import code, read
from ..values.records import Misfit
from ..values.tags import restore
from ..values.untyped import check_finite


def check_entries(fields: Fields, request: Any) -> None:
    """Raise InvalidArgument, which names the first entry that does not have its declared type.

    An exported entry may have members that its type no longer declares, as it had in the store.
    """
    for name, key, text, version, is_exported in request["entries"] if request else ():
        of = fields.collection_keys[name]
        where = f"{of.title}[{code(key)}]"
        try:
            value = of.upgraded(read(text), version)
        except Exception as error:
            raise InvalidArgument(f"{where} cannot be read or upgraded: {error!r}") from error
        try:
            check_finite(value)
            (of.hint if is_exported else fields.closed_entry_hint(of.field)).read(restore(value))
        except Misfit as misfit:
            raise InvalidArgument(f"{where}: {misfit.text}") from None
