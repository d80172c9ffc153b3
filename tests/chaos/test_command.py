#!/usr/bin/env python3
"""The command troupe-chaos: with kinds of an author, and with a cluster that runs elsewhere.

    test_command.py TOOLS_CHAOS PROGRAMS KINDS FAULTY_KIND.so
"""
import contextlib
import os
import re
import subprocess
import sys
import tempfile

from node_launcher import Node

CHAOS, PROGRAMS, KINDS, FAULTY = sys.argv[1:5]
WORK = tempfile.TemporaryDirectory()  # of runs that keep their logs
os.chmod(WORK.name, 0o755)
HOOK = """#!/bin/sh
case "$1 $2" in
"list ") echo "killed"; echo "paused 0.1 0.5" ;;
"begin killed") pkill -KILL -P "$(cat %(folder)s/pid1)" && echo "the hook has killed n1" ;;
"begin paused") pkill -STOP -P "$(cat %(folder)s/pid2)" && echo "the hook has paused n2" ;;
"end paused") pkill -CONT -P "$(cat %(folder)s/pid2)" ;;
*) exit 2 ;;
esac
"""


def chaos(code, text, *options):
    """Runs it; text: a regular expression for what it prints."""
    done = subprocess.run([sys.executable, CHAOS, "--programs", PROGRAMS, *options], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=400, check=False,
                          env=dict(os.environ, TMPDIR=WORK.name))
    if done.returncode != code or re.search(text, done.stdout, re.S) is None:
        sys.exit("expected exit code %d and '%s', got %d and:\n%s" % (code, text, done.returncode, done.stdout))


@contextlib.contextmanager
def two_nodes(folder):
    """On the loopback interface; their addresses."""
    kinds = ",".join(os.path.join(KINDS, kind) for kind in ("chaos.so", "gigbook.so"))
    with contextlib.ExitStack() as stack:
        addresses = []
        for name in ("1", "2"):
            node = stack.enter_context(Node(PROGRAMS + "/troupe-node", "--kinds", kinds, "--store", "sqlite:db",
                                            name="n" + name, folder=folder, own_group=True))
            with open(os.path.join(folder, "pid" + name), "w", encoding="ascii") as file:
                file.write("%d\n" % node.pid)
            addresses.append(node.wait_ready())
        yield ",".join(addresses)


def test_elsewhere():
    """Needs no root: the hook does what it may."""
    with tempfile.TemporaryDirectory() as folder:
        hook = os.path.join(folder, "hook")
        with open(hook, "w", encoding="ascii") as file:
            file.write(HOOK % {"folder": folder})
        os.chmod(hook, 0o755)
        with two_nodes(folder) as addresses:
            chaos(0, r"the hook has killed n1.*served again.*the hook has paused n2.*2 faults survived, 0 violations",
                  "--cluster", addresses, "--hook", hook)
            chaos(2, "no fault has 'kiled' in its name; available: killed, paused\n", "--cluster", addresses, "--hook", hook,
                  "--faults", "kiled", "--hours", "1")


def test_usage():
    for options, text in ((["--scenes", "nothing"], "unknown scene 'nothing'"),
                          (["--kills", "0"], "--kills must be"), (["--kills", "9", "--scenes", "sqlite"], "--kills cannot be combined"),
                          (["--hours", "-1"], "--hours must not"), (["--hook", "x"], "requires --cluster"),
                          (["--cluster", ""], "--cluster takes addresses"),
                          (["--report", "/nowhere/x.html"], "/nowhere/x.html cannot be written")):
        chaos(2, text, *options)


def test_wrong_hooks():
    """They are told before anything is asked of the cluster, which is not there."""
    with tempfile.TemporaryDirectory() as folder:
        hook = os.path.join(folder, "hook")
        for listed, text in (("killed\\npaused 5", "list', line 2: 'paused 5': expected NAME, or NAME FROM TO"),
                             ("paused 5s 8s", "line 1: 'paused 5s 8s': expected NAME"), ("paused 8 1", "FROM <= TO"),
                             ("paused 1 inf", "FROM <= TO"), ("", "printed no faults"),
                             ("paused 1 1e300", "a week at most"), ("k\\000i\\000", "or UTF-16"),
                             ("# faults\\nkilled # for good\\npaused 5", "line 3: 'paused 5'")):
            with open(hook, "w", encoding="ascii") as file:
                file.write("#!/bin/sh\nprintf '%s\\n'\n" % listed)
            os.chmod(hook, 0o755)
            chaos(2, re.escape(text), "--cluster", "127.0.0.1:1", "--hook", hook)
        for script, text in ((b"#!/bin/sh\r\n", "line 1 ends with a CR"), (b"\xef\xbb\xbf#!/bin/sh\n", "byte-order mark"),
                             (b"#!/bin/none\n", "no such program: /bin/none")):
            with open(hook, "wb") as file:
                file.write(script)
            chaos(2, text, "--cluster", "127.0.0.1:1", "--hook", hook)
        with open(hook, "w", encoding="ascii") as file:
            file.write("#!/bin/sh\nexit 3\n")
        chaos(2, "list' exited with code 3", "--cluster", "127.0.0.1:1", "--hook", hook)
        os.chmod(hook, 0o644)
        chaos(2, "cannot be run: Permission denied", "--cluster", "127.0.0.1:1", "--hook", hook)


def test_own_kinds():
    """A method that says that all is well, and has not saved it. The trail ends with the guardian."""
    with tempfile.NamedTemporaryFile("w", suffix=".calls") as file:
        file.write("1 faulty/{1..9} add_hasty {1..9}\n")
        file.flush()
        chaos(1, r"VIOLATION: own: faulty/\d: troupe_check says: the sum is \d+, not from.*repeat it: troupe-chaos --seed 3 ",
              "--seed", "3", "--scenes", "sqlite", "--faults", "node and guardian killed", "--kinds", FAULTY, "--calls", file.name)


def main():
    test_usage()
    test_wrong_hooks()
    test_elsewhere()
    if os.geteuid() == 0:
        test_own_kinds()


main()
