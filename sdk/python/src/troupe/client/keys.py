"""Reads the keys: files for TLS, by which client and nodes know each other, and a token.

Either the cluster's CA with the client's certificate and key, or the cluster's secret, which is a
pre-shared key of TLS 1.3 (``docs/operations/security.md``). Files that have changed are read again before the
next connection is made; while new ones are bad, the last good ones count. A file with a token is
also looked at each second in which calls are made.
"""

from __future__ import annotations

import contextlib
import hashlib
import hmac
import os
import re
import socket
import ssl
import stat
import time
from codecs import BOM_UTF8
from collections.abc import Awaitable, Callable
from typing import NamedTuple, cast

from .rpc import TOKEN_BYTES_MAX

ALPN = "troupe-rpc"
SECRET_IN_VARIABLE = "$TROUPE_SECRET"  # instead of a path: the secret is in this variable
_SECRET_BYTES_MIN, _SECRET_BYTES_MAX = 32, 1023
_TOKEN_BYTES_MIN = 32
_TOKEN_LOOK_S = 1.0
# Blanks and quotation marks as editors leave them, the same as for the node.
_BLANKS = " \t\v\f\xa0\u2000-\u200b\u200e\u200f\u202f\u205f\u2060\u3000\ufeff"
_FIRST_WORD = re.compile(f"[{_BLANKS}]*([^{_BLANKS}]*)")
_QUOTES = re.compile("[\"'\xab\xbb\u2018-\u201f]")
_AROUND_TOKEN = re.compile(
    f"\\A[{_BLANKS}\r\n]*((authorization:[{_BLANKS}]*)?bearer[{_BLANKS}]+)?|[{_BLANKS}\r\n]+\\Z",
    re.IGNORECASE,
)

TokenFunction = Callable[[], str | Awaitable[str]]
"""Gives a fresh token. Raises ``Refused`` if asking again is no use."""


class KeyFiles(NamedTuple):
    """Paths; empty: there is none."""

    ca: str = ""
    certificate: str = ""
    key: str = ""
    secret: str = ""
    token: str = ""


class Keys:
    """The keys in force."""

    def __init__(self, files: KeyFiles, token: str | TokenFunction = "") -> None:
        """Read the files. Raises ``ValueError``, which names the bad one and what to do."""
        if token and files.token:
            raise ValueError("set either token or token_file, not both")
        self._files = files
        self._looked_at = 0.0
        self._looks = _look_at(files)
        self.ask_token = token if callable(token) else None
        self.tls, self.token = _read(files, b"" if callable(token) else check_token(token))

    @property
    def expects_token(self) -> bool:
        """Say whether the token is one that ends, in a file: some program will write the next."""
        return bool(self._files.token) and self.token.count(b".") == 2

    def look_at_token(self, *, now: bool = False) -> None:
        """Take a new token from its file, if it is time to look."""
        if self._files.token and (now or abs(time.time() - self._looked_at) > _TOKEN_LOOK_S):
            self._looked_at = time.time()
            self.read_again()

    def read_again(self) -> None:
        """Take new files, if there are any and they are good."""
        looks = _look_at(self._files)
        if looks == self._looks:
            return
        with contextlib.suppress(ValueError):
            self.tls, self.token = _read(self._files, self.token)
            self._looks = looks


def _look_at(files: KeyFiles) -> list[tuple[int, int, int]]:
    """Return by what new files are known."""
    looks: list[tuple[int, int, int]] = []
    for path in filter(None, files):
        with contextlib.suppress(OSError):
            status = os.stat(path)
            looks.append((status.st_ino, status.st_size, status.st_mtime_ns))
    return looks


def check_token(text: object) -> bytes:
    """Return a token without what is pasted with it. Errors do not show it."""
    if not isinstance(text, str):
        raise TypeError(f"a token must be a str, not {type(text).__name__}")
    token = _AROUND_TOKEN.sub("", text)
    if len(token) > TOKEN_BYTES_MAX:
        raise ValueError(
            f"the token has {len(token)} characters, but the limit is {TOKEN_BYTES_MAX}; remove some claims"
        )
    if re.search("[^!-~]|[\"']", token):
        raise ValueError("a token must be ASCII without whitespace or quotes")
    return token.encode()


def _read(files: KeyFiles, token: bytes) -> tuple[ssl.SSLContext | None, bytes]:
    return _tls_context(files), _read_token(files.token) if files.token else token


def _tls_context(files: KeyFiles) -> ssl.SSLContext | None:
    if bool(files.certificate) != bool(files.key):
        raise ValueError("tls_cert and tls_key must be set together")
    if files.certificate and not files.ca:
        raise ValueError("tls_ca is missing: a CA certificate is required to verify nodes")
    if not files.ca and not files.secret:
        return None
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False  # nodes are known by the URI in their certificates
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.set_alpn_protocols([ALPN])
    if files.ca:
        _use_ca(context, files.ca)
    if files.certificate:
        _use_certificate(context, files.certificate, files.key)
    if files.secret:
        _use_secret(context, files.secret)
    return context


def _use_ca(context: ssl.SSLContext, path: str) -> None:
    try:
        context.load_verify_locations(path)
    except ssl.SSLError as why:
        raise ValueError(f"{path}: no valid CA certificate found ({why.reason})") from None
    except OSError as why:
        raise ValueError(f"{path}: {why.strerror}") from None


