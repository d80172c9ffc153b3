"""Wallets, which count each payment once although its webhook may repeat for days."""

from troupe import Entity, Log, Policy, Table, durable, read

HOUR = 3600
KEEP_SECONDS = 4 * 24 * HOUR  # longer than the provider's three days of retries


class Wallet(Entity, access=Policy()):  # closed to users; only a back end calls it
    cents: int
    seen: Table[bool]  # by payment id
    expiries: Log[tuple[float, str]]  # when to forget each id, oldest first
    is_expiring: bool

    @durable
    async def top_up(self, payment: str, cents: int) -> None:
        """Add a payment, unless it was added in the last four days."""
        if await self.seen.has(payment):
            return
        self.cents += cents
        self.seen.set(payment, True)
        self.expiries.push((self.now + KEEP_SECONDS, payment))
        if not self.is_expiring:  # setting the reminder again would postpone it
            self.is_expiring = True
            self.remind(self.expire, after=KEEP_SECONDS)

    async def expire(self) -> None:
        """Forget up to 1,000 expired ids, and schedule the next run."""
        for seq, (due, payment) in await self.expiries.first(1000):
            if due > self.now:
                break
            self.seen.delete(payment)
            self.expiries.trim(seq + 1)
        oldest = await self.expiries.first(1)
        self.is_expiring = bool(oldest)
        if oldest:  # continue a backlog now; otherwise let an hour's ids accumulate
            _, (due, _) = oldest[0]
            self.remind(self.expire, at=due if due <= self.now else due + HOUR)

    @read
    def balance(self) -> int:
        """Return the balance in cents."""
        return self.cents
