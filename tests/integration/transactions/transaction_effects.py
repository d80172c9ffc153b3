"""A refusal undoes every effect of a transaction, on one node and across two; the ACL checks each call.

    transaction_effects.py BUILD"""

import asyncio
import hashlib
import itertools
import sys
from collections.abc import Iterator

from effects_app import Actor, Gate, Pile, Sink, Starter
from python_nodes import connect, find_on, refusal, start, wait_balanced
from tables_fixture import DEADLINE_S, Tables, read, tables, wait, write
from troupe import AsyncClient, Client, NotFound, OutOfRange, PermissionDenied

TOKEN = "a-token-for-this-test-only-0123456789"
ACL = f"""
token {hashlib.sha256(TOKEN.encode()).hexdigest()} admin
bind operate admin
bind impersonate admin
bind guest ann
allow guest starter * *
allow guest starter $transaction
allow guest gate @read
allow guest * $get
"""
EFFECTS = ("cast", "reminder", "send", "task", "timer")


def notes(client: Client, actor: str) -> list[str]:
    try:
        return sorted(client.get(Sink, actor).notes)
    except NotFound:
        return []


def check_actor(client: Client, actor: str, tags: list[str]) -> None:
    """Check that exactly the calls with these tags have had their effects."""
    expected = sorted(f"{effect} {tag}" for effect in EFFECTS for tag in tags)
    wait(f"the effects of {tags} arrive", lambda: len(notes(client, actor)) >= len(expected))
    assert notes(client, actor) == expected, notes(client, actor)
    contents = client(Actor, actor).contents()
    assert contents == {"tags": tags, "log": tags, "table": tags}, contents
    assert client.call(f"actor/{actor}", "$view") == tags


def act_from_client(client: Client, tag: str, one: str, other: str, gate: str) -> None:
    with client.transaction() as t:
        t(Actor, one).act(tag)
        t(Actor, other).act(tag)
        t(Gate, gate).enter(tag)


def a_refusal_undoes_all_effects(t: Tables, client: Client, one: str, other: str, gate: str) -> None:
    for actor in one, other:
        client(Actor, actor).act("1")
        client(Actor, actor).plan()
    with client.watch(f"actor:{one}") as first, client.watch(f"actor:{other}") as second:
        for error in (
            refusal(client(Actor, one).act, "refused", other, gate),
            refusal(act_from_client, client, "refused", one, other, gate),
            refusal(client(Actor, other).wipe, gate, delete=False),
            refusal(client(Actor, other).wipe, gate, delete=True),
        ):
            assert type(error) is OutOfRange and error.text == f"gate/{gate} refused the transaction: closed", error
        for actor in one, other:
            check_actor(client, actor, ["1"])
            assert "tell kept" in t.troupe("reminders", f"actor/{actor}", "--timeout", "60s")

        client(Gate, gate).set(True)
        assert client(Actor, one).act("2", other, gate) == ["1"]
        act_from_client(client, "3", one, other, gate)
        for watch in first, second:
            assert [(news.now, news.event) for news in itertools.islice(watch, 3)] == [(["1"], None), (None, "2"), (None, "3")]
    for actor in one, other:
        check_actor(client, actor, ["1", "2", "3"])
    assert client.get(Gate, gate).passed == ["2", "3"]
    assert "refused" not in read("tasks")


def background_calls_begin_transactions(t: Tables, client: Client, gate: str) -> None:
    starter, sender = client(Starter, gate), client(Starter, f"sender{gate}")
    starter.by_reminder(gate)
    starter.by_task(gate)
    sender.by_message(gate, gate)
    text = f"gate/{gate} refused the transaction: closed"
    given_up = wait("the message is rejected", lambda: client.get(Starter, f"sender{gate}").given_up)
    assert given_up == [f"OUT_OF_RANGE {text}"], given_up
    words = f"starter/{gate}", "--timeout", "60s"
    wait("the reminder is refused", lambda: "retry in" in t.troupe("reminders", *words))
    wait("the task's outcome is refused", lambda: "failed to handle the outcome" in t.troupe("tasks", *words))
    assert client.get(Starter, gate).done == []

    client(Gate, gate).set(True)
    sender.by_message(gate, gate)
    wait("all three succeed", lambda: len(client.get(Starter, gate).done) >= 3)
    assert sorted(client.get(Starter, gate).done) == ["message", "reminder", "task"]
    assert client.get(Gate, gate).passed == client.get(Starter, gate).done


