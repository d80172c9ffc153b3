#!/usr/bin/env python3
"""Runs the commands of docs/reference/http.md (lines that begin with "$ ") in their order, against a node that is started
as the page says. What the page shows below a command is what comes, but for "…", which stands for anything.

    http_doc.py SOURCE BUILD
"""
import os
import re
import subprocess
import sys
import tempfile

SOURCE, BUILD = os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2])
from node_launcher import Node
from ports import free_address
from installed_tree import DEADLINE_S, fail

PAGE_ADDRESS = "127.0.0.1:7780"
COMMANDS_MIN = 15  # so that it shows when the page is written in another way


def examples(page):
    """(command, what it shows) for each; an example ends with the next command or with its block."""
    found, shown = [], None
    for line in page.splitlines():
        if line.startswith("$ "):
            shown = []
            found.append((line[2:], shown))
        elif line.startswith("```"):
            shown = None
        elif shown is not None:
            shown.append(line)
    return [(command, "\n".join(lines).strip()) for command, lines in found]


def check(command, shown, env):
    done = subprocess.run(["bash", "-c", command], env=env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                          timeout=DEADLINE_S, check=False)
    came = done.stdout.replace("\r\n", "\n").strip()
    pattern = ".*".join(re.escape(part) for part in shown.split("…"))
    if not re.fullmatch(pattern, came, re.S):
        fail("%s\nshows\n%s\nand not\n%s" % (command, came[:4000], shown))


def main():
    with open(os.path.join(SOURCE, "docs", "reference", "http.md"), encoding="utf-8") as file:
        page = file.read()
    address, env = free_address(), dict(os.environ, no_proxy="*")
    found = examples(page)
    if len(found) < COMMANDS_MIN:
        fail("found only %d examples in docs/reference/http.md" % len(found))
    start = next(line.strip() for line in page.splitlines() if line.startswith("troupe-node "))
    with tempfile.TemporaryDirectory() as work, Node(
            BUILD + "/bin/troupe-node", *start.replace(PAGE_ADDRESS, address).split()[1:], "--listen=127.0.0.1:0",
            folder=work, any_ports=False).serving():
        for command, shown in found:
            check(command.replace(PAGE_ADDRESS, address), shown, env)
    print("%d examples" % len(found))


main()
