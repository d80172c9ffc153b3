#!/usr/bin/env python3
"""Tests the answers of tools/quickstart to arguments that it does not take: quickstart.py SOURCE

A mistyped url may have a password in it, and terminals are recorded: so no such argument is repeated."""

import pathlib
import subprocess
import sys

URL = "postgres://ann:secret@db/app"
REFUSED = (
    (["--store", URL.replace("postgres", "postgre")], "sqlite:FILE or postgres://"),
    (["--store=host=db password=secret"], "sqlite:FILE or postgres://"),
    (["--stroe=" + URL], "unknown option --stroe"),
    ([URL], "only options"),
    (["--store"], "needs a URL"),
)

quickstart = pathlib.Path(sys.argv[1]) / "tools/quickstart"
for arguments, says in REFUSED:
    run = subprocess.run([quickstart, *arguments], capture_output=True, text=True, timeout=30)
    told = run.stdout + run.stderr
    if run.returncode != 2 or says not in told or "secret" in told:
        sys.exit(f"quickstart: {arguments}: {run.returncode}, {told}")
print("quickstart: well")
