"""Finds new lines and files, for the checks that leave older ones alone.

As a script, prints the new files that match its arguments, which are git pathspecs.
"""

import re
import subprocess
import sys
from pathlib import Path


def git(root: Path, *words: str) -> str:
    """Return the output of a git command. Exits with code 2 if the command fails."""
    command = ["git", "-C", str(root), "-c", "core.quotePath=off", *words]
    done = subprocess.run(
        command, capture_output=True, encoding="utf-8", errors="replace", check=False
    )
    if done.returncode != 0:
        print(f"git {words[0]}: {done.stderr.strip()}", file=sys.stderr)
        sys.exit(2)
    return done.stdout


def first_commit(root: Path, file: str) -> str:
    """Return the commit that added a file; in a shallow clone, the oldest commit."""
    added = git(root, "log", "--diff-filter=A", "--format=%H", "-1", "--", file)
    return added.strip() or "HEAD"


def new_files(root: Path, *patterns: str) -> list[str]:
    """Return the files added after tests/.clang-tidy. A file that only moved is not new."""
    base = first_commit(root, "tests/.clang-tidy")
    options = ["--name-only", "--diff-filter=A", "--find-renames", "-l0"]
    added = git(root, "diff", *options, base, "--", *patterns)
    untracked = git(root, "ls-files", "--others", "--exclude-standard", "--", *patterns)
    return (added + untracked).splitlines()


def new_lines(root: Path, base: str) -> dict[str, set[int]]:
    """Return the numbers of each file's new lines. A line that only moved is not new."""
    options = ["--unified=0", "--no-color", "--no-ext-diff", "--find-renames"]
    diff = git(root, "diff", *options, "--merge-base", base).split("\n")
    gone = {line[1:].strip() for line in diff if line.startswith("-")}
    found: dict[str, set[int]] = {}
    file, number = "", 0
    for line in diff:
        if line.startswith("+++ "):
            file = line.removeprefix("+++ b/").rstrip("\t")
        elif hunk := re.match(r"@@ \S+ \+(\d+)", line):
            number = int(hunk[1])
        elif line.startswith("+"):
            if line[1:].strip() not in gone:
                found.setdefault(file, set()).add(number)
            number += 1
    return found


if __name__ == "__main__":
    print(*new_files(Path(__file__).resolve().parents[2], *sys.argv[1:]), sep="\n")
