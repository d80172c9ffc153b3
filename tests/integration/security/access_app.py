"""The application of access_table.py. Everything that a document shows contains its text."""

import asyncio

from troupe import Caller, Entity, Index, Policy, RolesOf, Task, durable, read, task, transaction


@task
async def recite(t: Task, text: str) -> None:
    t.emit(text)
    await asyncio.Event().wait()


class Org(Entity, access=Policy(roles="roles_of")):
    members: list[str]

    def roles_of(self, caller: Caller) -> str | None:
        return "member" if caller.name in self.members else None

    @durable
    def staff(self, members: list[str]) -> None:
        self.members = members


class Plain(Entity):
    @durable
    def echo(self, text: str) -> str:
        self.last = text
        return text

    last: str = ""


CALLS = {"show": "member", "edit": "member", "sign": "member", "greet": "@anybody"}
QUERIES = {"by_org": RolesOf(Org, "member")}
INDEXES = {"by_org": Index(by="org", fields=["text"]), "all": Index(fields=["text"])}
POLICY = Policy(parent=(Org, "org"), calls=CALLS, view="member", output="member", queries=QUERIES)


class Doc(Entity, access=POLICY, indexes=INDEXES):
    org: str = ""
    text: str = ""
    edits: int = 0
    watchers: list[str]

    @durable
    def create(self, org: str, text: str) -> None:
        self.org, self.text = org, text
        self.start_task(recite, text=text)

    @read
    def show(self) -> str:
        return self.text

    @durable
    def edit(self) -> str:
        self.edits += 1
        return self.text

    @transaction
    def sign(self) -> str:
        self.edits += 1
        return self.text

    @durable
    async def greet(self, text: str) -> str:
        return await self.ask(Plain, "echo").echo(text)

    def on_watch(self, user: str) -> None:
        self.watchers = sorted({*self.watchers, user})

    def view(self) -> str:
        return self.text
