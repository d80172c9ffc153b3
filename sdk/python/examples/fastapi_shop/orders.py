"""Orders, which a payment provider marks as paid."""

from dataclasses import dataclass

from troupe import (
    AlreadyExists,
    Entity,
    InvalidArgument,
    NotFound,
    Policy,
    durable,
    read,
)

PRICES = {"tea": 450, "cake": 600}


@dataclass
class Summary:
    item: str
    cents: int
    paid: bool


class Order(Entity, access=Policy()):  # closed to users; api.py has the cluster secret
    item: str
    cents: int
    payment: str

    @durable
    def place(self, item: str) -> Summary:
        """Create the order. Repeating the call changes nothing."""
        if item not in PRICES:
            raise InvalidArgument(f"The item must be one of: {', '.join(PRICES)}.")
        if not self.item:
            self.item, self.cents = item, PRICES[item]
        elif self.item != item:
            raise AlreadyExists("Another order has this id.")
        return self.show()

    @durable
    def pay(self, payment: str, cents: int) -> None:
        """Record a payment once, however often the provider reports it."""
        if cents != self.show().cents:
            raise InvalidArgument(f"The order costs {self.cents} cents.")
        if self.payment == payment:
            return
        if self.payment:
            raise AlreadyExists("The order has already been paid.")
        self.payment = payment
        self.publish({"paid": cents})

    @read
    def show(self) -> Summary:
        """Return the order."""
        if not self.item:
            raise NotFound("There is no such order.")
        return Summary(self.item, self.cents, bool(self.payment))
