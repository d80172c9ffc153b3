"""Tells what is the whole project's: the version. An sdist, which has no project around it, notes it."""

import re
from pathlib import Path

from setuptools import setup

HERE = Path(__file__).resolve().parent
PLACES = (
    (HERE / "PKG-INFO", r"^Version: (\S+)$"),
    (HERE.parent.parent / "CMakeLists.txt", r"^set\(TROUPE_VERSION (\S+)"),
)

found = (
    re.search(pattern, file.read_text(encoding="utf-8"), re.MULTILINE)
    for file, pattern in PLACES
    if file.is_file()
)
version = next(match[1] for match in found if match)
setup(version=version.replace("-dev", ".dev0"), license="Apache-2.0")
