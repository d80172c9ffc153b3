"""The on-sale of apps/market, against the same rules in SQL (apps/market-pg.ts)."""

import hashlib
import json
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

import install
import servers
from database import Database
from http_load import Call, HttpSystem, Reply, rate
from results import RATE, Sample, expect
from sandbox import HOST, Sandbox, wait_until
from turns import rounds, settled

from sections.peers import PG

BUYERS_PER_SEAT = 10
TAKEN = 409
CHECKS_AT_ONCE = 8
ORGANISER = "organiser"
POLICIES_DECIDE = "version 2\nbind app @anybody\nallow app * @policy\n"
ANSWERS = "The market's on-sale at one gig, all answers"
SALES = "The market's on-sale at one gig, seats until sold out"


def token(user: str) -> str:
    return f"token-of-the-benchmark-for-{user}"


def write_acl(box: Sandbox, users: list[str]) -> None:
    """Write an ACL with an API token for each user. The market's policies decide."""
    hashes = {user: hashlib.sha256(token(user).encode()).hexdigest() for user in users}
    lines = "".join(f"token {digest} {user}\n" for user, digest in hashes.items())
    (box.folder / "acl").write_text(POLICIES_DECIDE + lines)


def start_provider(box: Sandbox) -> HttpSystem:
    """Start the stand-in for the payment provider, and tell later servers its address."""
    install.npm_packages(install.MARKET)
    program = servers.compile_app(box, install.MARKET / "stand-ins/main.ts")
    file = box.folder / "stand-ins.env"
    # Nobody pays, so the provider sends no webhook to the market's address.
    addresses = ["--port=0", f"--host={HOST}", f"--market=http://{HOST}:0"]
    box.start("node", program, *addresses, f"--out={file}", probe=file.stat)
    for line in file.read_text().splitlines():
        name, _, value = line.partition("=")
        if not name.startswith("TROUPE_"):
            box.environment[name] = value
    port = urlsplit(box.environment["PAYMENTS_URL"]).port
    return HttpSystem("The provider", box, port or 0)


def sell(
    system: HttpSystem, provider: HttpSystem, buyers: list[str], title: str
) -> list[Reply]:
    """Put a gig on sale, and check that each seat has one order and one payment."""
    seats = len(buyers) // BUYERS_PER_SEAT
    starts_at = int(time.time() + 86_400) * 1000
    listing = {"title": title, "startsAt": starts_at, "cents": 1000, "seats": seats}
    # An organisation may have only a few gigs, and a user only a few organisations.
    organiser = token(f"{ORGANISER}-{title}")
    system.call(f"org/{title}/create", {"name": title}, organiser)
    gig = system.call(f"org/{title}/announce", listing, organiser)
    calls = [
        Call(f"gig/{gig}/checkout", json.dumps({"seat": i % seats + 1}), token(buyer))
        for i, buyer in enumerate(buyers)
    ]
    settled(system.box)
    replies = system.send(calls, refusal=TAKEN)

    orders = {i: json.loads(r.text) for i, r in enumerate(replies) if r.status != TAKEN}
    sold = Counter(i % seats for i in orders)
    expect(f"{system.name}: seats and orders", (len(sold), len(orders)), (seats, seats))

    def await_payment(i: int) -> None:
        has_link = has_payment_link(system, buyers[i], orders[i], i % seats + 1)
        wait_until(f"{system.name}: order {orders[i]} has a payment", has_link)

    with ThreadPoolExecutor(CHECKS_AT_ONCE) as pool:
        list(pool.map(await_payment, orders))
    key = system.box.environment["PAYMENTS_KEY"]
    payments = json.loads(provider.request("/payments", token=key))
    paid = sorted(one["reference"] for one in payments if one["title"] == title)
    expect(
        f"{system.name}: each order has one payment",
        paid == sorted(orders.values()),
        True,
    )
    return replies


def has_payment_link(
    system: HttpSystem, buyer: str, order: str, seat: int
) -> Callable[[], bool]:
    def check() -> bool:
        ticket = system.call(f"order/{order}/details", {}, token(buyer))
        expect(f"order {order}", (ticket["seat"], ticket["status"]), (seat, "held"))
        return bool(ticket.get("payUrl"))

    return check


def sales_rate(replies: list[Reply]) -> float:
    return rate([reply for reply in replies if reply.status != TAKEN])


def on_sale(box: Sandbox) -> Iterator[Sample]:
    if not box.options.wants(ANSWERS, SALES):
        return
    seats, sales = box.options.size(1000, 20), box.options.rounds + 1
    users = [f"buyer-{i}" for i in range(seats * (BUYERS_PER_SEAT + sales))]
    titles = [f"{side}-{sale}" for sale in range(sales) for side in (0, 1)]
    write_acl(box, users + [f"{ORGANISER}-{title}" for title in titles])
    provider = start_provider(box)
    worker = servers.typescript_worker(box, install.MARKET / "app.ts")
    node = servers.Node(box, Database(box).url, worker, "--acl=acl")
    peer = servers.node_pg(box, Database(box).url, "market-pg.ts")
    systems = HttpSystem("Troupe", box, node.port), HttpSystem(PG, box, peer)

    def both_sell(sale: int, size: int) -> list[list[Reply]]:
        # The first buyers get the seats, and they are new in each sale.
        buyers = users[sale * seats :][: size * BUYERS_PER_SEAT]
        return [sell(s, provider, buyers, f"{i}-{sale}") for i, s in enumerate(systems)]

    both_sell(0, seats // 2)  # warms up
    for done in rounds(box):
        ours, theirs = both_sell(done + 1, seats)
        yield Sample(ANSWERS, RATE, rate(ours), PG, rate(theirs), required=5)
        yield Sample(SALES, RATE, sales_rate(ours), PG, sales_rate(theirs))
