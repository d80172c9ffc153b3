"""Which node a client speaks to: found among its addresses, watched, and left for another one.

One connection carries everything, as any node forwards calls to the one that owns the entity. It is
made when there is something to send. A node is used when it has said who it is; one that waits for
its store only if no other is to be had. While it owes answers and is quiet, it is asked whether it
is there. Replies name other nodes, which are tried when none of the given addresses answers.
"""

from __future__ import annotations

import asyncio
import random
from collections.abc import AsyncGenerator, Callable, Iterator
from typing import NamedTuple

from . import rpc
from .address import Address, parse_address
from .call import Request
from .keys import Keys
from .link import CONNECT_S, Link, LinkError
from .rpc import Status

NEXT_ADDRESS_S = 0.3
"""An address that has not answered for so long is no reason to wait with the next one."""
REDIAL_MIN_S, REDIAL_MAX_S = 0.1, 2.0
QUIET_S = 1.0
"""A node that owes the answer to a call for so long is asked whether it is there."""
SILENT_S = 5.0
"""The same of a node from which nothing is expected but news."""
PATIENCE_ALONE_S = 10.0
LEARNED_MAX = 64

_STATUS = rpc.call_body(rpc.call_head(b"$node", b"self", b"status"), b"", json=False)
_IDLE_STATES = ("starting", "suspended", "stopping")


class Place(NamedTuple):
    """Where a node may be; and which one, if a reply has named it."""

    address: Address
    node: str = ""
    cluster_uid: str = ""


