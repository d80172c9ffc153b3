"""`troupe take` and the triggers of a map, on gigbook's tables."""

import multiprocessing
import random
import time
from collections.abc import Callable, Iterator
from multiprocessing.connection import Connection

import booking_race as race
import install
from results import MS, RATE, Sample, expect
from runner import Part
from sandbox import Sandbox, wait_until
from troupe import Client
from turns import rounds, timed

from sections.tables import COPY, Deployment

MAPS = install.ROOT / "apps/gigbook/maps"
WRITERS, WRITES_PER_S, CALLERS, CALLS_PER_S = 12, 600, 64, 640
SLOTS = 200  # of each venue, so that few clients meet at one
INSERTS_PER_TURN = 200
OUTCOMES = {
    race.BOOKED,
    race.KEPT_BY_TROUPE,
    race.SLOT_IS_TAKEN,
    race.KEPT_BY_TABLES,
    race.SLOT_IS_BOOKED,
}
BUSY = "p99 of the old application's transactions during `troupe take`"
TRIGGER = "An insert into a mapped table"
FLAT = "`troupe take` of venues without bookings"


class Venues(Deployment):
    def __init__(self, box: Sandbox) -> None:
        super().__init__(box)
        self.database.sql((MAPS / "schema.sql").read_text())

    def fill(self, venues: int) -> None:
        """Add venues with two bookings each, and as many users."""
        each = f"FROM generate_series(1, {venues}) n"
        self.database.sql(f"""
            INSERT INTO app.venues
                (name, city, country, latitude, longitude, capacity, price_cents, currency)
            SELECT 'Hall ' || n, 'Paris', 'FR', 48.5, 2.25, 100 + n, 5000, 'EUR' {each};
            INSERT INTO app.users (email, name)
            SELECT 'user' || n || '@example.org', 'User ' || n {each};
            INSERT INTO app.bookings (venue_id, user_id, starts_at)
            SELECT n, n, timestamptz '2099-01-01 19:00+00' + h * interval '1 hour'
            {each}, generate_series(0, 1) h;
            ANALYZE""")

    def await_empty(self, rows: str) -> None:
        query = f"SELECT count(*) FROM {rows}"
        wait_until(f"{rows} is empty", lambda: self.database.number(query) == 0)

    def use_map(self) -> None:
        self.troupe("map", "use", MAPS / "venue.sql")
        self.await_empty("troupe.changed WHERE id <> ''")
        self.database.quiet_down()

    def check_taken(self, venues: int) -> None:
        taken = "SELECT count(*) FROM troupe.keeper WHERE kind = 'venue' AND keeper = 'troupe'"
        expect("taken venues", self.database.number(taken), venues)


def book(v: Venues, venues: int, by_sql: bool, parent: Connection) -> None:
    """Play one side in its own process, so that the other's Python is not in its times."""

    def choose() -> race.Booking:
        venue, user = random.randint(1, venues), random.randint(1, venues)
        return race.Booking(venue, race.slot(random.randrange(SLOTS)), user)

    with Client(v.node.address, timeout=30) as client:
        clients: list[race.Writer | race.Caller]
        if by_sql:
            clients = [race.Writer(v.database.url, choose) for _ in range(WRITERS)]
        else:
            clients = [race.Caller(client, choose) for _ in range(CALLERS)]
        per_s = WRITES_PER_S if by_sql else CALLS_PER_S
        with race.race(clients, per_s / len(clients)) as told:
            parent.send("started")
            parent.recv()
    parent.send(told.attempts)


def start_side(v: Venues, venues: int, by_sql: bool) -> Connection:
    fork = multiprocessing.get_context("fork")
    here, there = fork.Pipe()
    process = fork.Process(target=book, args=(v, venues, by_sql, there))
    process.start()
    v.box.callback(process.join)
    v.box.callback(process.kill)
    there.close()
    here.recv()
    return here


