"""An old application and callers that compete for the slots of gigbook's venues, and what they were told.

    with race([Writer(t.url, choose), Caller(client, choose)], per_second=50) as told:
        t.troupe("take", "venue")
    expect("nothing is lost", not told.lost(Session(t.url)))

For take_kills.py and tools/bench/take.py. SQL goes through libpq, so that a transaction costs no process, and its error has
its SQLSTATE."""
import collections
import contextlib
import ctypes
import ctypes.util
import datetime
import os
import random
import sys
import threading
import time
import uuid
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "sdk", "python", "src"))
from troupe import Client, Refused, Unanswered  # noqa: E402

BOOKED, UNANSWERED = "booked", "unanswered"
KEPT_BY_TROUPE, SLOT_IS_TAKEN, OLD_SNAPSHOT, NO_CONNECTION = "TM100", "23505", "40001", "08006"  # SQLSTATEs
KEPT_BY_TABLES, SLOT_IS_BOOKED = "FAILED_PRECONDITION", "ALREADY_EXISTS"  # statuses
FIRST_SLOT = datetime.datetime(2098, 1, 1)

pq = ctypes.CDLL(ctypes.util.find_library("pq") or "libpq.so.5")
for name, result, arguments in (
        ("PQconnectdb", ctypes.c_void_p, [ctypes.c_char_p]), ("PQfinish", None, [ctypes.c_void_p]),
        ("PQstatus", ctypes.c_int, [ctypes.c_void_p]), ("PQerrorMessage", ctypes.c_char_p, [ctypes.c_void_p]),
        ("PQtransactionStatus", ctypes.c_int, [ctypes.c_void_p]),
        ("PQexec", ctypes.c_void_p, [ctypes.c_void_p, ctypes.c_char_p]), ("PQclear", None, [ctypes.c_void_p]),
        ("PQresultStatus", ctypes.c_int, [ctypes.c_void_p]), ("PQntuples", ctypes.c_int, [ctypes.c_void_p]),
        ("PQgetvalue", ctypes.c_char_p, [ctypes.c_void_p, ctypes.c_int, ctypes.c_int]),
        ("PQresultErrorField", ctypes.c_char_p, [ctypes.c_void_p, ctypes.c_int])):
    getattr(pq, name).restype, getattr(pq, name).argtypes = result, arguments
CONNECTION_OK, COMMAND_OK, TUPLES_OK, IN_FAILED_TRANSACTION, FIELD_SQLSTATE = 0, 1, 2, 3, ord("C")  # of libpq-fe.h


class SqlError(Exception):
    def __init__(self, state: str, text: str) -> None:
        super().__init__(f"{state}: {text}")
        self.state = state


class Session:
    """A connection, which is made anew when it has broken."""

    def __init__(self, url: str, name: str = "test") -> None:
        self.url, self.connection = f"{url}&application_name={name}&options=-cclient_min_messages%3Derror", None

    def run(self, text: str) -> list[str]:
        """Return the first column of the last statement. An error rolls the transaction back."""
        self.connection = self.connection or pq.PQconnectdb(self.url.encode())
        result = pq.PQexec(self.connection, text.encode())
        try:
            if pq.PQresultStatus(result) in (COMMAND_OK, TUPLES_OK):
                return [pq.PQgetvalue(result, row, 0).decode() for row in range(pq.PQntuples(result))]
            why = pq.PQerrorMessage(self.connection).decode()
            if pq.PQstatus(self.connection) != CONNECTION_OK:
                self.close()
                raise SqlError(NO_CONNECTION, why)
            if pq.PQtransactionStatus(self.connection) == IN_FAILED_TRANSACTION:
                pq.PQclear(pq.PQexec(self.connection, b"ROLLBACK"))
            raise SqlError((pq.PQresultErrorField(result, FIELD_SQLSTATE) or b"").decode(), why)
        finally:
            pq.PQclear(result)

    def close(self) -> None:
        """Drop the connection without a commit, as the death of its process does."""
        pq.PQfinish(self.connection)
        self.connection = None


