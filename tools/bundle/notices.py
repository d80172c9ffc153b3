"""Writes the versions and licenses of a tree's third-party code, from Debian's package database."""

import json
import shutil
import sys
from collections import defaultdict
from pathlib import Path
from urllib.parse import quote

from tree import LIBRARIES, run

FOLDER = "share/doc/troupe"
COMMON_LICENSES = Path("/usr/share/common-licenses")
WEB_PAGES = ("node/dashboard", "apps/gigbook/web")
HEADER = f"""\
# Third-party software

Troupe's own license is in `LICENSE`. The shared libraries in `{LIBRARIES}` are Debian's builds,
with only their library search path changed. You may replace them with compatible builds.
Texts that the licenses cite from `{COMMON_LICENSES}` are in `licenses/common`.

| Package | Version | Files | License | Source |
| --- | --- | --- | --- | --- |
"""


def packages_of(files: dict[str, Path]) -> dict[str, list[str]]:
    """Group the files' names by the Debian package that installed them."""
    # dpkg may know a file of /usr/lib by its alias in /lib.
    patterns = ["*" + str(path).removeprefix("/usr") for path in files.values()]
    owners = {}
    for line in run("dpkg-query", "--search", *patterns).splitlines():
        package, _, path = line.partition(": ")
        if not package.startswith("diversion "):
            owners[Path(path).resolve()] = package
    packages = defaultdict(list)
    for name, file in sorted(files.items()):
        packages[owners[file]].append(name)
    return packages


def add_package(folder: Path, package: str, files: list[str]) -> str:
    """Copy a Debian package's license. Return its table row."""
    fields = "${Package} ${Version} ${source:Package} ${source:Version}"
    name, version, source, source_version = run("dpkg-query", "-W", "-f", fields, package).split()
    notice = Path("/usr/share/doc", name, "copyright")
    if not notice.is_file():
        sys.exit(
            f"package: the license {notice} is missing; reinstall {name} with its documentation"
        )
    shutil.copyfile(notice, folder / f"licenses/{name}.txt")
    url = f"https://snapshot.debian.org/package/{source}/{quote(source_version)}/"
    return f"| {name} | {version} | {', '.join(files)} | licenses/{name}.txt | {url} |\n"


def add_web_pages(folder: Path, source: Path) -> list[str]:
    """Copy the notices for the built-in web pages. Return a table row for each library in them."""
    shutil.copyfile(source / "debian/copyright", folder / "licenses/web-pages.txt")
    rows = set()
    for page in WEB_PAGES:
        lock = json.loads((source / page / "package-lock.json").read_bytes())["packages"]
        for name in lock[""]["dependencies"]:
            version = lock[f"node_modules/{name}"]["version"]
            rows.add(f"| {name} | {version} | web pages | licenses/web-pages.txt | npm |\n")
    return sorted(rows)


def add_compiler(tree: Path) -> list[str]:
    """Return the table row of the TypeScript SDK's compiler, which has its own notices."""
    folder = "share/troupe/typescript/node_modules/typescript"
    manifest = tree / folder / "package.json"
    if not manifest.is_file():
        return []
    version = json.loads(manifest.read_bytes())["version"]
    return [f"| typescript | {version} | TypeScript SDK | LICENSE, NOTICE.txt in {folder} | npm |\n"]


def write(tree: Path, source: Path, files: dict[str, Path]) -> None:
    """Write THIRD-PARTY.md and the licenses. `files` maps each bundled item to its system file."""
    folder = tree / FOLDER
    shutil.copytree(COMMON_LICENSES, folder / "licenses/common")
    shutil.copyfile(source / "LICENSE", folder / "LICENSE")
    rows = [add_package(folder, *package) for package in sorted(packages_of(files).items())]
    rows += add_web_pages(folder, source) + add_compiler(tree)
    (folder / "THIRD-PARTY.md").write_text(HEADER + "".join(rows), "utf-8")
