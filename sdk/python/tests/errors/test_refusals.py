"""An error's code, data and reason, on each way from a handler to a caller."""

import copy
import json
import pickle
import unittest
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from refusing import DATA, Declined, Fan, Gig, sold_out

from troupe import (
    DeadlineExceeded,
    Entity,
    FailedPrecondition,
    Internal,
    InvalidArgument,
    Refused,
    ResourceExhausted,
    durable,
)
from troupe.causes import Cause
from troupe.errors import refused
from troupe.frames import invocations_of, task_end_of
from troupe.refusals import write_refusal
from troupe.test import World
from troupe.values.saved import write_outgoing
from troupe.values.untyped import ANYTHING

SOLD_OUT = ["sold_out", DATA, "sold out", "APPLICATION"]


def fields(error: Refused) -> list[Any]:
    return [error.code, error.data, error.application_message, error.reason]


class Errors(unittest.TestCase):
    def test_copies_keep_the_fields(self) -> None:
        received = refused("NOT_FOUND", "x", Cause("FAULT", refused_by="a/1", error_id="5f"))
        for error in (sold_out(), received, Declined("secret")):
            for again in (copy.copy(error), pickle.loads(pickle.dumps(error))):
                self.assertEqual((type(error), fields(error)), (type(again), fields(again)))
                self.assertEqual(
                    (error.refused_by, error.error_id), (again.refused_by, again.error_id)
                )

    def test_a_subclass_keeps_its_own_attributes(self) -> None:
        @dataclass
        class Late(Refused):
            code: int
            minutes: int

        class Computed(Refused):
            @property
            def data(self) -> int:
                return 7

        self.assertEqual((1, None), (Late(1, 2).code, Late(1, 2).data))
        self.assertEqual((None, 7), (Computed("no").code, Computed("no").data))
        self.assertFalse(hasattr(Refused(), "other"))

    def test_no_error_is_judged_by_its_text(self) -> None:
        text = "a/1 refused the transaction: no"
        self.assertIsNone(Refused(text).refused_by)
        self.assertIsNone(refused("NOT_FOUND", text, Cause("APPLICATION")).refused_by)
        self.assertIsNone(refused("NOT_FOUND", text).refused_by)


class Waiter(Entity):
    @durable
    def wake(self, at: datetime) -> None:
        self.remind(self.echo, at=at, depth=0)

    @durable
    def echo(self, depth: int) -> Any:
        return json.loads("[" * depth + "1" + "]" * depth)

    @durable
    def power(self, n: int, sends: bool) -> None:
        if sends:
            self.send(Waiter, "b").echo(depth=10**n)
        else:
            self.publish(10**n)


class PassedOn(unittest.TestCase):
    def passed_on(self, error: Refused | None) -> Any:
        assert error is not None
        return json.loads(f"[{write_refusal(error, 'f')}]")[2]

    def task_error(self, status: str, **extra: Any) -> Refused | None:
        outcome: dict[str, Any] = dict.fromkeys(
            ("output", "input", "name", "label", "key", "attempt")
        )
        outcome |= {"status": "failed", "error": {"status": status, "message": "no"}}
        call = ["reminder", "done", outcome, 0, 1, {"task": True, **extra}]
        (invocation,) = invocations_of([[1, "k", "a", None, 0, False, [call]]])
        return task_end_of(outcome, invocation.calls[0].cause).error

    def test_a_tasks_fault_stays_a_fault(self) -> None:
        marked = {"reason": "FAULT", "passed_on": True}
        error = self.task_error("INVALID_ARGUMENT", cause={"reason": "FAULT"})
        self.assertEqual(marked, self.passed_on(error))
        self.assertEqual(marked, self.passed_on(self.task_error("INTERNAL")))

    def test_a_tasks_refusal_has_its_fields(self) -> None:
        own = {"message": "sold out", "code": "sold_out", "data": DATA}
        error = self.task_error("INTERNAL", cause={"reason": "APPLICATION", "application": own})
        self.assertEqual(SOLD_OUT, error and fields(error))

    def test_a_reason_that_no_node_has_sent_is_not_passed_on(self) -> None:
        for error in (refused("NOT_FOUND", "not executed"), self.task_error("NOT_FOUND")):
            self.assertEqual(("NODE", {}), (error and error.reason, self.passed_on(error)))


class Limits(unittest.TestCase):
    def test_a_value_past_a_limit_is_not_internal(self) -> None:
        with World(Waiter) as world:
            waiter = world(Waiter, "a")
            self.assertRaises(InvalidArgument, waiter.wake, datetime.min)
            self.assertRaises(ResourceExhausted, waiter.echo, 101)
            for sends in (False, True):
                self.assertRaises(ResourceExhausted, waiter.power, 5000, sends)

    def test_a_method_can_still_catch_a_type_error(self) -> None:
        for value in (json.loads("[" * 101 + "]" * 101), 10**5000):
            self.assertRaises(TypeError, write_outgoing, "x", ANYTHING, value)


