"""Tests tools/toolchain, with mocks of the programs and of micromamba."""

import unittest

from sample_project import ProjectTest

# Makes the prefix that follows -p, with a program of the wanted version.
MICROMAMBA = """mkdir -p "$5/bin"
printf '#!/bin/sh\\necho v26.1.0\\n' >"$5/bin/node"
chmod +x "$5/bin/node"
"""


class Toolchain(ProjectTest):
    def setUp(self):
        super().setUp()
        self.copy("tools/toolchain")

    def toolchain(self, name, expect=0):
        return self.run_script("tools/toolchain", name, expect=expect, PATH=f"{self.root}/bin:/usr/bin")

    def test_versions_are_compared_as_numbers(self):
        self.mock("bin/micromamba")
        for name, says, code in [
            ("cc", "16", 0),
            ("cmake", "cmake version 4.10.0", 0),
            ("cmake", "cmake version 3.25.1", 1),
            ("python3", "Python 3.15.0rc1", 0),
            ("python3", "Python 3.9.2", 1),
            ("node", "v26.0.0", 0),
            ("node", "v8.17.0", 1),
        ]:
            self.mock(f"bin/{name}", f"echo {says}")
            self.toolchain(name, expect=code)
            self.assertEqual(any("micromamba" in call for call in self.calls), code == 1, says)

    def test_an_old_program_is_replaced_once(self):
        self.mock("bin/node", "echo v18.19.0")
        self.mock("bin/micromamba", MICROMAMBA)
        self.assertIn(f'export PATH="{self.root}/build/toolchain/bin:', self.toolchain("node")[-1])
        self.assertRegex(self.calls[-1], "^micromamba create .* -c conda-forge nodejs=26$")
        self.toolchain("node")
        self.assertEqual(self.calls, [])

    def test_the_refusal_names_both_versions(self):
        self.mock("bin/node", "echo v18.19.0")
        self.mock("bin/micromamba")
        self.assertRegex(self.toolchain("node", expect=1)[-1], r"Node\.js 26 or later .* has 18\.19\.0\.")


if __name__ == "__main__":
    unittest.main()
