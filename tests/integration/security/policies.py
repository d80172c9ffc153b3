"""Tests policies together with the ACL, under `troupe start`, in a cluster and under `troupe dev`.

policies.py BUILD
"""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from children import DEADLINE_S, Child, read_if_exists, wait
from node_launcher import Node
from ports import free_address

BIN = Path(sys.argv[1]).absolute() / "bin"
SDK = Path(__file__).absolute().parents[3] / "sdk/python/src"
JWT = ("jwt-keys=jwks.json", "jwt-issuer=troupe", "jwt-audience=troupe")
ACCESS = """, access=Policy(
    roles="roles_of", parent=("folder", "above"), view="owner",
    calls={"make": "@user", "add": "owner", "slow": "owner", "total": "owner"})"""
APP = f"""
import asyncio
from pathlib import Path
from troupe import Caller, Entity, Policy, durable, read

class Folder(Entity{ACCESS}):
    owner: str = ""
    above: str = ""
    count: int = 0

    def roles_of(self, caller: Caller) -> str | None:
        return "owner" if caller.name == self.owner or caller.claims.get("admin") else None

    @durable
    def make(self, owner: str = "", above: str = "") -> None:
        self.owner, self.above = owner, above

    @durable
    def add(self) -> int:
        self.count += 1
        return self.count

    @durable
    async def slow(self) -> str:
        Path("started").touch()
        while not Path("finish").exists():
            await asyncio.sleep(0.02)
        return "secret"

    @read
    def total(self) -> int:
        return self.count

class Plain(Entity):
    count: int = 0

    @durable
    def add(self) -> None:
        self.count += 1

class Clerk(Entity, access=Policy(calls={{"peek": "@user", "post": "@user"}})):
    @durable
    async def peek(self) -> int:
        return await self.ask(Folder, "a").total()

    @durable
    def post(self) -> None:
        self.send(Folder, "a").add()
"""
RULES = """version 2
bind app @anybody
allow app * @policy
bind impersonate jwt:backend
bind hooks jwt:hook
allow hooks folder a $bypass
allow hooks clerk $bypass
bind auditors jwt:auditor
allow auditors folder $bypass
bind operate jwt:root
bind operate jwt:ci
bind limited jwt:ci
deny limited $node access
"""


def troupe(*words: str, code: int | None = 0) -> str:
    done = subprocess.run(
        [BIN / "troupe", *words], capture_output=True, text=True, timeout=DEADLINE_S, check=False
    )
    assert code in (None, done.returncode), done
    return (done.stdout + done.stderr).strip()


class Site:
    """A node's two ports for clients."""

    def __init__(self) -> None:
        self.rpc, self.web = free_address(), free_address()
        self.settings = (f"listen={self.rpc}", f"http-listen={self.web}")

    def run(self, who: str, *words: str, code: int | None = 0) -> str:
        token = ("--token-file", f"{who}.jwt") if who else ()
        return troupe("--node", self.rpc, "--timeout", "30s", *token, *words, code=code)

    def http(self, who: str, path: str, body: object = None, **headers: str) -> tuple[int, str]:
        headers["Content-Type"] = "application/json"
        if who:
            headers["Authorization"] = "Bearer " + Path(f"{who}.jwt").read_text().strip()
        with contextlib.closing(http.client.HTTPConnection(self.web, timeout=DEADLINE_S)) as link:
            if body is None:
                link.request("GET", path if path[0] == "/" else f"/v1/{path}", headers=headers)
            else:
                link.request("POST", f"/v1/{path}?timeout_ms=30000", json.dumps(body), headers)
            response = link.getresponse()
            return response.status, response.read().decode()

    def call(self, who: str, path: str, **headers: str) -> int:
        return self.http(who, f"call/{path}", {}, **headers)[0]


@contextlib.contextmanager
def project(command: str, ready: str, *settings: str, file: str = "app.py") -> Iterator[Site]:
    site, log = Site(), Path("project.log")
    options = [f"--set={each}" for each in (*site.settings, *settings)]
    words = [str(BIN / "troupe"), command, file, "--data", tempfile.mkdtemp(dir="."), *options]
    with log.open("wb") as out:
        child = Child(words, log, stdout=out, stderr=out, start_new_session=True)
    try:
        wait("the node is ready", lambda: ready in read_if_exists(log))
        yield site
    finally:
        os.killpg(child.pid, signal.SIGTERM)
        child.wait(DEADLINE_S)


