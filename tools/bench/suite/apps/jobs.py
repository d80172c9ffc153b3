"""The kind and tasks of jobs.mjs, for the Python SDK."""
import asyncio
import time
from pathlib import Path

from troupe import Entity, Outcome, Task, durable, read, task

aborted_at = 0.0


@task
async def empty(t: Task) -> None:
    pass


@task
async def hold(t: Task) -> None:
    global aborted_at
    t.emit(aborted_at)
    try:
        await asyncio.Event().wait()
    finally:
        aborted_at = time.monotonic() * 1000


@task
async def tokens(t: Task, count: int) -> None:
    began = time.monotonic()
    for i in range(1, count + 1):
        t.emit(time.monotonic() * 1000)
        await asyncio.sleep(began + 0.02 * i - time.monotonic())


class Job(Entity):
    saves: int = 0
    started: int = 0
    succeeded: int = 0

    @durable
    def save(self) -> None:
        self.saves += 1

    @durable
    def run(self) -> int:
        self.start_task(empty, done=self.ran, label=str(self.started))
        self.started += 1
        return self.pending()

    def ran(self, outcome: Outcome[None]) -> None:
        self.succeeded += outcome.status == "ok"

    @read
    def pending(self) -> int:
        return self.started - self.succeeded

    @durable
    def begin(self) -> None:
        self.start_task(hold)

    @durable
    def halt(self) -> None:
        self.cancel_task(hold)

    @durable
    def stream(self, count: int) -> None:
        self.start_task(tokens, count=count)

    @durable
    def hang(self) -> None:
        end = time.monotonic() + 30
        while not Path("released").exists() and time.monotonic() < end:
            pass

    @durable
    def release(self) -> None:
        Path("released").touch()
