"""The files of `troupe init-deploy`. tests/deploy/test_app_image.py builds and runs them.

init_deploy.py BUILD
"""

import filecmp
import os
import re
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

BUILD = Path(sys.argv[1]).absolute()
ROOT = Path(__file__).parents[3]
ARCHIVE = Path("vendor/troupe.tar.gz")


def install(prefix):
    """Make a small installation like the pip package's. Only its command is real."""
    for name in ("bin/troupe-node", "lib/bundled/libpq.so.5", "share/troupe/python/troupe/a.py"):
        Path(prefix, name).parent.mkdir(parents=True, exist_ok=True)
        Path(prefix, name).touch(0o700)
    subprocess.run(["strip", "-o", prefix / "bin/troupe", BUILD / "bin/troupe"], check=True)
    return prefix / "bin/troupe"


def init(troupe, *words, code=0):
    done = subprocess.run(
        [troupe, "init-deploy", *words], capture_output=True, text=True, timeout=60, check=False
    )
    assert done.returncode == code, done
    return done.stdout + done.stderr


def mistakes_write_nothing(troupe):
    assert "found no app.ts or app.py" in init(troupe, code=2)
    for name in ("app.py", "app.ts", 'a"b.py', "../outside.py"):
        Path(name).touch()
    assert "found both app.ts and app.py" in init(troupe, code=2)
    for name in ('a"b.py', "../outside.py", os.path.abspath("app.py")):
        assert "must be a relative path" in init(troupe, name, code=2)
    assert "share/troupe/typescript is missing" in init(troupe, "app.ts", code=1)
    assert not list(Path("vendor").iterdir()) and not Path("Dockerfile").exists()
    Path("app.ts").unlink()


def it_writes_all_files(troupe):
    Path("poetry.lock").touch()
    said = init(troupe, "--systemd", "--helm")
    assert "docker build -t my-shop ." in said and "no file acl" in said, said
    assert "does not follow poetry.lock" in said, said
    for name in ("Dockerfile", ".dockerignore", "compose.yaml", "my-shop.service", "values.yaml"):
        assert not re.search(r"@\w+@", Path(name).read_text()), name
    dockerfile = Path("Dockerfile").read_text()
    assert '"troupe", "start", "app.py"' in dockerfile and "libnng" not in dockerfile
    assert int(re.findall(r"python:3\.(\d+)", dockerfile)[0]) >= 15, dockerfile
    chart = ROOT / "deploy/helm/troupe"
    for file in (path for path in chart.rglob("*") if path.is_file()):
        assert filecmp.cmp(file, "chart" / file.relative_to(chart), shallow=False), file
    with tarfile.open(ARCHIVE) as archive:
        files = {member.name: member for member in archive if member.isfile()}
    assert {"bin/troupe", "lib/bundled/libpq.so.5", "share/troupe/python/troupe/a.py"} < set(files)
    assert all((member.uid, member.mode) == (0, 0o755) for member in files.values())


def a_second_run_replaces_only_the_archive(troupe):
    archive = ARCHIVE.read_bytes()
    ARCHIVE.write_text("old")
    for name in ("Dockerfile", ".dockerignore", "chart/values.yaml"):
        Path(name).write_text("mine")
    troupe.touch()
    said = init(troupe, "--helm")
    assert "kept   Dockerfile" in said and "Add .env" in said, said
    assert Path("Dockerfile").read_text() == Path("chart/values.yaml").read_text() == "mine"
    assert ARCHIVE.read_bytes() == archive


def main():
    with tempfile.TemporaryDirectory(dir=BUILD) as work:  # TMPDIR may forbid running programs
        troupe = install(Path(work, "installation"))
        os.mkdir(f"{work}/1 My Shop!")
        os.chdir(f"{work}/1 My Shop!")
        mistakes_write_nothing(troupe)
        it_writes_all_files(troupe)
        a_second_run_replaces_only_the_archive(troupe)


main()