def uuid7() -> str:
    digits = f"{time.time_ns() // 10**6:012x}"
    return f"{digits[:8]}-{digits[8:]}-7000-8000-000000000000"


def users_get_what_policies_allow(site: Site) -> None:
    site.run("ann", "call", "folder/a", "make", '{"owner": "ann"}')
    site.run("ann", "call", "folder/b", "make", '{"above": "a"}')
    assert [site.call(who, "folder/b/add") for who in ("ann", "bob", "")] == [200, 403, 401]
    for path in "plain/1/add", "folder/a/$get", "folder/a/$plans", "folder/a/nope", "nope/1/add":
        status, text = site.http("ann", f"call/{path}", {})
        assert status == 403 and "total" not in text, (path, status, text)
    assert "has no policy" in site.run("ann", "call", "plain/1", "add", code=1)
    assert "PERMISSION_DENIED" in site.run("ann", "publish", "folder:a", "1", code=1)
    for topic in "news", "news:1", "plain:1", "folder:a":
        assert "PERMISSION_DENIED" in site.run("bob", "watch", topic, code=1)
    for who, method, status in ("ann", "total", 200), ("bob", "total", 403), ("ann", "add", 403):
        calls = [{"kind": "folder", "id": name, "method": method} for name in "ab"]
        found = site.http(who, "transaction", {"calls": calls})
        assert found[0] == status, found


def many_revoked_topics_end_in_one_stream(site: Site) -> None:
    assert site.http("hook", "call/folder/top/make", {"owner": "hook"})[0] == 200
    for i in range(60):
        assert site.http("hook", f"call/folder/{i}/make", {"above": "top"})[0] == 200
    query = "&".join(f"topic=folder:{i}" for i in range(60))
    headers = {"Authorization": "Bearer " + Path("hook.jwt").read_text()}
    with contextlib.closing(http.client.HTTPConnection(site.web, timeout=DEADLINE_S)) as link:
        link.request("GET", f"/v1/watch?{query}", headers=headers)
        stream = link.getresponse()
        next(line for line in stream if line.startswith(b"id:") and line.count(b",") == 59)
        assert site.call("hook", "folder/top/make") == 200
        rest = stream.read().decode()
    assert "event: error" in rest and "too often" not in rest, rest
    assert site.call("hook", "folder/top/make") == 200


def decisions_are_explained(site: Site, operator: str) -> None:
    said = site.run(operator, "access", "ann", "folder/b")
    assert "in folder/b: none\nroles of ann in parent folder/a: owner" in said, said
    assert "allowed  a role in folder/a matches (rule: owner)" in said, said
    assert "no role matches" in site.run(operator, "access", "bob", "folder/b", "add", code=1)
    site.run(operator, "access", "bob", "folder/b", "add", "--claims", ' {"admin": true}')
    site.run(operator, "access", "bob", "folder/b", "--claims", "[]", code=2)
    site.run(operator, "access", "@anybody", "folder/b", "make", code=1)
    assert "NOT_FOUND" in site.run(operator, "access", "ann", "folder/b", "nope", code=1)
    plain = json.loads(site.run(operator, "access", "ann", "plain/1", "--json"))
    assert (plain["protection"], plain["methods"][0]["why"]) == ("none", "the ACL denies it")
    assert "PERMISSION_DENIED" in site.run("ann", "access", "ann", "folder/b", code=1)


def an_event_reaches_a_watcher(site: Site, *options: str) -> None:
    def has_heard() -> bool:
        site.run("", "publish", "folder:a", "1")
        return watcher.poll() is not None

    command = [str(BIN / "troupe"), "--node", site.rpc, "watch", "folder:a", "--count", "1"]
    watcher = subprocess.Popen([*command, "--timeout", "30s", *options])
    try:
        wait("the watcher has an event", has_heard)
    finally:
        watcher.kill()
    assert watcher.wait() == 0


def a_running_call_keeps_its_reply_from_strangers(site: Site) -> None:
    words = ("call", "folder/a", "slow", "--key", uuid7())
    hasty = (*words, "--timeout", "500ms")
    wait("the call runs", lambda: site.run("ann", *hasty, code=None) and Path("started").exists())
    command = [str(BIN / "troupe"), "--node", site.rpc, "--token-file", "bob.jwt", *words]
    with subprocess.Popen([*command, "--timeout", "30s"], stderr=subprocess.PIPE) as stranger:
        inspect = ("call", "$node/self", "inspect", '{"kind": "folder", "id": "YQ=="}')
        wait("both calls wait", lambda: json.loads(site.run("", *inspect))["mailbox"] >= 2)
        Path("finish").touch()
        assert b"PERMISSION_DENIED" in stranger.communicate(timeout=DEADLINE_S)[1]
    assert site.run("ann", *words) == '"secret"'


