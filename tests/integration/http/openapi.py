#!/usr/bin/env python3
"""What a node tells at /v1/openapi.json is valid OpenAPI 3.1, as a public validator sees it (openapi/, from npm). Without
Node.js and npm it is skipped.

    openapi.py SOURCE BUILD
"""
import os
import shutil
import subprocess
import sys
import tempfile
import urllib.request

SOURCE, BUILD = os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2])
from node_launcher import Node  # noqa: E402
from ports import free_address  # noqa: E402
from installed_tree import fail, run  # noqa: E402

KINDS = "gigbook.so,counter.so,chat.so,tables.so,nickname=unique.so,limiter.so"
SKIPPED = 77
WORKER = "%s -m troupe %s/tests/integration/indexes/query_app.py" % (sys.executable, SOURCE)


def skip(why):
    print("skipped: %s. tools/setup --for test installs what is needed." % why)
    sys.exit(SKIPPED)


def validator():
    """The folder with the validator, as its lock file names it; below the build."""
    folder = os.path.join(BUILD, "openapi")
    shutil.copytree(os.path.join(SOURCE, "tests", "integration", "http", "openapi"), folder, dirs_exist_ok=True)
    if subprocess.run([os.path.join(SOURCE, "tools", "dev", "npm-packages"), folder], check=False).returncode != 0:
        skip("the packages of tests/integration/http/openapi/package-lock.json cannot be had from npm")
    return folder


def main():
    if shutil.which("node") is None or shutil.which("npm") is None:
        skip("Node.js or npm is missing")
    folder, address = validator(), free_address()
    with tempfile.TemporaryDirectory() as work:
        options = ("--kinds", KINDS, "--worker", WORKER, "--http-listen", address)
        env = dict(os.environ, PYTHONPATH=SOURCE + "/sdk/python/src")
        with Node(BUILD + "/bin/troupe-node", *options, folder=work, env=env).serving():
            with urllib.request.urlopen("http://%s/v1/openapi.json" % address) as answer:
                document = answer.read()
        path = os.path.join(work, "openapi.json")
        with open(path, "wb") as file:
            file.write(document)
        if b'"/v1/call/venue/{id}/book"' not in document:
            fail("the document lacks the methods of venue")
        if b'"/v1/query/concert/by_city"' not in document:
            fail("the document lacks the indexes of concert")
        print(run("node", os.path.join(folder, "validate.mjs"), path), end="")


main()
