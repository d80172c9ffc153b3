#!/usr/bin/env python3
"""Clients' transactions through the CLI, HTTP and a WebSocket, against two nodes with ACLs.

The clients ask n1, which is drained, so n2 runs every transaction and checks it again.

    transactions.py BUILD
"""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import re
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from children import wait
from installed_tree import DEADLINE_S, fail
from node_launcher import Node
from ports import free_address

BUILD = Path(sys.argv[1]).absolute()
TROUPE = str(BUILD / "bin" / "troupe")
WEB = free_address()
TIMEOUT_MS = DEADLINE_S * 1000
LARGEST = str(2**64 - 1)
RULES = """
allow user counter ${sub}:* *
allow user counter @read
allow user counter ${sub}:* $transaction
allow user counter own-${sub} *
deny * counter alone $transaction
bind user ann
"""


def expect(found: object, wanted: object) -> None:
    if found != wanted:
        fail(f"found {found!r}, expected {wanted!r}")


def troupe(*words: str, who: str = "olga", code: int | None = 0, says: str = "", stdin: str = "") -> str:
    """Run the command with a user's token, and return its standard output."""
    done = subprocess.run(
        [TROUPE, "--token-file", f"{who}.token", "--timeout", f"{DEADLINE_S}s", *words],
        input=stdin.encode(), capture_output=True, timeout=3 * DEADLINE_S, check=False,
    )
    if code not in (None, done.returncode) or says not in done.stderr.decode():
        fail(f"{words} ended with {done.returncode}: {done.stdout!r} {done.stderr!r}")
    return done.stdout.decode()


@contextlib.contextmanager
def node(name: str, rules: str, *options: str) -> Iterator[str]:
    """Start a node with the rules, and yield its address."""
    Path(f"{name}.acl").write_text(Path("acl").read_text() + rules)
    with Node(
        BUILD / "bin" / "troupe-node", "--kinds", "counter.so", "--store", "sqlite:db", "--acl", f"{name}.acl",
        "--audit-file", f"{name}.audit", "--audit", "write", "--lease-ttl", "30s", *options, name=name, own_group=True,
    ) as process:
        yield process.wait_ready()


def values(reply: dict[str, Any]) -> list[str]:
    return [result["value"] for result in reply["results"]]


def read(*ids: str) -> list[str]:
    return values(json.loads(troupe("transaction", *(f'"counter/{id}" read' for id in ids))))


def incr(id: str, by: str = "1") -> dict[str, object]:
    return {"kind": "counter", "id": id, "method": "incr", "request": {"by": by}}


def bearer() -> str:
    return "Bearer " + Path("ann.token").read_text().strip()


def post(path: str, body: bytes, **headers: str) -> tuple[int, Any]:
    with contextlib.closing(http.client.HTTPConnection(WEB, timeout=2 * DEADLINE_S)) as link:
        link.request("POST", f"{path}?timeout_ms={TIMEOUT_MS}", body,
                     {"Authorization": bearer(), "Content-Type": "application/json", **headers})
        answer = link.getresponse()
        return answer.status, json.load(answer)


def over_http(*calls: object, **headers: str) -> tuple[int, Any]:
    return post("/v1/transaction", json.dumps({"calls": calls}).encode(), **headers)


def over_websocket(*calls: object) -> Any:
    host, port = WEB.split(":")
    with socket.create_connection((host, int(port)), 2 * DEADLINE_S) as link, link.makefile("rb") as file:
        link.sendall(
            f"GET /v1/socket HTTP/1.1\r\nHost: {WEB}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
            f"Authorization: {bearer()}\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {'A' * 22}==\r\n\r\n".encode()
        )
        expect(b" 101 " in file.readline() and b"\r\n" in file, True)
        text = json.dumps({"n": 1, "call": {"transaction": calls, "timeout_ms": TIMEOUT_MS}}).encode()
        link.sendall(b"\x81\xfe" + len(text).to_bytes(2, "big") + bytes(4) + text)
        size = file.read(2)[1]
        return json.loads(file.read(size if size < 126 else int.from_bytes(file.read(2), "big")))


