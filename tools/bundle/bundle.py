"""usage: bundle.py BUILD OUT

Writes the server packages for tools/package from a finished build into the directory OUT."""

import re
import sys
import tempfile
from pathlib import Path

import formats
import notices
import tree


def read_settings(build: Path) -> dict[str, str]:
    """Return the build's CMake variables, or exit if it cannot be packaged."""
    cache = build / "CMakeCache.txt"
    if not cache.is_file():
        sys.exit(f"package: {build} is not a build directory; expected one such as build/release")
    settings = dict(re.findall(r"^(\w+):\w+=(.*)$", cache.read_text("utf-8"), re.MULTILINE))
    if settings.get("TROUPE_SANITIZE"):
        sys.exit(f"package: {build} uses sanitizers; use the release preset")
    return settings


def main(build: Path, out: Path) -> None:
    settings = read_settings(build)
    with tempfile.TemporaryDirectory() as work:
        root = Path(work, "tree")
        third_party = tree.install(build, root)
        third_party[tree.ZONES] = tree.add_zones(root)
        if llhttp := settings.get("LLHTTP_SOURCE_DIR"):
            third_party["llhttp (linked statically)"] = Path(llhttp, "llhttp.c").resolve()
        notices.write(root, Path(settings["CMAKE_HOME_DIRECTORY"]), third_party)
        bundle = formats.Bundle(root, settings["TROUPE_VERSION"], tree.glibc_needed(root))
        formats.write_tarball(bundle, out)
        formats.write_wheel(bundle, out)
        if not (root / "share/troupe/typescript").is_dir():
            print("package: the build has no TypeScript SDK; skipping the server's npm package")
        elif bundle.machine not in formats.NPM_CPUS:
            print(
                f"package: the server's npm package does not support {bundle.machine}; skipping it"
            )
        else:
            formats.write_npm_package(bundle, out)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(Path(sys.argv[1]), Path(sys.argv[2]))
