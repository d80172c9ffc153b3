"""Things for sale. Every user may call them, and `cancel` checks its caller itself."""

from troupe import AlreadyExists, Entity, NotFound, PermissionDenied, Policy, durable


class Offer(Entity, access=Policy(calls={"place": "@user", "cancel": "@user"})):
    seller: str
    title: str

    @durable
    def place(self, title: str) -> None:
        """Offer something. The caller is its seller."""
        if self.seller:
            raise AlreadyExists("There is an offer of this name already.")
        self.seller, self.title = self.caller.name, title[:200]

    @durable
    def cancel(self) -> None:
        """Take the offer back."""
        if not self.seller:
            raise NotFound("There is no such offer.")
        if self.caller.name != self.seller:
            raise PermissionDenied("Only the seller may cancel.")
        self.delete()
