"""Tries every way to reach a protected entity (access_rows.py), as a member and as four outsiders.

access_table.py BUILD default|permissive

The nodes a, b and c own one document each, and the link between a and c is cut. So a request to a or c runs at the
owner, is forwarded, or is relayed. Node c listens on a Unix socket, where a caller without a token is the operator.
"""

from __future__ import annotations

import base64
import contextlib
import functools
import itertools
import json
import os
import subprocess
import sys
import tempfile
import time
from dataclasses import replace
from pathlib import Path
from typing import Any

from access_clients import Answer, Client, Http, Rpc, WebSocket, encode_call
from access_rows import Open, required_rows, rows, topic_of
from children import wait
from node_launcher import Node
from peer_proxy import PeerProxy
from ports import free_address
from troupe.client import rpc

BIN = Path(sys.argv[1]).absolute() / "bin"
IS_PERMISSIVE = sys.argv[2] == "permissive"
APP = Path(__file__).absolute().with_name("access_app.py")
SECRET = "classified-text"
# In base64, a text has three forms, depending on its offset.
SECRET_FORMS = [SECRET, *(base64.b64encode(SECRET[at : at + 12].encode()).decode() for at in range(3))]
DENIALS = ("PERMISSION_DENIED", "UNAUTHENTICATED")
REVOCATION_S = 5
PERMISSIVE = f"""bind app @anybody
allow app * *
allow app * $get
allow app * $plans
allow app * $query
allow app * $transaction
allow app $topic * poll
allow app $topic * publish
bind operate uid:{os.getuid()}
"""


@functools.cache
def token(user: str) -> str:
    return user and subprocess.check_output([BIN / "troupe", "token", "sign", "--for", user], text=True).split()[0]


def uuid7() -> str:
    digits = f"{time.time_ns() // 10**6:012x}"
    return f"{digits[:8]}-{digits[8:]}-7000-8000-000000000000"


def reveals(answer: Answer) -> bool:
    return any(form in answer.text for form in SECRET_FORMS)


class Cluster:
    def __init__(self, stack: contextlib.ExitStack) -> None:
        listen = {"a": free_address(), "b": free_address(), "c": f"ipc://{Path.cwd()}/c.sock"}
        web = free_address()
        self.operator = Rpc(listen["c"])
        self.transports: dict[str, Client] = {
            "tcp": Rpc(listen["a"]), "ipc": self.operator, "http": Http(web), "socket": WebSocket(web),
        }
        self.proxies = {name: PeerProxy(free_address()) for name in listen}
        self.nodes: dict[str, Node] = {}
        Path("rules").write_text(PERMISSIVE)
        for name, proxy in self.proxies.items():
            options = [
                f"--listen={listen[name]}", f"--peer-listen={proxy.target}", f"--peer-advertise={proxy.address}",
                "--jwt-keys=jwks.json", "--jwt-issuer=troupe", "--jwt-audience=troupe", f"--audit-file={name}.audit",
                "--guardian=off", "--store=sqlite:store.db", "--partitions=256", "--lease-ttl=60s", "--worker-timeout=60s",
                f"--worker={sys.executable} -m troupe {APP}",
                # The Unix socket is one address, so its denied connections are paused, and count until the pause ends.
                "--user-connections-max=1000",
            ]
            options += ["--acl=rules"] * IS_PERMISSIVE + [f"--http-listen={web}"] * (name == "a")
            self.nodes[name] = stack.enter_context(Node(BIN / "troupe-node", *options, name=name))
            self.nodes[name].wait_ready()
        wait("the partitions are balanced", self.is_balanced)
        self.docs = {name: self.find_doc(name) for name in listen}

    def operate(self, entity: str, method: str, **request: object) -> Any:
        answer = self.operator.call(entity, method, request)
        assert answer.status == "OK", (entity, method, answer)
        return json.loads(answer.text or "null")

    def is_balanced(self) -> bool:
        members = self.operate("$node/self", "members")["members"]
        return len(members) == 3 and all(each.get("owned", 0) == each.get("proposed", 0) > 0 for each in members)

    def owner_of(self, doc: str) -> str:
        return rpc.read_owner(self.operator.send(encode_call(doc, "$get", None)).owner).node or "c"

    def find_doc(self, node: str) -> str:
        return next(f"doc/{n}" for n in range(1000) if self.owner_of(f"doc/{n}") == node)

    def cut_link(self) -> None:
        for one, other in "ac", "ca":
            self.proxies[one].blocked_pid = self.nodes[other].pid
        wait("both notice the cut", lambda: all("running node is cut" in self.nodes[name].read_log() for name in "ac"))

    def client(self, transport: str, role: str) -> Client:
        """Each transport has its own users, so that none is denied often enough to be throttled."""
        return replace(self.transports[transport], token=token(role and f"{role}-{transport}"))

    def users(self, *roles: str) -> list[str]:
        return [f"{role}-{transport}" for role in roles for transport in self.transports]

    def contents(self, doc: str) -> object:
        state = self.operate(doc, "$get")
        state["watchers"] = state["$watchers"] = None  # members come and go; see only_members_were_present
        return state, self.operate(doc, "$output")


