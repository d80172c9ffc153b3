"""TCP ports for tests that run at the same time.

A test owns a TCP port while it has the UDP port of the same number bound: see
tests/support/ports.h.
"""

import atexit
import random
import socket

FIRST, LAST, ATTEMPTS_MAX = 10000, 32000, 1000


def free_port() -> int:
    """Reserve a port until this process exits."""
    for _ in range(ATTEMPTS_MAX):
        address = ("127.0.0.1", random.SystemRandom().randrange(FIRST, LAST))
        reservation = socket.socket(type=socket.SOCK_DGRAM)
        try:
            reservation.bind(address)
            with socket.socket() as probe:
                probe.bind(address)
        except OSError:
            reservation.close()
            continue
        atexit.register(reservation.close)
        return address[1]
    raise OSError(f"no free port between {FIRST} and {LAST}")


def free_ports(count: int) -> list[int]:
    """Reserve several ports."""
    return [free_port() for _ in range(count)]


def free_address() -> str:
    """Reserve a port, and return it as HOST:PORT."""
    return f"127.0.0.1:{free_port()}"
