"""The kind `sample`: each entity stores a string and counts its changes."""

from troupe import Entity, InvalidArgument, durable, read


class Sample(Entity):
    # The entity's state, with its default values.
    text: str = ""
    changes: int = 0

    @durable  # replies after the change is committed
    def write(self, text: str) -> int:
        """Replace the text and return the number of changes."""
        if not text:
            raise InvalidArgument("text: must not be empty")
        self.text = text
        self.changes += 1
        return self.changes

    @read  # changes nothing
    def show(self) -> str:
        """Return the text."""
        return self.text
