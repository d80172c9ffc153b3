#!/usr/bin/env python3
"""Constraints of mapped tables: `map check` lists them, they refuse durable calls, and clients are warned of lagging rows.

refused_rows.py BUILD postgres|sqlite"""

import asyncio
import json
import os
import pathlib
import socket
import subprocess
import sys
import unittest
import urllib.parse
import urllib.request

from ports import free_address
from tables_fixture import DEADLINE_S, expect, tables, wait, write

SDK = pathlib.Path(__file__).resolve().parents[3] / "sdk"
WEB = free_address()

KIND = """
from troupe import Entity, durable

class Person(Entity):
    email: str
    age: int
    team: int | None
    mood: str

    @durable
    def edit(self, email: str = "", age: int = 0) -> None:
        self.email, self.age = email or self.email, age or self.age

    @durable
    async def celebrate(self) -> None:
        await self.ask(Party, "all").add()
        self.age += 1

    @durable
    def write_to(self, id: str, email: str) -> None:
        self.send(Person, id).edit(email)

class Party(Entity):
    n: int

    @durable
    def add(self) -> None:
        self.n += 1
"""

TYPES = "CREATE DOMAIN years AS int CHECK (VALUE < 200); CREATE TYPE mood AS ENUM ('good', 'bad');"
SCHEMA = """
CREATE TABLE team (id integer PRIMARY KEY);
CREATE TABLE person (
    id integer PRIMARY KEY, email varchar(40) NOT NULL UNIQUE,
    age {years} NOT NULL CONSTRAINT "âge\n100%" CHECK (abs(age) > 17),
    team int REFERENCES team, mood {mood} NOT NULL, unmapped text UNIQUE);
CREATE UNIQUE INDEX person_lower ON person (lower(email)) WHERE age > 90;
CREATE TABLE badge (person int REFERENCES person);
INSERT INTO person (id, email, age, mood) VALUES (1, 'ann@x', 20, 'good'), (2, 'bob@x', 20, 'bad');
"""

SCRIPT = """
const [source, address] = process.argv.slice(1);
const client = new (await import(source)).Client(address, { timeout: 60000 });
await client.call("person/2", "edit", {}, { onWarning: console.log });
await client.call("person/2", "edit", {});
await client.call("person/1", "edit", {}, { onWarning: console.log });
process.exit(0);
"""


def start(t):
    worker = f"{sys.executable} -m troupe {write('person.py', KIND)}"
    t.node("n1", "--worker", worker, "--worker-copies", "1", "--http-listen", WEB, kinds=None)
    wait("the kind is there", lambda: "person" in t.troupe("kinds", codes=(0, 1)))


def settled(call):
    """Return a call's warning. Repeat the call only if it reports that a slow save has deferred the rows."""

    def attempt():
        warning = call()
        deferred = warning and (warning.startswith("rows delayed: ") or "too long" in warning)
        return [] if deferred else [warning]

    return wait("the rows are tried", attempt)[0]


def edit(t, **arguments):
    """Call person/2, and return the warning or None."""
    words = "call", "person/2", "edit", json.dumps(arguments), "--json", "--timeout", "60s"
    return settled(lambda: json.loads(t.troupe(*words)).get("warning"))


def by_http(key):
    headers = {"Content-Type": "application/json", "Idempotency-Key": key}
    request = urllib.request.Request(f"http://{WEB}/v1/call/person/2/edit?timeout_ms=60000", b'{"age": 5}', headers)
    with urllib.request.urlopen(request, timeout=DEADLINE_S) as response:
        return urllib.parse.unquote(response.headers.get("Troupe-Warning", ""))


def by_websocket():
    host, port = WEB.split(":")
    with socket.create_connection((host, int(port)), DEADLINE_S) as link, link.makefile("rb") as file:
        link.sendall(
            f"GET /v1/socket HTTP/1.1\r\nHost: {WEB}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
            f"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {'A' * 22}==\r\n\r\n".encode()
        )
        expect("the socket opens", b" 101 " in file.readline() and b"\r\n" in file)
        text = b'{"n":1,"call":{"kind":"person","id":"2","method":"edit","timeout_ms":60000}}'
        link.sendall(bytes([0x81, 0x80 | len(text), 0, 0, 0, 0]) + text)
        size = file.read(2)[1]
        return json.loads(file.read(size if size < 126 else int.from_bytes(file.read(2), "big"))).get("warning")


