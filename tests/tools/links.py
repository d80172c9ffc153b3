#!/usr/bin/env python3
"""Checks that links lead to an existing file and heading: links.py SOURCE_DIR

Covers the links in Markdown, and the pages that code, messages and alerts mention.
"""

import functools
import os
import re
import sys
from pathlib import Path

SOURCE = Path(sys.argv[1]).resolve()
LINK = re.compile(r"\]\((?!\w+:)([^)\s]+)\)")
MENTION = re.compile(r"\b(?:docs/|share/doc/troupe/(?!docs/)(?=[a-z]))([\w/-]+\.md(?:#[\w-]+)?)")


def without_code(text):
    return re.sub(r"(?ms)^ *```.*?^ *```", "", text)


@functools.cache
def anchors(path):
    """Returns a page's anchors, as GitHub makes them."""
    text = without_code(path.read_text("utf-8"))
    found = set(re.findall(r'<a id="(.*?)"', text))
    for heading in re.findall(r"(?m)^#+ (.*)", text):
        title = re.sub(r"\[(.*?)\]\(.*?\)", r"\1", heading)
        found.add(re.sub(r"[^\w -]", "", title.lower()).strip().replace(" ", "-"))
    return found


def all_files():
    for folder, below, names in os.walk(SOURCE):
        ignored = ("build", "dist", "node_modules", "__pycache__")
        below[:] = [name for name in below if name not in ignored and name[0] != "."]
        paths = (Path(folder, name) for name in names if not name.endswith(".log"))
        yield from (p for p in paths if p.is_file() and p.stat().st_size < 1_000_000)


def links_of(file):
    """Yields each link with the directory that it is relative to."""
    text = file.read_text("utf-8", errors="replace")
    if "\0" in text:
        return
    if file.suffix == ".md":
        yield from ((file.parent, link) for link in LINK.findall(without_code(text)))
    if file.suffix in (".c", ".h"):
        text = re.sub(r'"[\s\\]+"', "", text)  # joins adjacent string literals
    text = re.sub(r"https?://\S+", "", text)
    yield from ((SOURCE / "docs", link) for link in MENTION.findall(text))


def main():
    broken, count = [], 0
    for file in sorted(all_files()):
        for base, link in links_of(file):
            count += 1
            name, _, anchor = link.partition("#")
            path = (base / name).resolve() if name else file
            if not path.exists() or (anchor and path.suffix == ".md" and anchor not in anchors(path)):
                broken.append(f"{file.relative_to(SOURCE)}: {link}")
    if broken:
        sys.exit("broken links:\n" + "\n".join(broken))
    print(f"{count} links")


main()
