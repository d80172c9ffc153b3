"""Reloads two nodes one after the other, and then rolls back: rolling_reload.py BUILD LANGUAGE

Everything that describes or guards a method must follow the code. What only the new code understands must wait for it.
"""

import itertools
import re
import shutil
import subprocess
import sys
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Any

from children import wait
from deployment import TIMEOUT_S, Deployment, Node, deployed, expect

# A method, a request that only the new code understands, and the entry that it adds.
NEW_REQUESTS = (
    ("greet", {"text": "hello"}, "hello"),
    ("note", {"text": "note", "why": " for you"}, "note for you"),
    ("reward", {"why": " for you"}, "reward for you"),
    ("rate", {"stars": "many"}, "many"),
)
QUERY = f"timeout_ms={TIMEOUT_S * 1000}"
Check = Callable[[], None]

held: dict[Node, list[Future[Any]]] = defaultdict(list)
pool = ThreadPoolExecutor(32)
numbers = itertools.count()


def entity_on(node: Node, kind: str = "guest") -> str:
    """Return an unused entity that the node owns."""
    names = (f"{kind}/{number}" for number in numbers)
    return next(name for name in names if node.call(name, "owner").value() == node.name)


def entries(node: Node, guest: str) -> list[str]:
    return sorted(node.call(guest, "show").value())


def check_interface(node: Node, is_new: bool) -> None:
    reads, writes = ("peek", "touch") if is_new else ("touch", "peek")
    present, absent = ("greet", "legacy") if is_new else ("legacy", "greet")
    methods = {method["name"]: method for method in node.troupe("methods", "guest")["methods"]}
    assert present in methods and absent not in methods, methods
    assert methods[reads]["read"] and not methods[writes]["read"], methods
    expect(methods["visit"]["durable"], is_new)
    expect("why" in methods["note"]["request"], is_new)

    paths = node.http("/v1/openapi.json").value()["paths"]
    routes = {path.split("/")[-1]: verbs for path, verbs in paths.items() if path.startswith("/v1/call/guest/")}
    expect(set(routes), set(methods))
    assert "get" in routes[reads] and "get" not in routes[writes], routes
    expect("/v1/call/coupon/{id}/issue" in paths, is_new)

    guest = "guest/resident"
    expect(node.http(f"/v1/call/{guest}/{reads}?{QUERY}").status, 200)
    expect(node.http(f"/v1/call/{guest}/{writes}?{QUERY}").status, 405)
    expect(node.call(guest, reads, role="read").status, 200)
    expect(node.call(guest, writes, role="read").status, 403)
    expect(node.call(guest, "greet", role="read", text="denied").status, 403 if is_new else 501)
    expect(node.call(guest, absent).body["title"], "UNIMPLEMENTED")
    expect(node.call(guest, "visit").ack, "durable" if is_new else "memory")
    if is_new:
        expect(node.http(f"/v1/call/{guest}/echo?text=hi&{QUERY}", role="read").value(), "hi")
    else:
        expect(node.call(guest, "rate", stars="many").body["title"], "INVALID_ARGUMENT")


def check_views(node: Node, is_new: bool) -> None:
    """Check the views of entities that have had no call since the reload."""
    text = "new" if is_new else "old"
    wait(f"the view is {text}", lambda: node.http("/v1/view/order/viewed").body == text)
    wait("only the new code has a view", lambda: (node.http("/v1/view/guest/viewed").body == ["seen"]) == is_new)


def check_idle_option(node: Node) -> None:
    def loaded() -> int:
        return next(int(kind["entities"]) for kind in node.troupe("kinds")["kinds"] if kind["name"] == "order")

    wait("idle orders are unloaded, except the one with a view in use", lambda: loaded() <= 1)


def start_held[T](via: Node, request: Callable[..., T], *args: object, **keywords: object) -> Future[T]:
    """Start a request, and wait until the node holds it or has answered it."""

    def waiting() -> int:
        return int(re.findall(r"^troupe_calls_waiting (\d+)", via.http("/metrics").value(), re.MULTILINE)[0])

    call = pool.submit(request, *args, **keywords)
    held[via].append(call)
    wait("the call is held", lambda: waiting() >= sum(not call.done() for call in held[via]))
    return call