def p99_ms(attempts: list[race.Attempt], began: float, ended: float) -> float:
    during = [a for a in attempts if began <= a.begun + a.seconds and a.begun < ended]
    return 1000 * sorted(a.seconds for a in during)[len(during) * 99 // 100]


def busy(box: Sandbox) -> Sample:
    """Take all venues while clients book by SQL and by calls."""
    venues, before_s = box.options.size(5000, 100), 3 * box.options.seconds
    v = Venues(box)
    v.fill(venues)
    v.use_map()
    pipes = [start_side(v, venues, by_sql) for by_sql in (True, False)]
    time.sleep(box.options.seconds + before_s)
    began = time.monotonic()
    v.troupe("take", "venue")
    ended = time.monotonic()
    time.sleep(box.options.seconds)
    for pipe in pipes:
        pipe.send(None)
    old, calls = (pipe.recv() for pipe in pipes)

    v.check_taken(venues)
    v.await_empty("troupe.behind")
    v.troupe("diff", "venue")
    told, session = race.Told(old + calls), race.Session(v.database.direct_url)
    box.callback(session.close)
    expect(
        "other errors",
        {a.text for a in told.attempts if a.outcome not in OUTCOMES},
        set(),
    )
    expect("lost bookings", told.lost(session), [])
    expect("slots that were sold twice", told.sold_twice(), [])
    before = p99_ms(old, began - before_s, began)
    return Sample(BUSY, MS, p99_ms(old, began, ended), "Before", before)


def flat(box: Sandbox) -> Sample:
    count = box.options.size(50_000, 500)
    rows = (
        f"{n},Hall {n},Paris,FR,48.{n},2.{n},5000,EUR\n" for n in range(1, count + 1)
    )
    (box.folder / "venues.csv").write_text("".join(rows))
    v = Venues(box)
    columns = "id, name, city, country, latitude, longitude, price_cents, currency"
    copy_s = v.copy_s(f"app.venues ({columns})", "venues.csv CSV")
    v.database.sql("ANALYZE")
    v.use_map()
    take_s = timed(v.troupe, "take", "venue")
    v.check_taken(count)
    return Sample(FLAT, RATE, count / take_s, COPY, count / copy_s)


def trigger(box: Sandbox) -> Iterator[Sample]:
    """Insert rows one by one in a loop in the server, where no round trip hides the trigger."""
    if not box.options.wants(TRIGGER):
        return
    venues = box.options.size(5000, INSERTS_PER_TURN)
    v = Venues(box)
    v.fill(venues)
    v.database.sql("""
        CREATE TABLE app.bare (LIKE app.bookings INCLUDING ALL,
            FOREIGN KEY (venue_id) REFERENCES app.venues,
            FOREIGN KEY (user_id) REFERENCES app.users);
        INSERT INTO app.bare SELECT * FROM app.bookings""")
    v.use_map()
    v.node.server.stop()  # the node's reads would take time from the server
    session = race.Session(v.database.direct_url)
    box.callback(session.close)
    session.run("SET synchronous_commit = off")
    for done in rounds(box):
        seconds = {"bookings": 0.0, "bare": 0.0}
        for first in range(done * venues, (done + 1) * venues, INSERTS_PER_TURN):
            for table in seconds:
                loop = f"""DO $$ BEGIN
                    FOR n IN {first} .. {first + INSERTS_PER_TURN - 1} LOOP
                        INSERT INTO app.{table} (venue_id, user_id, starts_at)
                        VALUES (n % {venues} + 1, n % {venues} + 1,
                                timestamptz '2098-01-01' + n * interval '1 min');
                    END LOOP; END $$"""
                seconds[table] += timed(session.run, loop)
        mapped, bare = (1e6 * total / venues for total in seconds.values())
        yield Sample(TRIGGER, " µs", mapped, "No map", bare)
    noted = v.database.number("SELECT count(*) FROM troupe.changed")
    expect("the trigger has noted each row", noted >= venues * box.options.rounds, True)


def afresh(title: str, measure: Callable[[Sandbox], Sample]) -> Part:
    """Return a part that gives each round a new database."""

    def part(box: Sandbox) -> Iterator[Sample]:
        for _ in rounds(box) if box.options.wants(title) else ():
            with Sandbox(box.options, box.notes) as fresh:
                sample = measure(fresh)
            yield sample

    return part


PARTS = [trigger, afresh(FLAT, flat), afresh(BUSY, busy)]
