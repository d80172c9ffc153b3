#!/usr/bin/env python3
"""Tests `troupe reload --check` against a node and its export, and a declared rename across a rollback.

    reload_check.py python|typescript BUILD
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from children import wait
from worker_node import BUILD, DEADLINE_S, SDK, Node, fail

PYTHON = """
from pathlib import Path
from troupe import Entity, durable
class Account(Entity, version=1):
    cents: int = 0
    owner: str = "ann"
    def on_start(self) -> None:
        Path("started").touch()
    @durable
    def add(self) -> int:
        self.cents += 500
        return self.cents
    @durable
    def plan(self) -> None:
        self.remind(self.expire, after=86400, label="x")
    @durable
    def close(self) -> None:
        self.send(Account, "b", after=86400).credit()
        self.delete()
    @durable
    def credit(self) -> None: ...
    def expire(self) -> None: ...
"""
JAVASCRIPT = """
import { writeFileSync } from "node:fs";
import { Entity } from "troupe";
export class Account extends Entity {
  static version=1;
  static calls = { add: "durable", plan: "durable", close: "durable", credit: "durable" };
  cents = 0;
  owner = "ann";
  onStart() { writeFileSync("started", ""); }
  add() { return this.cents += 500; }
  plan() { this.remind(this.expire, { after: 86400000, label: "x" }); }
  close() { this.send(Account, "b", { after: 86400000 }).credit(); this.delete(); }
  credit() {}
  expire() {}
}
"""
WITH_TASKS = """
import asyncio
from pathlib import Path
from troupe import Entity, Outcome, Task, durable, task
@task()
async def wait(t: Task[str], days: int = 1) -> None:
    await t.checkpoint("begun")
    Path("begun").touch()
    await asyncio.Event().wait()
class Account(Entity):
    @durable
    def plan(self) -> None:
        self.start_task(wait, done=self.waited, days=2)
        self.start_task(wait, label="without done")
        self.start_task("elsewhere")
        self.remind(self.greet, cron="@yearly", zone="Asia/Tokyo")
    def waited(self, outcome: Outcome) -> None: ...
    def greet(self) -> None: ...
"""
ELSEWHERE = """
import asyncio
from troupe import Task, task
@task
async def elsewhere(t: Task) -> None:
    await asyncio.Event().wait()
"""
JAVASCRIPT_WITH_TASKS = """
import { Entity, task } from "troupe";
export const wait = task(() => new Promise(() => {}));
export class Account extends Entity {
  static calls = { plan: "durable" };
  plan() { this.startTask(wait, 1, { done: this.ended }); }
  ended() {}
}
"""
IS_PYTHON = sys.argv[1] == "python"
MAIN = Path(BUILD, "share/troupe/typescript/dist/worker/main.js")
CODE, FILE = (PYTHON, "app.py") if IS_PYTHON else (JAVASCRIPT, "app.mjs")
WORKER = f"'{sys.executable}' -m troupe {FILE}" if IS_PYTHON else f"node '{MAIN}' {FILE}"
RENAMED = ', renamed={"funds": "cents"}' if IS_PYTHON else '; static renamed = { funds: "cents" }'


def expect(found, wanted):
    if found != wanted:
        fail(f"expected {wanted}, got {found}")


def troupe(node, code, *words, cwd=None):
    done = subprocess.run([f"{BUILD}/bin/troupe", "--node", node.address, "--timeout", f"{DEADLINE_S}s", *words], check=False,
                          cwd=cwd or node.folder, env=dict(os.environ, PYTHONPATH=SDK), text=True, capture_output=True)
    if done.returncode != code:
        fail(f"{words} exited with {done.returncode}: {done.stdout}{done.stderr}")
    return done.stderr if code == 2 else done.stdout


def check(node, code, *words, **more):
    """Returns the number of entities for each finding."""
    report = json.loads(troupe(node, code, "reload", "--check", "--json", *words, **more))
    return {f"{f['problem']} {f['subject']}": f["entities"] for f in report["findings"]}


def release(node, changes, code=CODE):
    for old, new in changes.items():
        code = code.replace(old, new)
    node.write(FILE, code)


def check_findings(node):
    offline = ("--export", "export", "--worker", WORKER)
    troupe(node, 0, "export", "--all", "--drop-pending", "export")
    before = troupe(node, 0, "export", "account")
    expect(troupe(node, 0, "reload", "--check", cwd="/"), "Checked 2 states, 1 reminder and 1 message: 0 errors.\n")

    release(node, {"cents": "funds", "expire": "end", "credit": "pay", '"ann"': "7", ": str": ": int", "version=1": "version=2",
                   '"started"': '"started-by-check"'})
    wanted = {"field_gone account.cents": 2, f"{'state_invalid' if IS_PYTHON else 'type_changed'} account.owner": 2,
              "reminder_gone account.expire": 1, "message_gone account.credit": 1, "version_raised account": 0}
    expect(check(node, 1), wanted)
    expect(check(node, 1, *offline), wanted)
    expect(Path(node.folder, "started-by-check").exists(), False)
    expect(troupe(node, 0, "export", "account"), before)
    if not IS_PYTHON:
        return  # the rest does not depend on the SDK
    ignored = [f"--ignore=account.{name}" for name in ("cents", "owner", "expire", "credit")]
    expect(check(node, 0, *ignored), {"version_raised account": 0})
    expect(check(node, 1, "--sample", "1")["reminder_gone account.expire"], 1)
    node.write("windows.jsonl", "\ufeff" + before.replace("\n", "\r\n\r\n"))
    expect(check(node, 1, "--export", "windows.jsonl", "--worker", WORKER, "--sample=1")["field_gone account.cents"], 1)
    node.write("cut.jsonl", before[:-5])
    expect("cut.jsonl:2: " in troupe(node, 2, "reload", "--check", "--export", "cut.jsonl", "--worker", WORKER), True)
    expect(check(node, 1, "--worker", "exit 3"), {"worker_failed ": 0})
    release(node, {"Account": "Wallet"})
    expect(check(node, 1)["kind_gone account"], 2)
    release(node, {"version=1": "version=0"})
    expect(check(node, 1), {"version_lowered account": 0})


def check_rename(node):
    release(node, {"cents": "funds", "version=1": "version=1" + RENAMED})
    expect(check(node, 0), {})
    troupe(node, 0, "reload")
    expect(node.ask("account/a", "add"), 1000)
    release(node, {})
    troupe(node, 0, "reload")
    expect(node.ask("account/a", "add"), 1500)


def check_release_link():
    """The node's command runs in the directory that its link points to now."""
    with tempfile.TemporaryDirectory() as folder:
        current = Path(folder, "current")
        for name, code in (("old", CODE), ("new", CODE.replace("cents", "funds"))):
            Path(folder, name).mkdir()
            Path(folder, name, FILE).write_text(code)
        current.symlink_to("old")
        with Node("--worker-directory", str(current), worker=WORKER) as node:
            node.ask("account/a", "add")
            current.unlink()
            current.symlink_to("new")
            expect(check(node, 1), {"field_gone account.cents": 1})


