"""Calls over HTTP, sent by programs/http_client.c. All apps serve Troupe's URLs."""

import json
import math
import random
from collections import Counter
from collections.abc import Callable, Iterable
from contextlib import closing
from dataclasses import dataclass
from http.client import HTTPConnection
from statistics import median
from typing import Any, NamedTuple

from results import MS, RATE, BenchError, expect
from sandbox import HOST, TIMEOUT_S, Sandbox

CONCURRENT = 64
# A measurement ends early if it uses up its calls.
RATE_MAX, RATE_PER_CALLER_MAX = 40_000, 5000


class Call(NamedTuple):
    path: str  # KIND/ID/METHOD
    body: str = "{}"
    token: str = ""


class Reply(NamedTuple):
    status: int
    began_s: float
    ended_s: float
    length: int
    text: str  # the beginning of the body


def rate(replies: list[Reply]) -> float:
    return len(replies) / max(reply.ended_s for reply in replies)


def latency_ms(replies: list[Reply]) -> float:
    return 1000 * median(reply.ended_s - reply.began_s for reply in replies)


@dataclass(frozen=True)
class Group:
    """Entities named PREFIX0, PREFIX1 and so on. Their method `count` counts writes."""

    prefix: str
    entities: int = 1

    def each(self, method: str, body: str = "{}") -> list[Call]:
        return [Call(f"{self.prefix}{i}/{method}", body) for i in range(self.entities)]

    def any(self, method: str, body: str = "{}") -> Call:
        return Call(f"{self.prefix}{random.randrange(self.entities)}/{method}", body)


@dataclass(frozen=True)
class Workload:
    next_call: Callable[[], Call]
    callers: int = CONCURRENT
    unit: str = RATE  # or MS, for the median latency
    counted: Group | None = None  # each call adds 1 to this group's sum
    check: Callable[[list[Reply]], None] = lambda _: None


def writes(group: Group, next_call: Callable[[], Call], callers: int) -> Workload:
    """Measure the latency of a single caller, or the rate of several."""
    return Workload(next_call, callers, MS if callers == 1 else RATE, group)


def increments(group: Group, callers: int) -> Workload:
    return writes(group, lambda: group.any("add"), callers)


class HttpSystem:
    def __init__(self, name: str, box: Sandbox, port: int) -> None:
        self.name, self.box, self.port = name, box, port
        self.sums: Counter[Group] = Counter()

    def request(self, path: str, body: object = None, token: str = "") -> str:
        """Return a whole reply. A body means POST."""
        headers = {} if body is None else {"Content-Type": "application/json"}
        if token:
            headers["Authorization"] = f"Bearer {token}"
        text = None if body is None else json.dumps(body)
        with closing(HTTPConnection(HOST, self.port, timeout=TIMEOUT_S)) as connection:
            connection.request("POST" if text else "GET", path, text, headers)
            reply = connection.getresponse()
            text = reply.read().decode()
        if reply.status >= 300:
            raise BenchError(f"{self.name}: {path}: status {reply.status}: {text}")
        return text

    def call(self, path: str, body: object = None, token: str = "") -> Any:
        return json.loads(self.request(f"/v1/call/{path}", body or {}, token) or "null")

    def send(
        self,
        calls: Iterable[Call],
        callers: int = CONCURRENT,
        seconds: float = math.inf,
        refusal: int | None = None,
    ) -> list[Reply]:
        """Start calls in order until the time is up. Only `refusal` may be an error."""
        lines = "".join(f"{path}\t{token}\t{body}\n" for path, body, token in calls)
        client = self.box.program("http_client")
        output = self.box.run(client, self.port, callers, seconds, stdin=lines)
        replies = []
        for line in output.split("\n")[:-1]:
            status, began, ended, length, text = line.split(" ", 4)
            if int(status) >= 300 and int(status) != refusal:
                raise BenchError(f"{self.name}: a call got status {status}: {text}")
            reply = Reply(int(status), float(began), float(ended), int(length), text)
            replies.append(reply)
        return replies

    def total(self, calls: Iterable[Call]) -> int:
        return sum(int(reply.text) for reply in self.send(calls, callers=256))

    def create(self, group: Group) -> None:
        self.sums[group] += len(self.send(group.each("add")))

    def measure(self, workload: Workload, seconds: float) -> float:
        if workload.unit == MS:
            seconds /= 2  # a median needs less time than a rate
        count = seconds * min(RATE_MAX, RATE_PER_CALLER_MAX * workload.callers)
        calls = (workload.next_call() for _ in range(math.ceil(count)))
        replies = self.send(calls, workload.callers, seconds)
        workload.check(replies)
        if workload.counted:
            self.sums[workload.counted] += len(replies)
        return latency_ms(replies) if workload.unit == MS else rate(replies)

    def side(self, workload: Workload) -> Callable[[float], float]:
        return lambda seconds: self.measure(workload, seconds)

    def check_sums(self) -> None:
        """Read all counters, and fail if a write was lost or repeated."""
        for group, acknowledged in self.sums.items():
            found = self.total(group.each("count"))
            expect(f"{self.name}: the sum of {group.prefix}*", found, acknowledged)