class Nodes:
    """Keeps a connection to one node of the cluster."""

    def __init__(
        self,
        addresses: list[Address],
        keys: Keys,
        on_reply: Callable[[Request, bytes], None],
        on_lost: Callable[[list[Request]], None],
        on_room: Callable[[], None],
    ) -> None:
        """Prepare. ``on_room``: requests can be sent, or more of them."""
        self.link: Link | None = None
        self.why = ""
        """Why there is no connection, as far as known."""
        self._given = [Place(address) for address in addresses]
        self._learned: dict[str, Place] = {}
        self._turn = random.randrange(len(addresses))  # so clients spread over the nodes
        self._keys = keys
        self._on_reply = on_reply
        self._on_lost = on_lost
        self._on_room = on_room
        self._loop = asyncio.get_running_loop()
        self._search: asyncio.Task[None] | None = None
        self._check: asyncio.Task[None] | None = None
        self._questions: dict[Request, asyncio.Future[bytes]] = {}
        self._timer: asyncio.TimerHandle | None = None
        self._end_of_loop: AsyncGenerator[None] | None = None
        self._closed = False
        self._pause = REDIAL_MIN_S

    def close(self) -> None:
        """End the connection, and all that is going on."""
        self._closed = True
        for task in (self._search, self._check):
            if task is not None:
                task.cancel()
        if self._timer is not None:
            self._timer.cancel()
        if self.link is not None:
            self.link.end("closed")

    # ---- finding one ----

    def seek(self) -> None:
        """Look for a node, unless there is one. ``on_room`` tells when the search is over."""
        if self.link is None and self._search is None and not self._closed:
            self._search = self._loop.create_task(self._seek())
            self._search.add_done_callback(self._end_search)

    def _end_search(self, _: asyncio.Task[None]) -> None:
        self._search = None
        self._on_room()

    async def _seek(self) -> None:
        if self._end_of_loop is None:
            self._end_of_loop = self._close_with_loop()
            await self._end_of_loop.__anext__()
        link = await self._find()
        if link is not None:
            self._pause = REDIAL_MIN_S
            self._use(link)
            return
        await asyncio.sleep(self._pause * random.uniform(0.5, 1))
        self._pause = min(2 * self._pause, REDIAL_MAX_S)

    async def _close_with_loop(self) -> AsyncGenerator[None]:
        """Wait for the end of the loop, which closes its generators: nobody needs to close us."""
        try:
            yield
        finally:
            self.close()

    def _use(self, link: Link) -> None:
        former, self.link = self.link, link
        if former is not None:
            former.end("another node is serving")
        self._on_room()

    def _places(self) -> Iterator[Place]:
        """Go through the given addresses from the one whose turn it is, then through the others."""
        for i in range(len(self._given)):
            yield self._given[(self._turn + i) % len(self._given)]
        given = {place.address for place in self._given}
        yield from (place for place in self._learned.values() if place.address not in given)

    async def _find(self, but: Link | None = None) -> Link | None:
        """Return a connection to a node that serves.

        If there is none, any node will do, unless that is to replace the one that we have.
        """
        self._keys.read_again()
        places = [p for p in self._places() if but is None or p.address != but.address]
        found: dict[Link, bool] = {}
        reasons: dict[str, None] = {}
        tries: set[asyncio.Task[None]] = set()
        best: Link | None = None
        try:
            while best is None and (places or tries):
                if places:
                    tries.add(self._loop.create_task(self._try(places.pop(0), found, reasons)))
                _, tries = await asyncio.wait(
                    tries,
                    timeout=NEXT_ADDRESS_S if places else None,
                    return_when=asyncio.FIRST_COMPLETED,
                )
                best = next(
                    (link for link, serves in found.items() if serves and not link.why), None
                )
            if best is None and but is None:
                best = next((link for link in found if not link.why), None)
            return best
        finally:
            for task in tries:
                task.cancel()
            for link in found:
                if link is not best:
                    link.end("another node is serving")
            self.why = "; ".join(reasons)

    async def _try(self, place: Place, found: dict[Link, bool], reasons: dict[str, None]) -> None:
        """Connect, and ask who is there. Note the connection, and whether the node serves."""
        link = Link(place.address, self._take_reply, self._take_change)
        try:
            await link.dial(None if place.address.path else self._keys.tls)
            status = await self._ask(link, CONNECT_S)
            if place.node and (place.node, place.cluster_uid) != status[:2]:
                raise LinkError("a different node responded at this address")
            found[link] = status.state not in _IDLE_STATES
        except LinkError as why:
            link.end(str(why))
            reasons[f"{place.address}: {why}"] = None
        except asyncio.CancelledError:
            link.end("cancelled")
            raise

    async def _ask(self, link: Link, patience: float) -> rpc.NodeStatus:
        """Ask the node who it is. One that may not tell us is there all the same."""
        now = self._loop.time()
        question = Request([], now)
        answer = self._questions[question] = self._loop.create_future()
        body = rpc.request(
            [(_STATUS, 0)],
            timeout_ms=round(patience * 1000),
            client=0,
            acked=0,
            token=self._keys.token,
        )
        link.send(body, question)
        link.flush()
        try:
            (result,) = rpc.read_reply(await asyncio.wait_for(answer, patience), 1)
            return (
                rpc.read_status(result.payload) if result.status == Status.OK else rpc.NodeStatus()
            )
        except TimeoutError:
            if link.heard > now:
                return rpc.NodeStatus()
            raise LinkError("the node did not respond to a health check") from None
        except rpc.Malformed as why:
            raise LinkError(f"the node's reply cannot be read: {why}") from None
        finally:
            del self._questions[question]

    def learn(self, owner: rpc.Owner) -> None:
        """Note where another node is."""
        if owner.node in self._learned or len(self._learned) < LEARNED_MAX:
            try:
                place = Place(parse_address(owner.address), owner.node, owner.cluster_uid)
            except ValueError:
                return
            self._learned[owner.node] = place

    # ---- is it there still? ----

    def expect_answers(self) -> None:
        """Look after the node while it owes answers."""
        if self._timer is None and not self._closed:
            self._timer = self._loop.call_later(QUIET_S, self._look)

    def _look(self) -> None:
        self._timer = None
        link = self.link
        if link is None or not link.flight:
            return
        now = self._loop.time()
        waits = any(r.is_awaited and r.sent < now - QUIET_S for r in link.flight.values())
        if waits or link.heard < now - SILENT_S:
            self.doubt()
        self.expect_answers()

    def doubt(self) -> None:
        """Ask the node whether it is there and serves, and leave it for another one if not."""
        if self._check is None and self.link is not None:
            self._check = self._loop.create_task(self._look_after(self.link))
            self._check.add_done_callback(self._end_check)

    def _end_check(self, _: asyncio.Task[None]) -> None:
        self._check = None

    async def _look_after(self, link: Link) -> None:
        alone = len(self._given) + len(self._learned) == 1
        try:
            status = await self._ask(link, PATIENCE_ALONE_S if alone else CONNECT_S)
        except LinkError as why:
            link.end(str(why))
            return
        if status.state not in _IDLE_STATES or alone:
            return
        other = await self._find(but=link)
        if other is not None:
            self._use(other)

    # ---- what the connections say ----

    def _take_reply(self, link: Link, number: int, body: bytes) -> None:
        request = link.flight.pop(number, None)
        if request is None:
            return
        question = self._questions.get(request)
        if question is None:
            self._on_reply(request, body)
        elif not question.done():
            question.set_result(body)

    def _take_change(self, link: Link) -> None:
        if link.why:
            lost = [request for request in link.flight.values() if request.calls]
            for request in link.flight.values():
                question = self._questions.get(request)
                if question is not None and not question.done():
                    question.set_exception(LinkError(link.why))
            link.flight.clear()
            if link is self.link:
                self.link = None
                self.why = f"{link.address}: {link.why}"
                self._turn += 1
            self._on_lost(lost)
        elif link is self.link:
            self._on_room()
