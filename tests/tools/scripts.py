#!/usr/bin/env python3
"""Tests tools/test, tools/setup, tools/dev/npm-packages, and the report on Python tests.

The PATH of each script has only mocks and a few basic commands, so nothing can be installed.
sdk/typescript/tests/fixtures.test.ts tests the report on TypeScript tests.
"""

import shutil
import subprocess
import sys
import tempfile
import unittest
import xml.etree.ElementTree as ET
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
TOOLS = SOURCE / "tools"
COMMANDS = (
    "cat cmp cp cut date dirname env flock grep mktemp rm sed tail tr wc xargs echo"
)
LLHTTP_NAMES = {"libllhttp-dev", "node-llhttp"}


class ScriptTest(unittest.TestCase):
    """Runs scripts in a temporary folder."""

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.bin = self.folder / "bin"
        self.bin.mkdir()
        for command in COMMANDS.split():
            (self.bin / command).symlink_to(shutil.which(command))

    def write(self, name, text):
        (self.folder / name).write_text(text)

    def mock(self, name, code):
        (self.bin / name).write_text(f"#!/bin/sh\n{code}\n")
        (self.bin / name).chmod(0o755)

    def calls(self):
        """Return the lines that mocks have added to the file "calls"."""
        file = self.folder / "calls"
        return file.read_text().splitlines() if file.exists() else []

    def run_script(self, *command, **variables):
        """Return the exit code and the output."""
        result = subprocess.run(
            command,
            cwd=self.folder,
            env={"PATH": str(self.bin), "TMPDIR": str(self.folder), **variables},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        return result.returncode, result.stdout


class Report(ScriptTest):
    def report(self, code, output, *options):
        """Return the report on a program with this exit code and output."""
        case = ET.Element("testcase", name="p", status="run" if code == 0 else "fail")
        ET.SubElement(case, "system-out").text = output
        if code == 77:
            case.set("status", "notrun")
            ET.SubElement(case, "skipped", message="SKIP_RETURN_CODE=77")
        ET.ElementTree(case).write(self.folder / "junit.xml")
        return self.run_script(
            sys.executable, TOOLS / "dev" / "test-report", *options, "junit.xml", "0"
        )

    def run_python_tests(self, text):
        self.write("sample.py", f"from unittest import SkipTest, TestCase\n{text}")
        reporter = SOURCE / "sdk/python/tests/reporter.py"
        return self.run_script(
            sys.executable, reporter, "sample", PYTHONPATH=str(self.folder)
        )

    def test_python_skips_are_named_and_can_be_forbidden(self):
        run = self.run_python_tests("""
class A(TestCase):
    def test_passes(self): pass
    def test_skips(self): self.skipTest("no server")
class B(TestCase):
    @classmethod
    def setUpClass(cls): raise SkipTest("no browser")
    def test_never_runs(self): pass
""")
        skips = "SKIPPED p: no server\nSKIPPED p: no browser\n"
        self.assertEqual(
            self.report(*run), (0, skips + "1 passed, 0 failed, 2 skipped\n")
        )
        code, text = self.report(*run, "--no-skips")
        self.assertEqual(
            (code, text.splitlines()[-1]), (1, "1 passed, 2 failed, 0 skipped")
        )

    def test_python_failures_in_tests_subtests_and_hooks_are_counted(self):
        run = self.run_python_tests("""
class A(TestCase):
    def test_passes(self): pass
    def test_raises(self): raise OSError
    def test_subtests(self):
        for n in range(3):
            with self.subTest(n): self.assertEqual(n, 0)
class B(TestCase):
    @classmethod
    def setUpClass(cls): raise OSError
    def test_never_runs(self): pass
""")
        self.assertEqual(run[0], 1)
        names = [
            "sample.A.test_raises",
            "sample.A.test_subtests",
            "setUpClass(sample.B)",
        ]
        lines = [f"FAILED p: {name}\n" for name in names]
        self.assertEqual(
            self.report(*run), (1, "".join(lines) + "1 passed, 3 failed, 0 skipped\n")
        )

    def test_a_python_module_without_tests_fails(self):
        self.assertEqual(self.run_python_tests("")[0], 1)

    def test_a_failed_program_without_cases_is_named_with_its_last_line(self):
        for output, said in (
            ("starting\n  no answer \n\n", "the program failed: no answer"),
            ("x" * 1000, "the program failed: " + "x" * 300),
            ("", "the program failed"),
        ):
            self.assertEqual(self.report(1, output)[1].splitlines()[0], f"FAILED p: {said}")

    def test_a_skip_of_the_program_does_not_hide_an_earlier_failure(self):
        output = (
            "[==========] Running 2 test(s).\n[  FAILED  ] first\nskipped: no server\n"
        )
        self.assertIn("FAILED p: first\n", self.report(77, output)[1])


class NpmPackages(ScriptTest):
    def setUp(self):
        super().setUp()
        (self.folder / "node_modules").mkdir()
        self.write("package-lock.json", "first")

    def install(self, npm_code, **variables):
        self.mock(
            "npm", f'echo "$1" >>calls; echo "npm says {npm_code}" >&2; exit {npm_code}'
        )
        return self.run_script(TOOLS / "dev" / "npm-packages", self.folder, **variables)

    def test_npm_runs_once_for_each_lock_file(self):
        self.assertEqual([self.install(0), self.install(0)], [(0, "")] * 2)
        self.assertEqual(self.calls(), ["ci"])
        self.write("package-lock.json", "second")
        self.assertEqual(self.install(0), (0, ""))
        self.assertEqual(self.calls(), ["ci", "ci"])

    def test_a_failure_is_shown_and_the_next_call_tries_again(self):
        self.assertEqual(self.install(5), (1, "npm says 5\n"))
        self.assertEqual(self.install(0), (0, ""))
        self.assertEqual(self.calls(), ["ci", "ci"])

    def test_a_saved_failure_stops_only_calls_that_need_npm(self):
        self.assertEqual(self.install(0, TEST_NPM_FAILURE="failure"), (0, ""))
        self.write("package-lock.json", "second")
        self.assertEqual(
            self.install(5, TEST_NPM_FAILURE="failure"), (1, "npm says 5\n")
        )
        self.assertEqual(
            self.install(0, TEST_NPM_FAILURE="failure"), (1, "npm says 5\n")
        )
        self.write("package-lock.json", "first")
        self.assertEqual(self.install(0, TEST_NPM_FAILURE="failure"), (0, ""))
        self.assertEqual(self.calls(), ["ci", "ci"])


class Setup(ScriptTest):
    """The mock apt has the packages in the file "lists", which an update copies from "archive"."""

    def setUp(self):
        super().setUp()
        # The copy looks for llhttp's sources in the temporary folder, not on this machine.
        script = (TOOLS / "setup").read_text()
        self.mock("setup", script.replace("/usr/share/llhttp/", "./"))
        self.write("lists", "")
        self.mock("toolchain", "true")
        self.mock("id", "echo 0")
        self.mock("dpkg-query", "cat installed")
        self.mock(
            "apt-cache",
            'if grep -qxF "$2" lists; then echo "Candidate: 1.0"; else echo "Candidate: (none)"; fi',
        )
        self.mock(
            "apt-get",
            'case "$*" in *update) cp archive lists; echo update ;;\n'
            '*) echo "$*" | sed "s/.*--no-install-recommends/install/" ;; esac >>calls',
        )
        self.others = set(self.setup("--list")[1].split()) - LLHTTP_NAMES
        self.set_installed(self.others)

    def set_installed(self, packages):
        self.write("installed", "".join(f"ii {package}\n" for package in packages))

    def setup(self, *options):
        return self.run_script(self.bin / "setup", "--for", "build", *options)

    def test_the_first_name_in_the_archive_is_chosen_or_else_the_last(self):
        for lists, name in [
            ("libllhttp-dev\nnode-llhttp\n", "libllhttp-dev"),
            ("node-llhttp\n", "node-llhttp"),
            ("", "node-llhttp"),
        ]:
            self.write("lists", lists)
            self.assertEqual(set(self.setup("--list")[1].split()) - self.others, {name})

    def test_either_name_counts_as_installed(self):
        self.write("llhttp.c", "")
        self.write("lists", "chromium-headless-shell\n")
        first, second = "chromium-headless-shell", "chromium"
        others = set(self.setup("--for", "ci", "--list")[1].split()) - {first}
        for name in first, second:
            self.set_installed(others | {name})
            self.assertEqual((self.setup("--for", "ci")[0], self.calls()), (0, []))

    def test_empty_lists_are_refreshed_before_a_name_is_chosen(self):
        self.write("archive", "libnng-dev\nlibllhttp-dev\n")
        self.assertEqual(
            (self.setup()[0], self.calls()), (0, ["update", "install libllhttp-dev"])
        )

    def test_a_user_installs_with_sudo(self):
        self.write("lists", "libnng-dev\nnode-llhttp\n")
        self.mock("id", "echo 1000")
        self.mock("sudo", 'shift; [ "$1" = true ] || { echo sudo >>calls; "$@"; }')
        self.assertEqual(
            (self.setup()[0], self.calls()), (0, ["sudo", "install node-llhttp"])
        )

    def test_a_user_without_sudo_is_told_what_to_run(self):
        self.write("lists", "libllhttp-dev\n")
        self.mock("id", "echo 1000")
        self.mock("sudo", "exit 1")
        code, text = self.setup()
        self.assertEqual((code, self.calls()), (1, []))
        self.assertIn("/setup --for build\nsetup: it installs: libllhttp-dev\n", text)


class Usage(ScriptTest):
    def test_wrong_usage_of_tools_test_is_refused(self):
        # A copy has no tools/setup beside it, so a command that is wrongly accepted builds nothing.
        script = shutil.copy(TOOLS / "test", self.bin / "test")
        for words, message in [
            ("--quick", "unknown argument '--quick'"),
            ("--label", "--label takes a value"),
            ("--ci --slow", "give only one of"),
            ("-j 0", "--jobs takes a number above 0"),
            ("-j 2x", "--jobs takes a number above 0"),
            ("--all -k ring", "--all cannot be combined"),
            ("--ci --preset asan", "--ci cannot be combined"),
            ("--slow --label unit", "--slow cannot be combined"),
        ]:
            with self.subTest(words):
                code, text = self.run_script(script, *words.split())
                self.assertEqual(code, 2)
                self.assertIn(f"test: {message}", text)


if __name__ == "__main__":
    unittest.main()
