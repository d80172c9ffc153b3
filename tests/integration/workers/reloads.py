#!/usr/bin/env python3
"""Deploys releases of real Python and JavaScript workers with `troupe reload`.

    reloads.py SOURCE BUILD [NAME…]
"""
import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from children import Child
from worker_node import (
    BUILD,
    DEADLINE_S,
    SDK,
    WORKER,
    Load,
    Node,
    processes,
    run_scenes,
    wait,
)

PYTHON = """import os
from troupe import Entity, durable, read
from part import RELEASE
class Tally(Entity, version=min(RELEASE, 1)):
    numbers: list[int]
    @durable
    def put(self, n: int) -> None: self.numbers.append(n)
    @read
    def who(self): return [RELEASE, os.getpid()]
    @read
    def list(self): return self.numbers
    if RELEASE == 3:
        @read
        def more(self) -> int: return 3
if RELEASE == 4:
    class Other(Entity): pass
"""
JAVASCRIPT = """import { Entity } from "troupe";
import { RELEASE } from "./part.mjs";
export class Tally extends Entity {
  static calls = { put: "durable", who: "read", list: "read", ...(RELEASE === 3 && { more: "read" }) };
  numbers = [];
  put({ n }) { this.numbers.push(n); }
  who() { return [RELEASE, process.pid]; }
  list() { return this.numbers; }
  more() { return 3; }
}
"""
MAIN_JS = Path(BUILD, "share/troupe/typescript/dist/worker/main.js")
COMMANDS = {"py": [sys.executable, "-m", "troupe", "app.py"], "mjs": ["node", str(MAIN_JS), "app.mjs"]}
CALM = ("--slow-call", "0", "--slow-commit", "0", "--stop-linger", "0s")


class Releases(contextlib.ExitStack):
    """Release directories behind a link. They differ only in a file that the entry file imports."""

    def __init__(self, language="py"):
        super().__init__()
        self.language, self.root = language, Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.link, self.socket = self.root / "current", str(self.root / "socket")
        self.point(1)

    def point(self, release):
        folder = self.root / str(release)
        if not folder.exists():
            folder.mkdir()
            is_python = self.language == "py"
            (folder / f"app.{self.language}").write_text(PYTHON if is_python else JAVASCRIPT)
            (folder / f"part.{self.language}").write_text(f"{'' if is_python else 'export const '}RELEASE = {release}\n")
        (self.root / "next").symlink_to(folder)
        (self.root / "next").rename(self.link)

    def node(self, *options, **more):
        return self.enter_context(Node(*CALM, *options, worker=" ".join(COMMANDS[self.language]), **more))

    def external(self, *command):
        env = dict(os.environ, PWD=str(self.link), PYTHONPATH=SDK, TROUPE_WORKER_SOCKET=self.socket)
        worker = Child(list(command), cwd=self.link, env=env, start_new_session=True)
        self.callback(end_group, worker)
        return worker


def end_group(leader):
    with contextlib.suppress(ProcessLookupError):
        os.killpg(leader.pid, signal.SIGKILL)
    leader.wait()


def group_of(leader):
    found = []
    for pid in processes(""):
        with contextlib.suppress(ProcessLookupError):
            found += [pid] if os.getpgid(pid) == leader.pid else []
    return found


def troupe(node, *words, codes=(0,)):
    done = subprocess.run([f"{BUILD}/bin/troupe", "--node", node.address, *words, "--timeout", "30s"], check=False, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=3 * DEADLINE_S)
    assert done.returncode in codes, done
    return done.stdout


def reload(node, expected, *options, code=0):
    said = troupe(node, "reload", *options, codes=(code,))
    assert expected in said, said
    return said


def is_stale(node):
    return "the code on disk differs" in troupe(node, "status", "--one", codes=(0, 1))


def release_of(node):
    return wait("an answer", lambda: node.call("a", "who"))[0]


def kill_worker(node):
    os.kill(node.ask("a", "who")[1], signal.SIGKILL)


def deploy_and_fail(releases, node):
    """Deploys the releases 2 and 3 under load, and leaves the link at a broken release."""
    with Load(node, 1, retries=False) as load:
        releases.point(2)
        wait("the status notes the moved link", lambda: is_stale(node))
        reload(node, " -> ")
        assert release_of(node) == 2 and not is_stale(node)
        reload(node, "nothing has changed")
        shutil.rmtree(releases.root / "1")
        releases.point(3)
        reload(node, " -> ")
        assert node.ask("a", "more") == 3
        releases.point("misspelled")
        reload(node, "is not defined", code=1)
        assert release_of(node) == 3
        load.wait_more(2)


