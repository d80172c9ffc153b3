"""The kind `sample`: each entity stores a string and counts its changes."""

from troupe import Caller, Entity, InvalidArgument, Policy, durable, read

# Clients may do only what is listed. @user needs a login, and @anybody does not.
access = Policy(
    roles="roles_of",
    calls={"write": "@user", "show": "@anybody", "previous": "author"},
)


class Sample(Entity, access=access):
    # The entity's state, with its default values.
    text: str = ""
    changes: int = 0
    author: str = ""
    replaced: str = ""

    def roles_of(self, caller: Caller) -> str | None:
        """Return the caller's role in this entity."""
        return "author" if caller.name == self.author else None

    @durable  # replies after the change is committed
    def write(self, text: str) -> int:
        """Replace the text and return the number of changes."""
        if not text:
            raise InvalidArgument("text: must not be empty")
        self.author = self.caller.name
        self.replaced = self.text
        self.text = text
        self.changes += 1
        return self.changes

    @read  # changes nothing
    def show(self) -> str:
        """Return the text."""
        return self.text

    @read
    def previous(self) -> str:
        """Return the text that the author has replaced."""
        return self.replaced
