"""Follows a new user from each server package to a first call, on a bare Debian 12 and 13.

    test_bundles.py BUILD

A system has either Python or Node.js in /usr/local, and no compiler. The user is not root, and has a
network only for the project's own `npm install`. The systems stay in build/bare for a week.
"""

import os
import re
import shutil
import sys
import tarfile
import tempfile
import time
from pathlib import Path

from booted import WEEK_S, run
from manifests import ROOT, skip
from runtimes import find_runtime
from wheels import download_dependencies

SYSTEMS = Path(ROOT, "build/bare")
USER = 65534
SDK_BYTES_MAX = 1_000_000
COMPILER_BYTES_MAX = 12_000_000  # the TypeScript compiler in the npm package, compressed
# Runs in new namespaces, whose mounts and processes end with it.
ENTER = f"""
root=$1 packages=$2 home=$3 runtime=$4
shift 4
mount -t proc proc "$root/proc"
mount -t tmpfs tmp "$root/tmp"
mount -t tmpfs shm "$root/dev/shm"
mount --bind "$packages" "$root/srv"
mount --bind "$home" "$root/home"
mount --bind -o ro "$runtime" "$root/usr/local"
chroot --userspec={USER}:{USER} "$root" env -i -C /home HOME=/home \\
    PATH=/home/bin:/usr/local/bin:/usr/bin "$@"
"""
# nng's resolver needs an address besides 127.0.0.1.
LOOPBACK = "ip link set lo up; ip address add 10.1.2.3/32 dev lo"
ONLINE = "cd shop; npm install --userconfig /srv/npmrc"

# By the runtime that the system has: each case's steps.
CASES = {
    "python": {
        "wheel": [
            "python3 -m venv .venv; .venv/bin/pip install /srv/*.whl",
            ". .venv/bin/activate; troupe new-kind shop --python; troupe-node --version",
            # Editors use an environment without activating it.
            "cd shop; ../.venv/bin/python -m unittest",
            """cd shop; echo 'import sys; assert sys.prefix == "/home/.venv"' >>app.py
            export TROUPE=../.venv/bin/troupe; /srv/first-call $TROUPE dev app.py""",
        ],
        "tarball": [
            "tar xf /srv/troupe-*-linux-*.tar.gz; mv troupe-* 'a b'; ln -s 'a b/bin' bin",
            "troupe new-kind shop --python; troupe map --help",
            "cd shop; PYTHONPATH='/home/a b/share/troupe/python' python3 -m unittest",
            "cd shop; /srv/first-call troupe dev app.py",
            # Only glibc may come from the system.
            """cd 'a b'; ldd bin/* lib/troupe/* lib/bundled/libcurl.so.4 >/tmp/ldd
            ! grep '=>' /tmp/ldd | grep -vE '=> /home/|lib(c|m|dl|rt|pthread|resolv)[.]so'""",
        ],
    },
    "node": {
        "npm, global": [
            "npm install --offline --global --prefix /home /srv/troupe-server-*.tgz",
            "troupe new-kind shop --typescript",
            ONLINE,
            "cd shop; npm test",
            "cd shop; /srv/first-call troupe dev app.ts",
        ],
        "npm, in a project": [
            "npm install --offline --prefix first /srv/*.tgz",
            "first/node_modules/.bin/troupe new-kind shop --typescript",
            ONLINE + " /srv/*.tgz; rm -r ../first",
            "cd shop; node --import troupe/register --test app.test.ts",
            "cd shop; export TROUPE=node_modules/.bin/troupe; /srv/first-call $TROUPE dev app.ts",
        ],
    },
}


def make_system(release: str) -> Path:
    root = SYSTEMS / release
    if not root.exists() or time.time() - root.stat().st_mtime > WEEK_S:
        new = f"{root}.new"
        SYSTEMS.mkdir(parents=True, exist_ok=True)
        run("rm", "-rf", "--one-file-system", str(root), new)
        options = ["--variant=essential", "--dpkgopt=force-unsafe-io"]
        run("unshare", "--mount", "mmdebstrap", *options, release, new)
        os.rename(new, root)
    for name in ("etc/hosts", "etc/resolv.conf"):
        shutil.copyfile(Path("/", name), root / name)
    for compiler in ("cc", "gcc", "clang"):
        assert not os.path.lexists(root / "usr/bin" / compiler), f"{root} has {compiler}"
    return root