def a_kind_in_c_takes_part(client: Client, gate: str) -> None:
    assert refusal(client(Starter, gate).count, gate).refused_by == f"gate/{gate}"
    assert type(refusal(client.get, f"counter/{gate}")) is NotFound
    client(Gate, gate).set(True)
    client(Starter, gate).count(gate)
    assert client.call(f"counter/{gate}", "read") == {"value": "2"}


async def no_call_sees_a_rolled_back_change(address: str, open_gate: str, closed_gate: str) -> None:
    """Queue plain calls, transactions and refused transactions at one entity."""
    gates = ["", "", "", closed_gate, "", open_gate, open_gate, closed_gate] * 20
    async with AsyncClient(address, timeout=DEADLINE_S) as client:
        await client(Gate, open_gate).set(True)
        pile = client(Pile, open_gate)
        replies = await asyncio.gather(*(pile.push(i, gate) for i, gate in enumerate(gates)), return_exceptions=True)
        assert [type(reply) for reply in replies] == [OutOfRange if gate == closed_gate else int for gate in gates], replies
        items = (await client.get(Pile, open_gate)).items
        assert dict(enumerate(items, 1)) == {reply: i for i, reply in enumerate(replies) if isinstance(reply, int)}
        assert (await client.get(Gate, open_gate)).passed == [str(i) for i in items if gates[i]]


async def the_acl_checks_each_call(address: str, gate: str) -> None:
    async with AsyncClient(address, timeout=DEADLINE_S, token=TOKEN) as admin:
        ann = admin.as_user("ann")
        await admin(Gate, gate).set(True)
        await ann(Starter, gate).enter("also", gate)  # the ACL does not apply between entities
        try:
            async with ann.transaction() as t:
                t(Starter, gate).by_message(gate, gate)
                t(Gate, gate).set(False)
        except PermissionDenied as error:
            assert "set" in error.text, error
        else:
            raise AssertionError("ann has changed a gate")
        async with ann.transaction() as t:
            starter, state = t.get(Starter, gate), t.get(Gate, gate)
        assert t.result(starter).done == t.result(state).passed == ["also"] and t.result(state).is_open


def main() -> None:
    with tables(sys.argv[1], "sqlite") as t:
        for name in "n1", "n2":
            start(t, name, "effects_app.py", kinds="counter.so")
        wait_balanced(t)
        ids: Iterator[str] = map(str, range(1000))
        actors = []
        with connect(t) as client:
            for node in t.nodes:
                one, other = find_on(client, "n1", "actor", ids), find_on(client, node, "actor", ids)
                actors += one, other
                a_refusal_undoes_all_effects(t, client, one, other, find_on(client, node, "gate", ids))
                background_calls_begin_transactions(t, client, find_on(client, node, "gate", ids))
                a_kind_in_c_takes_part(client, find_on(client, node, "gate", ids))
                gates = find_on(client, node, "gate", ids), find_on(client, node, "gate", ids)
                asyncio.run(no_call_sees_a_rolled_back_change(t.address["n1"], *gates))
        for name in list(t.nodes):
            assert t.stop(name) == 0
        start(t, "n1", "effects_app.py", "--acl", write("acl", ACL), kinds="counter.so")
        with Client(t.address["n1"], timeout=DEADLINE_S, token=TOKEN) as client:
            for actor in actors:
                check_actor(client, actor, ["1", "2", "3"])
        asyncio.run(the_acl_checks_each_call(t.address["n1"], next(ids)))


main()
