#!/usr/bin/env python3
"""Signed tokens and calls in a user's name, at two real nodes: by HTTP, streams, WebSockets and RPC, and forwarded.
The tokens are signed here, so that the nodes check what none of their own code has made.

    signed_tokens.py BUILD
"""
import base64
import contextlib
import hashlib
import http.client
import json
import os
import secrets
import signal
import socket
import subprocess
import sys
import tempfile
import time

from children import wait
from node_launcher import Node
from ports import free_address
from installed_tree import DEADLINE_S, fail

NODE, TROUPE = (os.path.join(os.path.abspath(sys.argv[1]), "bin", name) for name in ("troupe-node", "troupe"))
OLGA, SHOP = "olga" * 8, "shop" * 8  # tokens of the ACL
ACL = """allow user counter ${sub} *
allow user $topic counter:${sub} poll
allow seller counter *
deny banned * *
bind user *
bind operate olga
bind impersonate shop
""" + "".join("token %s %s\n" % (hashlib.sha256(name.encode() * 8).hexdigest(), name) for name in ("olga", "shop"))
CONNECTIONS_MAX = 4
GOING_AWAY = b"\x88\x02\x03\xe9"
WEB = {"a": free_address(), "b": free_address()}

# The curve P-256 (FIPS 186-4, D.1.2.3).
P = 2**256 - 2**224 + 2**192 + 2**96 - 1
N = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551
G = (0x6B17D1F2E12C4247F8BCE6E563A440F277037D812DEB33A0F4A13945D898C296,
     0x4FE342E2FE1A7F9B8EE7EB4A7C0F9E162BCE33576B315ECECBB6406837BF51F5)
KEYS = {kid: 1 + secrets.randbelow(N - 1) for kid in ("old", "new")}


def times_g(k):
    def add(p, q):
        slope = (3 * p[0] ** 2 - 3) * pow(2 * p[1], -1, P) if p == q else (q[1] - p[1]) * pow(q[0] - p[0], -1, P)
        x = (slope**2 - p[0] - q[0]) % P
        return x, (slope * (p[0] - x) - p[1]) % P
    point = G
    for bit in bin(k)[3:]:
        point = add(point, point)
        point = add(point, G) if bit == "1" else point
    return point


