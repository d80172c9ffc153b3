"""A new feature beside the old application: waitlist/42 offers freed slots of venue/42 to those who wait.

Events can be missed: the venue publishes only while it is in memory, and a node may die. So an event
only hurries the waitlist. What counts is the venue's list of bookings, which a reminder reads for as
long as anybody waits. An offer and its letter are one commit, so it is made once.
"""

import time
from dataclasses import dataclass
from typing import Any

from troupe import AlreadyExists, Entity, FailedPrecondition, NotFound, durable, read

LOOK_EVERY_S = 2
OFFER_STANDS_S = 15 * 60


class _Venue(Entity, kind="venue"):
    """Describes a method of gigbook's venue. A worker does not run a class whose name begins with _."""

    @read
    def bookings(self, after: str = "", limit: int = 1000) -> dict[str, Any]:
        """Return a page of bookings."""
        raise NotImplementedError


class Mailbox(Entity):
    letters: list[str]

    @durable
    def deliver(self, text: str) -> None:
        """Keep a letter for the user. The last 100 are kept."""
        self.letters = [*self.letters, text][-100:]


@dataclass
class Entry:
    slot: str
    user: str
    offered_at_ms: int | None = None


class Waitlist(Entity):
    entries: list[Entry]  # in the order in which they came

    def on_start(self) -> None:
        self.subscribe(f"venue:{self.id}")

    def on_event(self, topic: str, event: Any) -> None:
        if self.entries:
            self.start_timer(self._look, after=0.01)

    @durable
    async def join(self, slot: str, user: str) -> int:
        """Wait for a slot that is booked. Returns the user's place in its queue."""
        queue = [entry.user for entry in self.entries if entry.slot == slot]
        if user in queue:
            raise AlreadyExists(f"user/{user} waits for {slot} already")
        if not queue and slot not in await self._booked():
            raise FailedPrecondition(
                f"venue/{self.id} has no booking at {slot}: book it"
            )
        if not self.entries:
            self.remind(self._look, every=LOOK_EVERY_S)
        self.entries.append(Entry(slot, user))
        return len(queue) + 1

    @durable
    async def _look(self) -> None:
        """Offer each free slot to the first who waits for it."""
        try:
            booked, exists = await self._booked(), True
        except NotFound:  # the venue's rows are gone, or its map is
            booked, exists = dict[str, str](), False
        self.entries = [
            entry for entry in self.entries if not self._is_over(entry, booked)
        ]
        firsts = {entry.slot: entry for entry in reversed(self.entries)}
        for slot, entry in firsts.items():
            if slot in booked:  # somebody else was quicker; the user keeps his place
                entry.offered_at_ms = None
            elif exists and entry.offered_at_ms is None:
                entry.offered_at_ms = round(self.now * 1000)
                self.send(Mailbox, entry.user).deliver(
                    f"venue/{self.id} is free at {slot}"
                )
        if not self.entries:
            self.forget(self._look)

    def _is_over(self, entry: Entry, booked: dict[str, str]) -> bool:
        """Tell whether the user has got the slot, has let the offer lapse, or the slot is past."""
        offered = entry.offered_at_ms
        return (
            booked.get(entry.slot) == entry.user
            or (offered is not None and self.now > offered / 1000 + OFFER_STANDS_S)
            or entry.slot < time.strftime("%Y-%m-%dT%H:%MZ", time.gmtime(self.now))
        )

    async def _booked(self) -> dict[str, str]:
        """Return who has booked which slot."""
        booked: dict[str, str] = {}
        after = ""
        while True:
            page = await self.ask(_Venue, self.id).bookings(after=after, limit=1000)
            booked |= {one["slot"]: one["user"] for one in page.get("bookings", [])}
            if not (after := page.get("next", "")):
                return booked
