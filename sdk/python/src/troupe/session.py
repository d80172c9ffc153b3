"""The part of the worker protocol that the connections for kinds and for tasks share."""

from __future__ import annotations

import asyncio
import itertools
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from .connection import WAKE_S, Connection
from .debugging import pauses
from .errors import BadValue
from .frames import Answer, Answers, Leave, Message, Ping, Reload, Unwelcome, Welcome, decode
from .indexes.query import Query
from .methods import Method
from .observing.api import Layer
from .turn import SURELY_FITS
from .values.jsontext import write

TOO_OLD = "this SDK needs Troupe 0.5 or later: upgrade the node and the `troupe` command"
_CALL_TIMEOUT_MS_MAX = 3_600_000


def messages_of(name: str, elements: list[str]) -> list[str]:
    """Return as few messages as possible with these JSON elements. Each fits into a frame."""
    if sum(map(len, elements)) <= SURELY_FITS:
        return [f'{{"{name}":[{",".join(elements)}]}}'] if elements else []
    frames: list[list[str]] = []
    size = SURELY_FITS
    for element in elements:
        size += len(element)
        if size > SURELY_FITS:
            frames.append([])
            size = len(element)
        frames[-1].append(element)
    return [f'{{"{name}":[{",".join(some)}]}}' for some in frames]


async def _wait_for(future: asyncio.Future[None]) -> None:
    await future


class TurnedAway(Exception):
    """The node does not want this worker."""


class NodeTooOld(Exception):
    """The node lacks parts of the worker protocol that this package uses."""


class Session(ABC):
    """The worker's side of one connection."""

    def __init__(self, hello: Mapping[str, Any], node: Connection) -> None:
        """Prepare a session that begins with this ``hello``."""
        self.node = node
        self.features = frozenset[str]()  # `troupe reload --check` has fewer than a node
        self.layers: tuple[Layer, ...] = ()  # the application's middleware
        self.on_welcome: Callable[[], None] = lambda: None
        self.on_reload: Callable[[float], None] = lambda _: None  # gets the timeout in seconds
        self.is_dismissed = False  # the node has sent `leave`
        self._hello = hello
        self._asked: dict[int, tuple[asyncio.Future[Any], Callable[[Any], Any]]] = {}
        self._questions = itertools.count(1)
        self._forever: asyncio.Future[None] | None = None

    @property
    def is_loop_ending(self) -> bool:
        """Whether ``listen`` is over, or ``asyncio.run`` is cancelling all coroutines in any order."""
        return self._forever is not None and self._forever.cancelled()

    @abstractmethod
    def run(self) -> None:
        """Serve in the main thread until the end. Raises TurnedAway, NodeTooOld or OSError."""

    @abstractmethod
    def leave(self) -> None:
        """Ask for no more work, and block until the current work is done. For other threads."""

    def abort(self) -> None:
        """End without finishing the current work. Any thread may call this."""
        with suppress(OSError):
            self.node.end()

    def greet(self) -> None:
        """Send ``hello``."""
        self.node.send(write({"hello": {"protocol": 1, "causes": True, **self._hello}}))

    def report_replaced(self) -> None:
        """Tell the node that a successor serves."""
        self.tell("reloaded")

    def tell(self, name: str, *values: object) -> None:
        """Send a message, unless the connection has ended. Any thread may call this."""
        with suppress(OSError):
            self.node.send(write({name: list(values)}))

    def receive(self) -> None:
        """Wait for messages, and handle them. Raises Closed at the end."""
        for text in self.node.receive():
            self.handle(decode(text))

    async def listen(self) -> None:
        """Call ``receive`` from the event loop until it raises."""
        loop, link = asyncio.get_running_loop(), self.node.link
        over: asyncio.Future[None] = loop.create_future()

        def receive() -> None:
            try:
                self.receive()
            except Exception as why:  # noqa: BLE001
                loop.remove_reader(link)
                over.set_exception(why)

        loop.add_reader(link, receive)
        self._forever = loop.create_future()
        sentinel = loop.create_task(_wait_for(self._forever))
        try:
            while not over.done():
                await asyncio.wait([over], timeout=WAKE_S)
        finally:
            sentinel.cancel()
        over.result()

    def handle(self, message: Message) -> None:
        """Handle a message from the node."""
        if isinstance(message, Answers):
            self._answered(message.answers)
        elif isinstance(message, Ping):
            self.node.send('{"pong":[]}')
        elif isinstance(message, Leave):
            self.is_dismissed = True
        elif isinstance(message, Welcome):
            if message.is_too_old:
                raise NodeTooOld(TOO_OLD)
            self.features = message.features
            self._welcomed()
        elif isinstance(message, Reload):
            self.on_reload(message.timeout_ms / 1000)
        elif isinstance(message, Unwelcome):
            raise TurnedAway(message.reason)

    def _welcomed(self) -> None:
        self.on_welcome()

    def question(
        self, asker: int, key: str, to: str, method: Method | Query, request: str, timeout_ms: int
    ) -> tuple[str, asyncio.Future[Any]]:
        """Return the members of an element of ``call``, and the future for its answer."""
        if not 0 <= timeout_ms < 1 << 53:  # the node would close the connection
            raise BadValue(f"timeout={timeout_ms / 1000:g} is out of range for a number of seconds")
        if pauses.is_inspected:
            timeout_ms = _CALL_TIMEOUT_MS_MAX
        n, future = self._expect(method.read_reply)
        return f'{n},{asker},"{key}",{to},"{method.name}",{request},{timeout_ms}', future

    def _expect(self, convert: Callable[[Any], Any]) -> tuple[int, asyncio.Future[Any]]:
        """Return a number for a request, and the future for its converted reply."""
        n = next(self._questions)
        future: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
        future.add_done_callback(lambda _: self._asked.pop(n))
        self._asked[n] = future, convert
        return n, future

    def _answered(self, answers: list[Answer]) -> None:
        for answer in answers:
            if answer.number not in self._asked:
                continue  # the caller was cancelled
            future, convert = self._asked[answer.number]
            if future.done():
                continue
            if answer.error is not None:
                future.set_exception(answer.error)
                continue
            try:
                future.set_result(convert(answer.reply))
            except Exception as error:  # noqa: BLE001  # also of a validator of the author
                future.set_exception(error)
