"""MkDocs hooks that turn plain GitHub Markdown into the site.

Consecutive code blocks in TypeScript, Python and C become tabs. A file outside docs/
that a page links to is added to the site, so the site needs no repository URL.
"""

import os
import re
import textwrap
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files, InclusionLevel

ROOT = Path(__file__).resolve().parents[3]
DOCS = ROOT / "docs"
TABS = {"ts": "TypeScript", "python": "Python", "c": "C"}
FENCE = re.compile(r"(^```(?!`).*?^```$)", re.MULTILINE | re.DOTALL)
LINK = re.compile(r"\[([^\[\]]*)\]\((?!\w+:)([^)#\s]+)(#[^)\s]*)?\)")
PICTURES = (".png", ".svg", ".webp")
NOT_SEARCHED = "---\nsearch:\n  exclude: true\n---\n"


def uri_of(path: Path) -> str:
    """Return where a file of the repository is in the site's sources."""
    if path.is_relative_to(DOCS):
        return str(path.relative_to(DOCS))
    suffix = "" if path.suffix in (".md", *PICTURES) else ".md"
    return f"source/{path.relative_to(ROOT)}{suffix}"


def with_site_links(text: str, page: Path, linked: list[Path]) -> str:
    """Rewrite the links of a page, and append their targets to `linked`."""

    def rewrite(link: re.Match[str]) -> str:
        target = (page.parent / link[2]).resolve()
        if not target.exists():
            return link[0]  # MkDocs reports the broken link
        if target.is_dir():
            target /= "README.md"
            if not target.exists():
                return link[1]
        linked.append(target)
        path = os.path.relpath(uri_of(target), Path(uri_of(page)).parent)
        return f"[{link[1]}]({path}{link[3] or ''})"

    parts = FENCE.split(text)
    parts[::2] = [LINK.sub(rewrite, part) for part in parts[::2]]
    return "".join(parts)


def with_tabs(text: str) -> str:
    """Group code blocks into tabs, and remove the labels that tests use."""
    parts = FENCE.split(re.sub(r"(?m)^( *```\w+) .*", r"\1", text))
    language = {i: parts[i][3:].partition("\n")[0] for i in range(1, len(parts), 2)}
    rank = {i: list(TABS).index(name) for i, name in language.items() if name in TABS}

    def follows(i: int) -> bool:
        ordered = i in rank and i - 2 in rank and rank[i - 2] < rank[i]
        return ordered and not parts[i - 1].strip()

    for i in rank:
        if follows(i) or follows(i + 2):
            marker = "===" if follows(i) else "===!"
            block = textwrap.indent(parts[i], "    ")
            parts[i] = f'\n{marker} "{TABS[language[i]]}"\n\n{block}\n'
    return "".join(parts)


def with_plain_pipes(text: str) -> str:
    """Unescape pipes in the code of table cells. MkDocs would show the backslash."""

    def unescape(row: re.Match[str]) -> str:
        return re.sub(r"`[^`]+`", lambda code: code[0].replace(r"\|", "|"), row[0])

    parts = FENCE.split(text)
    parts[::2] = [re.sub(r"(?m)^\|.*", unescape, part) for part in parts[::2]]
    return "".join(parts)


def converted(text: str, page: Path, linked: list[Path]) -> str:
    """Return a page as MkDocs needs it, and append its link targets to `linked`."""
    return with_tabs(with_plain_pipes(with_site_links(text, page, linked)))


def outside_file(path: Path, config: MkDocsConfig, linked: list[Path]) -> File:
    """Return the site's copy of a file outside docs/."""
    content: str | bytes = path.read_bytes()
    if path.suffix == ".md":
        content = NOT_SEARCHED + converted(path.read_text("utf-8"), path, linked)
    elif path.suffix not in PICTURES:
        code = f"````{path.suffix[1:]}\n{path.read_text('utf-8')}\n````"
        content = f"{NOT_SEARCHED}# `{path.relative_to(ROOT)}`\n\n{code}\n"
    hidden = InclusionLevel.NOT_IN_NAV
    return File.generated(config, uri_of(path), content=content, inclusion=hidden)


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Convert all pages, and add the files that they link to."""
    linked: list[Path] = []
    for page in files.documentation_pages():
        path = DOCS / page.src_uri
        page.content_string = converted(page.content_string, path, linked)
    while linked:
        path = linked.pop()
        if uri_of(path) not in files.src_uris:
            files.append(outside_file(path, config, linked))
    return files
