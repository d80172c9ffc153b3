#!/usr/bin/env python3
"""The URLs that hosted databases hand out work, or the error names the parameter.

provider_urls.py BUILD
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from pathlib import Path

from children import DEADLINE_S
from node_launcher import Node
from postgres_launcher import Postgres

BIN = Path(sys.argv[1]).absolute() / "bin"
WORKING = (
    "sslrootcert=system",
    "sslmode=verify-full&sslrootcert=system&load_balance_hosts=random",
    "sslmode=require&channel_binding=require",
    "sslmode=require&supa=base-pooler.x&pgBouncer=true&",
    "schema=public&connection_limit=1&pool_timeout=0",
    "sslmode=no-verify",
)
REFUSED = {
    "sslmode=require&sslrootcert=system": "needs sslmode=verify-full",
    "ssl=true&sslrootcert=system": "needs sslmode=verify-full",
    "schema=tenant": "parameter 'schema'",
    "sslmode=require&sslaccept=strict": "parameter 'sslaccept'",
}


def make_certificate(folder: Path, name: str) -> str:
    command = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost".split()
    files = ["-keyout", f"{name}.key", "-out", f"{name}.pem"]
    subprocess.run(command + files, cwd=folder, capture_output=True, check=True)
    owner = folder.stat()
    os.chown(folder / f"{name}.key", owner.st_uid, owner.st_gid)
    return str(folder / f"{name}.pem")


def migrate(url: str, **env: str) -> str:
    """Return the error, or "" on success."""
    done = subprocess.run(
        [str(BIN / "troupe-node"), "migrate", "--store", url],
        env={**os.environ, **env},
        capture_output=True,
        text=True,
        timeout=DEADLINE_S,
        check=False,
    )
    return "" if done.returncode == 0 else done.stderr or "failed"


def main() -> None:
    with tempfile.TemporaryDirectory() as work:
        database = Postgres(work)
        os.environ["SSL_CERT_FILE"] = make_certificate(database.data, "a&b")
        other = make_certificate(database.data, "other")
        settings = "ssl = on\nssl_cert_file = 'a&b.pem'\nssl_key_file = 'a&b.key'"
        database.configure("postgresql.conf", settings + "\nlog_statement = 'all'")
        by_address = database.url()
        url = by_address.replace("127.0.0.1", "localhost")
        with database:
            for query in WORKING:
                assert migrate(f"{url}?{query}") == "", query
            for query, words in REFUSED.items():
                assert words in migrate(f"{url}?{query}"), query
            assert "does not match" in migrate(by_address + "?sslrootcert=system")
            assert "does not match" in migrate(by_address, PGSSLROOTCERT="system")
            assert "verify failed" in migrate(url + "?sslrootcert=system", SSL_CERT_FILE=other)
            assert migrate(url + "?sslrootcert=system", SSL_CERT_FILE=work + "/absent") != ""
            assert "verify-full" in migrate(url + "?sslrootcert=system", PGSSLMODE="prefer")

            for query, prepares in ((WORKING[3], False), (WORKING[1], True)):
                store = f"--store={url}?{query}"
                with Node(BIN / "troupe-node", store, "--kinds=counter.so", folder=work).serving():
                    lines = database.log.read_text().splitlines()
                named = [each for each in lines if " execute " in each and "<unnamed>" not in each]
                assert bool(named) == prepares, (query, named[:3])


main()
