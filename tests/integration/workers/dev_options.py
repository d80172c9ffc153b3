#!/usr/bin/env python3
"""The options and the development login of `troupe dev`: dev_options.py BUILD [TEST...]"""

import hashlib
import json
import shutil
import socket
import subprocess
from contextlib import closing
from typing import Any
from urllib.parse import urlencode

from dev_project import BUILD, ENV, READY, Case, Project, main
from developing import DEADLINE_S, change
from postgres_launcher import Postgres

APP = """
from troupe import Entity, durable

class Box(Entity):
    n: int = 0

    @durable
    def add(self) -> int:
        self.n += 1
        return self.n

    @durable
    def who(self) -> str:
        return f"{self.caller.name}|{self.caller.proof}|{self.caller.claims.get('org', '')}"
"""
ACL = "bind user *\nallow user box ${sub} *\nallow user $topic box:${sub} poll\nallow admin box *\n"
UNAUTHENTICATED = 16
PROXY = {"X-Forwarded-For": "192.0.2.7"}
DEV_TOKEN = {"Authorization": "Bearer dev:ann"}
WHO = {"call": {"kind": "box", "id": "ann", "method": "who", "timeout_ms": 60000}, "n": 1}


class Socket:
    """A WebSocket to the node, for short messages."""

    def __init__(self, dev: Project, headers: dict[str, str]) -> None:
        self.link = socket.create_connection(("127.0.0.1", dev.http_port), DEADLINE_S)
        self.input = self.link.makefile("rb")
        handshake = {"Host": "localhost", "Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": "13"}
        handshake |= {"Sec-WebSocket-Key": "A" * 22 + "=="} | headers
        lines = ["GET /v1/socket HTTP/1.1", *(f"{name}: {value}" for name, value in handshake.items()), "", ""]
        self.link.sendall("\r\n".join(lines).encode())
        assert b" 101 " in self.input.readline()
        while self.input.readline().strip():
            pass

    def close(self) -> None:
        self.input.close()
        self.link.close()

    def say(self, message: object) -> Any:
        """Send a message, and return the next one from the node."""
        text = json.dumps(message).encode()
        assert len(text) < 126
        self.link.sendall(bytes([0x81, 0x80 | len(text), 0, 0, 0, 0]) + text)
        while True:
            opcode, size = self.input.read(2)
            text = self.input.read(size if size < 126 else int.from_bytes(self.input.read(2), "big"))
            if opcode == 0x81:
                return json.loads(text)


def who(dev: Project, token: str, headers: dict[str, str] | None = None) -> object:
    """Return the caller as box/ann sees it, or the HTTP status of a refusal."""
    login = {"Authorization": f"Bearer {token}"} if token else {}
    status, body = dev.http("POST", "/v1/call/box/ann/who?timeout_ms=60000", login | (headers or {}))
    return json.loads(body) if status == 200 else status


