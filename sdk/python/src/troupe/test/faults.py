"""Faults in authors' methods while a test runs, also those that they do not notice.

A call that has failed ends with the text that its caller gets. The exception itself is in the log
record that the package writes of it; here both find each other, so that the test shows the author's
line. The test is told of it, so the log is not.
"""

from __future__ import annotations

import logging
from collections.abc import Collection, Generator
from contextlib import contextmanager
from dataclasses import dataclass

from ..errors import Internal
from ..faults import begin_with_author, first_leaf, one_line
from ..frames import Answers, Do, Done, Invocation, InvocationCall, Message, Result
from ..turn import OFFERS

_TEXT_MAX = 400  # of what a caller is told, so much is surely there
_LOGGED_MAX = 80  # of an exception's text, so much is surely in a line of the node's log


@dataclass
class Fault:
    """A method that has failed."""

    entity: str
    method: str
    text: str  # as its caller is told
    error: BaseException | None = None


class Faults(logging.Filter):
    """The faults that nobody has been told of."""

    def __init__(self, kinds: Collection[str]) -> None:
        """Begin without any, in a world with these kinds."""
        super().__init__()
        self.awaited: list[tuple[str, str]] = []  # calls whose answers are still to be asked for
        self._kinds = kinds
        self._errors: list[BaseException] = []  # logged by the package
        self._invocations: dict[int, Invocation] = {}  # invocations without results yet
        self._faults: list[Fault] = []
        self._raised: set[str] = set()  # the starts of the exceptions' texts
        self._asked: dict[str, BaseException | None] = {}  # of faults that other methods heard of

    # ---- exceptions ----

    def filter(self, record: logging.LogRecord) -> bool:
        """Keep the exception of a record, which needs no logging then."""
        if not record.exc_info or record.exc_info[1] is None:
            return True
        error = begin_with_author(record.exc_info[1])
        task, hook = getattr(record, "troupe_task", None), getattr(record, "troupe_hook", None)
        if task and not isinstance(error, AssertionError):
            return True  # attempts are allowed to fail
        if place := task or hook:
            self._add(Fault(place[0], place[1], one_line(error, place[1]), error))
        else:
            self._errors.append(error)
        return False

    @contextmanager
    def watched(self) -> Generator[None]:
        """Take what the package logs of faults."""
        logger = logging.getLogger("troupe")
        logger.addFilter(self)
        try:
            yield
        finally:
            logger.removeFilter(self)

    def _take_error(self, text: str) -> BaseException | None:
        """Return the exception that has become this text."""
        for error in self._errors:
            leaf = first_leaf(error)
            if text.startswith(type(leaf).__name__) and " ".join(str(leaf).split()) in text:
                self._errors.remove(error)
                return error
        return None

    # ---- what the worker hears and says ----

    def hear(self, message: Message) -> None:
        """Note what the world says to its worker."""
        if isinstance(message, Do):
            self._invocations |= {
                invocation.number: invocation for invocation in message.invocations
            }
        elif isinstance(message, Answers):
            for answer in message.answers:
                if isinstance(answer.error, Internal) and (fault := self.take(answer.error.text)):
                    self._asked[answer.error.text] = fault.error

    def hear_done(self, done: list[Done]) -> None:
        """Note the worker's results."""
        for each in done:
            invocation = self._invocations.pop(each.invocation)
            is_offer = any(
                call.type in OFFERS for call in invocation.calls
            )  # the test hears a refusal
            for call, result in zip(invocation.calls, each.results, strict=False):
                if not is_offer or result.verdict != "refused":
                    self._note(f"{invocation.kind}/{invocation.id}", call, result)

    def _note(self, entity: str, call: InvocationCall, result: Result) -> None:
        """Note the result of a call, if it is a fault: only who is called can refuse."""
        is_called = call.type in ("call", "roles")
        if result.verdict == "failed" or (result.verdict == "refused" and not is_called):
            text = result.text
            error = self._take_error(text)
            if isinstance(error, Internal) and error.__cause__ is None:
                error.__cause__ = self._asked.pop(error.text, None)
            self._add(Fault(entity, call.name or call.type, text, error))
        for effect in result.effects:
            if effect.name in ("send", "cast", "also") and effect.subject not in self._kinds:
                text = f"this world has no kind {effect.subject}: pass its class to World"
                self._add(Fault(entity, call.name or call.type, text))

    def _add(self, fault: Fault) -> None:
        self._faults.append(fault)
        self._raised.add(fault.text.rpartition(" (")[0][:_LOGGED_MAX] or fault.text[:_LOGGED_MAX])

    def add_logged(self, text: str) -> None:
        """Keep an error of the node's log, unless it repeats an exception or a line that is kept."""
        fault = Fault("the node", "logged an error", text)
        if not any(key in text for key in self._raised) and fault not in self._faults:
            self._faults.append(fault)

    # ---- what the test is told ----

    def take(self, text: str) -> Fault | None:
        """Return the fault with the text that its caller was told, which counts as told then."""
        for fault in self._faults:
            if (
                fault.text[:_TEXT_MAX] in text
            ):  # the node adds the participant, and what has changed
                self._faults.remove(fault)
                return fault
        if text in self._asked:  # an entity was told, and has told its own caller
            return Fault("", "", text, self._asked.pop(text))
        return None

    def next(self) -> Fault | None:
        """Return the first fault of which nobody was told, nor will be."""
        for fault in self._faults:
            if (fault.entity, fault.method) not in self.awaited:
                self._faults.remove(fault)
                return fault
        return None