def populate(cluster: Cluster) -> None:
    """Create the documents, and remove members whose roles the nodes have cached."""
    cluster.operate("org/acme", "staff", members=cluster.users("member", "removed"))
    cluster.operate("org/other", "staff", members=cluster.users("rival"))
    cluster.operate("doc/other", "create", org="other", text="theirs")
    for doc in cluster.docs.values():
        cluster.operate(doc, "create", org="acme", text=SECRET)
    wait("the tasks have output", lambda: all(reveals(cluster.operator.call(d, "$output")) for d in cluster.docs.values()))
    wait("the index is built", lambda: reveals(cluster.operator.call("doc/by_org/acme", "$query")))
    wait("the policy is enforced", lambda: all(
        reveals(cluster.client(transport, "removed").call(doc, "$view", {"max_age_ms": 60000}))
        for transport, doc in itertools.product(cluster.transports, cluster.docs.values())
    ))
    cluster.operate("org/acme", "staff", members=cluster.users("member"))


def is_expected(open_to: Open, role: str, answer: Answer) -> bool:
    if open_to is Open.MEMBERS and role == "member":
        return answer.status == "OK" and reveals(answer)
    errors = ("INVALID_ARGUMENT", "UNIMPLEMENTED", "NOT_FOUND") if open_to is Open.INVALID else ()
    return not reveals(answer) and (open_to is Open.HARMLESS or answer.status in (*DENIALS, *errors))


def only_members_reach_a_document(cluster: Cluster) -> None:
    tried: set[str] = set()
    failures = []
    for transport, (owner, doc) in itertools.product(cluster.transports, cluster.docs.items()):
        assert "theirs" in cluster.client(transport, "rival").call("doc/other", "show").text
        uuid, before = uuid7(), None
        for role in ["member", "stranger", "removed", "rival"] + [""] * (transport != "ipc"):
            at_owner = owner == ("c" if transport == "ipc" else "a")
            for row in rows(cluster.client(transport, role), doc, uuid, at_owner):
                tried.update(row.name.split(", "))
                answer = row.attempt()
                if not is_expected(row.open_to, role, answer):
                    failures.append(f"{row.name} over {transport}, as {role or 'anonymous'}, owner {owner}: {answer}")
            before = before or cluster.contents(doc)
        if (after := cluster.contents(doc)) != before:
            failures.append(f"outsiders changed {before} to {after} over {transport}")
        assert cluster.owner_of(doc) == owner
    assert not failures, "\n".join(failures)
    assert tried >= required_rows(), f"add rows to access_rows.py for {required_rows() - tried}"


def only_members_were_present(cluster: Cluster) -> None:
    def watchers_of(doc: str) -> Any:
        cluster.client("tcp", "member").watch(topic_of(doc))
        return cluster.operate(doc, "$get")["watchers"]

    for doc in cluster.docs.values():
        watchers = wait("a member was present", functools.partial(watchers_of, doc))
        assert set(watchers) <= set(cluster.users("member")), watchers


def denied_streams_were_audited() -> None:
    lines = Path("a.audit").read_text().splitlines()
    for user in "stranger-http", "stranger-socket":
        assert any(user in line and '"poll"' in line for line in lines), user


def a_shared_key_does_not_share_nested_replies(cluster: Cluster) -> None:
    for doc in cluster.docs.values():
        key = uuid7()
        for role, text in ("member", SECRET), ("stranger", "hello"), ("", "hi"):
            for sent in text, "a retry":
                answer = cluster.client("tcp", role).call(doc, "greet", {"text": sent}, key)
                assert answer == ("OK", json.dumps(text)), (role, answer)


def only_the_acl_opens_what_has_no_policy(cluster: Cluster) -> None:
    for transport, n in itertools.product(cluster.transports, range(6)):
        client = cluster.client(transport, "member")
        answers = [client.call(f"plain/{n}", "echo", {"text": "a"}), client.transact(f"plain/{n}", "$get")]
        if not IS_PERMISSIVE or isinstance(client, Rpc):  # an open stream without a view stays silent
            answers += map(client.watch, (f"plain:{n}", f"news:{n}", "news"))
        assert {each.status for each in answers} == {"OK" if IS_PERMISSIVE else "PERMISSION_DENIED"}, answers


def bypass_opens_watches(cluster: Cluster) -> None:
    for doc in cluster.docs.values():
        assert reveals(cluster.operator.watch(topic_of(doc)))
        assert cluster.client("ipc", "stranger").watch(topic_of(doc)).status in DENIALS


def main() -> None:
    with tempfile.TemporaryDirectory() as work, contextlib.ExitStack() as stack:
        os.chdir(work)
        subprocess.check_output([BIN / "troupe", "token", "key"])
        cluster = Cluster(stack)
        populate(cluster)
        revoked_at = time.monotonic() + REVOCATION_S
        cluster.cut_link()
        wait("cached roles have expired", lambda: time.monotonic() >= revoked_at)
        only_members_reach_a_document(cluster)
        only_members_were_present(cluster)
        denied_streams_were_audited()
        a_shared_key_does_not_share_nested_replies(cluster)
        only_the_acl_opens_what_has_no_policy(cluster)
        bypass_opens_watches(cluster)


main()
