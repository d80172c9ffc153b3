"""Entities that follow a route of calls. The work of its last step can finish only after a restart."""

import atexit
import os
from collections.abc import Iterator
from contextlib import contextmanager

from opentelemetry import trace
from tracing import provider
from troupe import (
    BlockingTask,
    CallInfo,
    Entity,
    NotFound,
    Outcome,
    Task,
    Unavailable,
    current_call,
    durable,
    middleware,
    read,
    task,
)

NODE = os.environ["NODE_NAME"]
atexit.unregister(provider.shutdown)  # the worker has to flush


@contextmanager
def tag(_: CallInfo) -> Iterator[None]:
    trace.get_current_span().set_attribute("node", NODE)
    yield


tagging = middleware(around=tag)


def resume() -> str:
    call = current_call()
    if call is None or "RESTARTED" not in os.environ:
        raise Unavailable("not yet")
    print("resumed by", call.via)
    return call.via


@task
async def carry(t: Task, id: str, route: list[list[str]]) -> None:
    await t.ask(Hop, id).go(route)


@task(attempts=100)
def linger(t: BlockingTask) -> None:
    resume()


class _Relay(Entity, kind="relay"):
    @durable
    def go(self, route: list[list[str]]) -> None:
        pass


class Hop(Entity):
    @durable
    async def go(self, route: list[list[str]]) -> None:
        (way, id), *route = route
        if way == "ask":
            await self.ask(Hop, id, timeout=30).go(route)
        elif way in ("cast", "send", "also"):
            getattr(self, way)(Hop, id).go(route)
        elif way == "relay":
            self.send(_Relay, id).go(route)
        elif way == "reminder":
            self.remind(self.go, after=0.001, route=route)
        elif way == "task":
            self.start_task(carry, id=id, route=route)
        else:
            self.send(Hop, id, after=3).resume()
            self.remind(self.resume, after=3)
            self.start_task(linger, done=self.finish)
            print("route paused")

    @durable
    def resume(self) -> None:
        if resume() == "reminder":
            self.remind(self.ring, after=0.001)

    def finish(self, outcome: Outcome) -> None:
        resume()

    def ring(self) -> None:
        self.log.info("rang again")

    @durable
    def probe(self) -> None:
        if self.id.endswith("bug"):
            raise KeyError("planted bug")
        if self.id.endswith("refusal"):
            raise NotFound("no")

    @read
    def where(self) -> str:
        return NODE
