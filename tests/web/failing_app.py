"""A worker that fails in many ways, for dashboard_application.mjs."""
from troupe import Entity, FailedPrecondition, Outcome, Task, durable, keep_history, task


@task(attempts=1)
async def charge(t: Task) -> None:
    raise ConnectionError("the bank is down")


class Note(Entity, history=keep_history(requests=["tag", "write"], redact=["card"])):
    text: str = ""
    edits: int = 0

    @durable
    def write(self, text: str, card: str = "") -> None:
        self.text = text
        self.edits += 1

    @durable
    def tag(self, tags: dict[str, list[str]]) -> None:
        self.edits += len(tags)

    @durable
    def announce(self, count: int) -> None:
        for number in range(count):
            self.cast(Note, f"reader{number}").hear()

    @durable
    def hear(self) -> None:
        pass

    @durable
    def fail(self, text: str) -> None:
        raise ValueError(text)

    @durable
    def decline(self) -> None:
        raise FailedPrecondition("sold out")

    @durable
    def decline_with(self, code: str) -> None:
        raise FailedPrecondition("é" * 300, code=code)

    @durable
    def grow(self) -> None:
        self.text = "x" * 4_200_000

    @durable
    def receive(self) -> None:
        raise KeyError("message")

    @durable
    def join(self) -> None:
        raise KeyError("participant")


class Clock(Entity):
    """A kind whose calls succeed, while all its background work fails."""

    @durable
    def wind(self) -> None:
        self.remind(self.ring, after=0)
        self.remind(self.transact, after=0)
        self.start_timer(self.tick, after=0)
        self.start_task(charge, done=self.charged)
        self.send(Note, "inbox").receive()
        self.send(Note, "closed").decline()

    def ring(self) -> None:
        raise FailedPrecondition("no bell")

    def tick(self) -> None:
        raise KeyError("timer")

    def transact(self) -> None:
        self.also(Note, "partner").join()

    def charged(self, outcome: Outcome[None]) -> None:
        raise KeyError("outcome")


class Broken(Entity):
    def on_start(self) -> None:
        raise KeyError("hook")

    @durable
    def poke(self) -> None:
        pass
