#!/usr/bin/env python3
"""The Debian packages, on a plain Debian in which systemd runs: they install with apt, the service starts and serves, keeps
its state, runs workers, runs as eight nodes, and cannot do what it need not; a kind is built against libtroupe-dev, one in
Python runs with the package, the wheel, and what pip makes of a repository, and one for Node.js with Debian's; purge
leaves nothing. Python, Node.js and CMake come from runtimes.py.

    test_packages.py BUILD
"""
import glob
import os
import re
import shutil
import sys
import tempfile

import booted
from booted import run
from doc_cluster import blocks
from manifests import ROOT, page, skip
from repository import make_repository
from runtimes import copy_runtimes
from wheels import download_dependencies

PACKAGES = os.path.join(ROOT, "build/packages")
BUILD = sys.argv[1]
EXPOSURE_MAX = 2.5
TOOLS = ("gcc", "git", "libc6-dev", "ninja-build", "pkg-config")
LEFT = ("/var/lib/troupe", "/run/troupe-node*", "/etc/troupe", "/usr/share/troupe",
        "/etc/systemd/system/multi-user.target.wants/troupe-node.service", "/usr/bin/troupe-node")


def look_around():
    """It compiles everything anew, for minutes: once, and not beside the tests that the sanitizers make slow."""
    with open(os.path.join(BUILD, "CMakeCache.txt"), encoding="utf-8") as file:
        if re.search(r"^TROUPE_SANITIZE:\w+=.+$", file.read(), re.M):
            skip("it goes with a release build: tools/test --preset release -k '^packages$'")
    booted.look_around()


def build():
    for tool in ("dh", "lintian"):
        if shutil.which(tool) is None:
            skip("%s is missing; tools/setup installs it" % tool)
    run(ROOT + "/tools/package", "--no-setup", "--no-debug", "--build", BUILD)
    run("lintian", "--allow-root", "--fail-on", "error,warning", *glob.glob(PACKAGES + "/*.changes"))


def check_exposure(machine):
    """What systemd says of the unit: nothing, and how much of the machine it could reach."""
    said = machine.run("systemd-analyze", "--man=no", "verify", "troupe-node.service", "troupe-node@b.service",
                       "troupe-worker@root.service", "troupe-node-worker@0.service")
    if said:
        sys.exit("systemd-analyze verify: " + said)
    said = machine.run("systemd-analyze", "security", "--no-pager", "troupe-node.service")
    exposure = re.search(r"exposure level for troupe-node.service: ([0-9.]+)", said).group(1)
    if float(exposure) > EXPOSURE_MAX:
        sys.exit("the exposure is %s, more than %s:\n%s" % (exposure, EXPOSURE_MAX, said))
    return exposure


def check_upgrade(machine, deb):
    """The node runs on; who operates it says when it may stop."""
    main = ("systemctl", "show", "-P", "MainPID", "troupe-node")
    before = machine.run(*main)
    machine.run("dpkg", "--install", deb)
    if machine.run(*main) != before:
        sys.exit("an upgrade restarts the node")


def check_pip(machine):
    """In environments of their own, without a network: /srv has the wheels that the SDK and its build need."""
    wheel = "/srv/" + os.path.basename(glob.glob(PACKAGES + "/troupe_py-*.whl")[0])
    for name, source in (("wheel", wheel), ("git", "git+file:///srv/troupe.git#subdirectory=sdk/python")):
        machine.run("python3", "-m", "venv", "/srv/" + name)
        machine.run("env", "PIP_NO_INDEX=1", "PIP_FIND_LINKS=/srv", "/srv/%s/bin/pip" % name,
                    "install", source)
        machine.run("sh", "/srv/tests/python", "/srv/%s/bin/python" % name)


def check_node(machine, deb):
    machine.run("apt-get", "install", "-qq", "--no-install-recommends", deb)
    for name in ("typescript", "typescript-workers"):
        machine.run("sh", "/srv/tests/" + name)


def check_purge(machine, debs):
    names = ("python3-troupe", "node-troupe", "troupe-node", "troupe", "libtroupe-dev", "libtroupe1")
    machine.run("apt-get", "purge", "-qq", *(name for name in names if name in debs))
    left = machine.run("sh", "-c", "ls -d %s 2>/dev/null || true" % " ".join(LEFT)).split()
    left += machine.run("systemctl", "list-units", "--no-legend", "--state=active", "troupe-node*").split()
    if left:
        sys.exit("purge leaves " + " ".join(left))


def test(machine):
    debs = {re.match("[^_]*", os.path.basename(deb)).group(0): "/srv/" + os.path.basename(deb)
            for deb in glob.glob(PACKAGES + "/*.deb")}
    install = ("apt-get", "install", "-qq", "--no-install-recommends")
    machine.run(*install, debs["python3-troupe"], debs["troupe"], debs["troupe-node"])
    (name_sdk,) = (text for _, label, text in blocks(page("../install.md")) if label == "sh pth")
    machine.run("sh", "-c", name_sdk)
    exposure = check_exposure(machine)
    for name in ("instances", "workers", "project"):
        machine.run("sh", "/srv/tests/" + name)
    if "node-troupe" in debs:
        check_node(machine, debs["node-troupe"])
    for name in ("service", "python"):  # the service goes on with a second node, which has no workers
        machine.run("sh", "/srv/tests/" + name)
    check_upgrade(machine, debs["troupe-node"])
    machine.run(*install, debs["libtroupe1"], debs["libtroupe-dev"], *TOOLS)
    check_pip(machine)
    machine.run("sh", "/srv/tests/kind")
    check_purge(machine, debs)
    return exposure


def main():
    look_around()
    build()
    booted.make_base()
    with tempfile.TemporaryDirectory(dir=booted.WORK) as work:
        root = work + "/root"
        booted.make_root(root)
        copy_runtimes(root)
        shutil.copytree(ROOT + "/debian/tests", root + "/srv/tests")
        for package in glob.glob(PACKAGES + "/*.deb") + glob.glob(PACKAGES + "/troupe_py-*.whl"):
            shutil.copy(package, root + "/srv")
        download_dependencies(root + "/srv", for_build=True)
        make_repository(root + "/srv/troupe.git")
        booted.fetch(root, ["/srv/" + os.path.basename(deb) for deb in glob.glob(PACKAGES + "/*.deb")] + list(TOOLS))
        with booted.booted(root) as machine:
            exposure = test(machine)
    print("installed, started, stopped, built against, purged; the service's exposure is " + exposure)
    if not glob.glob(PACKAGES + "/node-troupe_*.deb"):
        skip("node-troupe was not built, as npm or its registry is missing")


main()
