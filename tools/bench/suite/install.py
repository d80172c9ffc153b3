"""Where the benchmarks' programs are, and how to install the missing ones."""

import shutil
import subprocess
import sys
from functools import cache
from pathlib import Path

from results import BenchError

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
APPS = HERE / "apps"
MARKET = ROOT / "apps/market"
# Peers with their own packages, which the type check of the apps skips.
WORKERD = HERE / "workerd"
BULLMQ = HERE / "bullmq"

# Paths inside a build directory.
NODE = "bin/troupe-node"
COUNTER = "lib/counter.so"
CLI = "bin/troupe"
BENCH = "bin/troupe-bench"
GIGBOOK = "lib/gigbook.so"
PYTHON_SDK = "share/troupe/python"
SDK = "share/troupe/typescript"
WORKER = f"{SDK}/dist/worker/main.js"
BUILD_FILES = [NODE, COUNTER, WORKER, "lib/libtroupe.so"]


def install(*command: object) -> None:
    words = list(map(str, command))
    if subprocess.call(words, cwd=ROOT, stdout=sys.stderr) != 0:
        raise BenchError(f"`{' '.join(words)}` failed")


@cache
def debian_packages() -> None:
    install("tools/setup", "--for", "peers")


@cache
def npm_packages(project: Path) -> Path:
    """Install a project's packages, and return their folder."""
    install("tools/dev/npm-packages", project)
    return project / "node_modules"


def postgres_programs() -> Path:
    """Return the folder of the PostgreSQL on PATH, or else of Debian's newest."""
    if found := shutil.which("postgres"):
        return Path(found).resolve().parent
    programs = Path("/usr/lib/postgresql").glob("*/bin/postgres")
    return max(programs, key=lambda path: float(path.parts[-3])).parent


def workerd_program() -> Path:
    for path in npm_packages(WORKERD).glob("@cloudflare/workerd-*/bin/workerd"):
        return path
    raise BenchError("npm has no workerd for this platform")
