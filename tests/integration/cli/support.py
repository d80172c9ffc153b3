#!/usr/bin/env python3
"""An operator at a cluster that misbehaves, of real nodes with a secret, an ACL and an audit file: he releases a kind,
has more logged, rotates the log, and makes a report. Each secret that the test plants has the word `planted` in it.

    support.py PLUGIN BUILD
"""
import contextlib
import itertools
import json
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile

from installed_tree import DEADLINE_S, fail
from node_launcher import Node
from worker_node import BUILD, WORKER, wait

PLUGIN = os.path.abspath(sys.argv[1])
NODE, TROUPE = (os.path.join(BUILD, "bin", name) for name in ("troupe-node", "troupe"))
PARTS = {"status", "members", "ring", "kinds", "quarantine", "settings", "metrics", "series", "log", "rates", "transfers"}
IDS = itertools.count()


def expect(what, condition):
    if not condition:
        fail("not so: %s" % (what,))


def read(name):
    with contextlib.suppress(FileNotFoundError), open(name, encoding="utf-8") as file:
        return file.read()
    return ""


def write(name, text):
    with open(os.open(name, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="utf-8") as file:
        file.write(text)


def troupe(*words, who="olga", codes=(0,)):
    """Run the command with somebody's token, and return what it has printed."""
    done = subprocess.run([TROUPE, "--token-file", who + ".token", "--cluster-secret-file", "secret", "--timeout", "60s", *words],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=3 * DEADLINE_S, check=False)
    expect("%s ends with %s: %d %s%s" % (words, codes, done.returncode, done.stdout, done.stderr), done.returncode in codes)
    return done.stdout + done.stderr


def node(name, *options):
    """Start a node. Its lease outlasts whatever stalls a loaded machine."""
    return Node(NODE, "--acl", "acl", "--audit-file", name + ".audit", "--lease-ttl", "30s", *options,
                name=name, use_log_file=True, own_group=True)


def once_held(look):
    """Have n2 hold the kind back, and return what `look` finds. The kind opens by itself, so a slow machine may need another try."""
    def attempt():
        for _ in range(2):
            troupe("call", "blab/%d" % next(IDS), "crash", "--no-id", codes=(1,))
        return look()
    return wait("the kind is held back", attempt)


def the_level_changes_on_all_nodes():
    expect("who observes may not", "PERMISSION_DENIED" in troupe("log-level", "debug", who="oscar", codes=(1,)))
    troupe("call", "blab/a", "say")
    wait("the entity's words", lambda: "planted-words" in read("n2.log"))
    expect("no debug line", "planted-whisper" not in read("n2.log"))
    said = troupe("log-level", "debug", "--for", "1h")
    expect(said, re.fullmatch(r"n1: debug for .*, then info\nn2: debug for .*, then info\n", said))
    troupe("call", "blab/a", "say")
    wait("a debug line", lambda: "planted-whisper" in read("n2.log"))
    expect("one node", troupe("log-level", "reset", "--one") == "n1: info\n")
    shown = json.loads(troupe("log-level", "--json", who="oscar"))
    expect(shown, [(one["node"], one["level"]) for one in shown["nodes"]] == [("n1", "info"), ("n2", "debug")])
    troupe("log-level", "error", "--for", "1ms")
    wait("the time is over", lambda: troupe("log-level") == "n1: info\nn2: info\n")
    wait("it is audited", lambda: re.search('"caller":"olga".*"method":"log_level"', read("n2.audit")))


def a_report_has_no_secrets():
    def report(*options):
        said = troupe("report", "report.json", *options, who="oscar")
        text = read("report.json")
        return text if "blab: 2 of its entities have crashed" in text and "missing from" not in said else None

    for _ in range(4):  # into quarantine
        troupe("call", "blab/sick", "crash", "--no-id", codes=(1,))
    text = once_held(report)
    tokens = [read(who + ".token").strip() for who in ("olga", "oscar")]
    expect(re.findall(r"planted[-\w]*", text), not any(secret in text for secret in ["planted", *tokens]))
    expect("only for its owner", os.stat("report.json").st_mode & 0o077 == 0)
    nodes = json.loads(text)["nodes"]
    expect("all parts of all nodes", [(one["name"], one["missing"], PARTS - set(one)) for one in nodes] ==
           [("n1", {}, set()), ("n2", {}, set())])
    expect("settings", "lease-ttl = 30s" in nodes[1]["settings"]["text"])
    expect("the log", any(line["msg"] == "entity says" for line in nodes[1]["log"]["lines"]))
    found = set(re.findall(r"planted-\w+", once_held(lambda: report("--app-text"))))
    expect(found, found == {"planted-words", "planted-whisper", "planted-reason"})


def a_kind_is_released_on_all_nodes():
    once_held(lambda: "n2 rejects calls to kind blab" in troupe("kinds", codes=(0, 1)))
    expect("who observes may not", "PERMISSION_DENIED" in troupe("release", "blab", who="oscar", codes=(1,)))
    once_held(lambda: troupe("release", "blab", codes=(0, 1)) == "n2 accepts calls to kind blab again\n")
    troupe("kinds")
    expect("nothing is left", "no node has an open circuit breaker for kind blab" in troupe("release", "blab", codes=(1,)))
    wait("it is audited", lambda: re.search('"caller":"olga".*"method":"release_kind"', read("n2.audit")))


def node_and_guardian_follow_the_log():
    pid = int(re.search(r'"msg":"starting".*"pid":"(\d+)"', read("n2.log")).group(1))
    os.rename("n2.log", "n2.log.1")
    troupe("log-level", "reset")
    expect("the node writes a new file", "changed the log level" in read("n2.log"))
    os.rename("n2.log", "n2.log.2")
    os.kill(pid, signal.SIGKILL)
    wait("the guardian writes a new file", lambda: "the node died" in read("n2.log"))


def a_node_without_its_store_reports():
    write("worker.sh", "echo planted-print\nexec %s %s .\n" % (sys.executable, WORKER))
    with socket.socket() as deaf:  # ours, and refuses connections
        deaf.bind(("127.0.0.1", 0))
        store = "postgres://troupe:planted-password@127.0.0.1:%d/troupe" % deaf.getsockname()[1]
        address = "ipc://" + os.path.abspath("n3.socket")
        with node("n3", "--store", store, "--store-wait", "10m", "--listen", address, "--worker", "sh worker.sh --key planted-flag"):
            wait("the node runs", lambda: "planted-print" in read("n3.log") and "cannot connect to the database" in read("n3.log"))
            said = troupe("report", "alone.json", "--node", address, who="oscar")
            text = read("alone.json")
            expect(said, "missing from n3: quarantine" in said)
            expect(re.findall(r"planted[-\w]*", text), "planted" not in text)
            expect("the store is named", "troupe:***@" in text and "worker = ***" in text)
            troupe("log-level", "error", "--node", address)
            expect("a quiet node tells of its new worker", "reloaded its files and workers" in troupe("reload", "--node", address))


def main():
    with tempfile.TemporaryDirectory() as work, contextlib.ExitStack() as stack:
        os.chdir(work)
        write("secret", "planted-secret-" + "0123456789abcdef" * 3 + "\n")
        for role, who in (("operate", "olga"), ("observe", "oscar")):
            subprocess.run([TROUPE, "token", "create", "--role", role, "--for", who], stdout=subprocess.DEVNULL, check=True)
        for name in ("n2", "n1"):
            process = stack.enter_context(node(name, "--kinds", PLUGIN, "--store", "sqlite:db", "--cluster-secret-file", "secret"))
            os.environ["TROUPE_NODE"] = process.wait_ready()
        wait("n1 knows n2", lambda: re.search(r"n2 .*active", troupe("members", codes=(0, 1))))
        troupe("drain", "n1")  # all that follows asks n1, and happens on n2
        the_level_changes_on_all_nodes()
        a_report_has_no_secrets()
        a_kind_is_released_on_all_nodes()
        node_and_guardian_follow_the_log()
        stack.close()
        a_node_without_its_store_reports()
    done = subprocess.run([NODE, "--kinds", PLUGIN, "--log-file", "/dev/null/log"], capture_output=True, text=True, check=False, cwd="/")
    expect(done.stderr, done.returncode == 2 and "log-file: /dev/null/log" in done.stderr)


main()
