"""Makes the packages of requirements.txt importable. Import this module before them.

A test program that cannot get them is skipped. Child processes find them by ``FOLDER``.
"""

import os
import subprocess
import sys
from pathlib import Path

_INSTALL = Path(__file__).resolve().parents[3] / "tools/dev/python-packages"


def _install() -> str:
    environment = {**os.environ, "PYTHON": sys.executable}
    done = subprocess.run(
        [_INSTALL], env=environment, stdout=subprocess.PIPE, text=True, check=False
    )
    if done.returncode != 0:
        print("skipped: pip cannot download the packages of sdk/python/tests", flush=True)
        os._exit(77)
    return done.stdout.strip()


FOLDER = _install()
sys.path.insert(0, FOLDER)
