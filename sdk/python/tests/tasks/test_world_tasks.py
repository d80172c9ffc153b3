"""Tasks in a world."""

import asyncio
import unittest
from contextlib import suppress
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from typing import Any, ClassVar
from unittest.mock import AsyncMock, Mock

from troupe import (
    AlreadyExists,
    BlockingTask,
    Caller,
    Entity,
    Internal,
    NotFound,
    Outcome,
    PermissionDenied,
    ResourceExhausted,
    Task,
    Unavailable,
    durable,
    read,
    task,
)
from troupe.faults import Mistake
from troupe.test import World

ended: list[bool] = []


@dataclass
class Progress:
    done: int


@task(timeout=100, attempts=2)
async def count(t: Task[Progress], to: int) -> str:
    try:
        for n in range(t.resumed.done if t.resumed else 0, to):
            t.emit(f"{n}@{t.attempt}")
            await asyncio.sleep(10)
            await t.checkpoint(Progress(n + 1))
        return await t.ask(Job, "other").who()
    finally:
        ended.append(t.signal.is_set())


@task(timeout=100, attempts=2)
def count_blocking(t: BlockingTask[Progress], to: int) -> str:
    try:
        for n in range(t.resumed.done if t.resumed else 0, to):
            t.emit(f"{n}@{t.attempt}")
            t.sleep(5)
            t.signal.wait(5)
            t.checkpoint(Progress(n + 1))
        return t.ask(Job, "other").who()
    finally:
        ended.append(t.signal.is_set())


@task
def latest(t: BlockingTask, prices: dict[date, Decimal]) -> tuple[date, Decimal]:
    return max(prices.items())


@task(concurrency=1, timeout=1, attempts=1)
async def stubborn(t: Task, to: int) -> None:
    t.emit("started")
    with suppress(asyncio.CancelledError):
        await asyncio.sleep(to)
    await asyncio.sleep(to)


class Job(Entity):
    outcomes: ClassVar[list[Outcome]] = []

    @durable
    def start(self, name: str, to: int, label: str = "") -> None:
        self.start_task(name, done=self.done, label=label, to=to)

    @durable
    def halt(self, name: str) -> None:
        self.cancel_task(name)

    @durable
    def run(self, code: str) -> None:
        exec(code)  # noqa: S102

    def done(self, outcome: Outcome) -> None:
        self.outcomes.append(outcome)

    @read(internal=True)
    def who(self) -> str:
        return self.caller.name


class AsyncJob(Job):
    async def _finished(self, outcome: Outcome[Progress]) -> None:
        await asyncio.sleep(1)
        self.outcomes.append(outcome)


class Case(unittest.TestCase):
    def setUp(self) -> None:
        ended.clear()
        Job.outcomes.clear()
        self.world = World(Job)
        self.addCleanup(self.world.close)
        self.job = self.world(Job, "1", caller="ann")

    def outcome(self) -> Outcome:
        self.assertEqual([], self.world.tasks(self.job))
        (outcome,) = Job.outcomes
        return outcome


class Coroutines(Case):
    name = "count"

    def test_a_move_does_not_restart_it(self) -> None:
        self.job.start(self.name, 3)
        self.assertRaises(AlreadyExists, self.job.start, self.name, 3)
        self.world.advance(seconds=15)
        self.assertEqual(["0@1", "1@1"], self.world.tasks(self.job)[0].output)
        self.world.move()
        self.world.advance(seconds=30)
        outcome = self.outcome()
        self.assertEqual(("ok", "ann", 1), (outcome.status, outcome.result, outcome.attempt))

    def test_a_lost_attempt_resumes_from_its_checkpoint(self) -> None:
        self.job.start(self.name, 3)
        self.world.advance(seconds=15)
        key = self.world.tasks(self.job)[0].key
        self.world.lose_attempt(self.job)
        self.world.advance(seconds=30)
        self.assertEqual((["0@1", "1@2", "2@2"], key), (self.outcome().output, self.outcome().key))
        self.assertEqual([True, False], ended)

    def test_cancel(self) -> None:
        self.job.start(self.name, 3)
        self.job.halt(self.name)
        self.assertEqual([True], ended)
        self.assertEqual(("cancelled", ["0@1"]), (self.outcome().status, self.outcome().output))

    def test_labels_run_side_by_side(self) -> None:
        for n in 3, 1, 2:
            self.job.start(self.name, n, str(n))
        self.world.advance(seconds=31)
        self.assertEqual(["1", "2", "3"], [outcome.label for outcome in Job.outcomes])


