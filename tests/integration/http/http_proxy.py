#!/usr/bin/env python3
"""http-tls = proxy: what strangers get, and what limits mean behind a proxy. The test is the proxy.

http_proxy.py BUILD
"""

from __future__ import annotations

import contextlib
import http.client
import json
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from children import DEADLINE_S, wait
from node_launcher import Node
from ports import free_port

BIN = Path(sys.argv[1]).absolute() / "bin"
PORT = free_port()
READ = "/v1/call/counter/a/read"
HANDSHAKE = {
    "Connection": "Upgrade",
    "Upgrade": "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": "AAAAAAAAAAAAAAAAAAAAAA==",
}
UNLISTED = "ignoring X-Forwarded-For"


def connect(host: str = "127.0.0.1") -> http.client.HTTPConnection:
    return http.client.HTTPConnection(host, PORT, timeout=DEADLINE_S)


def ask(
    connection: http.client.HTTPConnection,
    path: str,
    headers: dict[str, str] | None = None,
    method: str = "GET",
    body: str | None = None,
) -> tuple[int, str]:
    connection.request(method, path, body, headers or {})
    response = connection.getresponse()
    return response.status, response.read().decode()


def open_socket(stack: contextlib.ExitStack, headers: dict[str, str]) -> int:
    """Return the status of a WebSocket handshake. The socket stays open with the stack."""
    peer = stack.enter_context(socket.create_connection(("127.0.0.1", PORT), DEADLINE_S))
    fields = {"Host": "localhost", **HANDSHAKE, **headers}
    lines = "".join(f"{name}: {value}\r\n" for name, value in fields.items())
    peer.sendall(f"GET /v1/socket HTTP/1.1\r\n{lines}\r\n".encode())
    return int(peer.recv(4096).split()[1])


def forwarded(address: str) -> dict[str, str]:
    return {"X-Forwarded-For": f"198.51.100.1, {address}"}


@contextlib.contextmanager
def serve(work: Path, name: str, *options: str) -> Iterator[Node]:
    common = ("--kinds=counter.so", "--store=memory:", "--acl=acl", "--http-tls=proxy")
    listen = (f"--http-listen=[::]:{PORT}", f"--audit-file={name}.audit")
    node = Node(BIN / "troupe-node", *common, *listen, *options, name=name, folder=work)
    with node.serving():
        yield node


def audited(path: Path) -> set[str]:
    return {json.loads(line)["address"] for line in path.read_text().splitlines()}


def check_strangers() -> None:
    proxy = connect()
    paths = (
        "/metrics /v1/openapi.json /v1/cluster/status /v1/nodes/plain/log /v1/cluster/kinds "
        "/v1/state/counter/a /v1/state/absent/a /v1/view/counter/a /v1/watch?topic=counter:a "
        f"{READ} {READ}?timeout_ms=x /v1/call/counter/a/incr /v1/call/absent/a/read"
    )
    answers = {ask(proxy, path) for path in paths.split()}
    answers.add(ask(proxy, READ, body="[]"))
    for path in ("/v1/topic/counter:a", "/v1/call/counter/a/incr", "/v1/cluster/drain"):
        answers.add(ask(proxy, path, method="POST"))
    assert [status for status, _ in answers] == [401], answers
    allowed = set()
    for path in (READ, "/v1/call/absent/a/read"):
        proxy.request("OPTIONS", path)
        response = proxy.getresponse()
        allowed.add((response.read(), response.getheader("Allow")))
    assert len(allowed) == 1, allowed
    assert json.loads(ask(proxy, "/v1/whoami")[1])["operate"] is False
    assert ask(proxy, "/readyz") == (200, "ok\n")
    assert ask(proxy, "/stoppedz")[0] == 404