class InAWorld(unittest.TestCase):
    def setUp(self) -> None:
        self.world = World(Gig, Fan)
        self.addCleanup(self.world.close)
        self.gig, self.fan = self.world(Gig, "g"), self.world(Fan, "f")

    def error(self, call: Any, *arguments: Any) -> Refused:
        with self.assertRaises(Refused) as caught:
            call(*arguments)
        return caught.exception

    def test_a_call_and_an_ask(self) -> None:
        self.assertEqual(SOLD_OUT, fields(self.error(self.gig.book)))
        self.assertEqual(SOLD_OUT, fields(self.error(self.fan.relay, "book")))
        self.assertEqual(SOLD_OUT, self.fan.catch())

    def test_a_transaction(self) -> None:
        error = self.error(self.fan.join)
        self.assertEqual((SOLD_OUT, "gig/g"), (fields(error), error.refused_by))

    def test_a_deferred_reply(self) -> None:
        waiting = self.world.begin(Gig, "g").wait()
        self.gig.close()
        self.assertEqual(SOLD_OUT, fields(self.error(self.world.wait, waiting)))

    def test_a_rejected_send(self) -> None:
        self.fan.tell()
        self.world.advance(minutes=1)
        self.assertEqual([2030, "sold_out", DATA], self.world.state(self.fan).heard)

    def test_a_failed_task(self) -> None:
        for ask in (False, True):
            fan = self.world(Fan, str(ask))
            fan.start(ask)
            self.world.advance(hours=1)
            self.assertEqual(SOLD_OUT[:3], self.world.state(fan).heard)

    def test_the_attributes_of_an_older_subclass_are_not_sent(self) -> None:
        self.assertEqual(
            [None, None, "declined", "APPLICATION"], fields(self.error(self.gig.decline))
        )

    def test_a_bug_stays_a_fault_when_it_is_passed_on(self) -> None:
        for method, status in (("crash", Internal), ("hang", DeadlineExceeded)):
            for error in (
                self.error(getattr(self.gig, method)),
                self.error(self.fan.relay, method),
            ):
                self.assertEqual(
                    (status, [None, None, None, "FAULT"]), (type(error), fields(error))
                )

    def test_data_past_the_limit_is_dropped_and_the_refusal_stays(self) -> None:
        for size in (2100, 20 << 20):
            error = self.error(self.gig.refuse_with, size)
            self.assertEqual((FailedPrecondition, "c", None), (type(error), error.code, error.data))

    def test_data_without_a_json_form_is_dropped_and_the_refusal_stays(self) -> None:
        with self.assertLogs("troupe", "WARNING") as logs:
            error = self.error(self.gig.refuse_with, 0)
        self.assertEqual((FailedPrecondition, "c", None), (type(error), error.code, error.data))
        note = " (its data was dropped: it is not JSON)"
        self.assertEqual(f"{error.application_message}{note}", error.text)
        self.assertIn("data of a refusal by Gig.refuse_with", logs.output[0])

    def test_a_code_that_is_no_string_is_dropped(self) -> None:
        number: Any = 7
        with self.assertLogs("troupe", "WARNING"):
            written = write_refusal(FailedPrecondition("no", code=number, data=[1]), "Gig.book")
        self.assertEqual(
            '"FAILED_PRECONDITION","no (its code was dropped: it is not a string)",'
            '{"application":{"message":"no","data":[1]}}',
            written,
        )

    def test_a_callers_mistake_is_not_internal(self) -> None:
        invalid: dict[str, list[Any]] = {
            "task label": ["x" * 256],
            "task name": ["a b"],
            "label": ["x" * 256],
            "cron": ["0 7 31 2 *", "0," * 124 + "0 * * * *"],
            "zone": ["PST"],
            "every": [0.5, -1, 1e308, 1e30],
            "at": [1e308, 1e30],
            "timer": [1e308],
            "delay": [1e30],
            "id": ["", "x" * 256],
            "kind": ["A b"],
            "topic": ["", "x" * 256],
            "timeout": [-1, 1e30],
        }
        large = {"input": 256 << 10, "request": 4096, "message": 256 << 10, "event": 64 << 10}
        cases = [
            (what, value, InvalidArgument) for what, values in invalid.items() for value in values
        ]
        for what, value, status in [
            *cases,
            *((w, "x" * n, ResourceExhausted) for w, n in large.items()),
        ]:
            with self.subTest(what=what, value=str(value)[:20]):
                error = self.error(self.fan.use, what, value)
                self.assertIs(status, type(error), error)
                self.assertNotIn(".py", error.text)

    def test_a_method_can_still_catch_a_value_error(self) -> None:
        for what, value in (("id", ""), ("every", 0.5), ("event", "x" * (64 << 10))):
            self.assertTrue(self.fan.use(what, value, catches=True))

    def test_a_wrong_type_is_still_a_bug(self) -> None:
        for what in ("id", "task label"):
            self.assertIsInstance(self.error(self.fan.use, what, 7), Internal)
