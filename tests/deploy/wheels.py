"""Wheels for the tests that install the Python SDK on a system without a network."""

import sys
import tempfile
import tomllib
from pathlib import Path

from booted import run
from manifests import ROOT


def download_dependencies(folder: str, *, for_build: bool = False) -> None:
    """Add the wheels that the SDK's wheel in this folder requires, and optionally its build."""
    (sdk,) = Path(folder).glob("troupe_py-*.whl")
    project = tomllib.loads(Path(ROOT, "sdk/python/pyproject.toml").read_text("utf-8"))
    tools = project["build-system"]["requires"] if for_build else []
    with tempfile.TemporaryDirectory() as venv:
        run(sys.executable, "-m", "venv", venv)
        run(f"{venv}/bin/python", "-m", "pip", "download", "--dest", folder, str(sdk), *tools)
