"""Tests how tools/test selects tests and records the slow groups, with the real CMake on a sample project."""

import itertools
import unittest

from sample_project import ProjectTest

PROJECT = """cmake_minimum_required(VERSION 4.4)
project(sample NONE)
enable_testing()
include(cmake/TroupeTests.cmake)
add_custom_target(test_helpers)
function(sample name)
  troupe_add_test(NAME ${name} COMMAND ${CMAKE_SOURCE_DIR}/sample ${name})
  set_tests_properties(${name} PROPERTIES SKIP_RETURN_CODE 77)
  troupe_test_options(${name} ${ARGN})
  troupe_check_group(${name})
endfunction()
"""


class SuitesTest(ProjectTest):
    def setUp(self):
        super().setUp()
        self.copy("tools/test", "cmake/TroupeTests.cmake", "CMakePresets.json", "tests/suites.txt")
        self.copy("tools/dev/stage.sh", "tools/dev/slow-groups.sh", "tools/dev/test-report")
        self.copy("tools/dev/run-test", "tools/dev/test-passes")
        self.mock("sample", 'eval "$DURING_TEST"', name="$1")

    def define(self, tests, more=""):
        self.write("CMakeLists.txt", PROJECT + "".join(f"sample({test})\n" for test in tests) + more)

    def tools_test(self, *words, **options):
        return self.run_script("tools/test", "--no-setup", *words, **options)


class Selection(SuitesTest):
    def test_every_test_runs_once_on_each_build_that_applies(self):
        kinds = ["unit", "sim", "fuzz", "sdk", "smoke", "integration", "web", "unknown"]
        pairs = list(itertools.product(kinds, ["plain", "expensive", "threads"])) + [("integration", "sanitized")]
        pairs += [("sim", "sanitized"), ("sdk", "extended"), ("unit", "extended")]
        tests = [f"{kind}_{label} LABELS {kind} {label}" for kind, label in pairs]
        self.define([*tests, "soak GROUP soak LABELS sim", "image GROUP packages LABELS integration release"])
        release = [f"build/release: {kind}_{label}" for kind, label in pairs]
        sanitized = [f"build/ci: {kind}_{label}" for kind, label in pairs]
        sanitized += [f"build/tsan: {kind}_threads" for kind in kinds]
        slow = ["build/ci: soak", "build/release: image"]
        self.assertCountEqual(self.tools_test("--all", "--list"), release + sanitized + slow)

        default, ci = self.tools_test("--list"), self.tools_test("--ci", "--no-default", "--list")
        self.assertCountEqual(default, [*release[:15], release[-3]])
        self.assertCountEqual([line for line in ci if "release" in line], release[15:-3])
        for line in "ci: unit_plain", "ci: sim_sanitized", "ci: integration_sanitized":
            self.assertIn(f"build/{line}", ci)

    def test_a_slow_test_that_no_suite_selects_is_refused(self):
        for options in "GROUP caos", "LABELS slow", "GROUP analysis-1":
            self.define([f"lost {options}"])
            self.assertIn("lost would never run", "".join(self.tools_test("--list", expect=1)))


class Passes(SuitesTest):
    """The sample program is in the build folder, as a C program is, and names a data file."""

    def setUp(self):
        super().setUp()
        self.write("tests/suites.txt", "ci ci unit|integration\none ci unit\n")
        self.write("data.txt", "first")
        self.mock("build/ci/a", f'# {self.root}/data.txt\neval "$DURING_TEST"')
        more = "troupe_add_test(NAME a COMMAND ${CMAKE_BINARY_DIR}/a)\ntroupe_test_options(a LABELS unit)\n"
        self.define(["other LABELS web", "b LABELS integration"], more)

    def runs_a(self, *words, **options):
        lines = self.tools_test(*(words or ["--ci", "--no-default"]), **options)
        self.assertIn("the slowest programs:", lines)
        return "a" in self.calls

    def test_only_ci_leaves_out_a_program_and_only_while_nothing_has_changed(self):
        self.assertEqual([self.runs_a(), self.runs_a()], [True, False])
        self.assertEqual(self.calls, ["sample b"])
        self.assertTrue(self.runs_a("--slow", "one"))
        self.write("data.txt", "second")
        self.assertEqual([self.runs_a(), self.runs_a()], [True, False])
        self.mock("build/ci/a", f"# {self.root}")
        self.assertEqual([self.runs_a(), self.runs_a()], [True, True])

    def test_only_a_whole_pass_is_recorded(self):
        self.runs_a(DURING_TEST="exit 1", expect=1)
        self.assertTrue(self.runs_a(DURING_TEST="echo skipped: no server"))
        self.assertTrue(self.runs_a(TEST_CASES="x"))
        self.assertTrue(self.runs_a())


