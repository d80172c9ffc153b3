#!/usr/bin/env python3
"""The application's pages: web-root, client-side routes, and a folder that comes late.

http_pages.py BUILD
"""

from __future__ import annotations

import http.client
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from children import DEADLINE_S, wait
from node_launcher import Node
from ports import free_address

BIN = Path(sys.argv[1]).absolute() / "bin"
ADDRESS = free_address()
NAVIGATION = "text/html,application/xhtml+xml,*/*;q=0.8"
FILES = "index.html main.js a.wasm b.JPEG docs/index.html app/own.js .well-known/security.txt"
HIDDEN = ".env .git/config docs/.env .well-known/.env docs/.well-known/a ../outside"


def get(path: str, accept: str = "*/*") -> tuple[int, str, http.client.HTTPMessage]:
    connection = http.client.HTTPConnection(ADDRESS, timeout=DEADLINE_S)
    connection.request("GET", path, headers={"Accept": accept})
    response = connection.getresponse()
    return response.status, response.read().decode(), response.headers


def check_files(mount: str) -> None:
    for name in FILES.split():
        assert get(mount + name, NAVIGATION)[:2] == (200, name), mount + name
    for name in (*HIDDEN.split(), "%2eenv", ".well-known/../.env", ".well-known/absent"):
        assert get(mount + name, NAVIGATION)[0] == 404, mount + name
    for route in ("", "gigs/7", "users/ann.smith/", "dashboard"):
        status, text, headers = get(mount + route, NAVIGATION)
        assert (status, text, headers.get_content_type()) == (200, "index.html", "text/html"), route
    # A cache must not give the page to a script that asks for the same path.
    assert "Accept" in get(mount + "gigs/7", NAVIGATION)[2].get_all("Vary", [])
    assert get(mount + "absent.js")[0] == 404
    assert get(mount + "absent.png", "image/avif,image/*,*/*;q=0.8")[0] == 404
    assert get(mount + "docs?a=1", NAVIGATION)[2]["Location"] == mount + "docs/?a=1"
    assert get(mount + "a.wasm")[2]["Content-Type"] == "application/wasm"
    assert get(mount + "b.JPEG")[2]["Content-Type"] == "image/jpeg"


def check_dashboard(mount: str) -> None:
    links = re.findall(r'(?:src|href)="(dashboard/[^"]+)"', get(mount)[1])
    assert [get(mount + link)[0] for link in links] == [200] * 3, links


def check_new_release(index: Path) -> None:
    """A release with the same size and time must not look unchanged."""
    before, about = get("/")[2]["ETag"], index.stat()
    index.write_text(index.read_text().upper())
    os.utime(index, ns=(about.st_atime_ns, about.st_mtime_ns))
    assert get("/")[2]["ETag"] != before


def status_of(address: str) -> str:
    command = [str(BIN / "troupe"), "--node", address, "status"]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


def main() -> None:
    options = ("--kinds=counter.so", "--store=memory:", "--web=dist", f"--http-listen={ADDRESS}")
    with tempfile.TemporaryDirectory() as work:
        node = Node(BIN / "troupe-node", *options, folder=work)
        with node.serving() as address:
            assert "cannot read the web directory" in node.read_log()
            wait("status names the folder", lambda: "web directory dist" in status_of(address))
            for name in f"{FILES} {HIDDEN}".split():
                Path(work, "dist", name).parent.mkdir(parents=True, exist_ok=True)
                Path(work, "dist", name).write_text(name)
            check_files("/app/")
            check_dashboard("/")
            assert get("/gigs/7", NAVIGATION)[0] == 404
            wait("status is clear", lambda: "web directory" not in status_of(address))
        with Node(BIN / "troupe-node", *options, "--web-root=on", folder=work).serving():
            check_files("/")
            check_files("/app/")
            check_dashboard("/_troupe/")
            assert get("/_troupe")[2]["Location"] == "/_troupe/"
            assert get("/readyz", NAVIGATION)[1] == "ok\n"
            assert get("/v1/absent", NAVIGATION)[0] == 404
            check_new_release(Path(work, "dist/index.html"))


main()
