"""Workloads whose speed depends on the number of round trips to the database."""

import json
import math
import random
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from itertools import count, islice

import servers
from database import Database
from http_load import (
    Call,
    Group,
    HttpSystem,
    Reply,
    Workload,
    increments,
    latency_ms,
    rate,
    writes,
)
from results import MS, RATE, Sample, expect
from sandbox import Sandbox
from turns import Side, turns

from sections.peers import PG, start_pair

COUNTER_TARGETS = {1: 0.9, 4: 0.9, 16: 1.2, 64: 3.5}  # by the number of callers
TEXT = "x" * 100
PAGE, MESSAGES_PER_FILL = 20, 1000
SEATS, PURCHASES_PER_S_MAX, CENTS, PRICE = 500, 4000, 1000, 900


def counters(box: Sandbox) -> Iterator[Sample]:
    titles = {
        n: f"Durable counters, {n} caller{'s' if n > 1 else ''}"
        for n in COUNTER_TARGETS
    }
    if not box.options.wants(*titles.values()):
        return
    ours, theirs = start_pair(box)
    group = Group("counter/c", box.options.size(10_000, 100))
    for system in ours, theirs:
        system.create(group)
    for callers, title in titles.items():
        load, target = (
            replace(increments(group, callers), unit=RATE),
            COUNTER_TARGETS[callers],
        )
        yield from turns(
            box, title, RATE, ours.side(load), PG, theirs.side(load), target
        )
    for system in ours, theirs:
        system.check_sums()


def first_calls(system: HttpSystem, method: str) -> Side:
    def measure(seconds: float) -> float:
        made = system.sums
        group = Group(f"counter/new{len(made)}-", math.ceil(2500 * seconds))
        replies = system.send(group.each(method), 1, seconds / 2)
        made[replace(group, entities=len(replies))] = len(replies)
        return latency_ms(replies)

    return measure


def new_entities(box: Sandbox) -> Iterator[Sample]:
    for delay_ms in dict.fromkeys([box.options.delay_ms, 0]):
        title = f"First call of a new entity{'' if delay_ms else ', on loopback'}"
        if not box.options.wants(title):
            continue
        ours, theirs = start_pair(box, delay_ms)
        for system in ours, theirs:  # a serial turn is too short to warm up Node.js
            system.create(Group("counter/c", box.options.size(3000, 10)))
        calls, inserts = first_calls(ours, "add"), first_calls(theirs, "insert")
        yield from turns(box, title, MS, calls, "`INSERT`", inserts)
        for system in ours, theirs:
            system.check_sums()


def reads(system: HttpSystem, path: str, check_length: int) -> Side:
    def check(replies: list[Reply]) -> None:
        expect(f"{path}: reply lengths", {r.length for r in replies}, {check_length})

    return system.side(Workload(lambda: Call(path), check=check))


def new_message() -> str:
    return f'{{"id":"{random.getrandbits(128):032x}","text":"{TEXT}"}}'