def check_origins(token: str) -> None:
    for origin, host, allowed in (
        ("https://shop.example", "shop.example", True),
        ("https://shop.example", "shop.example:443", True),
        ("http://localhost:8080", "localhost:8080", True),
        ("https://shop.example", "shop.example:8443", False),
        ("https://other.example", "shop.example", False),
        ("http://localhost:5173", "localhost:8080", False),
    ):
        headers = {"Origin": origin, "Host": host, "Cookie": f"troupe-token={token}"}
        status, text = ask(connect(), "/v1/call/counter/a/incr", headers, "POST")
        assert status == (200 if allowed else 403), (origin, host, text)
        with contextlib.ExitStack() as stack:
            assert open_socket(stack, headers) == (101 if allowed else 403), (origin, host)


def check_without_list(work: Path, user: dict[str, str]) -> None:
    with serve(work, "plain", "--http-streams-max=8") as node:
        with contextlib.ExitStack() as stack:
            statuses = [open_socket(stack, {}) for _ in range(7)]
            assert statuses[:6] == [101] * 6 and statuses[6] != 101, statuses
            assert open_socket(stack, user) == 101
        check_strangers()
        assert ask(connect(), "/v1/call/counter/a/incr", user)[0] == 405
        check_origins(user["Authorization"].split()[1])
        if Path("/proc/net/if_inet6").exists() and " lo" in Path("/proc/net/if_inet6").read_text():
            assert ask(connect("::1"), READ, user)[0] == 200
        assert UNLISTED not in node.read_log()
        proxy = connect()
        for _ in range(300):
            assert "too often" not in ask(proxy, READ, forwarded("192.0.2.1"))[1]

        rules = (work / "acl").read_text()
        (work / "acl").write_text(rules + "bind operate @anybody\n")
        node.send_signal(signal.SIGHUP)
        wait("the ACL is refused", lambda: "privileged role" in node.read_log())
        assert ask(proxy, "/v1/cluster/status")[0] == 401
        (work / "acl").write_text(rules)
    assert node.read_log().count(UNLISTED) == 1
    assert "INSECURE" not in node.read_log()
    assert audited(work / "plain.audit") == {"127.0.0.1"}


def check_with_list(work: Path, user: dict[str, str]) -> None:
    with serve(work, "listed", "--http-proxies=127.0.0.1", "--http-streams-max=400") as node:
        proxy = connect()
        for _ in range(1000):
            began = time.monotonic()
            status, text = ask(proxy, READ, forwarded("192.0.2.1"))
            if "too often" in text:
                break
        assert status == 401 and "too often" in text, text
        delay_ms = int(text.split("paused for ")[1].split()[0])
        assert time.monotonic() - began >= (delay_ms - 5) / 1000
        assert "too often" not in ask(proxy, READ, forwarded("[2001:db8::7]:4711"))[1]
        assert ask(proxy, READ, {**user, **forwarded("192.0.2.1")})[0] == 200
        with contextlib.ExitStack() as stack:
            statuses = (open_socket(stack, forwarded("127.0.0.1")) for _ in range(400))
            assert next(each for each in statuses if each != 101) == 429
            assert open_socket(stack, forwarded("192.0.2.2")) == 101
        assert UNLISTED not in node.read_log()

        other = http.client.HTTPConnection("127.0.0.1", PORT, source_address=("127.0.0.2", 0))
        assert ask(other, READ, forwarded("192.0.2.99"))[0] == 401
    assert UNLISTED in node.read_log()
    assert audited(work / "listed.audit") == {"192.0.2.1", "2001:db8::", "127.0.0.2"}


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        work = Path(folder)
        create = [str(BIN / "troupe"), "token", "create", "--role", "write", "--for", "ann"]
        subprocess.run(create, cwd=work, check=True, capture_output=True)
        user = {"Authorization": "Bearer " + (work / "ann.token").read_text().strip()}
        check_without_list(work, user)
        check_with_list(work, user)
        (work / "acl").write_text("bind observe @anybody\n")
        options = ("--store=memory:", "--acl=acl", "--http-tls=proxy", "--http-listen=127.0.0.1:0")
        with Node(BIN / "troupe-node", *options, folder=work) as node:
            assert node.wait(DEADLINE_S) != 0
            assert "privileged role" in node.read_log()


main()