class Login(Case):
    def test_without_acl(self) -> None:
        app = self.app("app.py", APP)
        (app.parent / "page").mkdir()
        (page := app.parent / "page/index.html").write_text("<p>")
        dev = self.start(app)
        page.write_text('<script type="module">import { Client } from "troupe/browser";</script>')
        dev.wait_for("clients.md#pages-for-a-python-project")
        self.assertEqual(dev.troupe("call", "box/1", "who", "--user", "ann"), '"ann|impersonated|"')
        for token, caller in {
            "": "|none|",
            "other": "|none|",
            "dev:ann": "ann|jwt|",
            "dev:zo%C3%AB+1@example.org": "zoë+1@example.org|jwt|",
            "dev:ann?" + urlencode({"roles": "a,b", "claims": '{"org": "A B"}'}): "ann|jwt|A B",
        }.items():
            self.assertEqual(who(dev, token), caller)
        large = json.dumps({"org": "x" * 1024}, separators=",:")
        for bad in ("", "%", "%4", "a%00", "%FF", "a%20b", "@secret", "x" * 256, "a?role=b", "a?claims=1", f"a?claims={large}"):
            self.assertEqual(who(dev, f"dev:{bad}"), 401, bad)
        for name in ("ann", "bob"):
            self.assertEqual(who(dev, f"dev:{name}", {"Idempotency-Key": "same"}), f"{name}|jwt|")
        self.check_sources(dev)
        self.assertIn("bundler", dev.http("GET", "/app/main.tsx", {"Sec-Fetch-Dest": "script"})[1])
        dev.wait_for("main.tsx needs a bundler")

    def check_sources(self, dev: Project) -> None:
        for origin in ("http://localhost:5173", "https://shop.localhost", "http://127.0.0.1:3000", "http://[::1]:5173"):
            self.assertEqual(who(dev, "dev:ann", {"Origin": origin}), "ann|jwt|")
            self.assertEqual(dev.headers["Access-Control-Allow-Origin"], "*")
        self.assertEqual(who(dev, "dev:ann", {"X-Forwarded-For": "::1, ::ffff:127.0.0.1"}), "ann|jwt|")
        for name, value in (
            ("Origin", "https://example.org"),
            ("Origin", "http://localhost.example.org"),
            ("Origin", "null"),
        ):
            for token in ("dev:ann", ""):
                self.assertEqual(who(dev, token, {name: value}), 403, value)
            self.assertEqual(dev.http("GET", "/v1/whoami", {name: value} | DEV_TOKEN)[0], 401, value)
            dev.http("GET", "/v1/call/box/ann/$get", {name: value})
            self.assertNotIn("Access-Control-Allow-Origin", dev.headers, value)
        self.assertIn(who(dev, "dev:ann", {"Host": "127.0.0.1.example.org"}), (401, 403))
        for headers in ({"Host": "192.0.2.1:5173"}, {"X-Forwarded-For": "127.0.0.1, 192.0.2.1"}, {"Forwarded": "for=192.0.2.1"}):
            self.assertEqual(who(dev, "dev:ann", headers), 401, headers)
        for token in (DEV_TOKEN, {"Cookie": "troupe-token=dev:ann"}):
            for path in ("/v1/whoami", "/v1/watch?topic=box:ann", "/metrics", "/v1/call/box/ann/$get"):
                status, body = dev.http("GET", path, PROXY | token)
                self.assertEqual(status, 401, path)
                self.assertIn("only on this machine", body)
            with closing(Socket(dev, token)) as local, closing(Socket(dev, PROXY | token)) as proxied:
                self.assertEqual(local.say(WHO)["reply"], "ann|jwt|")
                self.assertEqual(proxied.say(WHO)["problem"]["code"], UNAUTHENTICATED)
            self.check_watch_is_not_shared(dev, token, "box:ann")

    def check_watch_is_not_shared(self, dev: Project, headers: dict[str, str], topic: str) -> None:
        """Streams of one caller at one position share a poll, but a proxied stream must be authorized by itself."""
        with closing(Socket(dev, headers)) as local, closing(Socket(dev, PROXY | headers)) as proxied:
            position = local.say({"watch": [topic], "ids": "sparse"})
            self.assertNotIn("problem", position)
            refusal = proxied.say({"watch": [topic], "ids": "sparse", "id": position["id"]})
            self.assertEqual(refusal["problem"]["code"], UNAUTHENTICATED)

    def test_proxy_without_acl(self) -> None:
        dev = self.start(self.app("app.py", APP), "--set", "http-origins=https://tunnel.example")
        tunnel = PROXY | {"Host": "tunnel.example", "Origin": "https://tunnel.example"}
        for headers in (PROXY, tunnel):
            self.assertEqual(who(dev, "", headers), "|none|")
            self.assertEqual(who(dev, "other", headers), "|none|")
            self.assertEqual(who(dev, "dev:ann", headers), 401)
            self.assertEqual(who(dev, "", headers | {"Troupe-User": "ann"}), 403)
            self.assertEqual(dev.http("GET", "/", headers)[0], 200)
            with closing(Socket(dev, headers)) as proxied:
                self.assertEqual(proxied.say(WHO)["reply"], "|none|")
                self.assertIn("id", proxied.say({"watch": ["box:ann"], "ids": "sparse"}))
        self.assertEqual(who(dev, "", PROXY | {"Host": "other.example"}), 403)

    def test_proxy_with_acl(self) -> None:
        app = self.app("app.py", APP)
        digest = hashlib.sha256(b"secret-of-ann").hexdigest()
        app.with_name("acl").write_text(ACL + f"token {digest} ann\nbind guest @anybody\nallow guest box hook add\n")
        dev = self.start(app, "--acl", "acl")
        self.assertEqual(dev.http("POST", "/v1/call/box/hook/add?timeout_ms=60000", PROXY), (200, "1"))
        self.assertEqual(who(dev, "secret-of-ann", PROXY), "ann|token|")
        for path, headers in (("/v1/cluster/members", {}), ("/metrics", {}), ("/v1/whoami", {"Troupe-User": "ann"})):
            self.assertEqual(dev.http("GET", path, headers)[0], 200, path)
            self.assertEqual(dev.http("GET", path, PROXY | headers)[0], 401, path)
        with closing(Socket(dev, PROXY | {"Troupe-User": "ann"})) as proxied:
            self.assertEqual(proxied.say(WHO)["problem"]["code"], UNAUTHENTICATED)
        self.check_watch_is_not_shared(dev, {}, "dev:pages")

    def test_with_acl(self) -> None:
        app = self.app("app.py", APP)
        (acl := app.with_name("acl")).write_text(ACL)
        dev = self.start(app, "--acl", "acl")
        for token, caller in {"": 401, "dev:ann": "ann|jwt|", "dev:bob": 403, "dev:bob?roles=x,admin": "bob|jwt|"}.items():
            self.assertEqual(who(dev, token), caller)
        self.assertEqual(who(dev, "dev:bob", {"Troupe-User": "ann"}), 403)
        self.assertEqual(dev.troupe("call", "box/ann", "add", "--user", "ann"), "1")
        self.assertIn("PERMISSION_DENIED", dev.troupe("call", "box/ann", "add", "--user", "bob"))
        self.check_sources(dev)
        with acl.open("a") as file:
            file.write("bind admin jwt:bob\n")
        dev.wait_for("the new ACL is in effect")
        self.assertEqual(who(dev, "dev:bob"), "bob|jwt|")
        change(app, "n: int", "# n: int")
        dev.wait_for("warning: box.n: the field has data")

    def test_other_nodes_have_no_login(self) -> None:
        app = self.app("app.py", APP)
        app.with_name("acl").write_text(ACL + "bind observe @anybody\n")
        dev = self.start(app, "--acl", "acl", "--no-login")
        self.assertEqual(who(dev, "dev:ann"), 401)
        self.assertIn("may not impersonate", dev.troupe("call", "box/ann", "add", "--user", "ann"))
        copied = ["troupe-node", "dev", "--store", "memory:", "--http-listen", "127.0.0.1:0", "--print-config"]
        for greeting, words, why in (
            ("", [], "only `troupe dev`"),
            ("troupe dev", ["--listen", "0.0.0.0:0", "--insecure", "on"], "needs loopback"),
            ("troupe dev", ["--http-listen", "127.example.org:0"], "needs loopback"),
            ("troupe dev", ["--store", "sqlite:unused.db"], "gossip = off"),
        ):
            with subprocess.Popen(["echo", greeting], stdout=subprocess.PIPE) as echo:
                echo.wait()
                done = subprocess.run([*copied, *words], env=ENV, stdin=echo.stdout, capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 2)
            self.assertIn(why, done.stderr)


