"""A temporary git repository for tests of the scripts that run tests and checks."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]


class ProjectTest(unittest.TestCase):
    """The project is in self.root. Mocks log to $HOME/calls, and take their exit code from $HOME/NAME.code."""

    def setUp(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.home / "a project"
        self.write(".gitignore", "/build\n")
        self.git("init", "-q")

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def copy(self, *names):
        for name in names:
            shutil.copy(SOURCE / name, self.write(name, ""))

    def mock(self, path, code="", name=None):
        """Write a script. Those in bin/ are on the PATH."""
        name = name or Path(path).name
        script = f'#!/bin/sh\necho {Path(path).name} "$@" >>~/calls\n{code}\n'
        self.write(path, script + f"exit $(cat ~/{name}.code 2>/dev/null || echo 0)\n").chmod(0o755)

    def exits(self, name, code):
        (self.home / f"{name}.code").write_text(str(code))

    def run_script(self, *command, expect=0, **variables):
        """Return the output's lines, and set self.calls to those of the mocks."""
        (self.home / "calls").write_text("")
        path = f"{self.root}/bin:{Path(sys.executable).parent}:{os.environ['PATH']}"
        result = subprocess.run(
            command,
            cwd=self.root,
            env={"PATH": path, "HOME": str(self.home), **variables},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        self.assertEqual(result.returncode, expect, result.stdout)
        self.calls = (self.home / "calls").read_text().splitlines()
        return result.stdout.splitlines()

    def git(self, *words):
        return self.run_script("git", "-c", "user.name=test", "-c", "user.email=test@localhost", *words)

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "-q", "--allow-empty", "-m", "change")
        return self.git("rev-parse", "HEAD")[0][:9]