class Booking(NamedTuple):
    venue: int
    slot: str
    user: int

    def insert(self) -> str:
        return f"INSERT INTO app.bookings (venue_id, starts_at, user_id) VALUES ({self.venue}, '{self.slot}', {self.user})"


def slot(number: int) -> str:
    return (FIRST_SLOT + datetime.timedelta(minutes=number)).strftime("%Y-%m-%dT%H:%MZ")


class Attempt(NamedTuple):
    who: str
    bookings: list[Booking]
    outcome: str  # BOOKED, a SQLSTATE or a status
    text: str
    begun: float
    seconds: float


class Writer:
    """A client of the old application. It books at `venues` venues in one transaction, in the order of their ids."""

    def __init__(self, url: str, choose: Callable[[], Booking], isolation: str = "READ COMMITTED", venues: int = 1) -> None:
        self.session, self.choose, self.who, self.venues = Session(url, "old-app"), choose, isolation, venues

    def book(self) -> tuple[list[Booking], str, str]:
        bookings = sorted({one.venue: one for one in (self.choose() for _ in range(self.venues))}.values())
        try:
            self.session.run(f"BEGIN ISOLATION LEVEL {self.who}; SELECT price_cents FROM app.venues WHERE id = {bookings[0].venue}")
            for booking in bookings:
                self.session.run(booking.insert())
            self.session.run("COMMIT")
        except SqlError as error:
            return bookings, error.state, str(error)
        return bookings, BOOKED, ""


class Caller:
    who = "call"

    def __init__(self, client: Client, choose: Callable[[], Booking]) -> None:
        self.client, self.choose = client, choose

    def book(self) -> tuple[list[Booking], str, str]:
        booking = self.choose()
        request = {"slot": booking.slot, "user": str(booking.user), "reference": uuid.uuid4().hex}
        try:
            self.client.call(f"venue/{booking.venue}", "book", request)
        except Refused as error:
            return [booking], error.status, error.text
        except Unanswered as error:
            return [booking], UNANSWERED, error.text
        return [booking], BOOKED, ""


class Told:
    """The attempts of all clients, with their answers."""

    def __init__(self, attempts: Sequence[Attempt] = ()) -> None:
        self.attempts = list(attempts)

    def booked(self) -> list[Booking]:
        return [booking for one in list(self.attempts) if one.outcome == BOOKED for booking in one.bookings]

    def sold_twice(self) -> list[tuple[int, str]]:
        return [place for place, n in collections.Counter(booking[:2] for booking in self.booked()).items() if n > 1]

    def lost(self, session: Session) -> list[Booking]:
        """Return the acknowledged bookings that the table does not have, or has as cancelled."""
        booked = self.booked()
        rows = set(session.run("""SELECT concat_ws(' ', venue_id, to_char(starts_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI"Z"'), user_id)
                                    FROM app.bookings WHERE status <> 'cancelled'"""))
        return [one for one in booked if "%d %s %d" % one not in rows]


@contextlib.contextmanager
def race(clients: Sequence[Writer | Caller], per_second: float) -> Iterator[Told]:
    """Have each client book so often, or as often as its answers allow, until the end of the block."""
    told, over, failures = Told(), threading.Event(), list[Exception]()

    def go_on(client: Writer | Caller) -> None:
        due = time.monotonic()
        try:
            while not over.wait(max(0, (due := due + random.expovariate(per_second)) - time.monotonic())):
                begun = time.monotonic()
                told.attempts.append(Attempt(client.who, *client.book(), begun, time.monotonic() - begun))
                due = max(due, time.monotonic() - 1 / per_second)  # no burst after a long wait
        except Exception as error:
            failures.append(error)

    threads = [threading.Thread(target=go_on, args=(client,), daemon=True) for client in clients]
    for thread in threads:
        thread.start()
    try:
        yield told
    finally:
        over.set()
    for thread in threads:
        thread.join()
    if failures:
        raise failures[0]
