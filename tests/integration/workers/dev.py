#!/usr/bin/env python3
"""Does what an author does in the first five minutes: `troupe new-kind --python`, `troupe dev`, the call that it prints;
then saves code that is better, that is broken, and that has other methods. What was kept has to be there all the while.

    dev.py BUILD
"""

import os
import re
import signal
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

from developing import DEADLINE_S, Dev, call, change, environment, fail, refused

BIN = os.path.join(sys.argv[1], "bin")


def check_code(dev, app, env):
    """Code that is saved while the node runs."""
    write = dev.wait_for(r"troupe .*call shop/1 write .*").group()
    for wanted in (b"the shop's own page", b"<html"):
        page = dev.wait_for(r"http://\S+").group()
        with urllib.request.urlopen(page, timeout=DEADLINE_S) as answer:
            if wanted not in answer.read():
                fail(f"there is no page at {page}")
    if (said := call(write, env)) != "1":
        fail(f"{write}: {said}")

    change(app, "self.changes += 1", 'self.changes += 10\n        print("written", text)')
    dev.wait_for("the new code has taken over")
    if (said := call(write, env)) != "11":
        fail(f"the new code says {said}")
    dev.wait_for("^shop/1: written ")

    change(app, "self.changes += 10", "self.changes += len(text) / 0")
    dev.wait_for("the new code has taken over")
    if not re.fullmatch(r"INTERNAL: ZeroDivisionError: division by zero \(\S*app.py:\d+\); this entity is unchanged", said := call(write, env)):
        fail(f"the caller is told {said}")
    dev.wait_for("^shop/1: Shop.write failed")
    dev.wait_for(r'^    File ".*app.py", line \d+, in write')
    dev.wait_for("^  ZeroDivisionError: division by zero$")

    change(app, "len(text) / 0", "100", "        return self.text", "        self.text += '!'\n        return self.text")
    dev.wait_for("the new code has taken over")
    if "Shop.show is @read but changed `text`," not in (said := call(write.partition(" write ")[0] + " show", env)):
        fail(f"a method that is to read only, and writes, says {said}")
    change(app, "self.text = text", "self.text = = text")
    dev.wait_for(r"app.py:\d+: invalid syntax")
    dev.wait_for("the old code keeps running")
    if (said := call(write, env)) != "111":
        fail(f"the old code says {said}")

    change(app, "self.text = = text", "self.text = text", "def write", "def put", '"write"', '"put"')
    dev.wait_for("the new code has taken over")
    put = dev.wait_for(r"troupe .*call shop/1 put .*").group()
    if (said := call(put, env)) != "211":
        fail(f"the new method says {said}")

    change(app, "changes", "edits")
    dev.wait_for(r"rejected the new code: .*stored data of shop.changes.*delete .troupe/")
    dev.wait_for("the old code keeps running")
    change(app, "class Shop(Entity", "class Store(Entity")
    dev.wait_for(r"rejected the new code: .*stored entities of the kind shop")
    dev.wait_for("the old code keeps running")
    change(app, "class Store(Entity", 'class Shop(Entity, renamed={"edits": "changes"}')
    dev.wait_for("the new code has taken over")
    return put


def check_start(app, env):
    """Code that is broken from the start: it is mended, and runs."""
    change(app, "class Shop(Entity", "class Shop(Thing")
    dev = Dev(str(app), env=env)
    dev.wait_for(r"app.py:\d+: NameError: name 'Thing' is not defined")
    dev.wait_for("save the file")
    change(app, "class Shop(Thing", "class Shop(Entity")
    put = dev.wait_for(r"troupe .*call shop/1 put .*").group()
    if (said := call(put, env)) != "311":
        fail(f"after a pause the node says {said}")
    if "another `troupe dev`" not in refused(env, None, str(app)):
        fail("two have the same data")
    if (code := dev.stop(signal.SIGTERM)) != 0:
        fail(f"SIGTERM ends it with {code}")


def check_several(app, env):
    """Of several that are started at once, as by a Procfile, each has ports of its own."""
    devs = [Dev(str(app), "--data", str(app.parent / f"data{i}"), env=env) for i in range(4)]
    puts = {dev.wait_for(r"troupe .*call shop/1 put .*").group() for dev in devs}
    if len(puts) != len(devs) or any(not (said := call(put, env)).isdigit() for put in puts):
        fail(f"of several at once one says {said}: {puts}")
    for dev in devs:
        dev.stop()


def check_refusals(app, env):
    """Says what is missing, and how to get it."""
    with tempfile.TemporaryDirectory() as bare:
        os.symlink(os.path.join(BIN, "troupe"), os.path.join(bare, "troupe"))
        os.symlink("/bin/sh", os.path.join(bare, "sh"))
        if "install Python 3.15" not in refused(dict(env, PATH=bare), None, str(app)):
            fail("a missing python3 is not explained")
        Path(bare, "python3").write_text("#!/bin/sh\nexit 3\n")
        Path(bare, "python3").chmod(0o755)
        if "python3-troupe" not in refused(dict(env, PATH=bare), None, str(app)):
            fail("a missing package is not explained")
        Path(bare, "python3").write_text("#!/bin/sh\nexit 4\n")
        if "3.15 or later is needed" not in refused(dict(env, PATH=bare), None, str(app)):
            fail("an old python3 is not explained")
    for words, why in ((["no.py"], "No such file"), (["app.c"], "not a TypeScript, JavaScript or Python file"), ([], "an argument is missing")):
        if why not in refused(env, app.parent, *words):
            fail(f"{words} is not explained")


def check_test(work, env):
    """`troupe new-kind` says how its test passes, also where Python does not know the package."""
    env = {name: value for name, value in env.items() if name != "PYTHONPATH"}
    said = subprocess.run(["troupe", "new-kind", "shop", "--python"], cwd=work, env=env, check=True, text=True,
                          stdout=subprocess.PIPE).stdout
    path = re.search(r"^    (export PYTHONPATH=.*)$", said, re.M)
    test = f"{path.group(1) if path else ':'}; cd shop; python3 -m unittest"
    done = subprocess.run(test, shell=True, cwd=work, env=env, text=True, capture_output=True)
    if done.returncode != 0:
        fail(f"{test}: {done.stderr}")


def main():
    with tempfile.TemporaryDirectory() as work:
        env = environment(sys.argv[1])
        check_test(work, env)
        app = Path(work, "shop", "app.py")
        Path(work, "shop/page").mkdir()
        Path(work, "shop/page/index.html").write_text("<html>the shop's own page")
        dev = Dev(str(app), env=env)
        put = check_code(dev, app, env)
        if (code := dev.stop()) != 0:
            fail(f"Ctrl-C ends it with {code}")
        if "UNAVAILABLE" not in (said := call(put, env, timeout_s=5)):
            fail(f"after Ctrl-C there is still a node: {said}")
        check_start(app, env)
        check_several(app, env)
        check_refusals(app, env)
    print("a file is run while it is written: better, broken, mended, with other methods")


main()