def _use_certificate(context: ssl.SSLContext, certificate: str, key: str) -> None:
    _check_private(key)

    def no_password() -> str:  # else OpenSSL asks at the terminal
        raise ValueError(
            f"{key}: password-protected keys are not supported; remove the password with: openssl pkey -in OLD -out "
            "NEW"
        )

    try:
        context.load_cert_chain(certificate, key, no_password)
    except ssl.SSLError as why:
        if why.reason == "KEY_VALUES_MISMATCH":
            raise ValueError(f"{key}: the key does not belong to {certificate}") from None
        raise ValueError(
            f"{certificate}, {key}: cannot load the certificate and key ({why.reason})"
        ) from None
    except OSError as why:
        raise ValueError(f"{certificate}: {why.strerror}") from None


def _use_secret(context: ssl.SSLContext, path: str) -> None:
    secret = _read_secret(path)
    key = hmac.digest(secret, b"troupe 1 key", hashlib.sha256)
    name = hmac.digest(secret, b"troupe 1 id", hashlib.sha256).hex()[:32]
    context.set_psk_client_callback(lambda _hint: (name, key))


def _read_secret(path: str) -> bytes:
    """Return the first secret of the file, which is the one to show."""
    for number, line in enumerate(_read_lines(path), 1):
        secret = line.removeprefix(BOM_UTF8).rstrip(b" \t")
        if _first_word(line)[:1] in ("", "#"):
            continue
        if not _SECRET_BYTES_MIN <= len(secret) <= _SECRET_BYTES_MAX:
            raise ValueError(
                f"{path}: line {number} has {len(secret)} characters, but a secret needs {_SECRET_BYTES_MIN} to "
                f"{_SECRET_BYTES_MAX}; generate one with: openssl rand -hex 32"
            )
        return secret
    raise ValueError(f"{path}: no secret found; generate one with: openssl rand -hex 32 >{path}")


def _read_token(path: str) -> bytes:
    line = _AROUND_TOKEN.sub("", _read_lines(path)[0].decode(errors="surrogateescape"))
    word = _first_word(line.encode(errors="surrogateescape"))
    token = word.encode(errors="surrogateescape")
    if not _TOKEN_BYTES_MIN <= len(token) <= TOKEN_BYTES_MAX or _QUOTES.match(word):
        raise ValueError(
            f"{path}: invalid token on line 1: expected {_TOKEN_BYTES_MIN} to {TOKEN_BYTES_MAX} characters without "
            "quotes"
        )
    return token


def _first_word(line: bytes) -> str:
    match = _FIRST_WORD.match(line.decode(errors="surrogateescape"))
    return match[1] if match else ""


def _read_lines(path: str) -> list[bytes]:
    """Return the lines of a file with a secret, whatever system has written it."""
    if path == SECRET_IN_VARIABLE:
        # Some readers of .env files remove quotes, and others do not.
        value = os.getenv("TROUPE_SECRET", "").strip(" \t\r\n")
        value = re.sub(r"""(?s)\A(["'])(.*)\1\Z""", r"\2", value)
        return os.fsencode(value).splitlines()
    _check_private(path)
    try:
        with open(path, "rb") as file:
            text = file.read(1 << 20)
    except OSError as why:
        raise ValueError(f"{path}: {why.strerror}") from None
    if b"\0" in text:
        raise ValueError(f"{path}: the file is binary or UTF-16; save it as UTF-8")
    return re.split(rb"\r*\n|\r", text)


def _check_private(path: str) -> None:
    try:
        mode = os.stat(path).st_mode
    except OSError as why:
        raise ValueError(f"{path}: {why.strerror}") from None
    if os.name == "posix" and stat.S_ISREG(mode) and mode & stat.S_IROTH:
        raise ValueError(
            f"{path}: the file is world-readable; run chmod o-rwx on it and consider replacing the credential"
        )


# ---- who answers there ----


def check_peer(tls: ssl.SSLObject) -> str:
    """Return what is wrong with the other end of a connection; empty: it is a node."""
    if tls.selected_alpn_protocol() != ALPN:
        return "the port serves a different protocol"
    certificate = tls.getpeercert()
    if not certificate:
        return (
            "" if tls.session_reused else "the server presented no credentials"
        )  # a secret counts as a session
    names = cast("tuple[tuple[str, str], ...]", certificate.get("subjectAltName", ()))
    for kind, name in names:
        if kind == "URI" and name.startswith("troupe://"):
            return "" if "/node/" in name else f"the server presented a user certificate: {name}"
    return "the server's certificate has no node name"


_ALERTS = {
    "ALERT_BAD_CERTIFICATE": "the node rejected the client certificate: it is for another cluster",
    "ALERT_UNKNOWN_CA": "the node does not trust the CA of the client certificate",
    "ALERT_CERTIFICATE_EXPIRED": "the node reports that the client certificate has expired",
    "ALERT_CERTIFICATE_REVOKED": "the node reports that the client certificate has been revoked",
    "ALERT_CERTIFICATE_REQUIRED": "the node requires a certificate or the cluster secret",
    "ALERT_HANDSHAKE_FAILURE": "the node has no matching secret and no certificate",
    "NO_APPLICATION_PROTOCOL": "the port serves a different protocol",
    "WRONG_VERSION_NUMBER": "the node does not use TLS",
    "RECORD_LAYER_FAILURE": "the node does not use TLS",
}


def explain(error: BaseException) -> str:
    """Return why a connection did not come about, or ended, in words that tell what to do."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"the node's certificate is invalid: {error.verify_message}"
    if isinstance(error, ssl.SSLError):
        reason = error.reason or "connection aborted"
        return next((text for word, text in _ALERTS.items() if word in reason), f"TLS: {reason}")
    if isinstance(error, socket.gaierror):
        return error.strerror or "unknown host name"
    if isinstance(error, OSError):
        number = error.errno or next(map(int, re.findall(r"\[Errno (\d+)\]", str(error))), 0)
        return (
            os.strerror(number) if number else "the node closed the connection"
        )  # asyncio's text has the address
    return str(error) or type(error).__name__
