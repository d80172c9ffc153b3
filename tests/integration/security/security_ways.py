#!/usr/bin/env python3
"""Runs the examples of docs/guides/authentication.md, docs/operations/security.md and docs/reference/acl.md.

    security_ways.py SOURCE BUILD
"""
import functools
import http.server
import json
import os
import re
import subprocess
import sys
import tempfile
import threading

from ports import free_address
from installed_tree import DEADLINE_S, fail

SOURCE, BUILD = map(os.path.abspath, sys.argv[1:3])

# Where the reader would look whether the node is there; it is stopped however the script ends.
WAIT = "trap 'kill $!; wait' EXIT; until [ -e ready ]; do kill -0 $! || exit 9; sleep 0.02; done\n"


def run(script, work):
    address = free_address()
    script = script.replace("0.0.0.0:7700", address)
    env = dict(os.environ, PATH=os.path.join(BUILD, "bin") + os.pathsep + os.environ["PATH"], no_proxy="*",
               TROUPE_NODE=address, TROUPE_LISTEN=address, TROUPE_GOSSIP="off", TROUPE_READY_FILE="ready",
               TROUPE_LOG_LEVEL="error")
    return subprocess.run(["sh", "-c", script.replace(" &\n", " &\n" + WAIT)], cwd=work, env=env, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=DEADLINE_S).stdout


def commands(heading, page="guides/authentication.md"):
    """Return the first code block below a heading."""
    with open(os.path.join(SOURCE, "docs", page), encoding="utf-8") as doc:
        return re.search(r"^#+ %s\n.*?^```[^\n]+\n(.*?)^```" % heading, doc.read(), re.S | re.M)[1]


def toy(work):
    printed = run(commands("Sign your own tokens"), work)
    if not re.search(r'"value":\s*"1".*ann may not call incr of counter/bob', printed, re.S):
        fail("the toy prints: " + printed)


def company(work):
    files = functools.partial(http.server.SimpleHTTPRequestHandler, directory=os.path.join(work, "service"))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), files) as service:
        threading.Thread(target=service.serve_forever, daemon=True).start()
        issuer = "http://127.0.0.1:%d/" % service.server_port
        os.makedirs(os.path.join(work, "service", ".well-known"))
        with open(os.path.join(work, "service", ".well-known", "openid-configuration"), "w") as discovery:
            json.dump({"issuer": issuer, "jwks_uri": issuer + "jwks.json"}, discovery)
        run("troupe token key --alg RS256 --dir service; umask 077; troupe token sign --key service/jwt.key --for 'idp|7' "
            "--issuer %s --claim 'groups:=[\"sales\"]' >access.jwt" % issuer, work)
        printed = run(re.sub(r"ISSUER=\S+", "ISSUER=" + issuer, commands("Use an OpenID Connect provider")), work)
        service.shutdown()
    if not re.search(r'"value":\s*"1"', printed):
        fail("the company prints: " + printed)


def expect(pattern, printed):
    if not re.search(pattern, printed):
        fail("expected %s in: %s" % (pattern, printed))


def shared_secret(work):
    expect(r'"value":\s*"1"', run(commands("Shared secret", "operations/security.md"), work))


def api_token(work):
    expect(r'"value":\s*"1"', run(commands("API tokens", "operations/security.md"), work))


def https(work):
    address = free_address()
    script = commands("HTTPS", "operations/security.md").replace("0.0.0.0:7780", address)
    expect('"caller":"alice","operate":true', run(script.replace("localhost:7780", "localhost:" + address.split(":")[1]), work))


def acl(work):
    with open(os.path.join(work, "acl"), "w") as file:
        file.write(commands("ACL and token reference", "reference/acl.md"))
    for call, code in (("", 0), ("ann user/ann rename", 0), ("ann user/bob rename", 1), ("ann venue/42 '$get'", 0),
                       ("bob venue/42 book", 0), ("bob venue/vip-1 '$get'", 1)):
        expect("exit code %d" % code, run("troupe acl check %s; echo exit code $?" % call, work))


for way in (toy, company, shared_secret, api_token, https, acl):
    with tempfile.TemporaryDirectory() as folder:
        way(folder)
