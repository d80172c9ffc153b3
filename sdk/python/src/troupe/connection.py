"""The connection to the node: frames of JSON, as docs/reference/worker-protocol.md describes them."""

from __future__ import annotations

import socket
import struct
from contextlib import suppress
from os import getpid
from threading import Lock

from .forks import exit_child, keep_private

FRAME_MAX = 16 << 20
WAKE_S = 1
"""The longest wait for the node. If a signal arrives just before a blocking call, or in another
thread, Python runs its handler only after that call has returned."""
_BUFFER = 1 << 20
_size_in = struct.Struct(">I").unpack_from


class Closed(Exception):
    """The connection has ended."""


def connect(address: str, timeout: float = 10) -> Connection:
    """Connect to what TROUPE_WORKER_SOCKET names: the path of a Unix socket, or HOST:PORT."""
    host, _, port = address.rpartition(":")
    if "/" in address or not port.isdecimal():
        link = socket.socket(socket.AF_UNIX)
        link.settimeout(timeout)
        link.connect(address)
    else:
        link = socket.create_connection((host.strip("[]") or "localhost", int(port)), timeout)
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    link.settimeout(None)  # Python's own timeout would add a poll to each read, and limit writes
    link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", WAKE_S, 0))
    return Connection(link)


class Connection:
    """Frames to and from a node. Any thread may send; one receives."""

    def __init__(self, link: socket.socket) -> None:
        """Take over a connected socket."""
        self.link = link
        self.pid = getpid()
        keep_private(link)
        for size in (socket.SO_SNDBUF, socket.SO_RCVBUF):
            link.setsockopt(socket.SOL_SOCKET, size, _BUFFER)
        self._lock = Lock()
        self._room = memoryview(bytearray(_BUFFER))
        self._rest = bytearray()  # of a frame that has not come whole

    def send(self, *messages: str) -> None:
        """Send each message as a frame. Raises OSError."""
        if getpid() != self.pid:
            exit_child()
        frames: list[bytes] = []
        for message in messages:
            body = message.encode()
            frames += len(body).to_bytes(4, "big"), body
        with self._lock:
            self.link.sendall(b"".join(frames))

    def receive(self) -> list[str]:
        """Wait for data, and return the messages that are whole. Raises Closed, or OSError."""
        try:
            n = self.link.recv_into(self._room)
        except BlockingIOError:  # WAKE_S has passed
            return []
        if n == 0:
            raise Closed
        data = self._rest
        if not data and n >= 4 and _size_in(self._room)[0] == n - 4:  # usually just one frame
            return [str(self._room[4:n], "utf-8")]
        data += self._room[:n]
        messages: list[str] = []
        at = 0
        while len(data) - at >= 4:
            begin = at + 4
            end = begin + _size_in(data, at)[0]
            if end - begin > FRAME_MAX:
                raise Closed(f"the node sent a frame with an invalid size of {end - begin} bytes")
            if end > len(data):
                break
            messages.append(data[begin:end].decode())
            at = end
        del data[:at]
        return messages

    def end(self) -> None:
        """Have the thread that receives find the connection closed."""
        self.link.shutdown(socket.SHUT_RD)

    def close(self) -> None:
        """Close the connection, also if another process has a copy of its descriptor."""
        if getpid() == self.pid:
            with suppress(OSError):
                self.link.shutdown(socket.SHUT_RDWR)
        self.link.close()
