"""Compares TypeScript kinds that have a policy with the same kind without one."""

import hashlib
import secrets
from collections.abc import Iterator

import servers
from database import Database
from machine import memory_mb
from results import RATE, Sample, expect
from sandbox import Sandbox, wait_until
from turns import Side, rounds, turns

ACL = """version 2
token {digest} bench
bind impersonate bench
bind app *
allow app * @policy
allow app plain *
"""
KINDS = [
    ("own", "role in a field", 0.9),
    ("inherited", "inherited role", 0.8),
    ("listed", "role in a table", None),
]
METHODS = {"add": "Durable calls", "count": "Reads"}


def start(box: Sandbox, database: Database) -> tuple[servers.Node, servers.Driver]:
    token, acl = secrets.token_hex(32), box.folder / "policies.acl"
    acl.write_text(ACL.format(digest=hashlib.sha256(token.encode()).hexdigest()))
    worker = servers.typescript_worker(box, "policies.mjs")
    node = servers.Node(box, database.url, worker, f"--acl={acl}")
    return node, servers.Driver(box, "policies.mjs", node.address, token)


def rates(box: Sandbox) -> Iterator[Sample]:
    rows = {
        f"{calls}, {role}": (kind, method, required)
        for method, calls in METHODS.items()
        for kind, role, required in KINDS
    }
    if not box.options.wants(*rows):
        return
    _, driver = start(box, Database(box))
    for kind in "plain", "own", "inherited", "listed":
        driver.run("assign", kind=kind)

    def side(kind: str, method: str) -> Side:
        return lambda s: float(driver.run("rate", kind=kind, method=method, seconds=s))

    for title, (kind, method, required) in rows.items():
        ours, plain = side(kind, method), side("plain", method)
        yield from turns(box, title, RATE, ours, "No policy", plain, required)


def missing_ids(box: Sandbox) -> Iterator[Sample]:
    ids = box.options.size(100_000, 1000)
    title = f"Node memory after denials for another {ids:,} IDs"
    if not box.options.wants(title):
        return
    database = Database(box)
    node, driver = start(box, database)
    driver.run("missing", prefix="first", ids=ids)
    first = memory_mb(node.pid())
    for done in rounds(box)[:3]:
        wait_until("no entity is loaded", lambda: node.metric("troupe_entities") == 0)
        driver.run("missing", prefix=f"round{done}", ids=ids)
        yield Sample(title, " MB", memory_mb(node.pid()), f"The first {ids:,}", first)
    node.server.stop()
    expect("stored rows", database.number("SELECT count(*) FROM troupe.entity"), 0)