def write_npm_settings(packages: Path) -> None:
    """Let the systems reach the registry that this machine uses."""
    shutil.copy("/etc/ssl/certs/ca-certificates.crt", packages)
    lines = ["cafile=/srv/ca-certificates.crt", "audit=false"]
    lines.append("registry=" + run("npm", "config", "get", "registry", "--silent").strip())
    if proxy := os.environ.get("https_proxy"):
        lines.append(f"https-proxy={proxy}")
    (packages / "npmrc").write_text("\n".join(lines))


def check_contents(packages: Path) -> None:
    """The SDKs stay small, and each bundled library has a version and a license."""
    (wheel,) = packages.glob("troupe_py-*-py3-none-any.whl")
    assert wheel.stat().st_size < SDK_BYTES_MAX, wheel
    (sdk,) = packages.glob("troupe-[0-9]*.tgz")
    assert sdk.stat().st_size < SDK_BYTES_MAX + COMPILER_BYTES_MAX, sdk
    (tarball,) = packages.glob("troupe-*-linux-*.tar.gz")
    with tarfile.open(tarball) as archive:
        files = {member.name.partition("/")[2]: member for member in archive}
        table = archive.extractfile(files["share/doc/troupe/THIRD-PARTY.md"])
        assert table is not None
        rows = re.findall(r"\| \d\S* \| (.+) \| (licenses/\S+)", table.read().decode())
    licenses = {name: text for names, text in rows for name in names.split(", ")}
    assert files["share/troupe/zoneinfo/Europe/Berlin"].size > 0
    for name in files:
        if name.startswith("lib/bundled/"):
            assert files["share/doc/troupe/" + licenses[Path(name).name]].size > 0, name


def run_steps(root: Path, runtime: Path, packages: Path, steps: list[str]) -> str:
    """Run the steps in an empty home directory. Return how long they took."""
    seconds = []
    before = sum(os.times()[2:4])
    with tempfile.TemporaryDirectory(dir=SYSTEMS) as home:  # TMPDIR may forbid running programs
        os.chown(home, USER, USER)
        for step in steps:
            print("   ", step, flush=True)
            enter = ["unshare", "--mount", "--pid", "--fork", "--kill-child"]
            if step.startswith(ONLINE):
                enter += ["sh", "-ec", ENTER]
            else:
                enter += ["--net", "sh", "-ec", LOOPBACK + ENTER]
            start = time.monotonic()
            run(*enter, "sh", str(root), str(packages), home, str(runtime), "sh", "-ec", step)
            seconds.append(time.monotonic() - start)
    cpu = sum(os.times()[2:4]) - before
    parts = " + ".join(f"{each:.1f}" for each in seconds)
    return f"{parts} = {sum(seconds):.0f} s ({cpu:.0f} s of CPU)"


def main(build: str) -> None:
    for tool in ("mmdebstrap", "patchelf", "npm", "ip"):
        if shutil.which(tool) is None:
            skip(f"{tool} is missing; tools/setup installs it")
    if os.getuid() != 0:
        skip("chroot needs root")
    os.umask(0o022)
    # Packages need the glibc of the system that built them, or a later one.
    is_old = os.confstr("CS_GNU_LIBC_VERSION") == "glibc 2.36"
    with tempfile.TemporaryDirectory(dir=build) as work:
        packages = Path(work)
        packages.chmod(0o755)
        run(f"{ROOT}/tools/package", "--no-setup", "--no-debian", "--build", build, "--out", work)
        check_contents(packages)
        download_dependencies(work)
        write_npm_settings(packages)
        shutil.copy(Path(__file__).with_name("first-call"), packages)
        for release in ("bookworm", "trixie") if is_old else ("trixie",):
            root = make_system(release)
            for runtime, cases in CASES.items():
                for name, steps in cases.items():
                    times = run_steps(root, find_runtime(runtime), packages, steps)
                    print(f"{release}, {name}: {times}", flush=True)


if __name__ == "__main__":
    main(os.path.abspath(sys.argv[1]))
