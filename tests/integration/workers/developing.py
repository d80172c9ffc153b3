"""`troupe dev` as authors use it, for the tests of each language."""

import os
import queue
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

DEADLINE_S = 60


def fail(text):
    sys.exit(f"{os.path.basename(sys.argv[0])}: {text}")


def environment(build):
    """Return that of a user who has the build's programs on the PATH."""
    env = {name: value for name, value in os.environ.items() if not name.startswith("TROUPE_")}
    return dict(env, PATH=os.path.join(build, "bin") + os.pathsep + env["PATH"])


class Dev:
    """`troupe dev`, as its author sees it."""

    def __init__(self, *words, env, command=("troupe", "dev"), cwd=None, stdin=None):
        self.process = subprocess.Popen(
            [*command, *words], env=env, cwd=cwd, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            stdin=stdin, start_new_session=True,
        )
        self.lines, self.seen = queue.Queue(), []
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self):
        for line in self.process.stdout:
            self.lines.put(line.rstrip("\n"))
        self.lines.put(None)

    def wait_for(self, pattern):
        """The match of the next line that has the pattern."""
        end = time.monotonic() + DEADLINE_S
        while True:
            try:
                line = self.lines.get(timeout=max(end - time.monotonic(), 0))
            except queue.Empty:
                line = None
            if line is None:
                os.killpg(self.process.pid, signal.SIGKILL)
                print(*self.seen, sep="\n", flush=True)
                fail(f"no line has {pattern!r}; the last lines were {self.seen[-3:]}")
            self.seen.append(line)
            if found := re.search(pattern, line):
                return found

    def stop(self, how=signal.SIGINT):
        """Return the exit code after the signal, which all get that a terminal would send it to."""
        os.killpg(self.process.pid, how)
        self.reader.join(DEADLINE_S)  # npm may exit before the command that it runs
        return self.process.wait(DEADLINE_S)


def call(command, env, timeout_s=DEADLINE_S):
    """Return all that a call prints, errors too."""
    done = subprocess.run(f"{command} --timeout {timeout_s}s", shell=True, env=env, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.stdout.strip()


def change(file, *pairs):
    """Replace each old text by the new text that follows it. Saves atomically, which causes exactly one reload."""
    text = file.read_text()
    for old, new in zip(pairs[::2], pairs[1::2], strict=True):
        if old not in text:
            fail(f"{file} has no {old!r}")
        text = text.replace(old, new)
    with tempfile.TemporaryDirectory() as unwatched:
        (draft := Path(unwatched, "draft")).write_text(text)
        draft.replace(file)


def refused(env, cwd, *words):
    """Return the message of a start that cannot be."""
    done = subprocess.run(["troupe", "dev", *words], env=env, cwd=cwd, text=True, capture_output=True, timeout=DEADLINE_S)
    if done.returncode != 2:
        fail(f"dev {words} ended with {done.returncode}: {done.stderr}")
    return done.stderr