def check_lists_constraints(t):
    draft = t.troupe("map", "draft", "person", "--table", "person", "--timeout", "60s")
    report = t.troupe("map", "check", write("person.sql", draft), "--timeout", "60s")
    print(report)
    wanted = ["the kind must enforce", "declare the method a transaction",
              "UNIQUE (email)", "CHECK (abs(age", "FOREIGN KEY (team) REFERENCES team"]
    wanted += ["UNIQUE (lower(email", "WHERE age", "referenced by badge", "email, age, mood)"]
    if t.postgres:
        wanted += ["email fits character varying(40)", "age: CHECK (VALUE < 200)", "mood IN ('good', 'bad')"]
    for text in wanted:
        expect(text, text in report)
    expect("only written columns count", "UNIQUE (unmapped)" not in report)


def python_clients_warn(t, warning):
    from troupe import AsyncClient, Client

    seen = []

    async def call():
        async with AsyncClient(t.address["n1"], timeout=DEADLINE_S) as client:
            await client.call("person/2", "edit", on_warning=seen.append)

    asyncio.run(call())
    with Client(t.address["n1"], timeout=DEADLINE_S) as client, unittest.TestCase().assertLogs("troupe.client") as log:
        client.call("person/2", "edit", on_warning=seen.append)
        client.call("person/2", "edit")
        client.call("person/1", "edit")
    expect(seen, seen == [warning] * 2)
    expect(log.output, [record.getMessage() for record in log.records] == [warning])


def typescript_clients_warn(t, warning):
    for part, address in ("client", t.address["n1"]), ("browser", f"http://{WEB}"):
        source = (SDK / "typescript/src" / part / "index.ts").as_uri()
        command = ["node", "--input-type=module", "-e", SCRIPT, source, address]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        expect(done, done.stdout == warning + "\n" and done.stderr.count(warning) == 1)


def durable_calls_are_refused(t):
    row = "SELECT email, age FROM person WHERE id = 2"
    said = t.troupe("call", "person/2", "edit", '{"email": "ann@x"}', "--timeout", "60s", codes=range(1, 10))
    expect(said, "ALREADY_EXISTS" in said and t.get("person/2")["email"] == "bob@x")
    t.troupe("call", "person/1", "write_to", '{"id": "2", "email": "ann@x"}', "--timeout", "60s")
    wait("a message is refused too", lambda: "ALREADY_EXISTS" in t.troupe("outbox", "person/1", codes=range(10)))
    t.troupe("call", "person/2", "celebrate", "--timeout", "60s")
    expect("a method may still ask a writing method", t.sql(row) == "bob@x|21" and t.get("party/all")["n"] == 1)


def use_as_report(t):
    """Remove `in` from the map."""
    draft = pathlib.Path("person.sql").read_text()
    report = "-- kind: person\n" + draft[draft.index("\n-- out") :]
    t.troupe("map", "use", write("report.sql", report), "--overwrite", "--timeout", "60s")


def replies_warn(t):
    wait("a valid change has no warning", lambda: edit(t, age=30) is None)
    warning = edit(t, email="ann@x") or ""
    expect(warning, warning.startswith("rows refused: ") and "unique" in warning.lower() and "ann@x" not in warning)
    expect("a later change is refused too", edit(t, age=31) == warning)
    expect("a correction ends the warning", edit(t, email="bo@x") is None)
    expect("the rows are written", t.sql("SELECT email, age FROM person WHERE id = 2") == "bo@x|31")

    warning = settled(lambda: by_http("first"))
    print(warning)
    expect(warning, "âge 100%" in warning)
    expect("WebSocket", settled(by_websocket) == warning)
    expect("troupe call", f"warning: {warning}" in t.troupe("call", "person/2", "edit", "--timeout", "60s"))
    expect("troupe load", warning in t.troupe("load", "-", stdin='{"entity": "person/2", "method": "edit"}\n'))
    python_clients_warn(t, warning)
    typescript_clients_warn(t, warning)

    t.stop("n1")
    # Without background writes, the node can learn of the refusal only from the load.
    t.sql("UPDATE troupe.behind SET due_at = 'infinity'" if t.postgres else "UPDATE troupe_behind SET due_at = 1 << 60")
    start(t)
    expect("a retry after a restart", by_http("first") == warning)


def main():
    if not (SDK / "typescript/node_modules").exists():
        print("skipped: the package for TypeScript is not built (it needs npm)")
        raise SystemExit(77)
    sys.path.insert(0, str(SDK / "python/src"))
    os.environ.update(PYTHONPATH=sys.path[0], PYTHONDONTWRITEBYTECODE="1")
    with tables(sys.argv[1], sys.argv[2]) as t:
        start(t)
        if t.postgres:
            t.sql(TYPES + SCHEMA.format(years="years", mood="mood"))
        else:
            t.sql(SCHEMA.format(years="int", mood="text"))
        check_lists_constraints(t)
        t.troupe("map", "use", "person.sql")
        t.troupe("take", "person")
        durable_calls_are_refused(t)
        use_as_report(t)
        replies_warn(t)


main()
