"""Replaces the tables of docs/performance.md, which stand between marker comments."""

import re
import subprocess
from pathlib import Path

from install import NODE, ROOT
from results import BenchError

PAGE = ROOT / "docs/performance.md"


def revision(build: Path) -> str:
    """Return the build's commit, with a + if it had uncommitted changes, or ""."""
    command = [str(build / NODE), "--version"]
    output = subprocess.run(command, capture_output=True, text=True, check=False).stdout
    found = re.search(r"\((\S+)\)", output)
    return found[1] if found else ""


def replaced(text: str, section: str, content: str) -> str:
    begin, end = f"<!-- bench: {section} -->", f"<!-- end of bench: {section} -->"
    before, _, rest = text.partition(begin)
    if text.count(begin) != 1 or text.count(end) != 1 or end not in rest:
        raise BenchError(f"{PAGE} must have {begin} and then {end}, once each")
    return f"{before}{begin}\n\n{content}\n\n{end}{rest.partition(end)[2]}"


def check(build: Path, sections: list[str]) -> None:
    """Fail before the measurements if their tables could not be written."""
    commit = revision(build)
    if not re.fullmatch("[0-9a-f]{7,}", commit):
        raise BenchError(
            f"--write needs a build of a clean commit, but the revision of {build} is "
            f"{commit or 'unknown'}; commit your changes, and build again"
        )
    for section in sections:
        replaced(PAGE.read_text("utf-8"), section, "")


def write(section: str, content: str) -> None:
    new = PAGE.with_suffix(".new")
    new.write_text(replaced(PAGE.read_text("utf-8"), section, content), "utf-8")
    new.replace(PAGE)
