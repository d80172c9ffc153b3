"""The worker's side of docs/reference/worker-protocol.md#policies."""

import asyncio
import gc
import json
import logging
import sys
import time
import unittest
import warnings
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from datetime import UTC, date, datetime
from typing import Any
from unittest.mock import Mock, patch

from bookings import Booking, Org

from troupe import Caller, Entity, Policy, Table, Unavailable, durable
from troupe.entity import kind_of
from troupe.frames import invocations_of, page_of
from troupe.invocations import Invocations

MEMBERS = {"ann": "owner", "bob": "staff", "odd": 7, "many": ["@user", "a b", "x", "x"]}
DENIED = ["denied", ""]


def call(name: str, method: str, request: Any = None, **extra: Any) -> list[Any]:
    return [
        "call",
        method,
        request,
        0,
        1,
        {"access": True, **extra},
        {"name": name, "proof": "jwt"},
    ]


def roles(*names: str) -> list[Any]:
    return ["roles", "", [{"name": name, "proof": "jwt"} for name in names], 0, 1, {}]


class Note(Entity, access=Policy(roles="roles_of", calls={"edit": ["owner", "@self"]})):
    n: int
    tags: list[str]
    members: Table[str]

    @durable
    def edit(self) -> None:
        self.n += 1


def notes(result: Any, act: Callable[[Note], object] = id) -> list[type[Note]]:
    """Return two kinds whose roles method acts, and then returns the result."""

    class Plain(Note):
        def roles_of(self, _: Caller) -> Any:
            act(self)
            return result

    class Async(Note):
        async def roles_of(self, _: Caller) -> Any:
            act(self)
            return result

    return [Plain, Async]


def note_with_tasks(act: Callable[[Note], object]) -> type[Note]:
    """Return a kind whose roles method acts in a task, after a read."""

    class Gathering(Note):
        async def look_up(self) -> Any:
            role = await self.members.get("ann")
            act(self)
            return role

        async def roles_of(self, _: Caller) -> Any:
            return (await asyncio.gather(self.look_up(), asyncio.wait_for(is_admin(), 60)))[0]

    return Gathering


async def is_admin() -> bool:
    return False