def b64(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def sign(name, kid="old", valid_s=600, **claims):
    claims = {"iss": "login", "aud": "shop", "sub": name, "exp": int(time.time()) + valid_s, **claims}
    text = ".".join(b64(json.dumps(part).encode()) for part in ({"alg": "ES256", "kid": kid}, claims))
    k = 1 + secrets.randbelow(N - 1)
    r = times_g(k)[0] % N
    s = pow(k, -1, N) * (int.from_bytes(hashlib.sha256(text.encode()).digest(), "big") + r * KEYS[kid]) % N
    return text + "." + b64(r.to_bytes(32, "big") + s.to_bytes(32, "big"))


def write(name, text):
    with open(os.open(name + ".new", os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="utf-8") as file:
        file.write(text)
    os.replace(name + ".new", name)


def read(name):
    with open(name, encoding="utf-8") as file:
        return file.read()


def publish(*kids):
    write("jwks.json", json.dumps({"keys": [
        dict(zip("xy", (b64(n.to_bytes(32, "big")) for n in times_g(KEYS[kid])), strict=True), kty="EC", crv="P-256", kid=kid)
        for kid in kids]}))


def expect(what, condition):
    if not condition:
        fail("not so: %s" % (what,))


@contextlib.contextmanager
def node(name, *options):
    with Node(NODE, "--kinds", "counter.so", "--http-listen", WEB[name], "--log-level", "debug", "--lease-ttl", "30s", *options,
              name=name, own_group=True) as process:
        os.environ["TROUPE_NODE"] = process.wait_ready()
        yield process


def begin(path, token, at="a", body=None, **headers):
    connection = http.client.HTTPConnection(WEB[at], timeout=DEADLINE_S)
    headers = {name.replace("_", "-"): value for name, value in headers.items()}
    if token:
        headers["Authorization"] = "Bearer " + token
    connection.request("GET" if body is None else "POST", path, body, {"Content-Type": "application/json", **headers})
    return connection.getresponse()


def ask(status, *arguments, **headers):
    with begin(*arguments, **headers) as answer:
        text = answer.read().decode()
    expect((arguments[0], status, answer.status, text), answer.status == status)
    return text


def incr(status, name, token, at="a", **headers):
    return ask(status, "/v1/call/counter/%s/incr?timeout_ms=30000" % name.replace("|", "%7C"), token, at, "{}", **headers)


def watch(name, token, **headers):
    """Open a stream, and return it when it waits for news."""
    stream = begin("/v1/watch?topic=counter:" + name, token, **headers)
    expect("a stream begins", stream.status == 200 and any(line.startswith(b"id:") for line in stream))
    return stream


class Socket:
    def __init__(self, *headers):
        host, port = WEB["a"].split(":")
        self.file = socket.create_connection((host, int(port)), DEADLINE_S).makefile("rwb")
        self.file.write("\r\n".join(["GET /v1/socket HTTP/1.1", "Host: localhost", "Upgrade: websocket", "Connection: Upgrade",
                                     "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: " + "A" * 22 + "==", *headers, "\r\n"]).encode())
        self.file.flush()
        expect("a socket opens", b" 101 " in self.file.readline() and b"\r\n" in self.file)

    def say(self, **message):
        text = json.dumps(message).encode()
        self.file.write(bytes([0x81, 0x80 | len(text), 0, 0, 0, 0]) + text)
        self.file.flush()
        return self.hear()

    def incr(self, name):
        return self.say(call={"kind": "counter", "id": name, "method": "incr"}, n=1)

    def hear(self):
        while True:
            kind, size = self.file.read(2)
            text = self.file.read(size if size < 126 else int.from_bytes(self.file.read(2), "big"))
            if kind == 0x81:  # pings are passed over
                return json.loads(text)


def troupe(code, token, *words):
    write("token", token)
    done = subprocess.run([TROUPE, *words, *([] if words[0] == "acl" else ["--token-file", "token", "--timeout", "30s"])],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    expect((words, done.returncode, done.stdout, done.stderr), (done.returncode == 0) == (code == 0))
    return done.stdout + done.stderr


def claims_name_the_caller_and_his_roles():
    ann, seller = sign("auth0|5f", plan="gold", mail="a@b"), sign("sam", realm={"roles": ["seller", "operate"]})
    who = json.loads(ask(200, "/v1/whoami", None, Cookie="a=1; troupe-token=" + ann))
    expect(who, 0 < who.pop("expires_in_ms") <= 600000)
    expect(who, who == {"caller": "auth0|5f", "operate": False, "proof": "jwt", "claims": {"plan": "gold"}, "through": ""})
    for at in WEB:  # either node owns the entity, and the other forwards
        incr(200, "auth0|5f", ann, at)
        incr(403, "stock", ann, at)
        incr(200, "stock", seller, at)
        incr(403, "eve", sign("eve", realm={"roles": ["banned"]}), at)
    ask(403, "/v1/cluster/members", seller)
    expect("the operator's name", "bind ROLE jwt:olga" in ask(403, "/v1/cluster/members", sign("olga")))
    troupe(0, seller, "call", "counter/stock", "incr")
    troupe(0, "", "acl", "check", "jwt:sam", "counter/stock", "incr", "--roles", "x,seller")
    expect("acl check", "for a certificate or an API token" in troupe(1, "", "acl", "check", "jwt:olga", "counter/1", "incr"))
    troupe(0, "", "acl", "check", "shop", "counter/ann", "incr", "--user", "ann")
    troupe(1, "", "acl", "check", "olga", "counter/ann", "incr", "--user", "ann")


def bad_tokens_are_refused():
    good = sign("ann")
    none = b64(b'{"alg":"none"}') + "." + good.split(".")[1] + "."
    for token, words in ((none, "none"), (good[:-9], ""), (good[:40], ""), (sign("ann", aud="other"), "aud"),
                         (sign("uid:0"), "user name is invalid"), (sign("ann", pad="x" * 13000), "16384")):
        for said in (incr(401, "ann", token), troupe(1, token, "call", "counter/ann", "incr")):
            expect(said, words in said and token[20:] not in said)
    expect("24 KiB", "smaller token" in incr(431, "ann", "eyJ" + "x" * 24576))
    incr(200, "ann", sign("ann", pad="x" * 5900))
    wait("they are counted", lambda: "troupe_tokens_refused_total 0" not in ask(200, "/metrics", OLGA))


def a_pasted_token_is_not_told_again():
    token = sign("ann")
    expect("quotes are named", "quotation marks" in ask(401, "/v1/whoami", f'"{token}"'))
    done = subprocess.run([TROUPE, "call", "counter/ann", "incr", "--node", free_address(), "--token-file", token],
                          capture_output=True, text=True, check=False)
    expect(done.stderr, "expected a file name, got a token" in done.stderr and token[-20:] not in done.stderr)


def a_stream_ends_with_its_token():
    token = sign("ann", valid_s=4)
    stream, live = watch("ann", token), Socket("Cookie: troupe-token=" + token)
    idle = fill_share("ida", sign("ida", valid_s=4))
    last = live.say(watch=["counter:ann"])  # a counter has no view, so the first news is the end
    rest = stream.read().decode()
    expect(rest, "event: error" in rest and "expired" in rest)
    expect(last, last["problem"]["status"] == 401 and "expired" in last["problem"]["detail"])
    expect("and its calls", live.incr("ann")["problem"]["status"] == 401)
    wait("sockets of an ended token count no longer", lambda: may_watch("ida", sign("ida")))
    expect("and are closed with 1001", idle[0].file.read(4) == GOING_AWAY)


def may_watch(name, token):
    with begin("/v1/watch?topic=counter:" + name, token) as answer:
        return answer.status == 200 and any(line.startswith(b"id:") for line in answer)


def fill_share(name, token):
    """Open all the sockets that the user may have."""
    sockets = [Socket("Authorization: Bearer " + token) for _ in range(CONNECTIONS_MAX)]
    expect("the share is full", not may_watch(name, token))
    return sockets


def a_server_calls_in_a_users_name():
    who = json.loads(ask(200, "/v1/whoami", SHOP, Troupe_User="olga"))
    expect(who, who == {"caller": "olga", "operate": False, "proof": "impersonated", "claims": {}, "through": "shop"})
    first = incr(200, "bob", SHOP, Troupe_User="bob", Idempotency_Key="k")
    expect("a key is the user's", first == incr(200, "bob", sign("bob"), "b", Idempotency_Key="k"))
    incr(200, "bob", SHOP, "b", Troupe_User="bob")
    incr(403, "shop", SHOP, Troupe_User="bob")
    incr(400, "shop", SHOP, Troupe_User="")
    incr(403, "bob", OLGA, Troupe_User="bob")
    ask(403, "/v1/whoami", sign("shop"), Troupe_User="bob")
    watch("bob", SHOP, Troupe_User="bob").close()
    ask(403, "/v1/watch?topic=counter:shop", SHOP, Troupe_User="bob")
    live = Socket("Authorization: Bearer " + SHOP, "Troupe-User: bob")
    expect("a socket is the user's", "reply" in live.incr("bob") and "problem" in live.incr("shop"))
    expect("its watch, too", "problem" in live.say(watch=["counter:shop"]))
    troupe(0, SHOP, "call", "counter/bob", "incr", "--user", "bob")
    lines = [json.loads(line) for line in read("a.audit").splitlines()]
    told = [(line["msg"], line["caller"], line.get("through"), line.get("user")) for line in lines]
    expect(told, [one[2] for one in told if one[0] == "impersonates"] == ["shop"])
    expect(told, ("refused", "bob", "shop", None) in told and ("refused", "olga", None, "bob") in told)


def a_reload_fails_if_a_file_is_rejected():
    write("acl", "alow user counter *\n")
    write("jwks.json", "{")
    said = troupe(1, OLGA, "reload")
    expect(said, "ACL: acl" in said and "JWT keys: jwks.json" in said and "reloaded" not in said)
    publish("old")
    expect("--all stops too", '"rejected"' in troupe(1, OLGA, "reload", "--all", "--json"))
    write("acl", ACL)
    troupe(0, OLGA, "reload")


def keys_are_rotated(process):
    old, new = sign("ann"), sign("ann", "new")
    stream = watch("ann", old)
    publish("old", "new")
    incr(200, "ann", new)
    idle = fill_share("ivo", sign("ivo"))
    write("jwks.json", '{"keys":[{')
    process.send_signal(signal.SIGHUP)
    wait("the status tells", lambda: "jwks.json" in ask(200, "/v1/cluster/status", OLGA))
    expect("the log tells", "the JWT keys are invalid; keeping the previous ones" in read("a.log"))
    incr(200, "ann", old)
    publish("new")
    process.send_signal(signal.SIGHUP)
    expect("the stream ends", "event: error" in stream.read().decode())
    incr(401, "ann", old)
    wait("sockets of a withdrawn key count no longer", lambda: may_watch("ivo", sign("ivo", "new")))
    expect("and are closed with 1001", idle[0].file.read(4) == GOING_AWAY)
    incr(200, "ann", new)
    wait("the other node finds out by itself", lambda: begin("/v1/whoami", old, "b").status == 401)


def settings_have_to_fit():
    for options, words in ((["--jwt-keys", "jwks.json"], "needs jwt-issuer"), (["--jwt-issuer", "x"], "need jwt-keys"),
                           (["--acl", "acl", "--jwt-keys", "jwks.json", "--jwt-issuer", "x"], "needs jwt-audience"),
                           (["--acl", "acl", "--jwt-keys", "acl", "--jwt-issuer", "x", "--jwt-audience", "x"], "jwt-keys: acl")):
        done = subprocess.run([NODE, "--kinds", "counter.so", "--store", "memory:", "--listen", "127.0.0.1:0", *options],
                              capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        expect(done, done.returncode == 2 and words in done.stdout + done.stderr)


def main():
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        write("acl", ACL)
        publish("old")
        options = ["--store", "sqlite:db", "--acl", "acl", "--jwt-keys", "jwks.json", "--jwt-issuer", "login", "--jwt-audience", "shop",
                   "--jwt-roles-claim", "realm.roles", "--jwt-claims", "plan"]
        with node("b", *options), node("a", *options, "--audit-file", "a.audit", "--user-connections-max", str(CONNECTIONS_MAX)) as a:
            wait("the nodes share", lambda: 0 < json.loads(ask(200, "/v1/cluster/status", OLGA))["partitions_owned"] < 4096)
            claims_name_the_caller_and_his_roles()
            bad_tokens_are_refused()
            a_pasted_token_is_not_told_again()
            a_stream_ends_with_its_token()
            a_server_calls_in_a_users_name()
            a_reload_fails_if_a_file_is_rejected()
            keys_are_rotated(a)
        expect("no token is recorded", not any("eyJ" in read(name) for name in ("a.log", "b.log", "a.audit")))
        settings_have_to_fit()
        with node("a", "--store", "memory:"):
            expect("without an ACL", "no ACL" in incr(403, "ann", None, Troupe_User="ann"))
            ask(403, "/v1/watch?topic=counter:ann", None, Troupe_User="ann")
            expect("by RPC", "no ACL" in troupe(1, SHOP, "call", "counter/ann", "incr", "--user", "ann"))


main()
