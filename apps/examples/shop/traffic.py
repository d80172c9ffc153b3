"""The wishes of the shop's customers, and the record of their answers. Shared by old-app and new-app."""

import argparse
import collections
import random
import signal
import sys
import threading
from datetime import datetime, timedelta

# Venues and users are numbered from 1, country by country.
COUNTRIES = ("FR", "DE", "ES", "IT", "PT")
VENUES_PER_COUNTRY, USERS_PER_COUNTRY = 20, 40
IDLE_USERS_PER_COUNTRY = 8  # the first ones: they are left for trying things by hand
FIRST_SLOT, DAYS, SLOTS_PER_DAY = datetime(2099, 1, 1, 19), 30, 4


def wish() -> tuple[int, str, int]:
    """Return a venue, a slot, and a user of the venue's country."""
    country = random.randrange(len(COUNTRIES))
    venue = country * VENUES_PER_COUNTRY + random.randint(1, VENUES_PER_COUNTRY)
    user = country * USERS_PER_COUNTRY + random.randint(IDLE_USERS_PER_COUNTRY + 1, USERS_PER_COUNTRY)
    slot = FIRST_SLOT + timedelta(days=random.randrange(DAYS), hours=random.randrange(SLOTS_PER_DAY))
    return venue, f"{slot:%Y-%m-%dT%H:%MZ}", user


def add_options(parser: argparse.ArgumentParser, clients: int, pause: float) -> None:
    parser.add_argument("--clients", type=int, default=clients, help="how many book at once [%(default)s]")
    parser.add_argument("--pause", type=float, default=pause, help="seconds between a client's bookings [%(default)s]")


class Ledger:
    """Prints a line `ANSWER VENUE SLOT USER [TEXT]` for each answer, and their counts at the end.

    Ctrl-C and SIGTERM set `ends`, so that clients can wait for the answers that are under way.
    """

    def __init__(self, program: str) -> None:
        self.ends = threading.Event()
        self._program = program
        self._counts = collections.Counter[str]()
        self._lock = threading.Lock()

    def note(self, answer: str, booking: tuple[int, str, int], text: str = "") -> None:
        with self._lock:
            self._counts[answer] += 1
            sys.stdout.write(" ".join([answer, *map(str, booking), *text.split()]) + "\n")
            sys.stdout.flush()

    def __enter__(self) -> "Ledger":
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, lambda *_: self.ends.set())
        return self

    def __exit__(self, *_: object) -> None:
        counts = ", ".join(f"{count} {answer}" for answer, count in self._counts.most_common())
        print(f"{self._program}: {counts or 'no answers'}", file=sys.stderr)