def check_tasks_and_schedules():
    with Node("--task-grace", "0s", "--task-worker", WORKER.replace(FILE, "other.py"), worker=WORKER,
              files={FILE: WITH_TASKS, "other.py": ELSEWHERE}) as node:
        node.ask("account/a", "plan")
        expect("@yearly (Asia/Tokyo)" in troupe(node, 0, "reminders", "account/a"), True)
        wait("the checkpoint", Path(node.folder, "begun").exists)
        expect(check(node, 0), {})
        expect(check(node, 0, "--worker", WORKER), {"not_checked account.elsewhere": 1})
        for changes, findings in (
            ({"waited": "ended", "greet": "wave"}, ("reminder_gone account.waited", "reminder_gone account.greet")),
            ({"def wait(": "def pause(", "task(wait": "task(pause"}, ("task_gone account.wait",)),
            ({"days: int = 1": "days: str = ''"}, ("task_invalid account.wait",)),
            ({"days: int = 1": "hours: int = 1"}, ("task_invalid account.wait",)),
            ({"Task[str]": "Task[int]"}, ("task_invalid account.wait",)),
            ({", outcome: Outcome": ""}, ("outcome_invalid account.waited",)),
        ):
            release(node, changes, WITH_TASKS)
            expect(check(node, 1), dict.fromkeys(findings, 1))
        node.write(FILE, WITH_TASKS)
        node.write("other.py", ELSEWHERE.replace("elsewhere", "renamed"))
        expect(check(node, 1), {"task_gone account.elsewhere": 1})


def check_javascript_tasks():
    with Node("--task-grace", "0s", worker=WORKER, files={FILE: JAVASCRIPT_WITH_TASKS}) as node:
        node.ask("account/a", "plan")
        expect(troupe(node, 0, "reload", "--check"), "Checked 1 state, 1 task, 0 reminders and 0 messages: 0 errors.\n")
        release(node, {"export const wait": "const wait", "ended": "over"}, JAVASCRIPT_WITH_TASKS)
        expect(check(node, 1), {"task_gone account.wait": 1, "reminder_gone account.ended": 1})


def main():
    if not IS_PYTHON and not (shutil.which("node") and MAIN.exists()):
        print("skipped: Node.js or the package for TypeScript is missing")
        sys.exit(77)
    with Node(worker=WORKER, files={FILE: CODE}) as node:
        for id, method in (("a", "add"), ("b", "add"), ("a", "plan"), ("c", "close")):
            node.ask(f"account/{id}", method)
        check_findings(node)
        check_rename(node)
    if IS_PYTHON:
        check_release_link()
        check_tasks_and_schedules()
    else:
        check_javascript_tasks()


main()