def the_command_commits_all_or_nothing() -> None:
    shown = json.loads(troupe("transaction", 'counter/a incr {"by": 2}', "'counter/b c'  incr", "--json"))
    expect((shown["ack"], values(shown["reply"])), ("durable", ["2", "1"]))
    lines = '\ufeff# saved on Windows\r\ncounter/a incr\r\n\r\n"counter/b c" incr \'{"by": 4}\'\r\n'
    expect(values(json.loads(troupe("transaction", "-", stdin=lines))), ["3", "5"])
    overflow = ("counter/a incr", f'"counter/b c" incr {{"by": {LARGEST}}}')
    troupe("transaction", *overflow, code=1, says="OUT_OF_RANGE: counter/b c refused the transaction: the counter")
    expect(json.loads(troupe("transaction", *overflow, "--json", code=1))["refused_by"], "counter/b c")
    troupe("transaction", "counter/a incr", 'counter/d incr {"bye": 1}', code=1, says="INVALID_ARGUMENT")
    troupe("transaction", "counter/a incr", "counter/a incr", code=1, says="INVALID_ARGUMENT")
    troupe("transaction", "counter/a incr", "counter/b c incr", code=2, says="call 2: the payload is not JSON")
    troupe("transaction", "-", stdin="\r\n", code=2, says="no calls")
    expect(read("a", "b c"), ["3", "5"])


def reads_wait_for_the_requested_ack() -> None:
    troupe("call", "counter/unsaved", "incr")
    shown = json.loads(troupe("transaction", "counter/unsaved read", "counter/a read", "--ack", "durable", "--json"))
    expect((shown["ack"], values(shown["reply"])), ("durable", ["1", "3"]))
    expect("unsaved" in troupe("list", "counter"), True)


def a_load_keeps_the_order_of_each_entity() -> None:
    def line(id: int) -> dict[str, str]:
        return {"entity": f"counter/load-{id % 5}", "method": "incr"}

    groups = [[i] if i % 3 == 0 else [i, i + 2] for i in range(30)]
    lines = [line(ids[0]) if len(ids) == 1 else {"transaction": [line(id) for id in ids]} for ids in groups]
    troupe("load", "-", "--replies", "replies", stdin="".join(json.dumps(one) + "\n" for one in lines))
    replies = {one["line"]: one["reply"] for one in map(json.loads, Path("replies").read_text().splitlines())}
    counts = [0] * 5
    for number, ids in enumerate(groups, 1):
        for id in ids:
            counts[id % 5] += 1
        reply = replies[number]
        expect(values(reply) if len(ids) > 1 else [reply["value"]], [str(counts[id % 5]) for id in ids])


def http_and_websockets_commit_once() -> None:
    for _ in range(2):
        status, reply = over_http(incr("ann:1", "2"), incr("ann:2"), **{"Idempotency-Key": "order-17"})
        expect((status, values(reply)), (200, ["2", "1"]))
    status, problem = over_http(incr("ann:1"), incr("ann:2", LARGEST))
    expect((status, problem["title"], problem["refused_by"]), (400, "OUT_OF_RANGE", "counter/ann:2"))
    expect(values(over_websocket(incr("ann:1"), incr("ann:2"))["reply"]), ["3", "2"])
    expect(over_websocket(incr("ann:1"), incr("ann:2", LARGEST))["problem"]["refused_by"], "counter/ann:2")
    expect(read("ann:1", "ann:2"), ["3", "2"])


def encoded(*ids: str) -> bytes:
    """Return a troupe.rpc.Request that increments the counters."""
    def field(number: int, value: bytes) -> bytes:
        return bytes([number << 3 | 2, len(value)]) + value

    return b"".join(field(3, field(1, b"counter") + field(2, id.encode()) + field(3, b"incr")) for id in ids)


