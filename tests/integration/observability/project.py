"""A temporary project with the files of apps/ and of the guide. Arguments: BUILD LANGUAGE PLUGIN."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import chdir, contextmanager
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
BUILD, LANGUAGE, PLUGIN = sys.argv[1:]
NODE, CLI = f"{BUILD}/bin/troupe-node", f"{BUILD}/bin/troupe"
IS_PYTHON = LANGUAGE == "python"
PROGRAM, EXTENSION = (sys.executable, "py") if IS_PYTHON else ("node", "js")
WORKER = f"{PROGRAM} {'-m troupe' if IS_PYTHON else 'node_modules/troupe/dist/worker/main.js'}"
SDK_PACKAGES = ROOT / "sdk/typescript/node_modules"


def install(tool: str, what: Path) -> str:
    """Run a script that installs locked packages, and return its output."""
    env = {**os.environ, "PYTHON": sys.executable}
    done = subprocess.run(
        [ROOT / "tools/dev" / tool, what], env=env, stdout=subprocess.PIPE, text=True, check=False
    )
    if done.returncode != 0:
        print(f"{done.stdout}\nskipped: cannot download the packages of {what.name}")
        raise SystemExit(77)
    return done.stdout.strip()


def esbuild(*arguments: str | Path) -> None:
    options = ["--platform=node", "--target=node26", "--log-level=error"]
    subprocess.run([SDK_PACKAGES / ".bin/esbuild", *options, *arguments], check=True)


@contextmanager
def project() -> Iterator[dict[str, str]]:
    """Enter the project, and yield its environment. That inherits no endpoints, keys or proxies."""
    env = {
        name: value
        for name, value in os.environ.items()
        if re.fullmatch(r"PATH|TMPDIR|\w+SAN_OPTIONS", name)
    }
    guide = (ROOT / "docs/guides/observability.md").read_text()
    with tempfile.TemporaryDirectory() as work, chdir(work):
        shutil.copytree(HERE / "apps", work, dirs_exist_ok=True)
        for name, code in re.findall(r"^```\w+ (\S+)\n(.*?)^```", guide, re.MULTILINE | re.DOTALL):
            Path(name).write_text(code)
        if IS_PYTHON:
            packages = install("python-packages", HERE / "exporters.txt")
            env["PYTHONPATH"] = f"{BUILD}/share/troupe/python:{packages}"
        else:
            install("npm-packages", HERE)
            shutil.copy(HERE / "package.json", work)
            os.mkdir("node_modules")
            os.symlink(f"{BUILD}/share/troupe/typescript", "node_modules/troupe")
            for package in HERE.glob("node_modules/@*"):
                os.symlink(package, f"node_modules/{package.name}")
            esbuild("--outdir=.", *Path().glob("*.ts"))
        yield env
