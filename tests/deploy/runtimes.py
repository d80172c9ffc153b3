"""Node.js, Python and CMake for bare systems, in versions that Debian lacks."""

from pathlib import Path

from booted import run
from manifests import ROOT, skip

COMMANDS = {"node": ("node", "npm"), "python": ("python3",), "cmake": ("cmake", "ctest")}


def find_runtime(name: str) -> Path:
    """Return the folder with the runtime's bin and lib. Its COMMANDS also work if it is moved."""
    folder = Path(ROOT, "build/runtimes", name).resolve()
    if not folder.is_dir():
        skip(f"{folder} is missing; tools/dev/extra-programs installs it")
    return folder


def copy_runtimes(root: str) -> None:
    """Install all runtimes in a system's /opt, with their commands in /usr/local/bin."""
    for name, commands in COMMANDS.items():
        run("cp", "-a", str(find_runtime(name)), f"{root}/opt/{name}")
        for command in commands:
            Path(root, "usr/local/bin", command).symlink_to(f"/opt/{name}/bin/{command}")
