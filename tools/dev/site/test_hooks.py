"""Tests conversions whose faults MkDocs does not report. Run by tools/dev/docs build."""

import unittest

from hooks import DOCS, converted


def convert(text: str) -> str:
    return converted(text, DOCS / "README.md", [])


class Hooks(unittest.TestCase):
    def test_consecutive_languages_become_tabs(self) -> None:
        site = convert("```ts app.ts\na\n```\n\n```python\nb\n```\n")
        self.assertIn('===! "TypeScript"\n\n    ```ts\n    a\n', site)
        self.assertIn('=== "Python"\n\n    ```python\n    b\n', site)

    def test_other_code_blocks_are_unchanged(self) -> None:
        for text in (
            "```ts\na\n```\n\n```ts\nb\n```\n",
            "```ts\na\n```\n\nText\n\n```python\nb\n```\n",
            "```text\n| `a\\|b` | [a](../README.md)\n```\n",
        ):
            self.assertEqual(text, convert(text))

    def test_link_outside_the_manual_keeps_its_anchor(self) -> None:
        self.assertEqual("[a](source/README.md#b)", convert("[a](../README.md#b)"))

    def test_pipes_are_unescaped_only_in_code(self) -> None:
        self.assertEqual(r"| `a|b` \| `c` |", convert(r"| `a\|b` \| `c` |"))


if __name__ == "__main__":
    unittest.main()
