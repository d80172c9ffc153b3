"""A cluster that runs elsewhere, given by its addresses. A program of its operator, the hook, does the faults:

    HOOK list                one fault a line: NAME, and if it has an end: how long it lasts, FROM and TO in seconds
    HOOK begin NAME SEED     does it, and says in one line what. Exit code 77: not now; any other but 0 ends the run
    HOOK end NAME            undoes it
"""
import errno
import os
import re
import subprocess

from cluster import Clients, Suffering
from faults import Fault
from machines import Here

HOOK_S = 300
FAULT_S_MAX = 7 * 24 * 3600
NOT_NOW = 77


class NoStore:
    name, machines = "elsewhere", []


class WrongHook(Exception):
    """The hook cannot be run, or says what cannot be meant."""


def why_not_run(hook, error):
    """Returns why the system does not run the hook; its own words blame a file that is there."""
    try:
        with open(hook, "rb") as file:
            first = file.readline(256)
    except OSError:
        return error.strerror
    if error.errno not in (errno.ENOENT, errno.ENOEXEC):
        return error.strerror
    if os.sep not in hook:
        return "not found on the PATH: use ./%s" % hook
    if not first.startswith(b"#!"):
        return "line 1: a script must begin with a shebang such as #!/bin/sh, in UTF-8 without a byte-order mark"
    if b"\r" in first:
        return "line 1 ends with a CR: save the file with Unix line endings"
    return "line 1: there is no such program: %s" % first[2:].decode(errors="replace").strip()


def run_hook(hook, *words, stderr=subprocess.STDOUT):
    """Runs it, and returns its exit code and what it has said."""
    try:
        done = subprocess.run([hook, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=stderr,
                              encoding="utf-8", errors="replace", timeout=HOOK_S, check=False)
    except subprocess.TimeoutExpired as error:
        raise WrongHook("'%s %s' did not finish within %d s" % (hook, " ".join(words), HOOK_S)) from error
    except OSError as error:
        raise WrongHook("'%s' cannot be run: %s" % (hook, why_not_run(hook, error))) from error
    return done.returncode, done.stdout


def read_seconds(words):
    """How long a fault lasts, FROM and TO; None: it has no end."""
    if not words:
        return None
    try:
        first, last = [float(word) for word in words]
    except ValueError as error:
        raise WrongHook("expected NAME, or NAME FROM TO in seconds, such as: paused 1 8") from error
    if not 0 <= first <= last <= FAULT_S_MAX:
        raise WrongHook("FROM and TO must be durations in seconds, a week at most, with FROM <= TO")
    return first, last


def read_faults(hook):
    """Asks the hook what it can do."""
    code, text = run_hook(hook, "list", stderr=None)
    if code != 0:
        raise WrongHook("'%s list' exited with code %d" % (hook, code))
    if "\0" in text:
        raise WrongHook("'%s list' printed binary data or UTF-16; expected UTF-8" % hook)
    faults = []
    for number, line in enumerate(text.lstrip("\ufeff").splitlines(), 1):
        words = re.split(r"(?:^|\s)#", line)[0].split()
        try:
            if words:
                faults.append(HookFault(hook, words[0], read_seconds(words[1:])))
        except WrongHook as error:
            raise WrongHook("'%s list', line %d: '%s': %s" % (hook, number, line.strip(), error)) from error
    if not faults:
        raise WrongHook("'%s list' printed no faults" % hook)
    return faults


class HookFault(Fault):
    def __init__(self, hook, name, seconds):
        super().__init__(name, None, self.end if seconds else None, seconds, group=name)
        self.hook = hook

    def call(self, *words):
        try:
            code, text = run_hook(self.hook, *words)
        except WrongHook as error:
            raise SystemExit("troupe-chaos: %s" % error) from error
        if code not in (0, NOT_NOW):
            raise SystemExit("troupe-chaos: '%s %s' failed: %s" % (self.hook, " ".join(words), text))
        return text.strip().split("\n")[-1] if code == 0 else "%s: not now" % self.name

    def begin(self, dice):
        return self.call("begin", self.name, str(dice.randrange(1 << 31)))

    def end(self):
        return self.call("end", self.name) if self.undo else None


class External(Suffering):
    store = NoStore

    def __init__(self, folder, programs, addresses, record):
        self.folder, self.programs, self.addresses, self.record = folder, programs, addresses, record

    def start(self, loads, seed, **options):
        self.clients = Clients(Here(os.path.join(self.folder, "clients")), self.programs, self.addresses, self.record, seed,
                               loads, own=self.own, **options)

    def log_files(self):
        return [self.clients.log] if self.clients else []

    def stop(self):
        if self.clients is not None:
            self.clients.close()
