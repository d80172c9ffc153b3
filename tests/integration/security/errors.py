#!/usr/bin/env python3
"""Tests errors as end users and backends see them, and idempotency keys across clients, at a real node.

    errors.py BUILD
"""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from children import wait
from installed_tree import DEADLINE_S, fail
from node_launcher import Node
from ports import free_address

BIN = Path(sys.argv[1]).absolute() / "bin"
SDK = Path(__file__).absolute().parents[3] / "sdk/python/src"
WEB = free_address()
APP = """
from troupe import Entity, FailedPrecondition, durable

class Gig(Entity):
    sold: int

    @durable
    def buy(self) -> int:
        self.sold += 1
        return self.sold

    @durable
    def sell(self) -> None:
        raise FailedPrecondition("sold out", code="sold_out", data={"next": 2})

    @durable
    def crash(self) -> None:
        raise KeyError("secret")

    @durable
    async def relay(self) -> None:
        await self.ask(Gig, "other").crash()

    @durable
    def repeats(self) -> bool:
        return self.again
"""
RULES = """
allow fan gig *
bind fan * @anybody
bind write jwt:billing
"""


def expect(found: object, wanted: object) -> None:
    if found != wanted:
        fail(f"found {found!r}, expected {wanted!r}")


def troupe(*words: str, code: int = 0) -> subprocess.CompletedProcess[str]:
    done = subprocess.run([BIN / "troupe", *words], capture_output=True, encoding="utf-8",
                          timeout=3 * DEADLINE_S, check=False)
    if done.returncode != code:
        fail(f"{words} ended with {done.returncode}: {done.stdout} {done.stderr}")
    return done


def command(who: str, *words: str, code: int = 0) -> subprocess.CompletedProcess[str]:
    return troupe("--token-file", f"{who}.token", "--timeout", f"{DEADLINE_S}s", *words, code=code)


def post(who: str | None, path: str, body: object = None, **headers: str) -> Any:
    if who is not None:
        headers["Authorization"] = "Bearer " + Path(f"{who}.token").read_text().strip()
    with contextlib.closing(http.client.HTTPConnection(WEB, timeout=2 * DEADLINE_S)) as link:
        link.request("POST", f"/v1/{path}{'&' if '?' in path else '?'}timeout_ms={DEADLINE_S * 1000}",
                     json.dumps(body or {}), {"Content-Type": "application/json", **headers})
        return json.load(link.getresponse())


def check_end_users(node: Node) -> None:
    for who, method in ("ann", "crash"), ("ann", "relay"), (None, "crash"):
        problem = post(who, f"call/gig/g/{method}")
        expect((problem["title"], problem["reason"]), ("INTERNAL", "FAULT"))
        error_id = problem["error_id"]
        expect(problem["detail"], f"the call failed because of an internal error (error id {error_id})")
        wait("the log has the id", lambda error_id=error_id: any(
            error_id in line and "KeyError" in line and "app.py" in line for line in node.read_log().splitlines()))
    expect("secret" in command("ann", "call", "gig/g", "crash", code=1).stderr, False)
    expect(post("ann", "call/gig/g/sell")["application"],
           {"message": "sold out", "code": "sold_out", "data": {"next": 2}})


def check_backends() -> None:
    for who, headers in ("olga", {}), ("billing", {}), ("shop", {"Troupe-User": "ann"}):
        problem = post(who, "call/gig/g/crash", **headers)
        if "KeyError" not in problem["detail"] or "app.py" not in problem["detail"] or "error_id" in problem:
            fail(f"{who} gets {problem}")
    expect(command("olga", "call", "gig/g", "sell", code=1).stderr,
           'FAILED_PRECONDITION: sold out\ncode: sold_out\ndata: {"next":2}\n')
    expect(json.loads(command("olga", "call", "gig/g", "sell", "--json", code=1).stdout)["application"]["code"], "sold_out")


def check_keys() -> None:
    key = {"Idempotency-Key": "order-1"}
    expect(command("ann", "call", "gig/k", "buy", "--key", "order-1").stdout, "1\n")
    expect(command("ann", "call", "gig/k", "buy", "--key", "order-1").stdout, "1\n")
    expect(post("ann", "call/gig/k/buy", **key), 1)
    expect(command("olga", "call", "gig/k", "buy", "--key", "order-1").stdout, "2\n")  # a key is its caller's own
    calls = [{"kind": "gig", "id": id, "method": "buy"} for id in "xy"]
    expect(post("olga", "transaction", {"calls": calls}, **key), {"results": [1, 1]})
    expect(json.loads(command("olga", "transaction", "gig/x buy", "gig/y buy", "--key", "order-1").stdout), {"results": [1, 1]})
    for words in ("--key", ""), ("--key", "k" * 256), ("--key", "k", "--no-id"):
        expect("--key" in command("olga", "call", "gig/k", "buy", *words, code=2).stderr, True)
    expect(post("ann", "call/gig/r/repeats?attempt=1", **{"Idempotency-Key": "a"}), False)
    expect(post("ann", "call/gig/r/repeats", **{"Idempotency-Key": "b"}), True)


def main() -> None:
    os.umask(0o077)
    Path("app.py").write_text(APP)
    troupe("token", "key")
    for user in "ann", "billing":
        Path(f"{user}.token").write_text(troupe("token", "sign", "--for", user).stdout)
    for user, role in ("olga", "operate"), ("shop", "impersonate"):
        troupe("token", "create", "--role", role, "--for", user)
    Path("acl").write_text(Path("acl").read_text() + RULES)
    node = Node(
        BIN / "troupe-node", "--worker", f"{sys.executable} -m troupe app.py", "--worker-copies", "1", "--store", "sqlite:db",
        "--acl", "acl", "--jwt-keys", "jwks.json", "--jwt-issuer", "troupe", "--jwt-audience", "troupe", "--http-listen", WEB,
        "--stop-linger", "0", "--worker-timeout", "60s", "--worker-wait", "60s", own_group=True,
        env=os.environ | {"PYTHONPATH": str(SDK), "PYTHONDONTWRITEBYTECODE": "1"},
    )
    with node.serving() as address:
        os.environ["TROUPE_NODE"] = address
        check_end_users(node)
        check_backends()
        check_keys()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as work, contextlib.chdir(work):
        main()
