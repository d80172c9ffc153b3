"""Runs ddapm-test-agent as an OTLP receiver, on loopback and without forwarding."""

import json
import os
import sys
from base64 import b64decode
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.request import ProxyHandler, build_opener

from children import DEADLINE_S, Child, wait
from ports import free_ports
from project import HERE, install

LOOPBACK = ("0100007F", "0000000000000000FFFF00000100007F")  # as /proc/net has 127.0.0.1


@dataclass
class Span:
    name: str
    trace: str
    id: str
    parent: str
    attributes: dict[str, str]
    links: list[str]
    has_failed: bool


def listeners(pid: int) -> list[str]:
    """Return the host of each TCP socket on which a process listens.

    The kernel's table can repeat or omit a row if other sockets open or close while it is read.
    """
    sockets = set()
    for fd in Path(f"/proc/{pid}/fd").iterdir():
        with suppress(FileNotFoundError):
            sockets.add(os.readlink(fd))
    tables = Path(f"/proc/{pid}/net").glob("tcp*")
    rows = [line.split() for table in tables for line in table.read_text().splitlines()[1:]]
    hosts = {f"socket:[{row[9]}]": row[1].split(":")[0] for row in rows if row[3] == "0A"}
    return [host for socket, host in hosts.items() if socket in sockets]


def is_on_loopback(pid: int) -> bool:
    """Return whether all three ports are listed. Fail at once for a port on another host."""
    hosts = listeners(pid)
    assert len(hosts) <= 3 and all(host in LOOPBACK for host in hosts), hosts
    return len(hosts) == 3


@contextmanager
def receiver() -> Iterator[str]:
    """Yield the URL of a new receiver. It sees only its own packages, and has no API key."""
    env = {"PYTHONPATH": install("python-packages", HERE / "receiver.txt"), "HOME": os.getcwd()}
    apm, http, grpc = free_ports(3)
    command = [sys.executable, "-Su", "-m", "ddapm_test_agent.agent", "--host=127.0.0.1"]
    command += [f"--port={apm}", f"--otlp-http-port={http}", f"--otlp-grpc-port={grpc}"]
    command += ["--disable-llmobs-data-forwarding"]
    log = Path("receiver.log")
    with (
        log.open("w") as output,
        Child(command, log, env=env, stdout=output, stderr=output) as agent,
    ):
        try:
            wait("the receiver listens", lambda: "Running OTLP" in log.read_text())
            wait("the receiver has three ports, on loopback", lambda: is_on_loopback(agent.pid))
            yield f"http://127.0.0.1:{http}"
        finally:
            agent.kill()


def read_span(span: dict[str, Any]) -> Span:
    trace, id, parent = (
        b64decode(span.get(key, "")).hex() for key in ("trace_id", "span_id", "parent_span_id")
    )
    attributes = {each["key"]: each["value"]["string_value"] for each in span.get("attributes", [])}
    links = [b64decode(link["span_id"]).hex() for link in span.get("links", [])]
    has_failed = span.get("status", {}).get("code") == "STATUS_CODE_ERROR"
    return Span(span["name"], trace, id, parent, attributes, links, has_failed)


def received_spans(url: str) -> dict[str, Span]:
    """Return all spans by their IDs."""
    with build_opener(ProxyHandler({})).open(
        f"{url}/test/session/traces", timeout=DEADLINE_S
    ) as reply:
        resources = [
            resource for export in json.load(reply) for resource in export["resource_spans"]
        ]
    scopes = [scope for resource in resources for scope in resource["scope_spans"]]
    return {span.id: span for scope in scopes for span in map(read_span, scope["spans"])}
