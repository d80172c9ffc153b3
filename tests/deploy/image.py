"""The image of deploy/image, built without an engine. Only the first stage of its Dockerfile is left out: the program is
the one that is built here.

What this makes stays in build/image: the base system for a week, and the layers that do not change.
"""
import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import time

from manifests import ROOT, skip

WORK = os.path.join(ROOT, "build/image")
WEEK_S = 7 * 24 * 3600
STORAGE = ["buildah", "--storage-driver", "overlay", "--root", WORK + "/storage", "--runroot", WORK + "/run"]


def run(*words):
    """Standard output of a command that has to succeed."""
    done = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                          check=False)
    if done.returncode != 0:
        sys.exit("%s ended with %d: %s" % (" ".join(words), done.returncode, (done.stdout + done.stderr)[-8000:]))
    return done.stdout.strip()


def buildah(*words):
    return run(*STORAGE, *words)


def look_around(build):
    """Skips the test where it cannot be done."""
    for tool in ("buildah", "runc", "mmdebstrap"):
        if shutil.which(tool) is None:
            skip("%s is missing; tools/setup installs it" % tool)
    if os.getuid() != 0:
        skip("only root can do that")
    with open(os.path.join(build, "CMakeCache.txt"), encoding="utf-8") as file:
        if re.search(r"^TROUPE_SANITIZE:\w+=.+$", file.read(), re.M):
            skip("programs with sanitizers are none to put into an image")


def make_base():
    """A Debian as small as debian:bookworm-slim."""
    tar = WORK + "/base.tar"
    if os.path.exists(tar) and time.time() - os.path.getmtime(tar) < WEEK_S:
        return
    os.makedirs(WORK, exist_ok=True)
    options = ["--dpkgopt=path-exclude=/usr/share/%s/*" % name for name in ("doc", "man", "locale", "info")]
    run("mmdebstrap", "--variant=minbase", *options, "--dpkgopt=path-include=/usr/share/doc/*/copyright", "bookworm",
        tar + ".new")
    made = buildah("from", "scratch")
    buildah("add", made, tar + ".new", "/")
    buildah("commit", made, "localhost/troupe-base")
    buildah("rm", made)
    os.rename(tar + ".new", tar)


def make(tag, dockerfile, context, *options):
    buildah("build", "--isolation", "chroot", "--network", "host", "--layers", "--format", "docker", *options,
            "-t", "localhost/" + tag, "-f", dockerfile, context)


def make_node(tag, stage):
    """The image with what is in stage/product. The folder stands for the first stage of the Dockerfile."""
    make_base()
    make(tag, ROOT + "/deploy/image/Dockerfile", ROOT, "--build-arg", "BASE=localhost/troupe-base",
         "--build-context", "build=" + stage)


def make_image(build, work):
    """localhost/troupe, with what is installed out of the folder build."""
    stage = os.path.join(work, "stage")
    run("cmake", "--install", build, "--component", "runtime", "--strip", "--prefix", stage + "/product/usr")
    # The Dockerfile's first stage has no Node.js, and so does not build the TypeScript SDK.
    shutil.rmtree(stage + "/product/usr/share/troupe/typescript", ignore_errors=True)
    make_node("troupe", stage)


def settings(tag):
    """The image's user, entry point and so on."""
    return json.loads(buildah("inspect", "--type", "image", "localhost/" + tag))["Docker"]["config"]


@contextlib.contextmanager
def mounted(tag):
    """The folder in which the image's files are."""
    made = buildah("from", "localhost/" + tag)
    try:
        yield buildah("mount", made)
    finally:
        buildah("rm", made)