def chats(box: Sandbox) -> Iterator[Sample]:
    small, large = 1000, box.options.size(100_000, 2000)
    page, page_in_state, has_small, has_large, say_small, say_large = titles = [
        "Last page of an unchanged chat",
        "Last page, compared with a copy in the state",
        f"`has` with new keys, {small:,} entries",
        f"`has` with new keys, {large:,} entries",
        "`has` then `push` at one entity",
        f"`has` then `push`, from {large:,} entries",
    ]
    if not box.options.wants(*titles):
        return
    database = Database(box)
    node = servers.Node(box, database.url, servers.typescript_worker(box))
    system = HttpSystem("Troupe", box, node.port)
    sizes = dict.fromkeys(("read", "small", "say", "push"), small)
    if box.options.wants(has_large, say_large):
        sizes["large"] = large
    rooms = {name: Group(f"room/{name}") for name in sizes}
    for name, size in sizes.items():
        fill = rooms[name].any(
            "fill", json.dumps({"by": MESSAGES_PER_FILL, "text": TEXT})
        )
        system.send([fill] * (size // MESSAGES_PER_FILL), callers=1)
        system.sums[rooms[name]] = size
    expected = [{"seq": small - i, "value": TEXT} for i in reversed(range(PAGE))]
    system.call("board/copy/put", {"entries": expected})
    database.quiet_down()
    node.restart()

    def lookups(name: str) -> Side:
        def check(replies: list[Reply]) -> None:
            expect("`has` of a new key", {r.text for r in replies}, {"false"})

        return system.side(
            Workload(lambda: rooms[name].any("knows", new_message()), check=check)
        )

    def messages(name: str, method: str) -> Side:
        room = rooms[name]
        return system.side(writes(room, lambda: room.any(method, new_message()), 64))

    text = system.request("/v1/call/room/read0/page", {})
    expect("the last page", json.loads(text), expected)
    pages = reads(system, "room/read0/page", len(text))
    state = "A read of the state", reads(system, "room/read0/count", len(str(small)))
    copy = "The same page", reads(system, "board/copy/page", len(text))
    push = "`push` alone", messages("push", "push")
    yield from turns(box, page, RATE, pages, *state, 0.5)
    yield from turns(box, page_in_state, RATE, pages, *copy)
    yield from turns(box, has_small, RATE, lookups("small"), *state)
    yield from turns(box, has_large, RATE, lookups("large"), *state)
    yield from turns(box, say_small, RATE, messages("say", "say"), *push, 0.6)
    if "large" in rooms:
        yield from turns(box, say_large, RATE, messages("large", "say"), *push)
    system.check_sums()
    stored = "SELECT count(*) FROM troupe.entries WHERE name = 'messages'"
    expect("stored messages", database.number(stored), system.sums.total())


def purchases(box: Sandbox) -> Iterator[Sample]:
    per_turn = math.ceil(PURCHASES_PER_S_MAX * box.options.seconds)
    rows = {  # the kind, and the most purchases in a turn
        "Purchases at one venue, unloaded wallets": ("hall", per_turn),
        f"Purchases at one venue with {SEATS} seats in its state": ("venue", SEATS),
    }
    if not (rows := {t: row for t, row in rows.items() if box.options.wants(t)}):
        return
    node = servers.Node(box, Database(box).url, servers.typescript_worker(box))
    system = HttpSystem("Troupe", box, node.port)
    per_round = 2 * sum(seats for _, seats in rows.values())
    wallets = Group("wallet/w", per_round * (box.options.rounds + 1))
    system.send(wallets.each("open"), callers=256)
    node.restart()
    system.send(Group("counter/c", box.options.size(3000, 10)).each("add"))  # warms up
    unused, sales = iter(range(wallets.entities)), count()

    def sell(kind: str, seats: int, are_loaded: bool, seconds: float) -> float:
        users = [f"w{i}" for i in islice(unused, seats)]
        if are_loaded:
            system.send((Call(f"wallet/{user}/balance") for user in users), callers=256)
        venue = Group(f"{kind}/v{next(sales)}-")
        calls = (
            venue.any("buy", json.dumps({"seat": str(seat), "user": user}))
            for seat, user in enumerate(users)
        )
        # A venue's state grows with each sale, so both sides must sell all seats.
        replies = system.send(calls, seconds=math.inf if kind == "venue" else seconds)
        system.sums[venue] = len(replies)
        return rate(replies)

    for title, row in rows.items():
        unloaded, loaded = partial(sell, *row, False), partial(sell, *row, True)
        yield from turns(box, title, RATE, unloaded, "Loaded wallets", loaded, 0.5)
    system.check_sums()
    left = CENTS * wallets.entities - PRICE * system.sums.total()
    expect("the wallets' cents", system.total(wallets.each("balance")), left)


PARTS = [counters, new_entities, chats, purchases]
