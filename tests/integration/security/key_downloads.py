"""A node and `troupe token check` download their keys from an identity provider that rotates them and fails.

    key_downloads.py BUILD
"""
import contextlib
import gzip
import http.client
import http.server
import json
import os
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

from children import DEADLINE_S, wait
from node_launcher import Node
from ports import free_address

BIN = Path(sys.argv[1]).absolute() / "bin"
DISCOVERY = "/.well-known/openid-configuration"


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.asked.set()
        self.server.responsive.wait()
        path = self.requestline.split()[1]  # self.path hides a doubled slash
        status, body = self.server.pages.get(path, (404, "")) if self.headers["User-Agent"] else (403, "")
        body = gzip.compress(body.encode())
        with contextlib.suppress(OSError):
            self.send_response(status)
            for header in (("Content-Length", len(body)), ("Content-Encoding", "gzip"), ("Location", "/keys")):
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(body)


class Provider(http.server.ThreadingHTTPServer):
    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=provider", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", "tls.key", "-out", "ca.pem"], capture_output=True, check=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain("ca.pem", "tls.key")
        self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url, self.pages = f"https://127.0.0.1:{self.server_port}", {}
        self.asked, self.responsive = threading.Event(), threading.Event()
        self.responsive.set()
        self.describe()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def describe(self, **changes):
        self.pages[DISCOVERY] = 200, json.dumps({"issuer": self.url, "jwks_uri": self.url + "/keys", **changes})

    def publish(self, *names):
        self.pages["/keys"] = 200, json.dumps({"keys": [public_key(name) for name in names]})

    def sign(self, key, *options, user="ann"):
        return troupe("token", "sign", "--key", f"{key}/jwt.key", "--for", user, "--issuer", self.url, *options).strip()


def public_key(name):
    return json.loads(Path(name, "jwks.json").read_text())["keys"][0]


def troupe(*words, code=0, stdin="", **env):
    done = subprocess.run([BIN / "troupe", *words], input=stdin, capture_output=True, text=True, timeout=2 * DEADLINE_S,
                          env=os.environ | env, check=False)
    assert done.returncode == code, done
    return done.stdout + (done.stderr if code else "")


def downloads_are_checked(provider):
    token = provider.sign("old")

    def check(keys, code=1, **env):
        return troupe("token", "check", "--keys", keys, "--issuer", provider.url, stdin=token, code=code,
                      **{"TROUPE_JWT_CA": "ca.pem", **env})

    provider.publish("old")
    assert "ann" in check("discover", 0)
    assert "ann" in check(provider.url + "/keys", 0, TROUPE_JWT_CA="", SSL_CERT_FILE="ca.pem")
    assert "set jwt-ca" in check("discover", TROUPE_JWT_CA="")
    assert "subject name" in check(provider.url.replace("127.0.0.1", "localhost") + "/keys")
    for page, words in (((302, ""), "not followed"), ((500, "[]"), "status 500"), ((200, "<html>"), "web page"),
                        ((200, "[]" + " " * 2**20), "response has more than")):
        provider.pages["/bad"] = page
        assert words in check(provider.url + "/bad")
    for change, words in (({"issuer": provider.url + "/"}, "must match exactly"), ({"jwks_uri": None}, "not a discovery document"),
                          ({"jwks_uri": provider.url.replace("https", "http")}, "must use https"),
                          ({"jwks_uri": Path("old/jwks.json").absolute().as_uri()}, "starts with https")):
        provider.describe(**change)
        assert words in check("discover")
    issuer = provider.url + "/"
    provider.describe(issuer=issuer)
    troupe("token", "check", "--keys", "discover", "--issuer", issuer, TROUPE_JWT_CA="ca.pem",
           stdin=troupe("token", "sign", "--key", "old/jwt.key", "--for", "ann", "--issuer", issuer))
    provider.describe()


