"""The options of both clients."""

from __future__ import annotations

import os
from typing import Self

from ..decorators import Terms
from ..durations import Duration, seconds
from . import rpc
from .address import parse_addresses
from .call import check_user
from .keys import SECRET_IN_VARIABLE, KeyFiles, Keys, TokenFunction

Path = str | os.PathLike[str]


def _check_timeout(timeout: Duration) -> float:
    time = seconds(timeout)
    if not 0 < time <= rpc.TIMEOUT_MS_MAX / 1000:
        raise ValueError(f"a timeout must be above 0 and at most 3,600 seconds, not {time}")
    return time


def _or_variable(given: Path | None, variable: str) -> str:
    return os.environ.get(variable, "") if given is None else os.fspath(given)


class Uncopied:
    """Stands for a connection or a watch, so a copy is the object itself."""

    def __copy__(self) -> Self:
        """Return the object."""
        return self

    def __deepcopy__(self, _: object) -> Self:
        """Return the object."""
        return self


class Options(Uncopied):
    """The options of both clients."""

    _user = b""
    _owner: Self | None = None
    """Of a client in a user's name: the one whose connection it uses."""

    def __init__(
        self,
        addresses: str | None = None,
        *,
        timeout: Duration | None = None,
        tls_ca: Path | None = None,
        tls_cert: Path | None = None,
        tls_key: Path | None = None,
        cluster_secret_file: Path | None = None,
        token_file: Path | None = None,
        token: str | TokenFunction | None = None,
    ) -> None:
        """Create a client, which connects on first use.

        ``addresses`` lists nodes of one cluster, such as "n1:7700,n2:7700". One address is enough;
        more provide failover. ``timeout`` applies to calls that do not set one. The default is
        5 seconds, plus the ``timeout`` that the method of a typed call declares.

        Omitted options come from the same environment variables as for the ``troupe`` command:
        ``TROUPE_NODE`` (default 127.0.0.1:7700), ``TROUPE_TLS_CA``, ``TROUPE_TLS_CERT``,
        ``TROUPE_TLS_KEY``, ``TROUPE_CLUSTER_SECRET_FILE`` and ``TROUPE_TOKEN_FILE``. Without a CA or
        a secret file, the client uses the secret in ``TROUPE_SECRET``.

        ``token`` replaces the token file. Pass a string, or a plain or ``async`` function that is
        called for a new token before expiry and when a node rejects the current one.

        Raises ``ValueError`` if an address or a file is invalid.
        """
        if addresses is None:
            addresses = os.environ.get("TROUPE_NODE") or "127.0.0.1:7700"
        self._addresses = parse_addresses(addresses)
        self._timeout = 5.0 if timeout is None else _check_timeout(timeout)
        self._has_timeout = timeout is not None
        if token is not None and token_file is None:
            token_file = ""
        ca = _or_variable(tls_ca, "TROUPE_TLS_CA")
        secret = _or_variable(cluster_secret_file, "TROUPE_CLUSTER_SECRET_FILE")
        if cluster_secret_file is None and not (ca or secret) and os.environ.get("TROUPE_SECRET"):
            secret = SECRET_IN_VARIABLE
        files = KeyFiles(
            ca=ca,
            certificate=_or_variable(tls_cert, "TROUPE_TLS_CERT"),
            key=_or_variable(tls_key, "TROUPE_TLS_KEY"),
            secret=secret,
            token=_or_variable(token_file, "TROUPE_TOKEN_FILE"),
        )
        self._keys = Keys(files, token or "")
        self._closed = False

    def as_user(self, name: str) -> Self:
        """Return a client that impersonates a user, with that user's permissions.

        Applies to calls and watches, and requires the ``impersonate`` role. The new client is cheap
        to create: it shares this client's connections and closes with it. Closing the new client
        has no effect.
        """
        client = object.__new__(type(self))
        client._user, client._owner = check_user(name), self._owner or self
        client._addresses, client._timeout = self._addresses, self._timeout
        client._has_timeout = self._has_timeout
        return client

    def __repr__(self) -> str:
        """Return the addresses."""
        return f"{type(self).__name__}({','.join(map(str, self._addresses))!r})"

    def _time(self, timeout: Duration | None) -> float:
        return self._timeout if timeout is None else _check_timeout(timeout)

    def _explicit_time(self, timeout: Duration | None) -> float | None:
        """Return the timeout that the caller has set for a handle or for the client, if any."""
        return self._time(timeout) if timeout is not None or self._has_timeout else None

    def _default_time(self, terms: Terms) -> float:
        """Return the method's declared run time, plus the usual time for queues and the commit."""
        if not terms.declares_timeout:
            return self._timeout
        return min(self._timeout + seconds(terms.timeout), rpc.TIMEOUT_MS_MAX / 1000)
