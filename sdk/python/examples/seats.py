"""Seats of a venue, each held for 15 minutes until it is paid, and guests who are told."""

from troupe import AlreadyExists, Entity, NotFound, Policy, durable, read

HOLD = 15 * 60  # s


class Guest(Entity, access=Policy(calls={"news": "@self"})):
    notices: list[str]

    @durable
    def notify(self, text: str) -> None:
        """Tell the guest something. The last 50 notices are kept."""
        self.notices = [*self.notices, text][-50:]

    @read
    def news(self) -> list[str]:
        """Return the notices, the latest one last."""
        return self.notices


# `pay` has no rule, so only a back end with the cluster secret can call it.
class Venue(Entity, access=Policy(calls={"book": "@user", "free": "@anybody"})):
    seats: int = 100
    booked: dict[int, str]  # seat: guest
    held: dict[int, float]  # seat: until when, if it is not paid

    @durable
    def book(self, seat: int) -> None:
        """Hold a seat for the caller, who has 15 minutes to pay."""
        if not 1 <= seat <= self.seats:
            raise NotFound(f"seats are numbered from 1 to {self.seats}")
        if seat in self.booked:
            raise AlreadyExists(f"seat {seat} is taken")
        self.booked[seat], self.held[seat] = self.caller.name, self.now + HOLD
        self.remind(self.lapse, at=min(self.held.values()))

    @durable
    def pay(self, seat: int) -> None:
        """Make a held seat the guest's."""
        if self.held.pop(seat, None) is None:
            raise NotFound(f"seat {seat} is not held (any more)")
        self.send(Guest, self.booked[seat]).notify(f"seat {seat} is yours")

    def lapse(self) -> None:  # no decorator: only the reminder calls it
        for seat in [s for s, until in self.held.items() if until <= self.now]:
            self.send(Guest, self.booked.pop(seat)).notify(f"seat {seat} was not paid")
            del self.held[seat]
        if self.held:
            self.remind(self.lapse, at=min(self.held.values()))

    @read
    def free(self) -> list[int]:
        """Return the numbers of all free seats."""
        return [seat for seat in range(1, self.seats + 1) if seat not in self.booked]