def start_readers(old: Node, owner: Node) -> Check:
    """Start reads of methods that write in the new code: `touch` is read-only on the old node, and `greet` unknown."""
    guest = entity_on(owner)
    calls = [
        start_held(old, old.call, guest, "touch", role="read", why="denied"),
        start_held(old, old.call, guest, "greet", role="read", text="denied"),
        start_held(old, old.http, f"/v1/call/{guest}/greet?text=get&{QUERY}"),
    ]

    def check() -> None:
        for call in calls:
            assert call.result().status in (403, 405, 503), call.result()
        expect(entries(old, guest), [])

    return check


def start_calls(via: Node, old: Node) -> Check:
    guest = entity_on(old)
    calls = [start_held(via, via.call, guest, method, **request) for method, request, _ in NEW_REQUESTS]
    calls.append(start_held(via, via.call, f"coupon/{via.name}", "issue", text="coupon"))
    command = start_held(via, via.troupe, "call", guest, "greet", '{"text": "cli"}')

    def check() -> None:
        for call in calls:
            call.result().value()
        command.result()
        expect(entries(via, guest), sorted(["cli", *(entry for _, _, entry in NEW_REQUESTS)]))
        expect(entries(via, f"coupon/{via.name}"), ["coupon"])

    return check


def start_client(deployment: Deployment, via: Node, old: Node) -> Check:
    guest = entity_on(old)
    program, file = (sys.executable, "client.py") if deployment.language == "python" else ("node", "client.mjs")
    command = [program, shutil.copy(Path(__file__).with_name(file), deployment.folder), via.address, guest]
    client = pool.submit(subprocess.run, command, env=deployment.client_env, check=True)
    wait("the client's other calls succeed", lambda: client.done() or entries(old, guest) == ["other"] * 20)

    def check() -> None:
        client.result()
        expect(entries(old, guest), ["first", *["other"] * 20, "second"])

    return check


def start_sends(new: Node, old: Node) -> Check:
    guest = entity_on(old)
    for method, request, _ in NEW_REQUESTS:
        order = entity_on(new, "order")
        new.call(order, "relay", guest=guest.removeprefix("guest/"), method=method, request=request).value()

    def check() -> None:
        wait("the messages arrive", lambda: len(entries(old, guest)) >= len(NEW_REQUESTS), TIMEOUT_S)
        expect(entries(old, guest), sorted(entry for _, _, entry in NEW_REQUESTS))

    return check


def reload(node: Node, release: Path) -> None:
    node.move_link(release)
    node.troupe("reload")


def check_nodes(nodes: list[Node], is_new: bool) -> None:
    wait("the code is the same", lambda: not any(node.troubles() & {"code_mixed", "code_awaited"} for node in nodes))
    for node in nodes:
        check_views(node, is_new)
        check_interface(node, is_new)


def main(build: str, language: str) -> None:
    with deployed(build, language, nodes=2) as deployment:
        new, old = nodes = deployment.nodes
        new.call("order/viewed", "relay", guest="viewed", method="note", request={"text": "seen"}).value()
        check_nodes(nodes, is_new=False)

        release = deployment.release("kind", "method", "modes", "option", "parameter", "type", "view")
        reload(new, release)
        wait("both nodes report mixed code", lambda: all("code_mixed" in node.troubles() for node in nodes))
        assert new.status()["code"] != old.status()["code"]
        checks = [start_readers(old, owner) for owner in nodes]
        checks += [start_calls(via, old) for via in nodes]
        checks += [start_client(deployment, via, old) for via in nodes]
        checks.append(start_sends(new, old))
        new.troupe("status", codes=[1])
        reload(old, release)
        for check in checks:
            check()
        check_nodes(nodes, is_new=True)
        check_idle_option(new)

        for node in nodes:
            reload(node, deployment.release())
        check_nodes(nodes, is_new=False)


main(*sys.argv[1:])
