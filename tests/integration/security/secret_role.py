"""Holders of TROUPE_SECRET get only the roles of the ACL, unless secret-role says more.

secret_role.py BUILD
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from pathlib import Path

from children import DEADLINE_S
from node_launcher import Node

BIN = Path(sys.argv[1]).absolute() / "bin"


def call(address: str, method: str) -> tuple[int, str]:
    command = [str(BIN / "troupe"), "--node", address, "--timeout", "30s", "call", "counter/a"]
    done = subprocess.run(
        [*command, method], capture_output=True, text=True, timeout=DEADLINE_S, check=False
    )
    return done.returncode, done.stderr


def main() -> None:
    os.environ["TROUPE_SECRET"] = "s" * 32
    options = ("--kinds=counter.so", "--store=memory:", "--acl=acl")
    with tempfile.TemporaryDirectory() as work:
        Path(work, "acl").write_text("version 2\nbind reader @secret\nallow reader counter read\n")
        with Node(BIN / "troupe-node", *options, folder=work).serving() as address:
            assert call(address, "read")[0] == 0
            code, said = call(address, "incr")
            assert code != 0 and "PERMISSION_DENIED" in said, (code, said)
        node = Node(BIN / "troupe-node", *options, "--secret-role=operate", folder=work)
        with node.serving() as address:
            assert call(address, "incr")[0] == 0
        for more in (), ("--secret-role=none",):
            node = Node(BIN / "troupe-node", *options[:2], "--acl=@default", *more, folder=work)
            with node.serving() as address:
                code, said = call(address, "incr")
                assert "PERMISSION_DENIED" in said if more else code == 0, (code, said)


main()
