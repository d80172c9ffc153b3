"""Customers who pay invoices through an unreliable provider, and get a weekly digest."""

import json
import os
from dataclasses import dataclass
from typing import Literal
from urllib.error import HTTPError
from urllib.request import Request, urlopen

from troupe import (
    AlreadyExists,
    BlockingTask,
    Entity,
    FailedPrecondition,
    InvalidArgument,
    Outcome,
    Policy,
    Unavailable,
    durable,
    task,
)


def post(path: str, key: str, **body: object) -> str:
    """Create something at the provider, once per key, and return its ID."""
    url = os.environ.get("PROVIDER_URL", "http://127.0.0.1:8900").rstrip("/") + path
    headers = {"Content-Type": "application/json", "Idempotency-Key": key}
    request = Request(url, json.dumps(body).encode(), headers)
    try:
        with urlopen(request, timeout=50) as response:
            return str(json.load(response)["id"])
    except HTTPError as error:
        with error:
            if error.code == 402:  # FailedPrecondition is not retried
                raise FailedPrecondition("the card was declined") from None
            raise Unavailable(f"the provider returned HTTP {error.code}") from None
    except OSError as error:
        raise Unavailable(f"no response from the provider: {error}") from None


@task(timeout=60, attempts=10)
def charge(t: BlockingTask, card: str, cents: int) -> str:
    return post("/charges", t.key, card=card, cents=cents)


@task(timeout=60, attempts=10)
def mail(t: BlockingTask, to: str, text: str) -> None:
    post("/mails", t.key, to=to, text=text)


@dataclass
class Payment:
    cents: int
    status: Literal["pending", "paid", "declined", "unknown"] = "pending"
    charge: str = ""


access = Policy(
    calls={"pay": "@self", "start_digest": "@self", "stop_digest": "@self"},
    view="@self",
)


class Customer(Entity, access=access):
    payments: dict[str, Payment]  # by invoice
    unreported: list[str]

    @durable
    def pay(self, invoice: str, card: str, cents: int) -> None:
        if cents <= 0:
            raise InvalidArgument("cents must be positive")
        earlier = self.payments.get(invoice)
        if earlier and earlier.status != "declined":
            raise AlreadyExists(f"the payment of {invoice} is {earlier.status}")
        self.payments[invoice] = Payment(cents)
        self.start_task(
            charge, done=self.charged, label=invoice, card=card, cents=cents
        )

    def charged(self, outcome: Outcome[str]) -> None:
        payment = self.payments[outcome.label]
        if outcome.status == "ok":
            payment.status, payment.charge = "paid", outcome.result
            self.unreported.append(outcome.label)
        elif isinstance(outcome.error, FailedPrecondition):
            payment.status = "declined"
        else:  # an attempt without a response may have charged the card
            payment.status = "unknown"
            self.log.error("ask the provider about the key %s", outcome.key)
        self.publish({"invoice": outcome.label, "status": payment.status})

    @durable
    def start_digest(self, email: str, zone: str = "UTC") -> None:
        """Mail a digest on Mondays at 07:00 local time."""
        self.remind(self.digest, cron="0 7 * * 1", zone=zone, email=email)

    @durable
    def stop_digest(self) -> None:
        self.forget(self.digest)

    def digest(self, email: str) -> None:
        if not self.unreported:
            return
        cents = sum(self.payments[invoice].cents for invoice in self.unreported)
        text = f"You paid {cents / 100:.2f} for {', '.join(self.unreported)}."
        # With its own label, a parked mail does not block next week's.
        self.start_task(mail, label=self.key, to=email, text=text)
        self.unreported.clear()
