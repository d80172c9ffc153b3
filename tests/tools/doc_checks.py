"""Plants faults in a small repository; the prose and link checks must find them."""

import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
DOCS = "docs"  # not written out in paths, or the link check would follow them here


class Checks(unittest.TestCase):
    def setUp(self):
        self.root = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.root)
        for name in ("check-prose", "changes.py", "prose.tsv"):
            self.write(f"tools/dev/{name}", (ROOT / "tools/dev" / name).read_text())
        self.write("old.c", 'char *a = "mend it";\n')
        self.write(f"{DOCS}/guides/a.md", "# A page\n```sh\n# A comment\n```\n")
        self.write("split.c", 'char *a = "start "\n  "again";\n')
        self.git("init")
        self.commit()

    def commit(self):
        self.git("add", ".")
        self.git("-c", "user.name=t", "-c", "user.email=t@localhost", "commit", "-m", "t")

    def git(self, *words):
        subprocess.run(["git", *words], cwd=self.root, check=True, capture_output=True)

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def check(self, command, cases):
        for name, text, finding in cases:
            with self.subTest(text[:60]):
                self.write(name, text)
                self.git("add", ".")
                done = subprocess.run([sys.executable, *command], capture_output=True, text=True, check=False)
                self.git("reset", "--hard")
                self.assertIn(finding, done.stdout + done.stderr)
                self.assertEqual(1 if finding else 0, done.returncode, done.stdout + done.stderr)

    def test_prose(self):
        self.check([self.root / "tools/dev/check-prose"], [
            ("b.md", "\nCalls are Under\nway.", 'b.md:2: "Under way"'),
            ("b.md", "`anew` amends\n```ts\nlet news;\n```\n", ""),
            ("b.md", "```text\nstart anew\n```\n", 'b.md:2: "anew"'),
            ("b.md", "The news", 'b.md:1: "news"'),
            ("old.c", 'char *a = "mend it";\nint anew; /* "mend it" */\n', ""),
            ("b.c", 'char q = \'"\';\nchar *b = "gone for "\n  "good";\n', 'b.c:2: "for good"'),
            ("b.c", 'char *b = "a b\\nanew";\n', 'b.c:1: "anew"'),
            ("split.c", 'char *a = "start "\n  "anew";\n', 'split.c:2: "anew"'),
            ("b.py", "raise Error('JSON is wanted')\n", 'b.py:1: "is wanted"'),
            ("b.tsx", "<p>Start anew</p>\n", 'b.tsx:1: "anew"'),
            ("README.md", "word " * 900, ""),
            ("README.md", "word " * 901, "901 words"),
            (f"{DOCS}/guides/b.md", "word " * 2_500, ""),
            (f"{DOCS}/guides/b.md", "word " * 2_501, "guides/b.md: 2501 words, but the budget is 2500"),
            (f"{DOCS}/reference/b.md", "word " * 2_501, ""),
        ])

    def test_prose_of_unchanged_pages(self):
        self.write("old.md", "Start anew")
        self.commit()
        self.check([self.root / "tools/dev/check-prose", "HEAD"], [("b.md", "Text", 'old.md:1: "anew"')])

    def test_links(self):
        self.check([ROOT / "tests/tools/links.py", self.root], [
            (f"{DOCS}/b.md", "[a](guides/a.md#a-page)", ""),
            (f"{DOCS}/b.md", "# The `a_b` & c\n[a](#the-a_b--c)", ""),
            (f"{DOCS}/b.md", "[a](#gone)", "b.md: #gone"),
            (f"{DOCS}/b.md", "[a](a.md)", "b.md: a.md"),
            (f"{DOCS}/b.md", "[a](guides/a.md#a-comment)", "#a-comment"),
            ("b.c", f'puts("see {DOCS}/guides/a.md#a-page.");', ""),
            ("b.c", f'puts("see {DOCS}/"\n  "a.md");', "b.c: a.md"),
            ("alerts.yaml", f"runbook: {DOCS}/guides/a.md#gone", "alerts.yaml: guides/a.md#gone"),
        ])


unittest.main()
