#!/usr/bin/env python3
"""Starts a node with the example worker of docs/reference/worker-protocol.md, and runs the page's commands.

    workers_doc.py SOURCE BUILD
"""
import os
import re
import signal
import subprocess
import sys
import tempfile

from installed_tree import fail
from node_launcher import Node

SOURCE, BUILD = os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2])
BLOCK = re.compile(r"^```(\w+)(?: (\S+))?\n(.*?)^```$", re.M | re.S)
ENV = dict(os.environ, PATH=os.path.join(BUILD, "bin") + os.pathsep + os.environ["PATH"])


def text_of(page):
    with open(os.path.join(SOURCE, "docs", page), encoding="utf-8") as file:
        return file.read()


def read(page):
    """Returns the page's blocks, and writes those that are files."""
    blocks = BLOCK.findall(text_of(page))
    for _, name, body in blocks:
        if "." in name:
            with open(name, "w", encoding="utf-8") as file:
                file.write(body)
    return {name: body for _, name, body in blocks}


def run(command, address, expected=None):
    done = subprocess.run(["sh", "-ec", command], env=dict(ENV, TROUPE_NODE=address), text=True, check=False,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60)
    print(done.stdout, end="", flush=True)
    if done.returncode != 0:
        fail("failed: " + command)
    if expected is not None and done.stdout != expected:
        fail("%s\nsays %r instead of %r" % (command, done.stdout, expected))
    return done.stdout


def perl():
    blocks = read("reference/worker-protocol.md")
    worker = re.search("--worker '(.*)'", blocks["node"]).group(1)
    with Node("troupe-node", "--store", "memory:", "--worker", worker, env=ENV).serving() as address:
        run(blocks["run"], address, "2\n42\n42\n")
        run("""troupe call counter/a add '{"by": "x"}' || true""", address,
            "INVALID_ARGUMENT: by: expected an integer\n")
        run("""troupe call counter/a reset_in '{"ms": 1}'""", address, "null\n")
        run("until [ $(troupe call counter/a get) = 0 ]; do sleep 0.05; done", address, "")


def main():
    signal.alarm(170)
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        perl()
        os.chdir(SOURCE)
    print("workers_doc: the example works")


if __name__ == "__main__":
    main()
