"""Wheels for the tests that install the Python SDK on a system without a network."""

import sys
import tempfile
from pathlib import Path

from booted import run


def download_dependencies(folder: str) -> None:
    """Add the wheels that the SDK's wheel in this folder requires."""
    (sdk,) = Path(folder).glob("troupe_py-*.whl")
    with tempfile.TemporaryDirectory() as venv:
        run(sys.executable, "-m", "venv", venv)
        run(f"{venv}/bin/python", "-m", "pip", "download", "--dest", folder, str(sdk))
