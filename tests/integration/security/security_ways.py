#!/usr/bin/env python3
"""The ways "A toy" and "A company with OpenID Connect" of docs/security.md, as they stand there.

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
import textwrap
import threading

from ports import free_address
from installed_tree import DEADLINE_S, fail

SOURCE, BUILD = map(os.path.abspath, sys.argv[1:3])

# Where the reader would look whether the node is there; it is stopped however the script ends.
WAIT = "trap 'kill $!; wait' EXIT; until [ -e ready ]; do kill -0 $! || exit 9; sleep 0.02; done\n"


def run(script, work):
    address = free_address()
    env = dict(os.environ, PATH=os.path.join(BUILD, "bin") + os.pathsep + os.environ["PATH"], no_proxy="127.0.0.1",
               TROUPE_NODE=address, TROUPE_LISTEN=address, TROUPE_GOSSIP="off", TROUPE_READY_FILE="ready",
               TROUPE_LOG_LEVEL="error")
    return subprocess.run(["sh", "-c", script.replace(" &\n", " &\n" + WAIT)], cwd=work, env=env, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=DEADLINE_S).stdout


def commands(heading):
    with open(os.path.join(SOURCE, "docs", "security.md"), encoding="utf-8") as doc:
        return textwrap.dedent(re.search(r"\n### %s\n.*?\n\n((?:    [^\n]*\n)+)" % heading, doc.read(), re.S)[1])


def toy(work):
    printed = run(commands("A toy"), work)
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
        printed = run(re.sub(r"ISSUER=\S+", "ISSUER=" + issuer, commands("A company with OpenID Connect")), work)
        service.shutdown()
    if not re.search(r'"value":\s*"1"', printed):
        fail("the company prints: " + printed)


for way in (toy, company):
    with tempfile.TemporaryDirectory() as folder:
        way(folder)
