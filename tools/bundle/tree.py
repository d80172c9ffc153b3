"""Makes a relocatable installation: CMake's `runtime` component with all libraries except glibc.

Each binary finds the libraries through a RUNPATH relative to itself. LD_LIBRARY_PATH would also
affect the workers that a node starts. The tree has no symbolic links, which wheels and npm lack.
"""

import os
import re
import shutil
import subprocess
import sys
import zoneinfo
from pathlib import Path

LIBRARIES = "lib/bundled"
ZONES = "share/troupe/zoneinfo"  # as in common/os/zones.c
SYSTEM_ZONES = Path("/usr/share/zoneinfo")
# The programs load these with dlopen, so ldd does not list them.
LOADED_ON_DEMAND = ("libcurl.so.4",)
GLIBC = re.compile(r"ld-linux|lib(c|m|dl|rt|pthread|resolv|util)\.so")


def run(*command: str | Path, library_path: str = "") -> str:
    """Return the command's output, or exit if it fails."""
    if shutil.which(command[0]) is None:
        sys.exit(f"package: {command[0]} is missing; run tools/setup --for package on Debian")
    env = dict(os.environ, LC_ALL="C", DESTDIR="", LD_LIBRARY_PATH=library_path)
    done = subprocess.run(command, env=env, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"package: {' '.join(map(str, command))} failed:\n{done.stderr}")
    return done.stdout


def binaries(tree: Path) -> list[Path]:
    """Return the tree's programs, plugins and libraries."""
    return sorted([*tree.glob("bin/*"), *tree.glob("lib/*/*.so*")])


def find_libraries(tree: Path) -> dict[str, Path]:
    """Return the system libraries that the tree needs, directly or indirectly, by soname."""
    system = Path("/usr/lib", run("dpkg-architecture", "-qDEB_BUILD_MULTIARCH").strip())
    found = {name: system / name for name in LOADED_ON_DEMAND}
    present = [path for path in found.values() if path.exists()]
    # The loader may prefer a newer compiler's copies of libraries such as libgcc_s.
    listing = run("ldd", *binaries(tree), *present, library_path=str(system))
    for name, path in re.findall(r"^\t(\S+) => (\S+)", listing, re.MULTILINE):
        if not GLIBC.match(name):
            found[name] = Path(path)
    for name, path in found.items():
        if not path.is_absolute() or not path.exists():
            sys.exit(f"package: {name} is missing; run tools/setup --for package")
        if not path.resolve().is_relative_to(system):
            sys.exit(f"package: {path} is not Debian's; link only libraries in {system}")
    return {name: path.resolve() for name, path in found.items()}


def install(build: Path, tree: Path) -> dict[str, Path]:
    """Fill the tree from a finished build. Return the origin of each bundled library."""
    run("cmake", "--install", build, "--component", "runtime", "--strip", "--prefix", tree)
    for client in list(tree.glob("lib*/**/libtroupe.so*")):  # useless without the headers
        client.unlink()
    libraries = find_libraries(tree)
    (tree / LIBRARIES).mkdir()
    for name, path in libraries.items():
        shutil.copyfile(path, tree / LIBRARIES / name)
    for binary in binaries(tree):
        relative = os.path.relpath(tree / LIBRARIES, binary.parent)
        run("patchelf", "--set-rpath", f"$ORIGIN/{relative}", binary)
    return libraries


def add_zones(tree: Path) -> Path:
    """Copy the time zones, for machines without tzdata. Return one of the original files."""
    original = SYSTEM_ZONES / "Etc/UTC"
    if not original.is_file():
        sys.exit("package: tzdata is missing; run tools/setup --for package")
    if not (SYSTEM_ZONES / "Asia/Calcutta").is_file():  # stored schedules may use former names
        sys.exit("package: tzdata-legacy is missing; run tools/setup --for package")
    zoneinfo.reset_tzpath([SYSTEM_ZONES])  # this Python may have a list of its own
    for name in zoneinfo.available_timezones() - {"localtime"}:
        if (SYSTEM_ZONES / name).is_file():
            (tree / ZONES / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(SYSTEM_ZONES / name, tree / ZONES / name)
    return original.resolve()


def glibc_needed(tree: Path) -> str:
    """Return the oldest glibc that can run the tree, such as "2.34"."""
    versions = run("readelf", "--version-info", *binaries(tree))
    minors = [int(minor) for minor in re.findall(r"Name: GLIBC_2\.(\d+)", versions)]
    return f"2.{max(minors)}"