def one_denied_call_refuses_all() -> None:
    denied = "ann may not call incr of counter/bob"
    troupe("transaction", "counter/ann:3 incr", "counter/bob read", who="ann")
    troupe("transaction", "counter/ann:3 incr", "counter/bob incr", who="ann", code=1, says=denied)
    troupe("transaction", "counter/ann:3 incr", "counter/bob incr", "--user", "ann", code=1, says=denied)
    expect(denied in over_http(incr("ann:3"), incr("bob"))[1]["detail"], True)
    expect(denied in over_websocket(incr("ann:3"), incr("bob"))["problem"]["detail"], True)
    troupe("transaction", "counter/ann:3 incr", "counter/ann:frozen incr", who="ann", code=1,
           says="ann may not call incr of counter/ann:frozen")  # only n2 has this rule

    binary = {"Content-Type": "application/protobuf"}
    expect(denied in post("/v1/call/counter/ann:3/$transaction", encoded("ann:3", "bob"), **binary)[1]["detail"], True)
    expect(post("/v1/call/counter/bob/$transaction", encoded("ann:3"), **binary)[0], 400)
    troupe("call", "counter/ann:3", "$transaction", "{}", who="ann", code=1, says="use `troupe transaction`")
    expect(read("ann:3", "bob", "ann:frozen"), ["1", "0", "0"])

    lines = [json.loads(line) for line in Path("n1.audit").read_text().splitlines()]
    of_ann = [(one["msg"], one["entity"], one["transaction"]) for one in lines
              if one["caller"] == "ann" and one.get("entity") in ("counter/ann:3", "counter/bob") and "transaction" in one]
    expect(of_ann[:3], [("call", "counter/ann:3", "1/2"), ("refused", "counter/ann:3", "1/2"), ("refused", "counter/bob", "2/2")])


def an_end_user_needs_a_grant() -> None:
    for id, method, denied in (
        ("own-ann", "incr", "add the ACL rule: allow user counter own-ann $transaction"),
        ("alone", "read", "ann may not call $transaction of counter/alone"),
    ):
        calls = incr("ann:4"), {"kind": "counter", "id": id, "method": method}
        troupe("transaction", "counter/ann:4 incr", f"counter/{id} {method}", who="ann", code=1, says=denied)
        troupe("transaction", "counter/ann:4 incr", f"counter/{id} {method}", "--user", "ann", code=1, says=denied)
        expect(denied in over_http(*calls)[1]["detail"], True)
        expect(denied in over_websocket(*calls)["problem"]["detail"], True)
    troupe("transaction", "counter/ann:4 incr", "counter/ann:alone incr", who="ann", code=1,
           says="ann may not call $transaction of counter/ann:alone")  # only n2 has this rule
    troupe("call", "counter/own-ann", "incr", who="ann")
    expect(read("ann:4", "own-ann"), ["0", "1"])


def main() -> None:
    with tempfile.TemporaryDirectory() as work, contextlib.ExitStack() as stack:
        os.chdir(work)
        for role, who in (("operate", "olga"), ("view", "ann")):
            subprocess.run([TROUPE, "token", "create", "--role", role, "--for", who], stdout=subprocess.DEVNULL, check=True)
        rules = RULES + "bind impersonate olga\n"
        stack.enter_context(node("n2", rules + "deny user counter ann:frozen *\ndeny user counter ann:alone $transaction\n"))
        os.environ["TROUPE_NODE"] = stack.enter_context(node("n1", rules, "--http-listen", WEB))
        wait("n1 knows n2", lambda: re.search(r"n2 .*active", troupe("members", code=None)))
        troupe("drain", "n1")
        the_command_commits_all_or_nothing()
        reads_wait_for_the_requested_ack()
        a_load_keeps_the_order_of_each_entity()
        http_and_websockets_commit_once()
        one_denied_call_refuses_all()
        an_end_user_needs_a_grant()


main()
