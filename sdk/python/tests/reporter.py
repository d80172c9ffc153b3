"""Runs unittest modules, and prints the results as cmocka does so that tools/dev/test-report counts
them: python3 reporter.py MODULE...
"""

import sys
import unittest
from typing import Any


class Result(unittest.TextTestResult):
    """Remembers which tests were run."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.started: list[unittest.TestCase] = []

    def startTest(self, test: unittest.TestCase) -> None:
        super().startTest(test)
        self.started.append(test)


def name_of(test: unittest.TestCase) -> str:
    """Return the name of a test, or of the test that a subtest belongs to."""
    return str(getattr(test, "test_case", test).id()).replace(" ", "")


def main() -> int:
    runner = unittest.TextTestRunner(stream=sys.stdout, resultclass=Result, warnings="default")
    try:
        result = runner.run(unittest.defaultTestLoader.loadTestsFromNames(sys.argv[1:]))
    except SystemExit as exit:
        print(f"the tests have called sys.exit({exit.code!r})")
        return 1
    assert isinstance(result, Result)
    verdicts = {name_of(test): "[       OK ]" for test in result.started}
    for test, reason in result.skipped:
        verdicts[name_of(test)] = f"skipped: {reason}\n[  SKIPPED ]"
    for test, _ in result.expectedFailures:
        verdicts[name_of(test)] = "skipped: the test is expected to fail\n[  SKIPPED ]"
    for test in [test for test, _ in result.errors + result.failures] + result.unexpectedSuccesses:
        verdicts[name_of(test)] = "[  FAILED  ]"
    print(f"[==========] Running {len(verdicts)} test(s).")
    for name, verdict in verdicts.items():
        print(verdict, name)
    print(f"[==========] {len(verdicts)} test(s) run.")
    return 0 if verdicts and result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
