"""Worlds: what a test sees of entities, and what it can do to them."""

import asyncio
import logging
import socket
import sys
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).parent.parent / "examples"))

from chat import Chat, Line, Said
from limiter import Limiter
from seats import Guest, Venue

from troupe import (
    AlreadyExists,
    Entity,
    FailedPrecondition,
    Internal,
    InvalidArgument,
    NotFound,
    PermissionDenied,
    durable,
    read,
    soon,
    volatile,
)
from troupe.test import Published, Sent, World

paid: list[str] = []  # by a payment service, which knows each key


class Jar(Entity, events=int, version=1):
    """Does what authors' entities do, and what they should not."""

    items: list[int]
    waiting: int = 0

    @durable
    def put(self, n: int) -> int:
        self.items.append(n)
        self.publish(n)
        return len(self.items)

    @soon
    def put_soon(self, n: int) -> None:
        self.items.append(n)

    @volatile
    def put_anyhow(self, n: int) -> None:
        self.items.append(n)

    @read
    def all(self) -> list[int]:
        return self.items

    @read
    def spoil(self) -> None:
        self.items.clear()

    @durable
    def divide(self, by: int) -> int:
        return 7 // by

    @durable
    def plan(self, after: float, by: int) -> None:
        self.remind(self.due, after=after, by=by)

    def due(self, by: int) -> None:
        self.items.append(7 // by)

    @durable
    def tick(self, after: float) -> None:
        self.start_timer(self.due, after, by=1)

    @durable
    def tell(self, to: str, n: int) -> None:
        self.cast(Jar, to).put(n)

    @durable
    def hand_over(self, to: str, n: int) -> None:
        self.send(Jar, to).put(n)

    @durable
    def greet(self) -> None:
        self.send(Guest, "ann").notify("hello")

    @durable
    def pay(self) -> int:
        if self.key not in paid:
            paid.append(self.key)
        self.items.append(int(self.again))
        return len(paid)

    @durable
    def wait(self) -> int:
        self.waiting = self.call.number
        return self.later()

    @durable
    def end_wait(self, reply: int) -> None:
        self.answer(self.waiting, reply)

    @durable
    def listen(self) -> None:
        self.subscribe("jar:other")

    def on_event(self, topic: str, event: int) -> None:
        self.items.append(event)

    @durable
    def meddle(self) -> None:
        meddler()

    @classmethod
    def upgrade(cls, state: dict[str, Any], version: int) -> dict[str, Any]:
        return {"items": [state["only"], version], "waiting": 0}


meddler: Callable[[], object] = lambda: None


class Slow(Entity):
    steps: int = 0

    @durable
    async def step(self, seconds: float) -> int:
        await asyncio.sleep(seconds)
        self.steps += 1
        return self.steps

    @durable
    async def divide(self, by: int) -> float:
        await asyncio.sleep(1)
        return 7 / by

    @durable
    async def ask_jar(self, jar: str, by: int) -> int:
        return await self.ask(Jar, jar).divide(by)

    @durable
    async def ask_itself(self) -> int:
        return await self.ask(Slow, self.id).quick()

    @durable
    async def fetch(self, port: int) -> str:
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        text = await reader.read()
        writer.close()
        return text.decode()

    @durable
    async def compute(self) -> int:
        return await asyncio.to_thread(sum, range(1000))

    @durable
    async def meddle(self) -> None:
        await asyncio.sleep(0)
        meddler()

    @read
    def quick(self) -> int:
        return self.steps


class Stop(BaseException):
    """Stands for the exception that pytest.fail raises."""


class Examples(unittest.TestCase):
    """The package's examples, as their authors would test them."""

    def test_a_seat_that_nobody_pays_is_free_again(self) -> None:
        with World(Venue, Guest) as world:
            opera, bobs = world(Venue, "opera"), world(Venue, "opera", caller="bob")
            world(Venue, "opera", caller="ann").book(seat=7)
            with self.assertRaisesRegex(AlreadyExists, "seat 7 is taken"):
                bobs.book(seat=7)
            with self.assertRaisesRegex(NotFound, "from 1 to 100"):
                bobs.book(seat=0)
            world.advance(minutes=10)
            bobs.book(seat=8)
            self.assertRaises(PermissionDenied, bobs.pay, seat=8)
            world(Venue, "opera", trusted=True).pay(seat=8)
            self.assertEqual(["seat 8 is yours"], world(Guest, "bob", caller="bob").news())
            self.assertNotIn(7, opera.free())
            world.advance(minutes=5)
            self.assertIn(7, opera.free())
            self.assertNotIn(8, opera.free())
            self.assertEqual({8: "bob"}, world.state(opera).booked)
            self.assertEqual(["seat 7 was not paid"], world(Guest, "ann", caller="ann").news())

    def test_a_limiter_fills_up(self) -> None:
        with World(Limiter) as world:
            one, two = (world(Limiter, id, trusted=True) for id in ("10.0.0.7", "10.0.0.8"))
            self.assertEqual([0, 0], [one.take(per_second=5, burst=2) for _ in range(2)])
            self.assertAlmostEqual(0.2, one.take(per_second=5, burst=2))
            self.assertEqual(0, two.take(per_second=5, burst=2))
            world.advance(seconds=0.2)
            self.assertEqual(0, one.take(per_second=5, burst=2))

    def test_a_chat_is_heard(self) -> None:
        with World(Chat) as world:
            lobby = world(Chat, "lobby", caller="ann")
            self.assertEqual(1, lobby.say("hello"))
            line = Line("ann", "hello")
            self.assertEqual(
                [Published("chat/lobby", "chat:lobby", Said(1, line))], world.published
            )
            self.assertEqual([(1, line)], lobby.page())
            with self.assertRaises(InvalidArgument):
                lobby.say("")

    def test_a_view_has_its_type(self) -> None:
        class Topic(Chat):
            def view(self) -> Line:
                return Line("next", str(self.lines.next))

        with World(Topic) as world:
            topic = world(Topic, "a", caller="ann")
            topic.say("hello")
            self.assertEqual(Line("next", "2"), world.view(topic))


class Looking(unittest.TestCase):
    def setUp(self) -> None:
        self.world = World(Jar, Guest)
        self.addCleanup(self.world.close)
        self.jar = self.world(Jar, "a")

    def test_states(self) -> None:
        self.assertFalse(self.world.exists(self.jar))
        self.assertEqual([], self.world.state(self.jar).items)
        self.jar.put(1)
        self.assertTrue(self.world.exists(self.jar))
        state = self.world.state(self.jar)
        self.assertEqual([1], state.items)
        state.items.append(2)  # the test's own copy
        self.assertEqual([1], self.jar.all())
        with self.assertRaisesRegex(AttributeError, r"world\.state\(…\)\.items"):
            self.jar.items  # noqa: B018
        with self.assertRaisesRegex(AttributeError, "no method putt"):
            self.jar.putt  # type: ignore[attr-defined]  # noqa: B018

    def test_messages_and_events(self) -> None:
        self.jar.hand_over("b", 5)
        self.assertEqual([Sent("jar/a", "jar/b", "put", {"n": 5})], self.world.sent)
        self.assertEqual([Published("jar/b", "jar:b", 5)], self.world.published)
        self.world.forget()
        self.assertEqual([], [*self.world.sent, *self.world.published])
        self.jar.listen()
        self.world(Jar, "other").put(8)
        self.world.publish("jar:other", 9)
        self.assertEqual([8, 9], self.jar.all())

    def test_reminders(self) -> None:
        self.jar.plan(after=60, by=2)
        (reminder,) = self.world.reminders(self.jar)
        self.assertEqual(("due", 0, {"by": 2}), (reminder.method, reminder.every, reminder.request))
        self.assertAlmostEqual(self.world.now + 60, reminder.at, places=1)
        self.world.advance(seconds=59)
        self.assertEqual([], self.jar.all())
        self.world.advance(seconds=1)
        self.assertEqual([3], self.jar.all())

    def test_an_answer_that_comes_later(self) -> None:
        waiting = self.world.begin(Jar, "a").wait()
        self.jar.end_wait(7)
        self.assertEqual(7, self.world.wait(waiting))

    def test_a_year_is_short(self) -> None:
        with World(Jar, now=datetime(2030, 1, 1, tzinfo=UTC)) as world:
            jar = world(Jar, "a")
            jar.plan(after=364 * 86400, by=7)
            world.advance(days=363.9)
            self.assertEqual([], jar.all())
            world.advance(days=0.1)
            self.assertEqual([1], jar.all())
            self.assertEqual(2030, datetime.fromtimestamp(world.now, UTC).year)


class Harm(unittest.TestCase):
    def setUp(self) -> None:
        self.world = World(Jar, Guest)
        self.addCleanup(self.world.close)
        self.jar = self.world(Jar, "a")

    def test_a_crash_loses_what_was_not_saved(self) -> None:
        for what in (None, self.jar):
            with self.subTest(what):
                before = self.jar.all()
                self.jar.put(1)
                self.jar.put_soon(2)
                self.world.crash(what)
                self.assertEqual([*before, 1], self.jar.all())
                self.jar.put_soon(3)
                self.world.advance(seconds=31)
                self.world.crash(what)
                self.assertEqual([*before, 1, 3], self.jar.all())

    def test_a_reload_saves_all_but_what_is_volatile(self) -> None:
        self.jar.put_soon(1)
        self.world.reload(self.jar)
        self.jar.put_anyhow(2)
        self.assertEqual([1, 2], self.jar.all())
        self.world.reload()
        self.assertEqual([1], self.jar.all())

    def test_a_move_takes_memory_along(self) -> None:
        self.jar.put_anyhow(2)
        self.jar.tick(after=60)
        self.world.move()
        self.assertEqual([2], self.jar.all())
        self.world.advance(minutes=1)
        self.assertEqual([2, 7], self.jar.all())

    def test_messages_that_get_lost(self) -> None:
        self.world.lose(Jar)
        self.jar.tell("b", 1)
        self.jar.tell("b", 2)
        self.world.lose(self.world(Jar, "b"))
        self.jar.hand_over("b", 3)
        self.world.advance(minutes=1)
        self.assertEqual([2, 3], self.world(Jar, "b").all())
        self.world.delay(by=30)
        self.jar.tell("b", 4)
        self.assertEqual([2, 3], self.world(Jar, "b").all())
        self.world.advance(seconds=30)
        self.assertEqual([2, 3, 4], self.world(Jar, "b").all())

    def test_a_method_that_runs_twice_pays_once(self) -> None:
        paid.clear()
        self.assertEqual(1, self.jar.pay())
        self.world.repeat()
        self.assertEqual(2, self.jar.pay())
        self.assertEqual([0, 1], self.jar.all())

    def test_the_state_of_an_older_class(self) -> None:
        self.world.put(self.jar, {"only": 7})
        self.assertEqual([7, 0], self.jar.all())


class Faults(unittest.TestCase):
    """Mistakes of the author are shown with their line."""

    def setUp(self) -> None:
        self.world = World(Jar, seed=7)
        self.addCleanup(self.world.close)
        self.jar = self.world(Jar, "a")

    def test_a_method_that_fails(self) -> None:
        with self.assertRaisesRegex(
            Internal, r"ZeroDivisionError: .*test_world\.py:\d+\)"
        ) as caught:
            self.jar.divide(0)
        cause = caught.exception.__cause__
        assert isinstance(cause, ZeroDivisionError) and cause.__traceback__ is not None
        self.assertEqual("divide", cause.__traceback__.tb_frame.f_code.co_name)
        self.assertEqual(7, self.jar.divide(1))

    def test_a_reminder_that_fails(self) -> None:
        self.jar.plan(after=60, by=0)
        with self.assertRaisesRegex(Internal, "^jar/a due: ZeroDivisionError") as caught:
            self.world.advance(minutes=1)
        self.assertIsInstance(caught.exception.__cause__, ZeroDivisionError)

    def test_without_a_log(self) -> None:
        logging.disable()
        self.addCleanup(logging.disable, logging.NOTSET)
        self.jar.plan(after=60, by=0)
        with self.assertRaisesRegex(Internal, "^jar/a due: ZeroDivisionError"):
            self.world.advance(minutes=1)

    def test_a_fault_comes_out_at_the_end(self) -> None:
        with self.assertRaisesRegex(Internal, "divide: ZeroDivisionError"), World(Jar) as world:
            world.begin(Jar, "a").divide(0)
            world.advance(seconds=1)

    def test_a_reader_that_writes(self) -> None:
        self.jar.put(1)
        with self.assertRaisesRegex(
            Internal, r"Jar\.spoil is @read but changed `items`.* \(\S*test_world\.py:\d+\)"
        ):
            self.jar.spoil()
        self.assertEqual([1], self.jar.all())

    def test_a_kind_that_is_not_there(self) -> None:
        with self.assertRaisesRegex(ValueError, r"World\(Guest, …\)"):
            self.world(Guest, "ann")
        with self.assertRaisesRegex(Internal, "jar/a greet: .* no kind guest"):
            self.jar.greet()

    def test_what_ends_the_test_goes_through(self) -> None:
        global meddler
        kinds: tuple[Any, ...] = Jar, Slow
        for kind in kinds:
            with self.subTest(kind), self.assertRaises(Stop), World(kind) as world:
                meddler = _stop
                world(kind, "a").meddle()

    def test_a_method_that_uses_the_world(self) -> None:
        global meddler
        meddler = self.jar.all
        with self.assertRaisesRegex(Internal, "cannot use the test world"):
            self.jar.meddle()

    def test_a_closed_world(self) -> None:
        self.world.close()
        with self.assertRaisesRegex(RuntimeError, "closed"):
            self.jar.all()


def _stop() -> None:
    raise Stop


def _serve(server: socket.socket) -> None:
    connection, _ = server.accept()
    with connection:
        connection.sendall(b"news")


class Waiting(unittest.TestCase):
    """Async methods, in the world's time."""

    def setUp(self) -> None:
        self.world = World(Slow)
        self.addCleanup(self.world.close)

    def test_sleep_takes_no_time(self) -> None:
        before = self.world.now
        one = self.world.begin(Slow, "a", timeout=60).step(9)
        two = self.world.begin(Slow, "b").step(2.5)
        self.assertEqual(0, self.world(Slow, "c").quick())
        self.assertEqual(1, self.world.wait(two))
        self.assertAlmostEqual(before + 2.5, self.world.now, places=1)
        self.assertEqual(1, self.world.wait(one))
        self.assertAlmostEqual(before + 9, self.world.now, places=1)

    def test_what_takes_too_long(self) -> None:
        with self.assertRaisesRegex(Exception, "timed out after 10 s"):
            self.world.wait(self.world.begin(Slow, "a", timeout=60).step(11))
        self.assertEqual(0, self.world(Slow, "a").quick())

    def test_a_fault_has_its_cause(self) -> None:
        with self.assertRaises(Internal) as caught:
            self.world.wait(self.world.begin(Slow, "a").divide(0))
        self.assertIsInstance(caught.exception.__cause__, ZeroDivisionError)

    def test_asking_another_entity(self) -> None:
        with World(Jar, Slow) as world:
            self.assertEqual(3, world.wait(world.begin(Slow, "a").ask_jar("b", by=2)))
            with self.assertRaisesRegex(Internal, "ZeroDivisionError") as caught:
                world.wait(world.begin(Slow, "a").ask_jar("b", by=0))
            self.assertIsInstance(caught.exception.__cause__, ZeroDivisionError)
            with self.assertRaises(FailedPrecondition):
                world.wait(world.begin(Slow, "a").ask_itself())

    def test_a_node_that_dies_meanwhile(self) -> None:
        step = self.world.begin(Slow, "a").step(2)
        self.world.advance(seconds=1)
        self.world.crash()
        self.assertEqual(1, self.world.wait(step))

    def test_sockets_and_threads_are_waited_for(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor() as threads:
            served = threads.submit(_serve, server)
            port = server.getsockname()[1]
            self.assertEqual("news", self.world.wait(self.world.begin(Slow, "a").fetch(port)))
            served.result()
        self.assertEqual(499500, self.world.wait(self.world.begin(Slow, "a").compute()))

    def test_a_test_that_is_async_itself(self) -> None:
        async def test() -> int:
            await asyncio.sleep(0)
            return await self.world.begin(Slow, "a").step(1)

        self.assertEqual(1, asyncio.run(test()))


if __name__ == "__main__":
    unittest.main()
