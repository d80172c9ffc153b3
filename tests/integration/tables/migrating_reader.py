"""A reader of docs/guides/migrating.md: types its commands into one shell, and uses the back office's pages as a browser does.

The page's addresses stand for free ports, and PostgreSQL's programs find the test's own server."""
import contextlib
import html
import os
import re
import shlex
import signal
import subprocess
import sys
import sysconfig
import urllib.parse
import urllib.request
import venv

from doc_cluster import blocks
from ports import free_ports
from tables_fixture import DEADLINE_S, expect, read, wait, write

SOURCE = os.path.normpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", ".."))
ADDRESSES = ("127.0.0.1:7700", "127.0.0.1:7710", "127.0.0.1:7720", "127.0.0.1:8000")
BLOCK_S = 4 * DEADLINE_S  # a block has several commands, and `diff` repeats its work for entities that keep changing


def python_with_django():
    """Return an interpreter that has the packages of shop.txt, in a virtual environment below the current folder."""
    install = [os.path.join(SOURCE, "tools/dev/python-packages"), os.path.join(SOURCE, "tests/integration/tables/shop.txt")]
    done = subprocess.run(install, env=dict(os.environ, PYTHON=sys.executable), stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        print("skipped: cannot download the packages of shop.txt")
        raise SystemExit(77)
    folder = os.path.abspath("venv")
    venv.create(folder, symlinks=True)
    write(os.path.join(sysconfig.get_path("purelib", "venv", {"base": folder}), "shop.pth"), done.stdout)
    return os.path.join(folder, "bin", "python3")


def without_blanks(text):
    return re.sub(r"[ \t]", "", text)


class Reader(contextlib.AbstractContextManager):
    def __init__(self, tables, python):
        self.blocks = blocks(read(os.path.join(SOURCE, "docs", "guides", "migrating.md")))
        self.untyped = {at for at, (_, language, _) in enumerate(self.blocks) if language == "sh"}
        self.address = dict(zip(ADDRESSES, ("127.0.0.1:%d" % port for port in free_ports(len(ADDRESSES)))))
        os.mkdir("bin")
        os.chmod(write("bin/python3", '#!/bin/sh\nexec %s "$@"\n' % shlex.quote(python)), 0o755)
        path = [os.path.abspath("bin"), os.path.join(tables.build, "bin"), tables.bin, os.environ["PATH"]]
        env = {name: value for name, value in os.environ.items() if not name.startswith(("PG", "TROUPE_"))}
        # On a loaded machine a node must neither lose its lease nor call itself slow.
        env.update(PATH=os.pathsep.join(path), SOURCE=SOURCE, PGHOST=str(tables.server.folder), PGUSER="postgres", PYTHONDONTWRITEBYTECODE="1",
                   TROUPE_PEER_LISTEN="127.0.0.1:0", TROUPE_GOSSIP_LISTEN="127.0.0.1:0", TROUPE_LEASE_TTL="15s", TROUPE_SLOW_CALL="0",
                   TROUPE_SLOW_COMMIT="0")
        with open("shell.log", "ab") as log:
            self.shell = subprocess.Popen(["bash"], stdin=subprocess.PIPE, stdout=log, stderr=log, env=env, text=True, start_new_session=True)
        self.run("set -o pipefail; trap 'echo \"FAILED with $?: $BASH_COMMAND\"' ERR")

    def __exit__(self, *_):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.shell.pid, signal.SIGKILL)
        self.shell.wait()

    def run(self, commands):
        """Run commands, none of which may fail, and return what they have printed."""
        for theirs, ours in self.address.items():
            commands = commands.replace(theirs, ours)
        begin = len(read("shell.log"))
        self.shell.stdin.write("{\n%s\n} </dev/null\necho '<done>'\n" % commands)
        self.shell.stdin.flush()
        wait(commands, lambda: "<done>\n" in read("shell.log")[begin:], BLOCK_S)
        said = read("shell.log")[begin:].replace("<done>\n", "")
        expect("%s\n%s" % (commands, said), "FAILED with" not in said)
        return said

    def type(self, words):
        """Run the first block that has these words. Its output has to have the lines that the page shows below it."""
        at = next((at for at, (_, language, text) in enumerate(self.blocks) if language == "sh" and words in text + "\n"), None)
        expect("the page has a block with " + words, at is not None)
        self.untyped.discard(at)
        said = self.run(self.blocks[at][2])
        _, language, shown = self.blocks[at + 1] if at + 1 < len(self.blocks) else ("", "", "")
        for line in shown.splitlines() if language == "text" else ():
            pattern = ".*".join(re.escape(part) for part in without_blanks(line).split("…"))
            expect("the page shows %s, and there is:\n%s" % (line, said), re.search("^%s$" % pattern, without_blanks(said), re.M))
        return said

    def questions(self):
        """Return the page's first two queries, the seven of migrating_questions.sql, and the page's last."""
        (text,) = (text for _, language, text in self.blocks if language == "sql")
        first, second, last = text.split("\n\n")
        return [first, second, *read(SOURCE + "/tests/integration/tables/migrating_questions.sql").split("\n\n"), last]


class Browser:
    def __init__(self, address):
        self.root = "http://%s/admin/" % address
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())

    def open(self, path, form=None):
        """Return a page, after all redirections."""
        with self.opener.open(self.root + path, form and urllib.parse.urlencode(form).encode(), timeout=DEADLINE_S) as page:
            return page.read().decode()

    def is_served(self):
        with contextlib.suppress(OSError):
            return self.open("login/")
        return None

    def submit(self, path, **changes):
        """Fill in a page's form, and return the page that follows."""
        page = self.open(path)
        fields = re.findall(r'<input type="(?!submit)\w+" name="(\w+)" value="([^"]*)"', page)
        fields += re.findall(r'<textarea name="(\w+)"[^>]*>\n?(.*?)</textarea>', page, re.S)
        return self.open(path, {**{name: html.unescape(value) for name, value in fields}, **changes})
