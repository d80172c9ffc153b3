"""`troupe start` on a machine with several networks advertises the one that leads to the database.

start_address.py BUILD
"""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from children import DEADLINE_S, Child, wait

TROUPE = str(Path(sys.argv[1]).absolute() / "bin/troupe")
NETWORKS = """link set lo up
    link add first type veth peer name second
    link add third type veth peer name fourth
    address add 10.1.0.2/24 dev first
    address add 10.2.0.2/24 dev second
    address add 10.3.0.2/24 dev third
    link set first up
    link set second up
    link set third up
    link set fourth up
    route add default via 10.2.0.1
"""


def read_flags(store_host: str) -> str:
    """Return the command line of the node, which waits for its database."""
    env = {**os.environ, "TROUPE_SECRET": "s" * 32}
    env["DATABASE_URL"] = f"postgres://shop:password@{store_host}:1/shop"
    with Path("log").open("wb") as log:
        command = [TROUPE, "start", "app.py"]
        child = Child(command, "log", env=env, stderr=log, start_new_session=True)
    try:
        path = Path(f"/proc/{child.pid}/cmdline")
        wait("the node runs", lambda: "--advertise" in path.read_text())
        return path.read_text().replace("\0", " ")
    finally:
        os.killpg(child.pid, signal.SIGKILL)
        child.wait(DEADLINE_S)


def main() -> None:
    if "OWN_NETWORK" not in os.environ:
        if subprocess.call(["unshare", "--net", "true"]) != 0:
            print("skipped: cannot create a network namespace; that needs root")
            sys.exit(77)
        os.environ["OWN_NETWORK"] = "1"
        os.execvp("unshare", ["unshare", "--net", sys.executable, *sys.argv])
    subprocess.run(["ip", "-batch", "-"], input=NETWORKS, text=True, check=True)
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        Path("app.py").write_text("from troupe import Entity\nclass Shop(Entity):\n    n: int\n")
        for store_host, advertised in (("10.3.0.2", "10.3.0.2"), ("127.0.0.1", "10.2.0.2")):
            flags = read_flags(store_host)
            assert f"--advertise {advertised}:77" in flags, flags
        # With a long lease, the successor of a killed container would wait for minutes.
        assert "--store-outage fence" in flags, flags


main()
