"""The kinds for the tests of queries."""

from datetime import UTC, datetime
from decimal import Decimal

from troupe import (
    BlockingTask,
    Caller,
    Entity,
    Index,
    Outcome,
    Policy,
    RolesOf,
    Task,
    durable,
    task,
)


def day(n: int) -> datetime:
    return datetime(2030, 1, n, tzinfo=UTC)


class Club(Entity, access=Policy(roles="roles_of")):
    owner: str
    found: list[str]

    def roles_of(self, caller: Caller) -> str | None:
        return "owner" if caller.name == self.owner else None

    @durable
    def set_owner(self, owner: str) -> None:
        self.owner = owner

    @durable
    def search(self) -> None:
        self.start_task(find, done=self.searched, club=self.id)
        self.start_task(find_blocking, done=self.searched, club=self.id)

    def searched(self, outcome: Outcome[str]) -> None:
        self.found.append(outcome.result or "")


class Show(
    Entity,
    indexes={
        "by_city": Index(by="city", order=["starts", "id"], fields=["starts", "price"]),
        "by_club": Index(by="club"),
    },
    access=Policy(
        calls={"plan": "@anybody"},
        queries={"by_city": "@anybody", "by_club": RolesOf(Club, "owner")},
    ),
):
    city: str
    club: str
    starts: datetime | None

    @property
    def price(self) -> Decimal:
        return Decimal("1.50")

    @durable
    def plan(self, city: str, starts: datetime, club: str = "") -> None:
        self.city, self.starts, self.club = city, starts, club


@task
async def find(t: Task, club: str) -> str:
    return (await t.query(Show, "by_club", eq=club)).rows[0].id


@task
def find_blocking(t: BlockingTask, club: str) -> str:
    return t.query(Show, "by_club", eq=club).rows[0].id
