"""The kinds of transaction_chaos.py. Account has a map; Purse has none, so its transactions can share commits."""

from troupe import Entity, FailedPrecondition, Log, durable, read

Leg = tuple[str, int]  # an entity, and the cents that it gains or loses


class Holder(Entity):
    cents: int
    history: Log[tuple[str, int]]

    @durable
    def move(self, transfer: str, cents: int, rest: list[Leg] | None = None) -> None:
        """Apply one leg of a transfer, and hand the others to the next entity."""
        self.cents += cents
        self.history.push((transfer, cents))
        self.check()
        if rest:
            kind, _, id = rest[0][0].partition("/")
            self.also(kind, id).move(transfer=transfer, cents=rest[0][1], rest=rest[1:])

    def check(self) -> None:
        if self.cents < 0:
            raise FailedPrecondition("no funds")

    @read
    def balance(self) -> int:
        return self.cents

    @read
    async def page(self, after: int) -> list[tuple[int, tuple[str, int]]]:
        return await self.history.first(1000, after=after)


class Purse(Holder):
    pass


class Account(Holder):
    def check(self) -> None:
        """Leave overdrafts to the table's CHECK constraint."""
