"""Repeating reminders whose occurrences fail, and work that a deleting call plans."""

import asyncio
import logging
import unittest
from datetime import datetime, timezone
from typing import Any, ClassVar

from troupe import Entity, NotFound, Outcome, Task, Unavailable, durable, task
from troupe.test import World

FAIL = "self.start_task(mail); self.start_task(mail)"  # an exception would fail the test
sent: list[str] = []


@task(timeout=86_000, attempts=2)
async def mail(t: Task, fails: bool = False, hours: int = 0) -> None:
    await asyncio.sleep(hours * 3600)
    if fails:
        raise Unavailable("the mail server is down")
    sent.append(t.entity)


class User(Entity):
    code: ClassVar[str] = ""
    turns: list[tuple[int, int]]  # minutes since midnight, and missed occurrences

    @durable
    def run(self, code: str) -> None:
        exec(code)  # noqa: S102

    def tick(self) -> None:
        exec(self.code)  # noqa: S102
        self.turns.append((int(self.call.due or 0) % 86_400 // 60, self.call.missed or 0))

    def mailed(self, outcome: Outcome) -> None:
        self.turns.append((0, 0))

    @durable
    def decline(self) -> None:
        raise NotFound

    @durable
    def accept(self) -> None:
        self.turns.append((0, 0))


class Case(unittest.TestCase):
    def setUp(self) -> None:
        sent.clear()
        logging.disable()
        self.addCleanup(logging.disable, logging.NOTSET)
        self.world = World(User, mail, now=datetime(2030, 7, 1, tzinfo=timezone.utc))
        self.addCleanup(self.world.close)
        self.user = self.world(User, "ann")

    def during(self, code: str, **time: Any) -> None:
        User.code = code
        self.world.advance(**time)


class Occurrences(Case):
    def check(self, schedule: str, code: str, minutes: int, turns: list[tuple[int, int]]) -> None:
        """Fail for some minutes, then succeed for an hour."""
        self.user.run(f"self.remind(self.tick, {schedule})")
        self.during(code, minutes=minutes)
        self.assertEqual([], self.world.state(self.user).turns)
        self.during("", minutes=60)
        self.assertEqual(turns, self.world.state(self.user).turns)

    def test_the_next_follows_sixteen_failures(self) -> None:
        self.check("cron='1 */2 * * *'", FAIL, 70, [(121, 1)])

    def test_retries_do_not_delay_the_next(self) -> None:
        self.check("every=1800, catch_up='skip'", FAIL, 59, [(60, 1), (90, 0)])

    def test_a_short_failure_is_retried(self) -> None:
        self.check("cron='1 7,0 * * *'", FAIL, 3, [(1, 0)])

    def test_each_gets_all_attempts(self) -> None:
        turns = [(60, 1), (90, 0), (120, 0)]
        self.check("every=1800, catch_up='each'", FAIL, 85, turns)

    def test_a_refused_transaction(self) -> None:
        self.check("cron='1 */2 * * *'", "self.also(User, 'bob').decline()", 70, [(121, 1)])

    def test_a_parked_task_is_replaced_only_by_a_schedule(self) -> None:
        self.user.run("self.remind(self.tick, every=3600)")
        self.during("self.start_task(mail, fails=True)", minutes=150)
        self.assertEqual(["parked"], [each.phase for each in self.world.tasks(self.user)])
        self.assertRaisesRegex(Exception, "is parked", self.user.run, "self.start_task(mail)")
        self.during("self.start_task(mail)", hours=2)
        self.assertEqual((2, []), (len(sent), self.world.tasks(self.user)))

    def test_a_running_task_fails_only_the_occurrences_that_it_overlaps(self) -> None:
        self.user.run("self.remind(self.tick, cron='1 */2 * * *')")
        self.during("self.start_task(mail, hours=3)", minutes=2)
        self.during("self.start_task(mail)", hours=4)
        self.assertEqual([(1, 0), (241, 1)], self.world.state(self.user).turns)


class Deletion(Case):
    def test_a_task_runs_and_nothing_revives_the_entity(self) -> None:
        plan = (
            "self.start_task(mail, done=self.mailed); self.remind(self.tick, after=5);"
            "self.start_timer(self.tick, after=5)"
        )
        also = "self.also(User, 'bob').accept()"
        for n, code in enumerate(
            (f"{plan}; self.delete()", f"self.delete(); {plan}", f"{also}; {plan}; self.delete()")
        ):
            self.user.accept()
            self.user.run(code)
            self.during("sent.append('tick')", seconds=30)
            self.assertEqual(["user/ann"] * (n + 1), sent)
            self.assertEqual([], self.world.state(self.user).turns)

    def test_a_rollback_starts_no_task_and_keeps_the_earlier_one(self) -> None:
        self.user.run("self.start_task(mail, label='earlier', hours=1)")
        code = "self.also(User, 'bob').decline(); self.start_task(mail); self.delete()"
        self.assertRaises(NotFound, self.user.run, code)
        self.assertEqual(["earlier"], [each.label for each in self.world.tasks(self.user)])
        self.assertEqual([], sent)
