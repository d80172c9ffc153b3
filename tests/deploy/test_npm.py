#!/usr/bin/env python3
"""The package for Node.js as others get it, away from the sources: out of an archive of npm, and out of a git repository, which
npm has to build. With each a kind passes its test, runs on a node, and is called.

    test_npm.py BUILD
"""
import glob
import os
import shutil
import subprocess
import sys
import tempfile

from booted import run
from manifests import ROOT, skip
from repository import make_repository

BIN = os.path.join(sys.argv[1], "bin")


def look_around():
    for tool in ("node", "npm", "git"):
        if shutil.which(tool) is None:
            skip("%s is missing; tools/setup --for test installs it" % tool)


def make_archive(work):
    """As tools/package does."""
    run(ROOT + "/sdk/typescript/build", work + "/package")
    if not os.path.exists(work + "/package/package.json"):
        skip("the package cannot be built here; sdk/typescript/build says why")
    run("npm", "pack", "--pack-destination", work, cwd=work + "/package")
    return glob.glob(work + "/*.tgz")[0]


def git_address(work):
    """npm takes a folder of a repository only with the whole number of a commit."""
    repository = work + "/troupe.git"
    make_repository(repository)
    commit = run("git", "-C", repository, "rev-parse", "HEAD").strip()
    return "git+file://%s#%s::path:sdk/typescript" % (repository, commit)


def check(folder, source):
    os.mkdir(folder)
    run("npm", "install", "--no-audit", "--no-fund", source, cwd=folder)
    if os.path.islink(folder + "/node_modules/troupe"):
        sys.exit("%s is a link to where it was" % source)
    done = subprocess.run(["sh", ROOT + "/debian/tests/typescript", folder], env=dict(os.environ, PATH=BIN + ":" + os.environ["PATH"]),
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode != 0:
        sys.exit("with %s: %s" % (source, done.stdout))


def main():
    look_around()
    with tempfile.TemporaryDirectory() as work:
        check(work + "/archive", make_archive(work))
        check(work + "/git", git_address(work))
    print("installed from an archive and from a repository, tested, run, called")


main()