def plain_http_bypasses_the_proxy_and_times_out(provider):
    with socket.create_server(("127.0.0.1", 0)) as silent, socket.socket() as refusing:
        refusing.bind(("127.0.0.1", 0))
        url, proxy = (f"http://127.0.0.1:{each.getsockname()[1]}" for each in (silent, refusing))
        assert "Timeout" in troupe("token", "check", "--keys", url, stdin=provider.sign("old"), code=1,
                                   http_proxy=proxy, no_proxy="", NO_PROXY="")


def a_node_follows_the_provider(provider, node, web):
    def status(token, entity="ann"):
        with contextlib.closing(http.client.HTTPConnection(web, timeout=DEADLINE_S)) as connection:
            connection.request("POST", f"/v1/call/counter/{entity}/incr?timeout_ms=50000", "{}",
                               {"Authorization": "Bearer " + token, "Content-Type": "application/json"})
            return connection.getresponse().status

    def call(token, entity="ann"):
        Path("token").write_text(token)
        troupe("call", f"counter/{entity}", "incr", "--token-file", "token", "--timeout", "60s")

    def sign(key, *options, **more):
        return provider.sign(key, "--claim", "org=acme", *options, **more)

    def log_has(words):
        wait(words, lambda: words in Path("log").read_text())

    def probe(path):
        with contextlib.closing(http.client.HTTPConnection(web, timeout=DEADLINE_S)) as connection:
            connection.request("GET", path)
            return connection.getresponse().status

    old, new = sign("old"), sign("new")
    assert [probe(path) for path in ("/readyz", "/livez", "/startupz")] == [503, 200, 200]
    assert status(old) == 503, "the node starts while the provider is down"
    old_key, new_key = public_key("old"), public_key("new")
    provider.pages["/keys"] = 200, json.dumps({"keys": [new_key | {"kid": old_key["kid"]}]})
    log_has("reloaded the JWT keys")
    assert status(old) == 401
    provider.publish("old")
    wait("a key is replaced under the same ID", lambda: status(old) == 200)
    assert status(provider.sign("old")) == 401, "jwt-require applies"
    name = "n" * 255
    large = sign("old", "--claim", "pad=" + "x" * 11500, user=name)
    call(large, name)
    assert len(large) > 15000 and status(large, name) == 200 and status(large, name[:-1]) == 403

    provider.publish("old", "new")
    call(new)  # the client retries until the key is there
    provider.pages["/keys"] = 200, "<html>"
    node.send_signal(signal.SIGHUP)
    log_has("is a web page")
    assert status(sign("old")) == 200, "the last good keys stay"
    assert probe("/readyz") == 200
    provider.publish("new")
    wait("the old key is withdrawn", lambda: status(old) == 401)

    provider.responsive.clear()
    provider.asked.clear()
    node.send_signal(signal.SIGHUP)
    wait("a download hangs", provider.asked.is_set)
    assert status(sign("new")) == 200
    node.terminate()
    assert node.wait(DEADLINE_S) == 0


def main():
    os.umask(0o077)
    os.environ["no_proxy"] = "*"
    for key in ("old", "new"):
        troupe("token", "key", "--dir", key)
    provider, web = Provider(), free_address()
    downloads_are_checked(provider)
    plain_http_bypasses_the_proxy_and_times_out(provider)
    del provider.pages["/keys"]
    Path("acl").write_text("bind user *\nallow user counter ${sub} *\n")
    with Node(BIN / "troupe-node", "--store", "memory:", "--kinds", "counter.so", "--http-listen", web, "--lease-ttl", "30s",
              "--acl", "acl", "--jwt-keys", "discover", "--jwt-ca", "ca.pem", "--jwt-issuer", provider.url,
              "--jwt-audience", "troupe", "--jwt-require", "org=acme", log="log") as node:
        os.environ["TROUPE_NODE"] = node.wait_ready()
        a_node_follows_the_provider(provider, node, web)


with tempfile.TemporaryDirectory() as work, contextlib.chdir(work):
    main()
