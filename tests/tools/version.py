#!/usr/bin/env python3
"""Checks that all programs and packages have one version, and that no message asks for a later one.

version.py PROGRAM...
"""

import json
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# The files that say which release introduced a feature or a function.
INTRODUCED = {
    "sdk/python/src/troupe/session.py": r"needs Troupe (\d+\.\d+)",
    "sdk/typescript/src/worker/protocol/session.ts": r"needs Troupe (\d+\.\d+)",
    "debian/libtroupe1.symbols": r"@Base (\S+)",
}


def find(file: str, pattern: str) -> list[str]:
    found = re.findall(pattern, (ROOT / file).read_text("utf-8"), re.MULTILINE)
    assert found, f"{file}: nothing matches {pattern}"
    return found


def numbers(version: str) -> list[int]:
    return [int(part) for part in version.removesuffix("-dev").split(".")]


def check_packages(version: str) -> None:
    for file, pattern, expected in (
        ("README.md", r"this source tree is (\S+)\.$", version),
        ("debian/changelog", r"\Atroupe \((\S+)\)", version.replace("-", "~")),
        ("deploy/helm/troupe/Chart.yaml", r"^(?:version|appVersion): (\S+)", version),
        ("sdk/typescript/package.json", r'^  "version": "(\S+)"', version),
        ("sdk/typescript/package-lock.json", r'"name": "troupe",\s+"version": "(\S+)"', version),
    ):
        found = find(file, pattern)
        assert set(found) == {expected}, f"{file} has {found}; expected {expected}"


def check_market_lock() -> None:
    """Check the copy of the SDK's package.json that `npm install` would otherwise update."""
    sdk = json.loads((ROOT / "sdk/typescript/package.json").read_bytes())
    lock = json.loads((ROOT / "apps/market/package-lock.json").read_bytes())
    copy = lock["packages"]["../../sdk/typescript"]
    for key in ("version", "devDependencies", "peerDependencies", "peerDependenciesMeta"):
        assert copy.get(key) == sdk.get(key), f"{key} is stale: run `npm install` in apps/market"


def check_releases(version: str) -> None:
    """Check the newest entries of the two lists of releases."""
    for file, pattern in (
        ("CHANGELOG.md", r"^## \[(\S+)\]"),
        ("docs/reference/compatibility.md", r"^\| (Unreleased|\d+\.\d+\.\d+) \|"),
    ):
        newest, previous = find(file, pattern)[:2]
        expected = "Unreleased" if version.endswith("-dev") else version
        assert newest == expected, f"{file} begins with {newest}; expected {expected}"
        assert numbers(previous) < numbers(version), f"{file}: {version} must follow {previous}"


def check_mentions(version: str) -> None:
    for file, pattern in INTRODUCED.items():
        found = find(file, pattern)
        later = [other for other in found if numbers(other) > numbers(version)]
        assert not later, f"{file} asks for {later}, but the version is {version}"


def main(programs: list[str]) -> None:
    (version,) = find("CMakeLists.txt", r"^set\(TROUPE_VERSION (\d+\.\d+\.\d+(?:-dev)?) ")
    for program in programs:
        printed = subprocess.check_output([program, "--version"], text=True).split()[1]
        assert printed == version, f"{program} prints {printed}; expected {version}"
    check_packages(version)
    check_market_lock()
    check_releases(version)
    check_mentions(version)


if __name__ == "__main__":
    main(sys.argv[1:])