class Calls(unittest.TestCase):
    def setUp(self) -> None:
        self.loop = asyncio.new_event_loop()
        self.addCleanup(self.loop.close)
        self.trips: list[list[str]] = []
        self.open: list[tuple[str, Any]] = []

    def send(self, _: int, request: list[Any]) -> Any:
        if not self.open:
            self.loop.call_soon(self.answer)
        self.open.append((request[1], self.loop.create_future()))
        return self.open[-1][1]

    def answer(self) -> None:
        """Answer all open reads from MEMBERS. A read of "down" fails."""
        self.trips.append([key for key, _ in self.open])
        for key, future in self.open:
            if key == "down":
                future.set_exception(Unavailable("down"))
            else:
                rows = [[key, MEMBERS[key], 0]] if key in MEMBERS else []
                future.set_result(page_of({"entries": rows}))
        self.open.clear()

    def invoke(self, cls: type[Entity], state: Any, *calls: list[Any]) -> Any:
        invocations = Invocations({"k": kind_of(cls)}, Mock(), lambda _, work: work, self.send)
        [invocation] = invocations_of([[1, "k", "7", state, 0, False, list(calls), {}]])
        if invocations.waits(invocation):
            return json.loads(
                self.loop.run_until_complete(invocations.run_side_by_side(invocation))
            )[1]
        return json.loads(invocations.run(invocation))[1]

    def verdicts(self, cls: type[Entity], state: Any, *calls: list[Any]) -> str:
        return " ".join(result[0] for result in self.invoke(cls, state, *calls))

    def test_roles_see_earlier_calls_and_precede_validation(self) -> None:
        invalid = call("bob", "give", 7)
        calls = invalid, call("ann", "give", {"to": "bob"}), call("ann", "cancel"), invalid
        self.assertEqual(
            "denied durable denied unfit", self.verdicts(Booking, {"user": "ann"}, *calls)
        )

    def test_an_invalid_role_name_causes_one_warning_for_its_kind(self) -> None:
        for frame in call("ann", "edit"), roles("ann"):
            for cls in notes("Team Lead"):
                with self.assertLogs("troupe", "WARNING") as logs:
                    self.invoke(cls, None, frame, frame)
                [line] = logs.output
                self.assertIn("roles_of returned 'Team Lead', which is ignored", line)

    def test_the_nodes_verdict_counts_only_for_the_current_parent(self) -> None:
        for org, access, expected in [
            ("acme", True, ["denied", "acme"]),
            ("acme", ["acme", True], ["durable", "cancelled"]),
            ("acme", ["acme", False], DENIED),
            ("acme", ["other", True], ["denied", "acme"]),
            (12, ["12", True], ["durable", "cancelled"]),
            ("", ["", True], DENIED),
            (0, True, DENIED),
            ("a\0", True, DENIED),
        ]:
            [result] = self.invoke(Booking, {"org": org}, call("bob", "cancel", access=access))
            self.assertEqual(expected, result[:2])

    def test_no_call_overtakes_one_of_its_caller(self) -> None:
        calls = [call(name, "cancel") for name in ("bob", "ann", "bob", "ann")]
        self.assertEqual(
            "denied durable", self.verdicts(Booking, {"org": "acme", "user": "ann"}, *calls)
        )

    def test_roles_see_an_open_batch_and_a_denial_ends_it(self) -> None:
        gifts = ("ann", "bob"), ("bob", "cy"), ("ann", "ann"), ("cy", "ann")
        calls = [call(name, "give", {"to": to}, joins=True) for name, to in gifts]
        with patch("troupe.batches.perf_counter", return_value=0):
            self.assertEqual(
                "batched batched denied", self.verdicts(Booking, {"user": "ann"}, *calls)
            )

    def test_roles_see_the_upgraded_state(self) -> None:
        class Newer(Booking, version=1):
            @classmethod
            def upgrade(cls, state: dict[str, Any], version: int) -> dict[str, Any]:
                return {"user": state["buyer"]}

        calls: Any = ["upgrade", "", None, 0, 1, {}], roles("ann", "bob")
        self.assertEqual(
            ["read", ["", ["buyer"], []], None, []], self.invoke(Newer, {"buyer": "ann"}, *calls)[1]
        )

    def test_roles_in_a_table_take_one_round_trip(self) -> None:
        calls = [call(name, "add_gig") for name in ("ann", "bob", "eve", "bob")]
        calls += call("ann", "set_role", {"user": "bob", "role": ""}), call("bob", "add_gig")
        self.assertEqual(
            "durable durable denied durable durable denied", self.verdicts(Org, None, *calls)
        )
        self.assertEqual([["ann", "bob", "eve"]], self.trips)

    def test_a_roles_call_overlaps_its_reads(self) -> None:
        with self.assertLogs("troupe"):
            results = self.invoke(Org, None, roles("ann", "odd", "eve", "many"))
        self.assertEqual([["read", ["", ["owner"], None, [], ["x"]], None, []]], results)
        self.assertEqual(1, len(self.trips))

    def test_a_failed_read_is_unavailable_even_if_it_is_caught(self) -> None:
        class Careless(Note):
            async def roles_of(self, _: Caller) -> str:
                with suppress(Unavailable):
                    await self.members.get("down")
                return "owner"

        for each in call("ann", "edit"), roles("ann", "bob"):
            self.assertEqual(
                [["refused", "UNAVAILABLE", "down", {}]], self.invoke(Careless, None, each)
            )

    def test_a_returned_built_in_role_matches_no_rule(self) -> None:
        for cls in (*notes("@self"), *notes(["@self"]), *notes("owner @self")):
            self.assertEqual([DENIED], self.invoke(cls, None, call("ann", "edit")))

    def test_a_caller_without_a_name_has_no_roles(self) -> None:
        for cls in notes("owner"):
            self.assertEqual([DENIED], self.invoke(cls, None, call("", "edit")))

    def test_a_change_for_one_caller_gives_no_role_to_the_next(self) -> None:
        for cls in notes("owner", lambda note: setattr(note, "n", 1)):
            with self.assertLogs("troupe"):
                results = self.invoke(cls, None, roles("ann", "bob"))
            self.assertEqual([["read", ["", None, None], None, []]], results)

    def test_a_dropped_coroutine_denies_without_warnings(self) -> None:
        def drop(_: Note) -> bool:
            return bool(is_admin())

        for cls in (*notes("owner", drop), note_with_tasks(drop)):
            with warnings.catch_warnings(), self.assertLogs("troupe") as logs:
                warnings.simplefilter("ignore")
                results = self.invoke(cls, None, call("ann", "edit"), roles("ann"))
            self.assertEqual([DENIED, ["read", ["", None], None, []]], results)
            self.assertIn("is_admin is async: `await` is missing", logs.output[0])

    def test_a_truth_test_of_a_future_denies(self) -> None:
        cached: list[Any] = []
        kinds = notes("owner", lambda _: bool(cached[0]))
        kinds += note_with_tasks(lambda _: bool(cached[0])), *notes(cached)
        kind_of(kinds[0])
        task = self.loop.create_task(is_admin())
        for future in task, self.loop.create_future(), asyncio.gather(task), Future[bool]():
            cached[:] = [future]
            for cls in kinds:
                with self.assertLogs("troupe"):
                    results = self.invoke(cls, None, call("ann", "edit"), roles("ann"))
                self.assertEqual([DENIED, ["read", ["", None], None, []]], results)

    def test_a_truth_test_denies_even_if_the_task_is_then_cancelled(self) -> None:
        class Tidy(Note):
            async def roles_of(self, caller: Caller) -> str:
                task = asyncio.create_task(asyncio.sleep(0, False))
                try:
                    return "owner" if task else ""
                finally:
                    task.cancel()
                    await asyncio.sleep(0)

        with self.assertLogs("troupe"):
            self.assertEqual([DENIED], self.invoke(Tidy, None, call("ann", "edit")))

    def test_a_cached_task_can_be_awaited(self) -> None:
        cached: dict[str, asyncio.Task[str]] = {}

        class Caching(Note):
            async def roles_of(self, caller: Caller) -> str:
                if not cached.get(caller.name) and asyncio.current_task():
                    cached[caller.name] = asyncio.create_task(asyncio.sleep(0.001, "owner"))
                task = cached[caller.name]
                return await (task if caller.name == "ann" else asyncio.shield(task))

        calls = [call(name, "edit") for name in ("ann", "ann", "bob", "bob")]
        self.assertEqual("durable durable durable durable", self.verdicts(Caching, None, *calls))

    def test_roles_are_not_blamed_for_other_code(self) -> None:
        def other() -> None:
            bool(is_admin())
            cycle: list[Any] = [is_admin(), time.time()]
            cycle.append(cycle)

        def act(_: Note) -> None:
            gc.collect()
            time.strptime(time.strftime("%Y", time.gmtime(0)), "%Y")
            logging.getLogger("app").warning("%s", date(2030, 1, 1).strftime("%Y"))

        self.loop.call_soon(self.loop.call_soon, other)  # while the method waits
        with self.assertWarnsRegex(RuntimeWarning, "never awaited"), self.assertLogs("app"):
            results = self.invoke(note_with_tasks(act), None, roles("ann"))
        self.assertEqual([["read", ["", ["owner"]], None, []]], results)

    def test_roles_that_are_cached_cannot_depend_on_the_clock(self) -> None:
        profile = sys.getprofile()
        reads: list[Callable[[Note], object]] = [
            lambda _: time.time(),
            lambda _: datetime.now(UTC),
        ]
        for read in reads:
            for cls in (*notes("owner", read), note_with_tasks(read)):
                with self.assertLogs("troupe") as logs:
                    results = self.invoke(cls, None, roles("ann", "bob"))
                self.assertEqual([["read", ["", None, None], None, []]], results)
                self.assertIn("cannot read the time", logs.output[0])
                self.assertIs(profile, sys.getprofile())

    def test_a_method_that_misbehaves_denies_and_leaves_no_trace(self) -> None:
        calls: Any = call("ann", "edit"), ["call", "edit", None, 0, 1, {}], roles("ann")
        edited: Any = ["durable", None, {"n": 1, "tags": []}, []]
        for kinds, error in [
            (notes(True), "must be a str"),
            (notes(["owner", 1]), "must be a str"),
            (notes(["owner", *map(str, range(32))]), "32 roles at most"),
            (notes("owner", lambda _: 1 / 0), "ZeroDivisionError"),
            (notes("owner", lambda note: note.edit()), "cannot change n"),
            (notes("owner", lambda note: note.tags.append("x")), "cannot change tags"),
            (notes("owner", lambda note: note.members.has("eve")), "`await`"),
            (notes("owner", lambda note: note.members.set("a", "b")), "can only read"),
            (notes("owner", lambda note: note.now), "can only read"),
            (notes("owner", lambda note: note.publish(1)), "can only read"),
            (notes("owner", lambda note: note.delete()), "can only read"),
            (notes("owner", lambda note: note.ask(Org, "a").add_gig()), "can only read"),
        ]:
            for cls in kinds:
                with self.subTest(error), self.assertLogs("troupe") as logs:
                    results = self.invoke(cls, None, *calls)
                    self.assertEqual([DENIED, edited, ["read", ["", None], None, []]], results)
                    self.assertIn(error, logs.output[0])


if __name__ == "__main__":
    unittest.main()
