"""Repeating reminders whose occurrences fail, and work that a deleting call plans."""

import asyncio
import logging
import unittest
from datetime import UTC, datetime
from typing import Any, ClassVar

from troupe import Entity, Internal, NotFound, Outcome, Task, Unavailable, durable, task
from troupe.test import World

FAIL = "self.start_task(mail); self.start_task(mail)"  # an exception would fail the test
RELAY = "self.send(User, 'bob').digest()  # "  # the rest of the line runs in `digest`
sent: list[str] = []


@task(timeout=86_000, attempts=2)
async def mail(t: Task, fails: bool = False, hours: int = 0) -> None:
    await asyncio.sleep(hours * 3600)
    if fails:
        raise Unavailable("the mail server is down")
    sent.append(t.entity)


class User(Entity):
    code: ClassVar[str] = ""
    start_code: ClassVar[str] = ""
    turns: list[tuple[int, int]]  # minutes since midnight, and missed occurrences
    loads: int = 0

    def on_start(self) -> None:
        exec(self.start_code)  # noqa: S102

    @durable
    def digest(self) -> None:
        exec(self.code.removeprefix(RELAY))  # noqa: S102

    @durable
    def run(self, code: str) -> None:
        exec(code)  # noqa: S102

    def tick(self) -> None:
        exec(self.code)  # noqa: S102
        self.turns.append((int(self.call.due or 0) % 86_400 // 60, self.call.missed or 0))

    def mailed(self, outcome: Outcome) -> None:
        if self.code == FAIL:
            self.tick()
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
        User.code = User.start_code = ""
        logging.disable()
        self.addCleanup(logging.disable, logging.NOTSET)
        self.world = World(User, mail, now=datetime(2030, 7, 1, tzinfo=UTC))
        self.addCleanup(self.world.close)
        self.user = self.world(User, "ann")

    def during(self, code: str, **time: Any) -> None:
        User.code = code
        self.world.advance(**time)


class Occurrences(Case):
    def during(self, code: str, **time: Any) -> None:
        """Expect the errors that the node logs for failed occurrences. World raises one per step."""
        while True:
            try:
                return super().during(code, **time)
            except Internal as error:
                self.assertRegex(str(error), "logged an error: .*(was rejected|reminder)")
                time = {"seconds": 0}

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

    def test_a_parked_task_is_replaced(self) -> None:
        self.user.run("self.remind(self.tick, every=3600)")
        self.during("self.start_task(mail, fails=True)", minutes=150)
        self.assertEqual(["parked"], [each.phase for each in self.world.tasks(self.user)])
        self.user.run("self.start_task(mail)")
        self.during("self.start_task(mail)", hours=2)
        self.assertEqual((3, []), (len(sent), self.world.tasks(self.user)))

    def test_a_parked_task_is_replaced_behind_a_send(self) -> None:
        self.user.run("self.remind(self.tick, every=3600)")
        self.during(RELAY + "self.start_task(mail, fails=True)", minutes=90)
        self.during(RELAY + "self.start_task(mail)", hours=2)
        self.assertEqual((["user/bob"] * 2, []), (sent, self.world.tasks(self.world(User, "bob"))))

    def test_an_undelivered_outcome_refuses_callers_but_blocks_no_schedule(self) -> None:
        start, bob = "self.start_task(mail, done=self.mailed)", self.world(User, "bob")
        for entity, code in ((bob, RELAY + start), (self.user, start)):
            User.code = FAIL
            self.assertRaisesRegex(Internal, "method=mailed .*has not ended", entity.run, start)
            self.during(FAIL, hours=2)
            self.assertRaisesRegex(Exception, "is parked", entity.run, start)
            sent.clear()
            self.user.run("self.remind(self.tick, every=3600)")
            self.during(code, minutes=150)
            self.user.run("self.forget(self.tick)")
            self.assertEqual(2, len(sent))
            self.assertEqual(["parked"], [each.phase for each in self.world.tasks(entity)])

    def test_setting_the_schedule_again_keeps_its_failures(self) -> None:
        for n, schedule in enumerate(("cron='0 */2 * * *'", "every=7200")):
            user = self.world(User, str(n))
            User.start_code = f"self.remind(self.tick, {schedule})"
            user.run(User.start_code)
            self.during(FAIL, minutes=120)
            for _ in range(20):  # 16 attempts take less time, unless a load resets their count
                self.world.reload(user)
                user.run(User.start_code if n == 0 else "")
                self.during(FAIL, minutes=4)
            self.during("", minutes=40)
            self.assertEqual([(240 * (n + 1), 1)], self.world.state(user).turns)
            user.run("self.delete()")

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

    def test_on_start_does_not_revive_the_entity_that_its_task_loads(self) -> None:
        User.start_code = (
            "self.loads += 1; self.remind(self.tick, cron='* * * * *');"
            "self.start_timer(self.tick, after=5)"
        )
        for n, disturb in enumerate((lambda: None, self.world.crash, self.world.move)):
            self.user.accept()
            self.user.run("self.start_task(mail, hours=1); self.delete()")
            disturb()
            self.world.advance(hours=3)
            self.assertEqual(["user/ann"] * (n + 1), sent)
            self.assertFalse(self.world.exists(self.user))
            self.assertEqual([], self.world.reminders(self.user))

    def test_a_rollback_starts_no_task_and_keeps_the_earlier_one(self) -> None:
        self.user.run("self.start_task(mail, label='earlier', hours=1)")
        code = "self.also(User, 'bob').decline(); self.start_task(mail); self.delete()"
        self.assertRaises(NotFound, self.user.run, code)
        self.assertEqual(["earlier"], [each.label for each in self.world.tasks(self.user)])
        self.assertEqual([], sent)
