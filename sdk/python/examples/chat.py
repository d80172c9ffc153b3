"""Chat rooms. Read a room's lines with `page`, and watch the topic chat:lobby for new ones."""

from dataclasses import dataclass
from typing import Any

from troupe import Entity, InvalidArgument, Log, Policy, durable, read


@dataclass
class Line:
    name: str
    text: str


@dataclass
class Said:
    """An event in the format that `follow` expects in a web page."""

    seq: int
    value: Line


access = Policy(calls={"say": "@user", "page": "@user"}, view="@user")


class Chat(Entity, access=access, events=Said, version=1):
    lines: Log[Line]

    @durable
    def say(self, text: str) -> int:
        """Say a line in the room. Returns its number."""
        if not 1 <= len(text) <= 1000:
            raise InvalidArgument("a line has 1 to 1,000 characters")
        line = Line(self.caller.name, text)
        seq = self.lines.push(line)
        self.publish(Said(seq, line))
        return seq

    @read
    async def page(self, before: int | None = None) -> list[tuple[int, Line]]:
        """Return the last 20 lines, or the 20 before a number."""
        return await self.lines.last(20, before=before)

    @classmethod
    def upgrade(cls, state: dict[str, Any], version: int) -> dict[str, Any]:
        """Move the list of version 0 into the log, which numbers its lines from 1."""
        return {"lines": [Line(old["name"], old["text"]) for old in state["lines"]]}
