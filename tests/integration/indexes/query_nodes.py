"""Nodes that run query_app.py, and a plain HTTP client. The first argument is the build folder."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlencode

from children import DEADLINE_S, wait
from node_launcher import Node
from ports import free_address

BIN = Path(sys.argv[1]).absolute() / "bin"
HERE = Path(__file__).absolute().parent
BERLIN = "$query/concert/by_city?eq=berlin"


def ids(page: Any) -> list[str]:
    return [row["id"] for row in page["rows"]]


@dataclass
class Stream:
    response: http.client.HTTPResponse

    def events(self) -> Iterator[tuple[str, Any]]:
        """Yield the type and data of each event, until the stream ends."""
        name, deadline = "", time.monotonic() + DEADLINE_S
        while line := self.response.readline().decode():
            assert time.monotonic() < deadline, "the expected event did not come"
            if line.startswith("event: "):
                name = line[7:].strip()
            elif line.startswith("data: "):
                yield name, json.loads(line[6:])

    def next_event(self, wanted: str) -> Any:
        return next(data for name, data in self.events() if name == wanted)

    def await_page(self, *expected: str) -> None:
        assert any(name == "view" and ids(data["view"]) == list(expected) for name, data in self.events())


@dataclass
class Server:
    rpc: str
    web: str

    @contextlib.contextmanager
    def request(self, path: str, body: str | None = None) -> Iterator[http.client.HTTPResponse]:
        with contextlib.closing(http.client.HTTPConnection(self.web, timeout=DEADLINE_S)) as link:
            link.request("POST" if body else "GET", path, body, {"Content-Type": "application/json"})
            with link.getresponse() as response:
                yield response

    def get(self, path: str) -> Any:
        with self.request(path) as response:
            return json.load(response)

    def query(self, index: str, options: str = "") -> Any:
        return self.get(f"/v1/query/concert/{index}?timeout_ms=30000&{options}")

    def put(self, name: str, city: str, **fields: object) -> None:
        def succeeds() -> bool:
            path = f"/v1/call/concert/{quote(name, safe='')}/put"
            with self.request(path, json.dumps({"city": city, **fields})) as response:
                return response.status == 200

        wait(f"{name} is saved", succeeds)

    @contextlib.contextmanager
    def watch(self, *topics: str) -> Iterator[Stream]:
        with self.request("/v1/watch?" + urlencode({"topic": topics}, doseq=True)) as response:
            yield Stream(response)


@contextlib.contextmanager
def serve(folder: str, name: str, *options: str) -> Iterator[Server]:
    web = free_address()
    env = dict(os.environ, PYTHONPATH=str(HERE.parents[2] / "sdk/python/src"))
    options += (f"--http-listen={web}", "--partitions=256", f"--worker={sys.executable} -m troupe {HERE}/query_app.py")
    with Node(BIN / "troupe-node", *options, name=name, folder=folder, env=env).serving() as address:
        yield Server(address, web)
