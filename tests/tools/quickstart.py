#!/usr/bin/env python3
"""Tests how tools/quickstart refuses arguments, and how it ends: quickstart.py SOURCE

A mistyped URL can contain a password, so no error may repeat it. The endings use stubs for CMake and the demo."""

import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile

URL = "postgres://ann:secret@db/app"
REFUSED = (
    (["--store", URL.replace("postgres", "postgre")], "sqlite:FILE or postgres://"),
    (["--store=host=db password=secret"], "sqlite:FILE or postgres://"),
    (["--stroe=" + URL], "unknown option --stroe"),
    ([URL], "only options"),
    (["--store"], "needs a URL"),
)
DEMO = """
import os, signal, sys
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
print("started", flush=True)
if "--once" not in sys.argv:
    signal.sigtimedwait([signal.SIGTERM], 30) or sys.exit(3)
print("stopped")
sys.exit(int(os.environ["DEMO_CODE"]))
"""


def check_ending(root, stop, code):
    """Run the demo with --once, or until the signal `stop`. Only a success ends with the market."""
    command = [root / "tools/quickstart", "--no-setup", *([] if stop else ["--once"])]
    env = dict(os.environ, PATH=f"{root}:{os.environ['PATH']}", DEMO_CODE=str(code))
    with subprocess.Popen(command, env=env, stdout=subprocess.PIPE, text=True) as process:
        assert "started\n" in process.stdout
        if stop:
            process.send_signal(stop)
        output = process.stdout.read()
    assert process.returncode == code, (stop, process.returncode, output)
    assert output.startswith("stopped\n"), output
    assert (f'cd "{root}/apps/market"\n    npm install\n    npm run dev\n' in output) == (code == 0), output


quickstart = pathlib.Path(sys.argv[1]) / "tools/quickstart"
for arguments, says in REFUSED:
    run = subprocess.run([quickstart, *arguments], capture_output=True, text=True, timeout=30)
    told = run.stdout + run.stderr
    if run.returncode != 2 or says not in told or "secret" in told:
        sys.exit(f"quickstart: {arguments}: {run.returncode}, {told}")

# A shell cannot trap a signal that its parent ignores, and background jobs ignore SIGINT.
signal.signal(signal.SIGINT, signal.default_int_handler)
with tempfile.TemporaryDirectory() as directory:
    root = pathlib.Path(directory).resolve()
    (root / "tools").mkdir()
    (root / "apps/gigbook").mkdir(parents=True)
    shutil.copy(quickstart, root / "tools")
    (root / "apps/gigbook/scenario.py").write_text(DEMO)
    (root / "cmake").symlink_to(shutil.which("true"))
    for stop, code in (None, 0), (None, 1), (signal.SIGINT, 0), (signal.SIGTERM, 1):
        check_ending(root, stop, code)
print("quickstart: well")
