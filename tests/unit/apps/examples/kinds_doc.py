#!/usr/bin/env python3
"""Follows the pages about C kinds: writes the files that they show, runs their commands, and calls the node that they
start. On any page of docs/, a code block labelled with a path in the repository must quote that file.

    kinds_doc.py SOURCE BUILD|PREFIX [COMPILER OPTION]...
"""
import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile

SOURCE, BUILT, OPTIONS = os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2]), " ".join(sys.argv[3:])
from installed_tree import fail, running_node  # noqa: E402

BLOCK = re.compile(r"^```(\w+)(?: (\S+))?\n(.*?)^```$", re.M | re.S)
GUIDE, REFERENCE, TESTING = "guides/c-plugins.md", "reference/c-kinds.md", "reference/c-testing.md"
COMPILED = (GUIDE, REFERENCE, TESTING)  # all code there comes from somewhere
QUOTED = ("apps/", "include/", "sdk/", "tests/")


def read(*path):
    with open(os.path.join(SOURCE, *path), encoding="utf-8") as file:
        return file.read()


def unindent(text):
    return re.sub(r"(?m)^ +", "", text)


def without_comments(text):
    return re.sub(r"(?s)/\*.*?\*/|//[^\n]*", "", text).split()


def check_quotes():
    for page in sorted(glob.glob("**/*.md", root_dir=os.path.join(SOURCE, "docs"), recursive=True)):
        for language, name, body in BLOCK.findall(read("docs", page)):
            if name.startswith(QUOTED) and unindent(body) not in unindent(read(name)):
                fail("docs/%s quotes what is not in %s:\n%s" % (page, name, body))
            if not name and language in ("c", "cpp") and page in COMPILED:
                fail("docs/%s has code that nobody compiles:\n%s" % (page, body))


def run(command, folder, env):
    """Returns the folder that the command ends in."""
    with tempfile.NamedTemporaryFile("r", encoding="utf-8") as ended_in:
        done = subprocess.run(["sh", "-ec", "%s\npwd > %s" % (command, ended_in.name)], cwd=folder, env=env, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        print(done.stdout, end="", flush=True)
        if done.returncode != 0 or "warning" in done.stdout.lower():
            fail("failed, or has warned: " + command)
        return ended_in.read().strip()


def write(folder, name, body):
    shipped = os.path.join("apps/examples", name.split(".")[0], name)
    if os.path.exists(os.path.join(SOURCE, shipped)) and without_comments(read(shipped)) != without_comments(body):
        fail("%s in the page differs from %s" % (name, shipped))
    with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
        file.write(body)


def follow(page, folder, env):
    top, kinds, files = folder, None, {}
    blocks = BLOCK.findall(read("docs", page))
    for _, name, body in blocks:  # a page may show a file in pieces
        files[name] = files[name] + "\n" + body if name in files else body
    for language, name, body in blocks:
        if (language, name) == ("sh", "build"):
            folder = run(body, folder, env)
        elif (language, name) == ("sh", "node"):
            kinds = os.path.join(folder, body.split("--kinds ")[1].strip())
        elif (language, name) == ("sh", "run"):
            with running_node(BUILT, kinds, top) as address:
                run(body, folder, dict(env, TROUPE_NODE=address))
        elif name in files and name and "/" not in name:
            write(folder, name, files.pop(name))


def prefix(work):
    """Where headers and libraries are as after an installation."""
    if not os.path.exists(os.path.join(BUILT, "CMakeCache.txt")):
        return BUILT
    made = os.path.join(work, "troupe")
    os.mkdir(made)
    os.symlink(os.path.join(SOURCE, "include"), os.path.join(made, "include"))
    os.symlink(os.path.join(BUILT, "lib"), os.path.join(made, "lib"))
    return made


def main():
    check_quotes()
    with tempfile.TemporaryDirectory() as work:
        env = dict(os.environ, PATH=os.path.join(BUILT, "bin") + os.pathsep + os.environ["PATH"], TROUPE=prefix(work),
                   CFLAGS=OPTIONS, CXXFLAGS=OPTIONS, LDFLAGS=OPTIONS)
        follow(GUIDE, work, env)
        follow(REFERENCE, work, env)
        counter = os.path.join(work, "counter")
        shutil.copytree(os.path.join(SOURCE, "apps/examples/counter"), counter)
        follow(TESTING, counter, env)
    print("kinds_doc: the pages do what they say")


if __name__ == "__main__":
    main()
