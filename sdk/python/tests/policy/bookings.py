"""An organization and its bookings."""

import asyncio
from typing import Any

from troupe import Caller, Entity, Policy, Table, Task, durable, task, transaction


@task
async def print_ticket(t: Task[Any]) -> None:
    t.emit("ticket")
    await asyncio.sleep(60)


class Org(
    Entity,
    access=Policy(
        roles="roles_of",
        calls={"found": "@user", "set_role": "owner", "add_gig": ["owner", "staff"]},
        view=["owner", "staff"],
    ),
):
    members: Table[Any]
    gigs: int

    async def roles_of(self, caller: Caller) -> Any:
        return await self.members.get(caller.name)

    @durable
    def found(self) -> None:
        self.members.set(self.caller.name, "owner")

    @durable
    async def set_role(self, user: str, role: str) -> None:
        self.members.set(user, role)

    @transaction
    def add_gig(self) -> int:
        self.gigs += 1
        return self.gigs


class Booking(
    Entity,
    access=Policy(
        roles="roles_of",
        parent=(Org, "org"),
        calls={"cancel": ["buyer", "owner"], "give": "buyer", "print": "buyer"},
        view=["buyer", "owner", "staff"],
        output="buyer",
    ),
):
    org: str | int = ""
    user: str
    seen: list[str]

    def roles_of(self, caller: Caller) -> str | None:
        return "buyer" if self.user in (caller.name, caller.claims.get("for")) else None

    @durable
    def open(self, org: str, user: str) -> None:
        self.org, self.user = org, user

    @durable(repeatable=True)
    def give(self, to: str) -> None:
        self.user = to

    @transaction
    def cancel(self) -> str:
        return "cancelled"

    @durable
    def print(self) -> None:
        self.start_task(print_ticket)

    def on_watch(self, user: str) -> None:
        self.seen.append(user)

    def view(self) -> str:
        return self.user
