"""A kind whose task runs until the file NAME.end appears. Each attempt writes its pid to NAME.ATTEMPT."""
import asyncio
import os
import signal
import subprocess
import threading
import time
from pathlib import Path
from typing import Any

from troupe import Entity, Outcome, Task, durable, read, task
from troupe.tasks.parent import Link

RELEASE = int(Path("release").read_text())
NO_TASKS, BROKEN_TASKS = 0, -1  # special releases

if RELEASE == BROKEN_TASKS and os.environ.get("TROUPE_WORKER_ROLE") == "tasks":
    raise SystemExit("this release cannot run tasks")

FLAW = os.environ.get("TROUPE_WORKER_ROLE") == "tasks" and os.environ.get("FLAW")  # of a task process


def fail_after_loading() -> None:
    send = Link.send

    def send_and_fail(link: Link, *report: Any) -> None:
        send(link, *report)
        if report[0] == "loaded":
            threading.Thread(target=fail_later, daemon=True).start()

    Link.send = send_and_fail


def fail_later() -> None:
    while FLAW == "connected" and not Path("fail").exists():
        time.sleep(0.02)
    if FLAW == "killed":
        os.kill(os.getpid(), signal.SIGKILL)
    os._exit(1)


if FLAW:
    with open("starts", "a", encoding="utf-8") as starts:
        starts.write(f"{time.time()}\n")
    if FLAW == "loading" or (FLAW == "once" and Path("starts").read_text().count("\n") == 1):
        raise OSError("the port is taken")
    if FLAW == "hanging":
        time.sleep(600)
    if FLAW != "once":
        fail_after_loading()

if Path("hang").exists():  # only once
    Path("hang").unlink()
    time.sleep(600)

if os.environ.get("EDIT") or Path("edit").exists():  # so that the next process loads other code
    Path("edit").unlink(missing_ok=True)
    Path(__file__).write_text(f"{Path(__file__).read_text()}#\n")

if RELEASE != NO_TASKS:

    @task(timeout=600, attempts=2)
    async def gated(t: Task, name: str = "unnamed") -> list[Any]:
        if t.resumed is None:
            t.emit("first")
            await t.checkpoint("saved")
        if name in ("blocking-again", "starting"):
            Path(f"{name}-program.{t.attempt}").write_text(str(subprocess.Popen(["sleep", "60"]).pid))  # noqa: ASYNC220
        Path(f"{name}.{t.attempt}").write_text(str(os.getpid()))
        if name == "deadly":
            os.kill(os.getpid(), signal.SIGKILL)
        while name.startswith("blocking") and t.attempt == 1:
            pass
        while not Path(f"{name}.end").exists():
            await asyncio.sleep(0.02)
        t.emit("last")
        return [RELEASE, t.resumed]


class Job(Entity):
    outcomes: list[Any]

    @durable
    def begin(self, name: str) -> None:
        self.start_task(gated, done=self.ended, name=name)

    def ended(self, outcome: Outcome) -> None:
        self.outcomes.append([outcome.attempt, outcome.result, list(outcome.output)])

    @read
    def results(self) -> list[Any]:
        return self.outcomes
