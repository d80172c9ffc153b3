"""A method's rule holds for the calls that entities and tasks make for a client."""

import unittest
from contextlib import suppress
from typing import Any

from troupe import Caller, Entity, PermissionDenied, Policy, Table, Task, durable, task
from troupe.test import World

WAYS = ("by_ask", "by_also", "by_send", "by_cast", "by_reminder", "by_task", "by_helper")
FOR_ANYBODY = dict.fromkeys(WAYS, "@anybody")
CALLERS: list[tuple[dict[str, Any], int]] = [
    ({"caller": "ann"}, 1),
    ({"caller": "lea"}, 1),
    ({"caller": "cy"}, 1),
    ({"trusted": True}, 1),
    ({"caller": "eve"}, 0),
    ({}, 0),
]


class Page(
    Entity, access=Policy(roles="roles_of", parent=("team", "team"), calls={"edit": "editor"})
):
    team: str = "core"
    edits: int = 0

    def roles_of(self, caller: Caller) -> str | None:
        return "editor" if caller.name == "ann" else None

    @durable
    def edit(self) -> None:
        self.edits += 1


@task(attempts=1)
async def edit(t: Task, page: str) -> None:
    await t.ask(Page, page).edit()


class Helper(Entity):
    """Calls ``edit`` of a page in each way."""

    @durable
    async def by_ask(self) -> None:
        await self.ask(Page, "1").edit()

    @durable
    def by_also(self) -> None:
        self.also(Page, "1").edit()

    @durable
    def by_send(self) -> None:
        self.send(Page, "1").edit()

    @durable
    def by_cast(self) -> None:
        self.cast(Page, "1").edit()

    @durable
    def by_reminder(self) -> None:
        self.remind(self.try_ask, after=1)

    @durable
    def by_task(self) -> None:
        self.start_task(edit, page="1")

    @durable
    async def by_helper(self) -> None:
        await self.ask(Helper, "next").by_ask()

    def on_given_up(self, kind: str, id: str, method: str, status: str, text: str) -> None:
        assert status == "PERMISSION_DENIED"

    async def try_ask(self) -> None:
        with suppress(PermissionDenied):
            await self.ask(Page, "1").edit()


class Company(Helper, access=Policy(roles="roles_of", calls=FOR_ANYBODY)):
    staff: Table[bool]

    async def roles_of(self, caller: Caller) -> str | None:
        return "editor" if await self.staff.has(caller.name) else None

    @durable
    def hire(self, user: str) -> None:
        self.staff.set(user, True)


class Team(Helper, access=Policy(roles="roles_of", parent=(Company, "company"), calls=FOR_ANYBODY)):
    company: str = "acme"

    def roles_of(self, caller: Caller) -> str | None:
        return "editor" if caller.name == "lea" else None


class Relayed(unittest.TestCase):
    def setUp(self) -> None:
        self.world = World(Helper, Company, Team, Page, edit)
        self.addCleanup(self.world.close)
        self.page = self.world(Page, "1", trusted=True)
        self.page.edit()
        self.world(Company, "acme", trusted=True).hire("cy")

    def test_a_rule_holds_for_the_calls_of_strangers_parents_and_grandparents(self) -> None:
        for kind, id in (Helper, "1"), (Team, "core"), (Company, "acme"):
            for terms, edits in CALLERS:
                for way in WAYS:
                    before = self.world.state(self.page).edits
                    with suppress(PermissionDenied):
                        getattr(self.world(kind, id, **terms), way)()
                    self.world.advance(seconds=6)  # the cached roles expire too
                    after = self.world.state(self.page).edits
                    self.assertEqual(edits, after - before, (kind, terms, way))

    def test_a_transaction_of_a_parent_does_not_wait_for_its_own_roles(self) -> None:
        before = self.world.now
        self.world(Team, "core", caller="lea").by_also()
        self.assertLess(self.world.now - before, 0.05)
