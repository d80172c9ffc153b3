"""Tests .ci/run and tools/check, with mocks of what they run."""

import signal
import unittest

from sample_project import ProjectTest

STEPS = [
    "setup --for ci",
    "check --no-setup",
    "check-fresh --release 12 --as root --compiler-cache",
    "test --ci --no-default --no-setup",
]


class Ci(ProjectTest):
    def setUp(self):
        super().setUp()
        self.copy(".ci/run", "tools/dev/stage.sh")
        for name in "setup", "check", "quickstart":
            self.mock(f"tools/{name}")
        self.mock("tools/dev/check-fresh", "echo 5 passed, 0 failed, 0 skipped")
        self.mock("tools/test", 'echo "CI=$CI $*"; echo 2 passed, 0 failed, 0 skipped')
        self.commit()

    def ci(self, expect=0):
        return self.run_script("bash", ".ci/run", expect=expect)

    def test_the_summary_has_all_times_and_counts(self):
        lines = self.ci()
        self.assertCountEqual(self.calls, STEPS)
        *stages, counts = lines[lines.index("Summary") + 1 :]
        self.assertEqual((len(stages), counts), (5, "7 passed, 0 failed, 0 skipped"))
        for line in stages:
            self.assertRegex(line, r" ok +\d+ s wall +\d+ s CPU$")

    def test_the_summary_warns_of_a_file_that_a_clone_would_lack(self):
        self.write("forgotten.c", "")
        self.assertIn("includes uncommitted files", self.ci()[-2])

    def test_the_caller_cannot_leave_out_cases(self):
        self.mock("tools/test", '[ -z "$TEST_CASES$TROUPE_REWRITE$ASAN_OPTIONS" ] || exit 1')
        self.run_script("bash", ".ci/run", TEST_CASES="a", TROUPE_REWRITE="1", ASAN_OPTIONS="detect_leaks=0")

    def test_a_failed_step_ends_the_run(self):
        for number, started in enumerate([1, 4, 3, 4]):  # step 1 runs beside the others
            name = STEPS[number].split()[0]
            self.exits(name, 1)
            lines = self.ci(expect=1)
            self.assertRegex("\n".join(lines[lines.index("Summary") :]), rf"stage: {number}\. .* FAILED ")
            self.assertIn(", 1 failed", lines[-1])
            self.assertCountEqual(self.calls, STEPS[:started])
            self.exits(name, 0)

    def test_without_a_bare_system_the_host_runs_both_commands(self):
        self.exits("check-fresh", 3)
        lines = self.ci()
        on_host = ["quickstart --once", "test", "test --label extended"]
        self.assertEqual([call for call in self.calls if call not in STEPS[:3]], [*on_host, STEPS[3]])
        self.assertIn("CI=true ", lines)
        self.assertIn("NOT TESTED ON A BARE DEBIAN", lines[-2])
        for name in "test", "quickstart":
            self.exits(name, 1)
            self.ci(expect=1)
            self.assertNotIn(STEPS[3], self.calls)
            self.exits(name, 0)

    def test_each_tier_on_the_host_can_fail_it(self):
        self.exits("check-fresh", 3)
        for words in "", "--label extended":
            self.mock("tools/test", f'[ "$*" != "{words}" ] || exit 1')
            self.ci(expect=1)

    def test_the_compiler_cache_sees_the_locale_of_the_bare_system(self):
        self.mock("tools/check", 'echo "locale: $LANG$LC_ALL$LC_CTYPE$LC_MESSAGES"')
        lines = self.run_script("bash", ".ci/run", LANG="C", LC_ALL="C", LC_CTYPE="C", LC_MESSAGES="C")
        self.assertIn("locale: C.UTF-8", lines)


class Check(ProjectTest):
    def setUp(self):
        super().setUp()
        self.copy("tools/check", "tools/dev/stage.sh")
        names = ["comments", "prose", "format", "python", "typescript", "purity", "arrows", "lint"]
        self.checks = [f"tools/dev/check-{name}" for name in names]
        self.checks += ["tools/dev/messages", "tools/dev/docs", "tests/tools/links.py", "bin/shellcheck"]
        for path in [*self.checks, "tools/setup", "bin/cmake"]:
            self.mock(path, f"echo output of {path} >&2")

    def test_a_pass_is_remembered_until_a_file_changes_that_the_check_may_read(self):
        both = ["check-python", "check-typescript"]
        changes = [("a.c", both), ("a.h", []), ("a.py", both[:1]), ("a.ts", both[1:]), ("a/lock.json", both)]
        (self.root / "link").symlink_to("tools")
        self.commit()
        for text in "untracked", "tracked":
            for name, expected in changes:
                self.write(name, text)
                self.run_script("tools/check")
                self.assertCountEqual([call for call in self.calls if call in both], expected, name)
            self.commit()

    def test_neither_a_failure_nor_a_pass_on_changing_files_is_remembered(self):
        self.exits("check-python", 1)
        self.mock("tools/dev/check-typescript", "echo changed >a.ts")
        for _ in range(2):
            self.write("a.ts", "original")
            self.run_script("tools/check", expect=1)
            self.assertLessEqual({"check-python", "check-typescript"}, set(self.calls))

    def test_each_finding_is_shown_and_the_other_checks_still_run(self):
        self.run_script("tools/check")
        everything = self.calls
        for path in self.checks:
            name = path.split("/")[-1]
            self.exits(name, 1)
            self.write("changed", name)
            self.assertIn(f"output of {path}", self.run_script("tools/check", expect=1))
            self.assertCountEqual(self.calls, everything)
            self.exits(name, 0)

    def test_the_build_can_fail_it(self):
        self.mock("bin/cmake", '[ "$1" != --build ] || exit 1')
        lines = self.run_script("tools/check", expect=1)
        self.assertEqual(lines[-1], "check: FAILED: gcc -Werror")

    def test_an_interrupt_stops_the_checks(self):
        # The script sleeps only after it has started all lanes.
        wait = "until grep -q '^State:.S' /proc/$SCRIPT/status; do sleep 0.02; done"
        self.mock("tools/dev/check-prose", f"{wait}; kill -TERM $SCRIPT; sleep 30")
        self.run_script("sh", "-c", "SCRIPT=$$ exec tools/check", expect=-signal.SIGTERM)
        self.assertNotIn("check-python", self.calls)

    def test_killed_checks_have_not_passed(self):
        self.mock("tools/dev/check-prose", "kill -KILL 0")
        self.assertIn("killed", self.run_script("setsid", "--wait", "tools/check", expect=1)[-1])


if __name__ == "__main__":
    unittest.main()
