"""Two kinds with the same methods. The benchmark gives one of them a map."""

from troupe import Entity, durable

NAME = "A name of ordinary length"


class Plain(Entity):
    name: str = ""
    n: int = 0

    @durable
    def put(self, n: int) -> None:
        self.name, self.n = NAME, n

    @durable
    def touch(self, n: int) -> None:
        self.name = NAME


class Mapped(Entity):
    name: str = ""
    n: int = 0

    @durable
    def put(self, n: int) -> None:
        self.name, self.n = NAME, n

    @durable
    def touch(self, n: int) -> None:
        self.name = NAME
