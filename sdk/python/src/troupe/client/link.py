"""One connection to a node: the greeting, and then frames with ids both ways.

The framing is SP's, as nng's REQ sockets speak it (``docs/reference/wire-protocol.md``, "Transport"). Requests go
out in one piece when ``flush`` is called, so that many share a system call.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING, cast

from ..forks import keep_private
from . import keys
from .address import Address
from .rpc import FRAME_BYTES_MAX

if TYPE_CHECKING:
    import ssl

    from .call import Request

CONNECT_S = 3.0
"""For the connection and TLS, and once more for the greeting."""
_HELLO = bytes.fromhex("0053500000300000")
_HELLO_OF_NODES = bytes.fromhex("0053500000310000")
_TLS_ALERT = 0x15
_OUT_BYTES_MAX = 1 << 20
_FLUSH_BYTES = 64 << 10
_ID_BIT = 0x8000_0000


class LinkError(Exception):
    """There is no connection; the text says why."""


class Link(asyncio.Protocol):
    """A connection. Calls back with each reply, and once when it is over."""

    def __init__(
        self,
        address: Address,
        on_reply: Callable[[Link, int, bytes], None],
        on_change: Callable[[Link], None],
    ) -> None:
        """Prepare a connection, which ``dial`` makes. ``on_change``: it is over, or has room."""
        self.address = address
        self.flight: dict[int, Request] = {}
        """Requests without an answer, oldest first."""
        self.heard = 0.0
        self.full = False
        self.why = ""
        """Why it is over; empty: it is not."""
        self._on_reply = on_reply
        self._on_change = on_change
        self._loop = asyncio.get_running_loop()
        self._greeted: asyncio.Future[None] = self._loop.create_future()
        self._transport: asyncio.Transport | None = None
        self._prefix = b"\x01" if address.path else b""
        self._rest = bytearray()
        self._need = len(_HELLO)
        self._out: list[bytes] = []
        self._out_bytes = 0
        self._last_id = 0
        keep_private(self)

    async def dial(self, tls: ssl.SSLContext | None) -> None:
        """Connect, and greet. Raises ``LinkError``."""
        try:
            await asyncio.wait_for(self._connect(tls), CONNECT_S)
            await asyncio.wait_for(self._greeted, CONNECT_S)
        except TimeoutError:
            self.end("the node did not respond in time")
        except (OSError, RuntimeError) as why:  # RuntimeError: the interpreter is about to end
            self.end(keys.explain(why))
        except asyncio.CancelledError:
            self.end("cancelled")
            raise
        if self.why:
            raise LinkError(self.why)

    async def _connect(self, tls: ssl.SSLContext | None) -> None:
        host, port, path = self.address
        if path:
            await self._loop.create_unix_connection(lambda: self, path)
            return
        is_number = ":" in host or host.replace(".", "").isdigit()
        await self._loop.create_connection(
            lambda: self,
            host,
            port,
            happy_eyeballs_delay=None if is_number else 0.25,  # a name may have several addresses
            ssl=tls,
            server_hostname=None if tls is None else "",
        )

    # ---- out ----

    def send(self, body: bytes, request: Request) -> None:
        """Put a request into what the next ``flush`` sends. If that is much, it goes at once."""
        self._last_id = self._last_id % (_ID_BIT - 1) + 1
        while self._last_id in self.flight:
            self._last_id = self._last_id % (_ID_BIT - 1) + 1
        self.flight[self._last_id] = request
        length = (len(body) + 4).to_bytes(8, "big")
        self._out += self._prefix, length, (self._last_id | _ID_BIT).to_bytes(4, "big"), body
        self._out_bytes += len(body)
        if self._out_bytes > _FLUSH_BYTES:
            self.flush()

    def flush(self) -> None:
        """Send what has been put."""
        if self._out and self._transport is not None:
            self._transport.write(b"".join(self._out))
        self._out.clear()
        self._out_bytes = 0

    def end(self, why: str) -> None:
        """End the connection. What has not been answered is still in ``flight``."""
        if self.why:
            return
        self.why = why
        if self._transport is not None:
            self._transport.abort()
        if not self._greeted.done():
            self._greeted.set_result(None)
        self._on_change(self)

    def fileno(self) -> int:
        """Return the socket's descriptor, or -1."""
        sock = None if self.why or not self._transport else self._transport.get_extra_info("socket")
        return -1 if sock is None else int(sock.fileno())

    # ---- in; the loop calls these ----

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Greet the node, if it is one."""
        self._transport = cast("asyncio.Transport", transport)
        self.heard = self._loop.time()
        if self.why:  # given up meanwhile
            self._transport.abort()
            return
        self._transport.set_write_buffer_limits(_OUT_BYTES_MAX)
        tls = cast("ssl.SSLObject | None", transport.get_extra_info("ssl_object"))
        wrong = "" if tls is None else keys.check_peer(tls)
        if wrong:
            self.end(wrong)
        else:
            self._transport.write(_HELLO)

    def connection_lost(self, exc: Exception | None) -> None:
        """Note the end."""
        self.end("the node closed the connection" if exc is None else keys.explain(exc))

    def pause_writing(self) -> None:
        """Note that enough waits to be sent."""
        self.full = True

    def resume_writing(self) -> None:
        """Note that there is room again."""
        self.full = False
        self._on_change(self)

    def data_received(self, data: bytes) -> None:
        """Hand over whole frames; a part of one stays for the next time."""
        self.heard = self._loop.time()
        if self._rest or self._need > len(data):
            self._rest += data
            is_node = self._greeted.done() or _HELLO_OF_NODES.startswith(self._rest[:8])
            if len(self._rest) < self._need and is_node:
                return
            data = bytes(self._rest)
            self._rest.clear()
        at = 0 if self._greeted.done() else self._take_greeting(data)
        try:
            at = self._take_frames(data, at)
        except LinkError as why:
            self.end(str(why))
            return
        self._rest += data[at:]

    def _take_greeting(self, data: bytes) -> int:
        if data.startswith(_HELLO_OF_NODES):
            self._greeted.set_result(None)
        elif data[0] == _TLS_ALERT:
            self.end("the node requires TLS: provide a CA and a certificate, or the cluster secret")
        else:
            self.end("the server does not speak Troupe's RPC protocol; check the port")
        return len(_HELLO)

    def _take_frames(self, data: bytes, at: int) -> int:
        head = len(self._prefix) + 8
        while not self.why:
            body = at + head
            if body > len(data):
                self._need = head
                break
            length = int.from_bytes(data[body - 8 : body], "big")
            if not 4 <= length <= FRAME_BYTES_MAX + 4 or not data.startswith(self._prefix, at):
                raise LinkError("the node sent a malformed or oversized frame")
            end = body + length
            if end > len(data):
                self._need = end - at
                break
            number = int.from_bytes(data[body : body + 4], "big") & ~_ID_BIT
            at = end
            self._on_reply(self, number, data[body + 4 : end])
        return at