class Threads(Coroutines):
    name = "count_blocking"


class Tasks(Case):
    def test_types_round_trip(self) -> None:
        self.job.run("self.start_task(latest, done=self.done, prices={date.max: Decimal('1.50')})")
        self.assertEqual((date.max, Decimal("1.50")), self.outcome().result)
        self.assertEqual({"prices": {date.max: Decimal("1.50")}}, self.outcome().input)
        self.job.run("asyncio.run(asyncio.sleep(0))")

    def test_failures(self) -> None:
        def forever(t: BlockingTask, to: int) -> None:
            t.signal.wait()

        for stub, status, attempts in (
            (AsyncMock(side_effect=NotFound()), "NOT_FOUND", 1),
            (Mock(side_effect=Unavailable()), "UNAVAILABLE", 2),
            (Mock(return_value=7), "INVALID_ARGUMENT", 1),
            (AsyncMock(return_value="\udcff"), "INVALID_ARGUMENT", 1),
            (Mock(side_effect=GeneratorExit()), "INTERNAL", 2),
            (AsyncMock(side_effect=GeneratorExit()), "INTERNAL", 2),
            (forever, "DEADLINE_EXCEEDED", 2),
        ):
            self.world.stub_task(count, stub)
            self.job.start("count", 1)
            self.world.advance(minutes=5)
            outcome = Job.outcomes.pop()
            self.assertEqual(
                (status, attempts), (outcome.error and outcome.error.status, outcome.attempt)
            )

    def test_a_function_keeps_its_slot_until_it_or_its_process_ends(self) -> None:
        for seconds in 4, 1000, 1001:
            self.job.start("stubborn", seconds, str(seconds))
        for seconds, ended_n in (4, 1), (3, 2), (8, 2), (4, 3):
            self.world.advance(seconds=seconds)
            self.assertEqual(ended_n, len(Job.outcomes))
        self.world.crash()

    def test_an_outcome_arrives_within_the_call_at_any_phase_of_the_clock(self) -> None:
        self.world.stub_task(count, AsyncMock(side_effect=NotFound()))
        for n in range(100):
            self.world.advance(seconds=n % 23 / 1000)
            self.job.start("count", 1)
            self.assertEqual(n + 1, len(Job.outcomes))

    def test_a_failed_assert_fails_the_test(self) -> None:
        self.world.stub_task(count, Mock(side_effect=AssertionError("wrong")))
        self.assertRaisesRegex(Internal, "job/1 count: AssertionError", self.job.start, "count", 1)

    def test_the_test_releases_a_foreign_task_with_an_async_done(self) -> None:
        gate = asyncio.Event()

        async def stub(t: Task) -> Any:
            await gate.wait()
            return {"done": 2}

        with World(AsyncJob) as world:
            world.stub_task("foreign", stub)
            world(AsyncJob, "1").run("self.start_task('foreign', done=self._finished)")
            gate.set()
            world.advance(seconds=2)
        self.assertEqual([Progress(2)], [outcome.result for outcome in Job.outcomes])

    def test_internal_methods_refuse_clients(self) -> None:
        self.assertRaises(PermissionDenied, self.job.who)
        self.assertEqual("", self.world(Job, "1", caller=Caller(on_behalf=True)).who())

    def test_a_failed_call_starts_nothing(self) -> None:
        for code, text in {
            "count, to=1); int('x'": "ValueError",
            "count, 3": "arguments need keywords",
            "count, to='3'": "count: to='3' is not of type int",
            "count, label=7, to=3": "label must be a str",
            "count, done=self.who, to=3": "outcome: Outcome",
            "print": "marked @task",
            "task(name='a')(lambda t, label: 0)": "cannot have a parameter `label`",
            "task(name='a')(lambda: 0)": "first parameter",
            "task(name='a')(lambda t: (yield))": "cannot yield",
            "task(name='a', attempts=0)(lambda t: 0)": "at least 1",
        }.items():
            self.assertRaisesRegex(Internal, text, self.job.run, f"self.start_task({code})")
        large = "self.start_task('big', text='x' * 300_000)"
        self.assertRaisesRegex(ResourceExhausted, "the limit is 262,144", self.job.run, large)
        self.assertEqual([], self.world.tasks(self.job))
        self.assertRaisesRegex(Mistake, "no such task", self.job.start, "unknown", 1)