def a_removed_policy_is_reported(site: Site) -> None:
    forget = ("kinds", "forget", "$access.folder", "--yes")
    assert "still has this policy" in site.run("", *forget, code=1)
    check = ("reload", "--check", "--worker", f"{sys.executable} -B -m troupe app.py")
    site.run("", *check)
    Path("app.py").write_text(APP.replace(ACCESS, ""))
    assert "would lose its policy" in site.run("", *check, code=1)
    site.run("", *check, "--ignore", "folder.access")
    assert "forget '$access.folder'" in site.run("", "reload", "--all")
    with contextlib.closing(http.client.HTTPConnection(site.web, timeout=DEADLINE_S)) as link:
        link.request("GET", "/readyz")
        assert link.getresponse().status == 200
    assert "policy was removed" in site.run("", "access", "ann", "folder/a", "add", code=1)
    wait("status says so", lambda: "policy was removed" in site.run("", "status", code=None))
    site.run("", *forget)
    assert "policy was removed" not in site.run("", "status", code=None)
    assert site.call("ann", "folder/a/add") == 403
    Path("app.py").write_text(APP)


def start_needs_no_file() -> None:
    os.environ["TROUPE_SECRET"] = "s" * 32
    with project("start", '"msg":"ready"', *JWT, "audit-file=audit.log", "worker-timeout=60s") as site:
        assert '"kind":"plain","why":"it has no policy"' in Path("project.log").read_text()
        users_get_what_policies_allow(site)
        assert "has no policy" in site.http("", "call/plain/1/add", {})[1]
        assert "no rule lists it" in site.http("", "call/folder/a/nope", {})[1]
        refused = [json.loads(line) for line in Path("audit.log").read_text().splitlines()]
        assert (refused[0]["caller"], refused[0]["entity"]) == ("bob", "folder/b"), refused
        assert "ann" in site.run("", "get", "folder/a")
        an_event_reaches_a_watcher(site)
        an_event_reaches_a_watcher(site, "--token-file", "ann.jwt")
        many_revoked_topics_end_in_one_stream(site)
        decisions_are_explained(site, "")
        a_running_call_keeps_its_reply_from_strangers(site)
        a_removed_policy_is_reported(site)
    del os.environ["TROUPE_SECRET"]


def denials_are_throttled(site: Site) -> None:
    bob, ann = {"Troupe-User": "bob"}, {"Troupe-User": "ann"}

    def is_throttled(who: str, **headers: str) -> bool:
        replies = (site.http(who, "call/folder/a/$output", {}, **headers) for _ in range(100))
        return any("too often" in text for _, text in replies)

    wait("bob is throttled", lambda: is_throttled("backend", **bob))
    assert site.call("backend", "folder/a/add", **ann) == 200
    wait("bob recovers", lambda: site.call("backend", "folder/a/add", **bob) == 403)
    wait("an anonymous address is throttled", lambda: is_throttled(""))


def an_unanswered_policy_check_fails(site: Site) -> None:
    said = site.run("ci", "reload", "--check", "--worker", f"{sys.executable} -B -m troupe app.py", code=1)
    assert said.startswith("PERMISSION_DENIED"), said
    assert "access" in said, said


def owners_mark_forwarded_calls() -> None:
    Path("rules").write_text(RULES)
    shared = (*JWT, "acl=rules", "store=sqlite:two.db", f"worker={sys.executable} -m troupe app.py")
    sites = Site(), Site()
    with contextlib.ExitStack() as stack:
        for number, site in enumerate(sites):
            options = [f"--{each}" for each in (*shared, *site.settings)]
            stack.enter_context(Node(BIN / "troupe-node", *options, name=f"n{number}")).wait_ready()
        for site in sites:
            users_get_what_policies_allow(site)
            decisions_are_explained(site, "root")
            assert [site.call("hook", f"folder/{name}/add") for name in "ab"] == [200, 403]
            for who, status in ("ann", 200), ("bob", 403), ("root", 200), ("hook", 403), ("auditor", 200):
                assert site.call(who, "clerk/1/peek") == status, who
            assert "$bypass" in site.run("root", "access", "hook", "folder/a", "add")
        an_unanswered_policy_check_fails(sites[0])
        denials_are_throttled(sites[0])


