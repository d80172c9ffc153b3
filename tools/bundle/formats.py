"""Wraps one tree as a tarball, an npm package and a wheel.

No package depends on another: pip and npm would look for that name in the public registries,
where anyone could have published it. The SDKs look for the server's package at run time instead.
"""

import json
import platform
import shutil
import sys
import tarfile
import tempfile
from dataclasses import dataclass
from pathlib import Path

import notices
from tree import run

NPM_CPUS = {"x86_64": "x64", "aarch64": "arm64"}
SUMMARY = "The Troupe server and command line tools"
NOTICES = f"{notices.FOLDER}/THIRD-PARTY.md"


@dataclass(frozen=True)
class Bundle:
    """A finished tree and its metadata."""

    tree: Path
    version: str
    glibc: str
    machine: str = platform.machine()

    @property
    def programs(self) -> list[str]:
        return sorted(path.name for path in self.tree.glob("bin/*"))


def normalize(member: tarfile.TarInfo) -> tarfile.TarInfo:
    """Remove the builder's user and umask from an archive member."""
    member.uid = member.gid = 0
    member.uname = member.gname = "root"
    member.mode = 0o755 if member.mode & 0o100 else 0o644
    member.mtime = int(member.mtime)
    return member


def write_tar(path: Path, members: dict[str, Path]) -> None:
    with tarfile.open(path, "w:gz", compresslevel=6, dereference=True) as archive:
        for name, file in members.items():
            archive.add(file, name, filter=normalize)


def write_tarball(bundle: Bundle, out: Path) -> None:
    name = f"troupe-{bundle.version}-linux-{bundle.machine}"
    write_tar(out / f"{name}.tar.gz", {name: bundle.tree})


def write_npm_package(bundle: Bundle, out: Path) -> None:
    cpu = NPM_CPUS[bundle.machine]
    name = f"troupe-server-linux-{cpu}"  # as in sdk/typescript/src/test/program.ts
    manifest = {
        "name": name,
        "version": bundle.version,
        "description": f"{SUMMARY}, for glibc {bundle.glibc} or later",
        "license": f"SEE LICENSE IN {NOTICES}",
        "os": ["linux"],
        "cpu": [cpu],
        "libc": ["glibc"],
        "preferUnplugged": True,  # Yarn cannot run programs inside its zip files
        # Without a wrapper process, signals reach the programs directly.
        "bin": {program: f"bin/{program}" for program in bundle.programs},
    }
    with tempfile.TemporaryDirectory() as work:
        file = Path(work, "package.json")
        file.write_text(json.dumps(manifest, indent=2) + "\n", "utf-8")
        members = {"package": bundle.tree, "package/package.json": file}
        write_tar(out / f"{name}-{bundle.version}.tgz", members)


def write_wheel(bundle: Bundle, out: Path) -> None:
    version = bundle.version.replace("-dev", ".dev0")  # PEP 440
    metadata = {
        "METADATA": [
            "Metadata-Version: 2.1",
            "Name: troupe-server",
            f"Version: {version}",
            f"Summary: {SUMMARY}",
            f"License: Apache-2.0; for bundled libraries, see troupe_server/{NOTICES}",
            "Requires-Python: >=3.15",
        ],
        "WHEEL": [
            "Wheel-Version: 1.0",
            "Generator: troupe",
            "Root-Is-Purelib: false",
            f"Tag: py3-none-manylinux_{bundle.glibc.replace('.', '_')}_{bundle.machine}",
        ],
        "entry_points.txt": [
            "[console_scripts]",
            *(f"{name} = troupe_server:{name.replace('-', '_')}" for name in bundle.programs),
        ],
    }
    with tempfile.TemporaryDirectory() as work:
        package = Path(work, "troupe_server")  # as in sdk/python/src/troupe/test/program.py
        shutil.copytree(bundle.tree, package)
        shutil.copyfile(Path(__file__).with_name("launcher.py"), package / "__init__.py")
        info = Path(work, f"troupe_server-{version}.dist-info")
        shutil.copytree(bundle.tree / notices.FOLDER, info / "licenses")
        for name, lines in metadata.items():
            (info / name).write_text("\n".join(lines) + "\n", "utf-8")
        run(sys.executable, "-m", "wheel", "pack", "--dest-dir", out, work)
