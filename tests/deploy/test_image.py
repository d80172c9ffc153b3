#!/usr/bin/env python3
"""The image of deploy/image, and an application's image on top of it: how large it is, whether it knows what is in it, and
whether it runs as Kubernetes would run it.

    test_image.py BUILD
"""
import json
import os
import re
import shutil
import sys
import tempfile
import time

from container import alone, bundle
from image import WORK, look_around, make, make_image, mounted, run, settings
from manifests import ROOT

BUILD = sys.argv[1]
BEYOND_BASE_BYTES_MAX = 60 << 20
APPLICATION = "counter"


def check(good, text):
    if not good:
        sys.exit(text)


def make_application(work):
    """By the two lines of docs/operations/kubernetes.md, with another kind."""
    with open(ROOT + "/docs/operations/kubernetes.md", encoding="utf-8") as file:
        lines = re.search(r"^```dockerfile\n(FROM troupe:local\n.*?)^```$", file.read(), re.M | re.S).group(1)
    folder = os.path.join(work, "application")
    os.mkdir(folder)
    shutil.copy(os.path.join(BUILD, "lib", APPLICATION + ".so"), folder)
    with open(folder + "/Dockerfile", "w", encoding="utf-8") as file:
        file.write(lines.replace("troupe:local", "localhost/troupe").replace("my-kinds", APPLICATION))
    make("application", folder + "/Dockerfile", folder)


def bytes_below(root):
    return int(run("du", "-sbx", root).split()[0])


def check_sbom(root):
    with open(root + "/usr/share/troupe.spdx.json", encoding="utf-8") as file:
        sbom = json.load(file)
    ids = [p["SPDXID"] for p in sbom["packages"]]
    names = {p["name"] for p in sbom["packages"]}
    check(len(set(ids)) == len(ids) and all(re.fullmatch(r"SPDXRef-[A-Za-z0-9.-]+", i) for i in ids), "bad ids in the SBOM")
    check({"troupe", "libssl3", "libc6"} <= names, "the SBOM lacks packages: %s" % names)
    return len(names)


def answers(box, *words):
    """The output of a command that works sooner or later."""
    end = time.monotonic() + 60
    while True:
        code, said = box.run(*words)
        if code == 0:
            return said
        check(time.monotonic() < end and box.process.poll() is None, "%s: %s" % (" ".join(words), said))
        time.sleep(0.1)


def run_image(work, root, image):
    """Two runs with one volume: the second knows what was saved at the stop of the first."""
    data, folder = os.path.join(work, "data"), os.path.join(work, "bundle")
    os.mkdir(data)
    os.mkdir(folder)
    os.chown(data, *(int(n) for n in image["User"].split(":")))
    env = {"TROUPE_KINDS": APPLICATION + ".so", "TROUPE_LOG_LEVEL": "warn"}
    name = "troupe-test-%d" % os.getpid()
    bundle(folder, name, root, image, env, {"/var/lib/troupe": data})
    for count in ("1", "2"):
        with alone(folder, name) as box:
            answers(box, "sh", "-c", image["Healthcheck"]["Test"][1])
            said = answers(box, "troupe", "call", "counter/a", "incr")
            check(count in said, "the counter says %s, not %s" % (said, count))
            check("troupe-node" in answers(box, "cat", "/proc/1/cmdline"), "process 1 is another one")
            box.signal("TERM")
            code = box.process.wait(60)
            check(code == 0, "the container ended with %d" % code)


def main():
    look_around(BUILD)
    os.makedirs(WORK, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=WORK) as work:
        make_image(BUILD, work)
        make_application(work)
        with mounted("application") as root, mounted("troupe-base") as base:
            beyond = bytes_below(root) - bytes_below(base)
            check(beyond <= BEYOND_BASE_BYTES_MAX, "%d MB beyond the base are too much" % (beyond >> 20))
            packages = check_sbom(root)
            run_image(work, root, settings("application"))
    print("%.1f MB beyond the base, %d packages in its SBOM; runs, keeps its state, stops" % (beyond / 2**20, packages))


main()
