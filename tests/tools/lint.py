"""Tests which findings tools/dev/check-lint reports, with the real clang-tidy."""

import json
import shutil
import sys
import unittest

from sample_project import ProjectTest

PRODUCT, OLD_TEST, NEW_TEST = FILES = "node/a.c", "tests/old.c", "tests/new.c"
CLEAN = '#include <limits.h>\n#include <stdlib.h>\n#include "old.h"\nint f(int *p) { BODY return *p = 0; }\n'
# A faulty statement, a word of its finding, and the files in which it must be found.
FAULTS = [
    ("int unused;", "unused-variable", FILES),
    ("short s = INT_MAX; (void)s;", "constant-conversion", FILES),
    ('(void)atoi("1");', "err34-c", [PRODUCT, NEW_TEST]),
    ("p = 0;", "NullDereference", [PRODUCT]),
]


class Lint(ProjectTest):
    def setUp(self):
        super().setUp()
        self.copy("tools/dev/check-lint", "tools/dev/changes.py", ".clang-tidy", "tests/.clang-tidy")
        self.write("tests/old.h", "")
        self.write_sources("", PRODUCT, OLD_TEST)
        self.commit()
        self.write_sources("", NEW_TEST)
        compiler = f"{shutil.which('clang-22')} -Wall '-I{self.root}/tests' -o a.o -c"
        paths = [str(self.root / name) for name in FILES]
        commands = [{"directory": str(self.root), "file": path, "command": f"{compiler} '{path}'"} for path in paths]
        self.write("build/compile_commands.json", json.dumps(commands))

    def write_sources(self, statement, *names):
        for name in names:
            self.write(name, CLEAN.replace("BODY", statement))

    def lint(self, expect):
        return self.run_script("tools/dev/check-lint", "build", expect=expect)

    def test_each_kind_of_file_gets_its_checks(self):
        for statement, word, expected in FAULTS:
            self.write_sources(statement, *FILES)
            findings = "\n".join(line for line in self.lint(expect=1) if word in line)
            self.assertCountEqual([name for name in FILES if name + ":" in findings], expected, statement)

    def test_a_pass_holds_until_a_header_changes(self):
        self.assertIn("3 files, of which 3 had", self.lint(expect=0)[-1])
        self.assertIn("3 files, of which 0 had", self.lint(expect=0)[-1])
        self.write("tests/old.h", "#warning planted\n")
        for _ in range(2):
            self.assertIn("planted", "\n".join(self.lint(expect=1)))


if __name__ == "__main__":
    if not shutil.which("clang-tidy-22"):
        print("skipped: clang-tidy-22 is missing (tools/setup --for check installs it)")
        sys.exit(77)
    unittest.main()
