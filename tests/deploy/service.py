"""Stands in for a Service on the machine of kubelet.py, which runs no kube-proxy."""

import contextlib
import json
import random
import socket
import socketserver
import threading
import urllib.request
from collections.abc import Iterator
from typing import Any

from control_plane import ControlPlane


class Pods:
    """Watches the pods of the default namespace, and remembers the last state of each."""

    def __init__(self, plane: ControlPlane) -> None:
        self._pods: dict[str, Any] = {}
        url = f"{plane.server}/api/v1/namespaces/default/pods?watch=1&resourceVersion=0"
        request = urllib.request.Request(url, headers={"Authorization": "Bearer test"})
        changes = urllib.request.urlopen(request, context=plane.tls)
        threading.Thread(target=self._follow, args=(changes,), daemon=True).start()

    def _follow(self, changes: Any) -> None:
        with contextlib.suppress(OSError):  # the API server is killed at the end
            for line in changes:
                pod = json.loads(line)["object"]
                self._pods[pod["metadata"]["uid"]] = pod

    def seen(self) -> list[Any]:
        """Return all pods that have existed, oldest first."""
        return list(self._pods.values())

    def ready(self) -> list[str]:
        """Return the addresses to which a Service would send new connections."""
        return [
            pod["status"]["podIP"]
            for pod in self.seen()
            if "deletionTimestamp" not in pod["metadata"]
            and pod["spec"]["restartPolicy"] == "Always"
            and any(status["ready"] for status in pod["status"].get("containerStatuses", []))
        ]


def _copy(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


@contextlib.contextmanager
def service(pods: Pods, host: str, port: int) -> Iterator[None]:
    """Forward each connection to the same port of a ready pod."""

    def forward(client: socket.socket, *_: object) -> None:
        with contextlib.suppress(OSError, IndexError):
            with socket.create_connection((random.choice(pods.ready()), port)) as pod:
                threading.Thread(target=_copy, args=(client, pod), daemon=True).start()
                _copy(pod, client)

    class Server(socketserver.ThreadingTCPServer):
        daemon_threads = True
        request_queue_size = 128

    with Server((host, port), forward) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()
