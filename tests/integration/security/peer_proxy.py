"""A proxy in front of a node's peer port, which can cut the link from one other node."""

from __future__ import annotations

import contextlib
import select
import socket
import threading
from pathlib import Path


def has_connection(pid: int, ports: list[int]) -> bool:
    """Return whether the process has the TCP socket with this local and remote port."""
    files = set()
    for descriptor in Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            files.add(str(descriptor.readlink()))
    rows = map(str.split, Path("/proc/net/tcp").read_text().splitlines())
    return any(f"socket:[{row[9]}]" in files and [int(end[-4:], 16) for end in row[1:3]] == ports for row in rows)


class PeerProxy:
    """Forwards from ``address`` to the target. Drops what the process ``blocked_pid`` sends, once that is set."""

    def __init__(self, target: str) -> None:
        self.target = target
        self.blocked_pid = 0
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            threading.Thread(target=self.forward, args=self.listener.accept()[:1], daemon=True).start()

    def forward(self, near: socket.socket) -> None:
        host, port = self.target.split(":")
        is_cut = None
        with contextlib.suppress(OSError), near, socket.create_connection((host, int(port))) as far:
            for end in near, far:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                for end in select.select([near, far], [], [])[0]:
                    if not (data := end.recv(65536)):
                        return
                    if is_cut is None and self.blocked_pid:
                        is_cut = has_connection(self.blocked_pid, [near.getpeername()[1], near.getsockname()[1]])
                    if not is_cut:
                        (far if end is near else near).sendall(data)
