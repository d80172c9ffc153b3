"""The guide's Sentry middleware, with Sentry's SDK and a stand-in for its server."""

import gzip
import json
import subprocess
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from typing import Any

from children import wait
from node_launcher import Node
from project import CLI, EXTENSION, HERE, IS_PYTHON, NODE, WORKER, install, project

events: list[dict[str, Any]] = []


class StandIn(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        while "Transfer-Encoding" in self.headers:
            chunk = self.rfile.read(int(self.rfile.readline(), 16) + 2)[:-2]
            if not chunk:
                break
            body += chunk
        if self.headers["Content-Encoding"] == "gzip":
            body = gzip.decompress(body)
        events.extend(item for item in map(json.loads, body.splitlines()) if "exception" in item)
        self.send_response(200)
        self.end_headers()


def check_uncaught(node: Node, address: str, how: str) -> None:
    """An error in a timer is logged and ends the worker, as it does without Sentry."""
    call = [CLI, "--node", address, "--timeout=60s", "call", f"box/{how}"]
    before = subprocess.check_output([*call, "pid"])
    subprocess.run([*call, "stray"], check=True)
    wait("the error is logged", lambda: f"Error: stray {how}" in node.read_log())
    assert subprocess.check_output([*call, "pid"]) != before


def check_reload(node: Node, address: str) -> None:
    """A replaced process reports its last task's failure, with the task's output as a breadcrumb."""
    subprocess.run([CLI, "--node", address, "--timeout=60s", "call", "box/2", "linger"], check=True)
    wait("the task starts", lambda: "task waits" in node.read_log())
    subprocess.run([CLI, "--node", address, "--timeout=60s", "reload"], check=True)
    Path("reloaded").touch()
    wait("the task's event arrives", lambda: len(events) > 3)
    assert "task waits" in [crumb.get("message") for crumb in events.pop()["breadcrumbs"]]


def check_example(other_packages: str = "") -> None:
    events.clear()
    with project() as env, ThreadingHTTPServer(("127.0.0.1", 0), StandIn) as server:
        if other_packages:
            env["PYTHONPATH"] = f"{other_packages}:{env['PYTHONPATH']}"
        Thread(target=server.serve_forever, daemon=True).start()
        env["SENTRY_DSN"] = f"http://key@127.0.0.1:{server.server_port}/1"
        worker = f"--worker={WORKER} reporting.{EXTENSION} failing.{EXTENSION}"
        node = Node(NODE, "--store=memory:", worker, "--worker-copies=1", env=env, own_group=True)
        with node.serving() as address:
            for method in ("decline", "bug", "hang", "work"):
                done = subprocess.run(
                    [CLI, "--node", address, "--timeout=30s", "call", "box/1", method], check=False
                )
                assert (done.returncode == 0) == (method == "work"), method
            wait("three events arrive", lambda: len(events) >= 3)
            if not IS_PYTHON:
                check_reload(node, address)
                check_uncaught(node, address, "exception")
                check_uncaught(node, address, "rejection")
        server.shutdown()
    found = [(event["exception"]["values"][-1]["type"], event.get("tags")) for event in events]
    assert len(found) == 3, found
    for method, error in (("bug", "RangeError"), ("hang", "TookTooLong"), ("job", "RangeError")):
        assert (error, {"entity": "box/1", "method": method, f"in_{method}": "yes"}) in found, found


if __name__ == "__main__":
    check_example()
    if IS_PYTHON:
        check_example(install("python-packages", HERE / "sentry2.txt"))