class Groups(SuitesTest):
    def setUp(self):
        super().setUp()
        self.write("tests/suites.txt", "one ci one -release\none release one release\ntwo-b ci two-b -release\n")
        self.define(["a GROUP one", "b GROUP one LABELS release", "c GROUP two-b"])
        self.head = self.commit()

    def slow(self, *words, **options):
        """Return the names of the tests that ran."""
        self.tools_test("--slow", *words, **options)
        return "".join(call.split()[1] for call in self.calls)

    def status(self):
        return [" ".join(line.split(",")[0].split()) for line in self.tools_test("--slow", "--status")[1:3]]

    def test_a_run_resumes_until_the_commit_changes(self):
        self.assertEqual(self.slow("one"), "ab")
        self.assertEqual(self.status(), ["two-b not run never", f"one passed {self.head}"])
        self.assertEqual([self.slow(), self.slow(), self.slow("Two_B,one", "ONE")], ["c", "", "cab"])
        self.commit()
        self.assertIn(f"one not run {self.head}", self.status())
        self.assertCountEqual(self.slow(), "abc")

    def test_a_failure_concerns_only_its_group(self):
        self.exits("a", 1)
        self.assertEqual(self.slow(expect=1), "abc")
        self.assertEqual(self.status(), ["one failed never", f"two-b passed {self.head}"])

    def test_a_failed_build_fails_only_its_group(self):
        self.define(["a GROUP one", "b GROUP one LABELS release", "c GROUP two-b"], "add_custom_target(a COMMAND false)")
        head = self.commit()
        self.assertEqual(self.slow(expect=1), "bc")
        self.assertEqual(self.status(), ["one failed never", f"two-b passed {head}"])

    def test_the_latest_result_counts(self):
        self.slow()
        self.exits("c", 1)
        self.slow("two-b", expect=1)
        self.assertIn(f"two-b failed {self.head}", self.status())
        self.exits("c", 0)
        self.assertEqual([self.slow(), self.slow()], ["c", ""])

    def test_an_incomplete_run_is_no_pass(self):
        self.slow("one", "--list")
        for variable in "TEST_CASES", "TEST_CASES_EXCEPT", "TEST_EXAMPLES", "TEST_SEED", "ASAN_OPTIONS":
            self.slow("one", **{variable: "1"})
        self.slow("one", DURING_TEST="[ $1 != a ] || exit 77")
        self.assertEqual(self.status()[0], "one not run never")

    def test_a_shortened_run_is_no_pass(self):
        for variable in "TEST_YEARS", "TROUPE_TEST_SEED", "TROUPE_OUTAGE_S", "TROUPE_LOCK_S", "FUZZ_PORTS_SECONDS":
            lines = self.tools_test("--slow", "two-b", **{variable: "1"})
            self.assertIn(f"test: two-b is not recorded: {variable} is set", lines)

    def test_an_interrupted_run_keeps_only_the_groups_that_ended(self):
        interrupt = "[ $1 != c ] || kill -TERM 0"
        self.run_script("setsid", "--wait", "tools/test", "--no-setup", "--slow", DURING_TEST=interrupt, expect=1)
        self.assertEqual(self.status(), ["two-b not run never", f"one passed {self.head}"])

    def test_a_commit_during_the_run_is_no_pass(self):
        commit = "git -c user.name=test -c user.email=test@localhost commit -q --allow-empty -m later"
        self.slow("two-b", DURING_TEST=commit)
        self.assertIn("two-b not run never", self.status())

    def test_only_the_files_of_a_commit_can_pass(self):
        self.slow("two-b")
        self.slow("one", DURING_TEST="touch ../../new")
        self.assertEqual(self.status(), ["one not run never", f"two-b not run {self.head}"])
        self.assertIn("will not be recorded", self.tools_test("--slow", "one")[1])
        self.slow("one", DURING_TEST="rm -f ../../new")
        self.assertEqual(self.status(), ["one not run never", f"two-b passed {self.head}"])

    def test_a_group_that_cannot_run_here_has_not_failed(self):
        self.slow("one", DURING_TEST="exit 77", expect=1)
        self.assertEqual(self.status()[0], "one not run never")

    def test_assertions_and_repositories_do_not_depend_on_the_caller(self):
        check = '[ -z "$PYTHONOPTIMIZE$GIT_INDEX_FILE" ] || exit 1'
        self.slow("two-b", DURING_TEST=check, PYTHONOPTIMIZE="1", GIT_INDEX_FILE="index")

    def test_a_skip_fails_in_ci(self):
        self.slow("one", DURING_TEST="[ $1 != a ] || exit 77", CI="true", expect=1)

    def test_a_row_matches_only_a_whole_label(self):
        self.define(["a GROUP one LABELS two-bb not-two-b", "c GROUP two-b LABELS releases prerelease"])
        self.assertEqual(self.slow("two-b"), "c")

    def test_a_prerequisite_runs_first_and_can_fail_the_group(self):
        fixture = "set_tests_properties(p PROPERTIES FIXTURES_SETUP old_releases)\n"
        self.define(["c GROUP two-b NEEDS old_releases", "p"], fixture)
        self.assertEqual(self.slow("two-b"), "pc")
        self.exits("p", 1)
        self.assertEqual(self.slow("two-b", expect=1), "p")
        self.define(["c GROUP two-b NEEDS old_release", "p"], fixture)
        self.assertEqual(self.slow("two-b", expect=1), "")

    def test_the_status_marks_a_group_over_its_budget(self):
        for group, seconds in ("one", 1500), ("two-b", 1501):
            self.write(f"build/troupe/slow-tests/{group}.passed", f"1 {self.head} {seconds}\n")
        lines = self.tools_test("--slow", "--status", XDG_STATE_HOME=str(self.root / "build"))
        self.assertEqual([line.split(", ")[-1] for line in lines[1:]], ["25 min", "26 min (over the budget of 25)"])

    def test_wrong_usage_is_refused(self):
        for words, message in [
            ("--slow one three", "no slow group 'three'; the groups are: one two-b"),
            ("one", "name a group with --slow"),
            ("--ci --status", "--slow --status"),
            ("--no-default", "requires --ci or --all"),
        ]:
            self.assertIn(message, self.tools_test(*words.split(), expect=2)[-1])


if __name__ == "__main__":
    unittest.main()