class Options(Case):
    def test_plugin_and_settings(self) -> None:
        app = self.app("app.py", APP)
        plugin = app.with_name("mine.so")
        shutil.copy(BUILD / "lib/counter.so", plugin)
        dev = self.start(app, "--kinds", "mine.so", "--set", "AUDIT_FILE = audit.log")
        self.assertTrue(app.with_name("audit.log").exists())
        self.assertIn('"1"', dev.troupe("call", "counter/1", "incr"))
        plugin.touch()
        dev.wait_for("a plugin has changed")
        dev.wait_for(READY)
        self.assertIn('"2"', dev.troupe("call", "counter/1", "incr"))
        for words, why in (
            (["--port", str(dev.port)], "choose another with --port"),
            (["--set", "memory-max"], "NAME=VALUE"),
            (["--set", "memory-mx=1"], "memory-max"),
            (["--set", "log-file=log"], "reads the node's log"),
            (["--acl", "missing"], "missing"),
        ):
            other = Project(app, "--data", "other", *words)
            self.addCleanup(other.close)
            other.wait_for(why)
            self.assertEqual(other.process.wait(DEADLINE_S), 2)

    def test_large_state_is_pointed_out(self) -> None:
        dev = self.start(self.app("app.py", APP + '    text: str = "x" * 10_000\n'))
        self.assertEqual(dev.troupe("call", "box/1", "add"), "1")
        dev.wait_for("box/1 has over 10 KB of state")

    def test_a_hanging_start_is_not_reported_as_a_takeover(self) -> None:
        app = self.app("app.py", APP)
        dev = self.start(app)
        change(app, "class Box", 'print("hanging", flush=True); __import__("time").sleep(600)\nclass Box')
        dev.wait_for("^hanging$")
        change(app, "print(", "print((")
        outcome = dev.wait_for("the new code has taken over|the old code keeps running").group()
        self.assertEqual(outcome, "the old code keeps running")
        self.assertEqual(dev.troupe("call", "box/1", "add"), "1")

    def test_two_projects_share_postgres(self) -> None:
        database = self.enterContext(Postgres(self.folder()))
        store = ("--store", database.url())
        apps = [self.app("app.py", APP) for _ in range(2)]
        devs = [self.start(app, *store) for app in apps]
        self.assertEqual([dev.troupe("call", "box/1", "add") for dev in devs], ["1", "1"])
        self.assertNotIn(":admin@", "".join(devs[0].seen))
        devs[0].close()
        self.assertEqual(self.start(apps[0], *store).troupe("call", "box/1", "add"), "2")


main()
