#!/usr/bin/env python3
"""Does what docs/workers.md and docs/python.md say: writes the programs that they show, starts a node with each as
its worker, and runs their commands and tests.

    workers_doc.py SOURCE BUILD
"""
import contextlib
import os
import re
import signal
import subprocess
import sys
import tempfile

from ports import free_address
from installed_tree import DEADLINE_S, fail, wait_ready

SOURCE, BUILD = os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2])
BLOCK = re.compile(r"^```(\w+)(?: (\S+))?\n(.*?)^```$", re.M | re.S)
ENV = dict(os.environ, PATH=os.path.join(BUILD, "bin") + os.pathsep + os.environ["PATH"],
           PYTHONPATH=os.path.join(SOURCE, "sdk", "python", "src"), PYTHONDONTWRITEBYTECODE="1")


def text_of(page):
    with open(os.path.join(SOURCE, "docs", page), encoding="utf-8") as file:
        return file.read()


def commands(page, section):
    """Returns the indented lines of a section."""
    text = text_of(page).split("\n## %s\n" % section)[1].split("\n## ")[0]
    return "".join(re.findall(r"^ {4}((?:troupe|curl|python3) .*\n)", text, re.M))


def read(page):
    """Returns the page's blocks, and writes those that are files."""
    blocks = BLOCK.findall(text_of(page))
    for _, name, body in blocks:
        if "." in name:
            with open(name, "w", encoding="utf-8") as file:
                file.write(body)
    return {name: body for _, name, body in blocks}


def run(command, address, expected=None):
    done = subprocess.run(["sh", "-ec", command], env=dict(ENV, TROUPE_NODE=address), text=True, check=False,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60)
    print(done.stdout, end="", flush=True)
    if done.returncode != 0:
        fail("failed: " + command)
    if expected is not None and done.stdout != expected:
        fail("%s\nsays %r instead of %r" % (command, done.stdout, expected))
    return done.stdout


@contextlib.contextmanager
def node(worker, *options):
    """A node with that worker; yields its address."""
    ready = os.path.join(os.getcwd(), "ready")
    process = subprocess.Popen(["troupe-node", "--store", "memory:", "--worker", worker, "--listen", "127.0.0.1:0",
                                "--ready-file", ready, "--log-level", "warn", *options], env=ENV)
    try:
        yield wait_ready(process, ready)
        process.send_signal(signal.SIGTERM)
        if process.wait(DEADLINE_S) != 0:
            fail("the node ended with %d" % process.returncode)
    finally:
        if process.poll() is None:
            process.kill()
            process.wait()


def kill_worker(program):
    """By its command and its folder, as others may run the same."""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open("/proc/%s/cmdline" % pid, "rb") as file:
                words = file.read().split(b"\0")
            if os.readlink("/proc/%s/cwd" % pid) == os.getcwd() and program.encode() in words:
                os.kill(int(pid), signal.SIGKILL)
        except OSError:
            continue


def perl():
    blocks = read("workers.md")
    with node(re.search("--worker '(.*)'", blocks["node"]).group(1)) as address:
        run(blocks["run"], address, "2\n42\n42\n")
        run("""troupe call counter/a add '{"by": "x"}' || true""", address,
            "INVALID_ARGUMENT: by: a number is wanted\n")
        run("""troupe call counter/a reset_in '{"ms": 1}'""", address, "null\n")
        run("until [ $(troupe call counter/a get) = 0 ]; do sleep 0.05; done", address, "")


def python():
    blocks = read("python.md")
    run(commands("python.md", "Tests"), "")
    web = free_address()
    with node("python3 -m troupe app.py", "--http-listen", web) as address:
        said = run(commands("python.md", "A whole kind").replace("127.0.0.1:7780", web), address)
        if not ("ann" in said and "bob" in said and "[1,2,3,4,5,6,9," in said):
            fail("seats 7 and 8 are not booked")
        kill_worker("app.py")
        run("""troupe --timeout 50s call venue/opera pay '{"seat": 7}'""", address, "null\n")
        client = blocks["client.py"].replace("127.0.0.1:7700", address)
        run("python3 -c '%s' | cut -c1-23" % client, address, "[1, 2, 3, 4, 5, 6, 10, \n")


def main():
    signal.alarm(170)
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        perl()
        python()
        os.chdir(SOURCE)
    print("workers_doc: the pages do what they say")


if __name__ == "__main__":
    main()
