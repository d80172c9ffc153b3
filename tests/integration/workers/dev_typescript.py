#!/usr/bin/env python3
"""Does what an author of TypeScript does in the first five minutes: `troupe new-kind --typescript`, `npm run dev`, the call
that it prints, the page; then saves code that is better, that fails, that is broken, and that has other methods; and another
page. Prints how long it took to the first answer, and until a change was live.

    dev_typescript.py BUILD

What an author gets by `npm install` comes from sdk/typescript here: the type checker.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

from developing import DEADLINE_S, Dev, call, change, environment, fail, refused

BUILD = Path(sys.argv[1])
PACKAGE = BUILD / "share/troupe/typescript"
TOOLS = Path(__file__).resolve().parents[3] / "sdk/typescript/node_modules"
SKIPPED = 77
SINGLE = """import { Entity } from "troupe";
export class Counter extends Entity {
  static calls = { add: "durable" };
  value = 0;
  add() {
    return ++this.value;
  }
}
"""


def skip(why):
    print(f"skipped: {why}")
    sys.exit(SKIPPED)


def look_around():
    if not (shutil.which("node") and shutil.which("npm")):
        skip("Node.js or npm is missing; tools/setup --for test installs them")
    if not (PACKAGE / "package.json").exists():
        skip("this build has no package for TypeScript: `cmake --build` says why")


def read(address):
    with urllib.request.urlopen(address, timeout=DEADLINE_S) as answer:
        return answer.read().decode()


def until_live(write, env, wanted):
    """Call until the new code answers. Returns after how many seconds."""
    began = time.monotonic()
    while (said := call(write, env)) != wanted:
        if time.monotonic() > began + DEADLINE_S:
            fail(f"the new code says {said}, not {wanted}")
    return time.monotonic() - began


def check_code(dev, shop, env):
    """Code that is saved while the node runs."""
    app = shop / "app.ts"
    write = dev.wait_for(r"troupe .*call shop/1 write '.*").group()
    if (said := call(write, env)) != "1":
        fail(f"{write}: {said}")
    print(f"{time.monotonic() - BEGAN:.1f} s from new-kind to the first answer")
    page = dev.wait_for(r"http://\S+/app/").group()

    change(app, "this.changes++;", 'this.changes += 0; // better\n    console.log("written", text);')
    dev.wait_for("the new code has taken over")
    call(write, env)
    dev.wait_for("^shop/1: written ")
    times = []
    for before, after in ((0, 10), (10, 0), (0, 10)):
        kept = int(call(write, env))
        change(app, f"this.changes += {before};", f"this.changes += {after};")
        if after:
            times.append(until_live(write, env, str(kept + after)))
        dev.wait_for("the new code has taken over")
    print(f"a change is live after {min(times):.2f} s")

    change(app, "this.changes += 10;", "this.changes = this.nothing.there;")
    dev.wait_for("the new code has taken over")
    line = 1 + app.read_text()[: app.read_text().index("this.nothing")].count("\n")
    if not re.fullmatch(rf"INTERNAL: TypeError: Cannot read .* \(\S*app.ts:{line}\); this entity is unchanged", said := call(write, env)):
        fail(f"the caller is told {said}")
    dev.wait_for("^shop/1: ")
    dev.wait_for(rf"^ +at .*app.ts:{line}:\d+")

    change(app, "this.changes = this.nothing.there;", "this.changes = 100;")
    dev.wait_for("the new code has taken over")
    change(app, "return this.text;", 'return (this.text += "!");')
    dev.wait_for("the new code has taken over")
    if 'Shop.show is "read" in `calls`, so a change would be lost' not in (said := call(write.partition(" write ")[0] + " show", env)):
        fail(f"a method that is to read only, and writes, says {said}")
    change(app, 'return (this.text += "!");', "return this.text;")
    dev.wait_for("the new code has taken over")
    change(app, "this.text = text;", "this.text = = text;")
    dev.wait_for(r"app\.ts")
    dev.wait_for("the old code keeps running")
    if (said := call(write, env)) != "100":
        fail(f"the old code says {said}")

    change(app, "this.text = = text;", "this.text = text;", "write", "put")
    dev.wait_for("the new code has taken over")
    put = dev.wait_for(r"troupe .*call shop/1 put .*").group()
    if (said := call(put, env)) != "100":
        fail(f"the new method says {said}")
    return put, page


def check_page(dev, shop, address):
    """Browsers get JavaScript, and the package."""
    html = read(address)
    imports = json.loads(re.search(r'<script type="importmap">(.*?)</script>', html).group(1))["imports"]
    root = address.removesuffix("/app/")
    if "class Client" not in read(root + os.path.dirname(imports["troupe/browser"]) + "/client.js"):
        fail("the page does not find the package")
    script = address + re.search(r'src="(page\S+)"', html).group(1)
    if "troupe.watch" not in (text := read(script)) or "import type" in text or "id: string" in text:
        fail(f"{script} is no JavaScript: {text}")

    page = shop / "page/page.ts"
    change(page, "const form =", "const form = =")
    dev.wait_for(r"page/page\.ts")
    if read(script) != text:
        fail("a page with a mistake replaces the one before")
    change(page, "const form = =", 'import "lit";\nconst another =')
    dev.wait_for('page/page.ts: browsers cannot resolve "lit"')
    end = time.monotonic() + DEADLINE_S
    while "const another" not in read(script):
        if time.monotonic() > end:
            fail("the new page does not come")


def new_kind(work, name, env):
    said = subprocess.run(["troupe", "new-kind", name, "--typescript"], cwd=work, env=env, check=True, text=True,
                          stdout=subprocess.PIPE).stdout
    if "    npm install " in said:
        fail(f"new-kind names a step that is not needed: {said}")
    folder = Path(work, name)
    for package in ("typescript", "@types"):
        os.symlink(TOOLS / package, folder / "node_modules" / package)
    os.symlink("../typescript/bin/tsc", folder / "node_modules/.bin/tsc")
    return folder


def check_project(shop, env):
    """The test of the new kind passes, and so does the type checker, also on the page."""
    for words in (["npm", "test"], ["npm", "run", "check"]):
        done = subprocess.run(words, cwd=shop, env=env, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        if done.returncode != 0:
            fail(f"{' '.join(words)}: {done.stdout}")


def check_refusals(shop, env):
    """Says what is missing, and how to get it."""
    with tempfile.TemporaryDirectory() as bare:
        os.symlink(BUILD / "bin/troupe", os.path.join(bare, "troupe"))
        os.symlink("/bin/sh", os.path.join(bare, "sh"))
        if "https://nodejs.org" not in refused(dict(env, PATH=bare), shop, "app.ts"):
            fail("a missing node is not explained")
    with tempfile.TemporaryDirectory() as old:
        Path(old, "node").write_text("#!/bin/sh\nexec %s -e 'Object.defineProperty(process.versions, \"node\", "
                                     "{value: \"25.9.0\"}); eval(process.argv[1])' \"$2\" \"$3\"\n" % shutil.which("node"))
        Path(old, "node").chmod(0o755)
        if "this is Node.js 25.9.0; version 26 is needed" not in (said := refused(dict(env, PATH=f"{old}:{env['PATH']}"), shop, "app.ts")):
            fail(f"an old node is not explained: {said}")


def check_single_file(work, env):
    """A file in a folder with nothing else runs, with the package that has come with the command."""
    Path(work, "single.mjs").write_text(SINGLE)
    dev = Dev("single.mjs", env=env, cwd=work)
    add = dev.wait_for(r"troupe .*call counter/1 add.*").group()
    if (said := call(add, env)) != "1":
        fail(f"a single file says {said}")
    dev.stop()

    Path(work, "bin").mkdir()
    shutil.copy(BUILD / "bin/troupe", Path(work, "bin"))
    if "install node-troupe" not in refused(dict(env, PATH=f"{work}/bin:{env['PATH']}"), work, "single.mjs"):
        fail("a missing package is not explained")


def main():
    with tempfile.TemporaryDirectory() as work:
        env = environment(BUILD)
        shop = new_kind(work, "shop", env)
        dev = Dev(env=env, command=("npm", "run", "dev"), cwd=shop)
        put, page = check_code(dev, shop, env)
        check_page(dev, shop, page)
        dev.stop()
        if "UNAVAILABLE" not in (said := call(put, env, timeout_s=5)):
            fail(f"after Ctrl-C there is still a node: {said}")
        check_refusals(shop, env)
        check_single_file(work, env)
        check_project(new_kind(work, "tea_room", env), env)
    print("a file is run while it is written: better, failing, broken, mended, with other methods and another page")


look_around()
BEGAN = time.monotonic()
main()
