"""The addresses that a client is opened with, as the command ``troupe`` takes them."""

from __future__ import annotations

import ipaddress
import re
from typing import NamedTuple

DEFAULT_PORT = 7700
ADDRESSES_MAX = 64
_HOST = re.compile(r"[A-Za-z0-9._-]+")
_UNIX_PATH_BYTES_MAX = 107


class Address(NamedTuple):
    """Where a node listens: a host and a port, or the path of a unix socket."""

    host: str = ""
    port: int = 0
    path: str = ""

    def __str__(self) -> str:
        """Return the address as people write it."""
        if self.path:
            return f"ipc://{self.path}"
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


def parse_addresses(text: str) -> list[Address]:
    """Read ``host:port``, ``tcp://host:port``, ``[v6]:port`` and ``ipc:///path``, between commas.

    A port left out is 7700. Raises ``ValueError``, which names the bad one.
    """
    items = [item.strip() for item in text.split(",")]
    addresses = [parse_address(item) for item in items if item]
    if not addresses:
        raise ValueError('no address given; expected host:port, such as "127.0.0.1:7700"')
    if len(addresses) > ADDRESSES_MAX:
        raise ValueError(f"more than {ADDRESSES_MAX} addresses")
    return addresses


def parse_address(item: str) -> Address:
    """Read one address."""
    try:
        scheme, separator, rest = item.partition("://")
        if not separator:
            return _parse_tcp(item)
        if scheme == "tcp":
            return _parse_tcp(rest)
        if scheme == "ipc":
            return _parse_ipc(rest)
        if "tls" in scheme:
            raise ValueError("enable TLS with options such as tls_ca, not in the address")
        raise ValueError("only tcp and ipc are supported")
    except ValueError as why:
        raise ValueError(
            f'address "{item[:200]}": {why}; expected host:port, tcp://host:port or ipc:///path'
        ) from None


def _parse_ipc(path: str) -> Address:
    if not path or "\0" in path:
        raise ValueError("the path is missing")
    if len(path.encode()) > _UNIX_PATH_BYTES_MAX:
        raise ValueError(f"the path exceeds the Unix socket limit of {_UNIX_PATH_BYTES_MAX} bytes")
    return Address(path=path)


def _parse_tcp(text: str) -> Address:
    if text.startswith("["):
        host, bracket, port = text[1:].partition("]")
        if not bracket:
            raise ValueError('a "]" is missing')
        if port and not port.startswith(":"):
            raise ValueError('only ":port" may follow the "]"')
        _check_v6(host)
        return Address(host, _parse_port(port[1:]) if port else DEFAULT_PORT)
    host, colon, port = text.partition(":")
    if ":" in port:
        raise ValueError(f"an IPv6 address must be in brackets, such as [::1]:{DEFAULT_PORT}")
    if not host or (not colon and host.isdigit()):  # a port alone
        raise ValueError("the host is missing")
    if not _HOST.fullmatch(host):
        raise ValueError("a host may contain only letters, digits, dots and hyphens")
    if len(host) > 253:
        raise ValueError("the host is longer than 253 bytes")
    return Address(host, _parse_port(port) if colon else DEFAULT_PORT)


def _check_v6(host: str) -> None:
    try:
        ipaddress.IPv6Address(host)  # with a zone, too: fe80::1%eth0
    except ValueError:
        raise ValueError("the text in brackets is not an IPv6 address") from None


def _parse_port(text: str) -> int:
    port = int(text) if text.isascii() and text.isdigit() and len(text) <= 5 else 0
    if not 1 <= port <= 65535:
        raise ValueError("the port must be a number from 1 to 65535")
    return port