def dev_exempts_only_its_tools(*settings: str) -> None:
    with project("dev", "folder/1 add --user ann", *settings) as site:
        hint = "kind: plain; why: it has no policy" if settings else "without a policy: plain"
        assert hint in Path("project.log").read_text()
        site.run("", "call", "folder/a", "make", '{"owner": "ann"}', "--user", "ann")
        assert "UNAUTHENTICATED" in site.run("", "call", "folder/a", "add", code=1)
        assert "ann" in site.run("", "get", "folder/a")
        site.run("", "get", "folder/a", "--user", "ann", code=1)
        site.run("", "access", "ann", "folder/a", "add")
        site.run("", "call", "clerk/1", "post", "--user", "ann")
        wait("dev warns", lambda: "a method with a rule" in Path("project.log").read_text())
        dashboard = {"Troupe-Dashboard": "1"}
        assert site.call("", "folder/a/$get", **dashboard) == 200
        assert site.call("", "folder/a/$get", Referer=f"http://{site.web}/") == 401
        assert site.call("", "folder/a/$get", **dashboard, Via="1.1 tunnel") == 401


def a_first_api_token_keeps_users_in() -> None:
    troupe("token", "create", "--role", "write", "--for", "job")
    Path("src").mkdir()
    Path("src/app.py").write_text(APP)
    with project("start", '"msg":"ready"', *JWT, file="src/app.py") as site:
        Path("job.token").rename("job.jwt")
        assert site.call("ann", "folder/a/make") == 200
        assert [site.call(who, "plain/1/add") for who in ("job", "ann", "")] == [200, 403, 401]
    with project("dev", "folder/1 add --user ann", file="src/app.py") as site:
        assert site.call("", "plain/1/add", Authorization="Bearer dev:ann") == 403
        assert "bind ROLE jwt:job" in site.http("", "call/folder/a/make", {}, Authorization="Bearer dev:job")[1]
    Path("src/acl").touch()
    assert "two ACL files" in troupe("start", "src/app.py", code=2)
    Path("src/acl").unlink()


def a_waiting_watch_ends_with_its_rule() -> None:
    Path("rules").write_text("bind view jwt:ann\nbind operate jwt:root\n")
    site = Site()
    options = [f"--{each}" for each in (*JWT, "acl=rules", "store=memory:", *site.settings)]
    with Node(BIN / "troupe-node", *options, f"--worker={sys.executable} -m troupe app.py") as node:
        node.wait_ready()
        words = [str(BIN / "troupe"), "--node", site.rpc, "--token-file", "ann.jwt", "watch", "news"]
        with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as watcher:
            try:
                wait("the watch waits", lambda: "\ntroupe_watches 1" in site.http("root", "/metrics")[1])
                Path("rules").write_text("bind operate jwt:root\n")
                site.run("root", "reload")
                assert b"PERMISSION_DENIED" in watcher.communicate(timeout=DEADLINE_S)[0]
            finally:
                watcher.kill()


def start_serves_no_server_code() -> None:
    Path("dist/server").mkdir(parents=True)
    Path("dist/index.html").touch()
    Path("dist/page.js").write_text('import{Client}from"troupe/browser";const name="troupe"')
    for name, text in (
        ("app.js", 'import{Entity as e}from"troupe";'),
        ("server/app.cjs", "const troupe_1 = require('troupe');"),
        ("app.py", APP),
    ):
        Path("dist", name).write_text(text)
        said = troupe("start", "src/app.py", code=2)
        assert f"dist/{name} imports the server's SDK" in said, said
        Path("dist", name).unlink()
    with project("start", '"msg":"ready"', *JWT, file="src/app.py") as site:
        with contextlib.closing(http.client.HTTPConnection(site.web, timeout=DEADLINE_S)) as link:
            link.request("GET", "/page.js")
            assert link.getresponse().status == 200


def main() -> None:
    os.environ["PYTHONPATH"] = str(SDK)
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        Path("app.py").write_text(APP)
        troupe("token", "key")
        for who in "ann", "bob", "backend", "hook", "auditor", "root", "ci":
            Path(f"{who}.jwt").touch(0o600)
            Path(f"{who}.jwt").write_text(troupe("token", "sign", "--for", who).split()[0])
        start_needs_no_file()
        owners_mark_forwarded_calls()
        dev_exempts_only_its_tools()
        dev_exempts_only_its_tools("acl=@default")
        a_first_api_token_keeps_users_in()
        a_waiting_watch_ends_with_its_rule()
        start_serves_no_server_code()


main()
