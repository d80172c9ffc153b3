"""Batches on a real node, whose worker runs this file."""

import asyncio
import sys
import unittest
from typing import Any

from children import DEADLINE_S, wait
from client_cluster import Cluster, needs_nodes

from troupe import AsyncClient, Client, Entity, FailedPrecondition, durable

runs: list[int] = []


class Sale(Entity):
    plan: str = "x" * 4096  # large enough for batches
    sold: list[int]
    paid: int

    @durable(repeatable=True)
    def buy(self, seat: int) -> int:
        """Return how often the call has run: more than once only if its batch was undone."""
        runs.append(seat)
        self.sold.append(seat)
        self.send(Sale, "till").pay(seat)
        if seat < 0:
            raise FailedPrecondition("declined")
        return runs.count(seat)

    @durable
    def pay(self, cents: int) -> None:
        self.paid += cents

    def view(self) -> int:
        return len(self.sold)


async def buy_all(address: str, seats: list[int]) -> list[Any]:
    async with AsyncClient(address, timeout=DEADLINE_S) as client:
        calls = (client.call("sale/a", "buy", {"seat": seat}) for seat in seats)
        return await asyncio.gather(*calls, return_exceptions=True)


@needs_nodes
class OnRealNode(unittest.TestCase):
    def test_each_call_of_a_batch_counts_once_also_beside_a_refusal(self) -> None:
        sold: list[int] = []
        with (
            Cluster(1, "--worker", f"{sys.executable} -m troupe {__file__}") as cluster,
            Client(cluster.address, timeout=DEADLINE_S) as client,
        ):

            def rush(*declined: int) -> bool:
                """Sell some seats, and return whether a batch was undone."""
                seats = list(range(len(sold), len(sold) + 8))
                replies = asyncio.run(buy_all(cluster.address, [*seats[:4], *declined, *seats[4:]]))
                errors = [type(reply) for reply in replies if not isinstance(reply, int)]
                self.assertEqual([FailedPrecondition] * len(declined), errors)
                sold.extend(seats)
                self.assertEqual(sold, sorted(client.get(Sale, "a").sold))
                wait("the payments", lambda: client.get(Sale, "till").paid == sum(sold))
                return any(isinstance(reply, int) and reply > 1 for reply in replies)

            client(Sale, "till").pay(0)
            self.assertFalse(rush())
            wait("an undone batch", lambda: rush(-1))