def moved_link():
    with Releases() as releases:
        node = releases.node(cwd=releases.link)
        deploy_and_fail(releases, node)
        kill_worker(node)
        assert release_of(node) == 3
        wait("the status notes the fallback", lambda: is_stale(node))
        releases.link.unlink()
        reload(node, "cannot enter the worker directory", code=1)
        releases.point(2)  # the guardian's next run still follows the link
        os.remove(node.ready)
        os.kill(next(pid for pid, (_, parent) in processes(node.folder).items() if parent == node.process.pid), signal.SIGKILL)
        node.wait_ready()
        assert release_of(node) == 2


def crash_after_a_refusal():
    """Release 0 starts, but cannot read the states."""
    with Releases() as releases:
        node = releases.node(cwd=releases.link)
        assert release_of(node) == 1
        releases.point(0)
        reload(node, "its states have version 1", code=1)
        kill_worker(node)
        assert release_of(node) == 1


def crash_before_the_reload():
    """A dead worker's replacement runs the deployed release, although the link has moved."""
    with Releases() as releases:
        node = releases.node("--worker-directory", str(releases.link))
        assert release_of(node) == 1
        releases.point(3)
        kill_worker(node)
        node.wait_log("differ from the deployed code")
        assert release_of(node) == 1
        reload(node, " -> ")
        assert node.ask("a", "more") == 3


def external(language, processes_max):
    with Releases(language) as releases:
        worker = releases.external(*COMMANDS[language], "--reconnect")
        node = releases.node("--worker-listen", releases.socket, "--worker-kinds", "tally")
        deploy_and_fail(releases, node)
        wait("replaced workers exit", lambda: len(group_of(worker)) <= processes_max)
        worker.release()
        kill_worker(node)
        assert worker.wait(DEADLINE_S) == 1, "the supervisor has to see the death"
        releases.point(2)
        worker = releases.external(*COMMANDS[language])
        assert release_of(node) == 2
        reload(node, "nothing has changed")
        worker.terminate()
        assert worker.wait(DEADLINE_S) in (0, -signal.SIGTERM)
        wait("no process stays", lambda: not group_of(worker))


def external_python():
    external("py", 3)  # the keeper, the worker and its guard


def external_javascript():
    if not MAIN_JS.exists():
        print("skipped: the TypeScript SDK is not built")
        sys.exit(77)
    external("mjs", 2)


def external_without_sdk():
    """The worker cannot reload, and worker-kinds names only a kind that no longer exists."""
    with Releases() as releases:
        releases.external(sys.executable, WORKER, str(releases.root), "stays")
        node = releases.node("--worker-listen", releases.socket, "--worker-kinds", "gone", "--worker-wait", "10s")
        node.wait_log("starting without a kind that worker-kinds lists")
        node.put("a", 1)
        reload(node, "cannot reload; restart them to change their code: bare_worker.py")
        reload(node, "cannot reload", "--all", code=1)


def whole_cluster():
    with Releases() as a, Releases() as b, Releases() as c:
        first, *_ = [one.node("--name", name, "--store", f"sqlite:{a.root}/db", "--partitions", "256", cwd=one.link)
                     for name, one in zip("abc", (a, b, c))]
        wait("a healthy cluster", lambda: "HEALTHY" in troupe(first, "status", "--expect-nodes", "3", codes=(0, 1, 4)))
        a.point(4)
        b.point("misspelled")
        nodes = json.loads(reload(first, "is not defined", "--all", "--json", code=1))["nodes"]
        assert [node["result"] for node in nodes] == ["reloaded", "failed", "skipped"], nodes
        assert nodes[0]["code"] != nodes[0]["previous_code"] == nodes[1]["code"] == nodes[2]["code"], nodes
        status = troupe(first, "status", codes=(0, 1, 4))
        assert all(node["code"] in status for node in nodes), status
        first.wait_log(nodes[0]["previous_code"])
        first.wait_log(nodes[0]["code"])
        b.point(4)
        assert "higher state version" in reload(first, "a and c run different code", "--all", code=1)
        c.point(4)
        reload(first, "c reloaded its files and runs the new code", "--all")
        for one in (a, b, c):
            one.point(1)
        reload(first, "troupe kinds forget other", "--all")


run_scenes([moved_link, crash_after_a_refusal, crash_before_the_reload, external_python, external_without_sdk,
            whole_cluster, external_javascript])
