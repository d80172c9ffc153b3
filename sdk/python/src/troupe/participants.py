"""A handler's part in a transaction: the ``also`` effect, and what a transaction rules out."""

from __future__ import annotations

from . import limits
from .calls import address
from .errors import FailedPrecondition, InvalidArgument, ResourceExhausted
from .fields import WATCHERS
from .turn import Turn

_DEFERRING = {"later": '["later"', "answer": '["answer"', "refuse": '["refuse"'}


def add_participant(turn: Turn, kind: str, id: str, method: str, request: str) -> None:
    """Add another entity's call to the current call's transaction."""
    _check_place(turn)
    name = f"{kind}/{id}"
    if name in turn.participants or (kind == turn.kind.name and id == turn.id):
        raise InvalidArgument(f"{name} is in the transaction twice; an entity can take part once")
    if len(turn.participants) + 1 >= limits.TRANSACTION_ENTITIES_MAX:
        raise ResourceExhausted(
            f"a transaction can have at most {limits.TRANSACTION_ENTITIES_MAX} entities"
        )
    effect = f'["also",{address(kind, id)},"{method}",{request}]'
    turn.effects.insert(len(turn.participants), effect)  # the protocol wants these first
    turn.participants += (name,)


def _check_place(turn: Turn) -> None:
    """Raise unless the running code can begin or extend a transaction."""
    method = turn.method
    if turn.call.type not in ("call", "reminder") or turn.call.name == WATCHERS:
        place = "a timer" if turn.call.type == "timer" else "a hook"
        raise TypeError(
            f"{method.title} runs as {place} and cannot use `also`; use a method or a reminder"
        )
    if method.reads:
        raise TypeError(f"{method.title} is @read and cannot use `also`; make it @durable")
    for name, start in _DEFERRING.items():
        if any(effect.startswith(start) for effect in turn.effects):
            raise _conflict(turn, name)


def check_may_ask(turn: Turn) -> None:
    """Raise after ``also``, whose changes an ``ask`` would not see. The node checks earlier asks."""
    if turn.participants:
        raise RuntimeError(f"{turn.method.title} cannot use `ask` after `also`; ask first")


def check_no_transaction(turn: Turn, name: str) -> None:
    """Raise if the current call is in a transaction, which rules out the method ``name``."""
    if turn.participants:
        raise _conflict(turn, name)
    if turn.call.in_transaction:
        # Any caller can put a method into a transaction, so the method itself is not wrong.
        raise FailedPrecondition(f"{turn.method.title} cannot use `{name}` in a transaction")


def _conflict(turn: Turn, name: str) -> RuntimeError:
    return RuntimeError(
        f"{turn.method.title} uses both `also` and `{name}`, but a transaction cannot use "
        f"`{name}`; move that to another call"
    )
