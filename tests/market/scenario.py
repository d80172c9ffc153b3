"""Runs a scenario with a new PostgreSQL server: scenario.py BUILD [--script FILE] [--seconds N]."""

import argparse
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from postgres_launcher import Postgres

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("build")
parser.add_argument("--script", default="scenario.mjs")
parser.add_argument("--seconds", type=int, default=0, help="repeat the faults for this long")
options = parser.parse_args()

with tempfile.TemporaryDirectory() as work, Postgres(work) as database:
    variables = {
        "TROUPE_BUILD": options.build,
        "DATABASE_URL": database.url(),
        "MARKET_SECONDS": str(options.seconds),
    }
    command = [str(Path(__file__).parent.parent / "web/run"), f"../market/{options.script}"]
    sys.exit(subprocess.call(command, env=os.environ | variables))
