#!/usr/bin/env python3
"""Runs the previous release's SDK tests and examples with the current SDKs and programs.

    previous_release.py BUILD RELEASE_FOLDER python|typescript [--released-sdk] [FILE...]

A copy of the release's source tree gets the current SDK in place of its own. Its tests, examples, guides and test
runner stay as they were released, except for WELCOME and RENAMED. Each FILE is a path below the SDK's tests/; the
default is all of them.

previous_release_exclusions.txt lists what cannot pass. An excluded case runs and must fail, so that it leaves the list
when it passes again.

With --released-sdk, the copy keeps its SDK, so the release's clients, pages and workers meet the current node.
Its exclusions have the language released-python or released-typescript.
"""

import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
EXCLUSIONS = Path(__file__).with_name("previous_release_exclusions.txt")
PROGRAMS_AT_A_TIME = 3
PROGRAM_TIMEOUT_S = 400
VERDICT = re.compile(r"^\[ +(OK|FAILED|SKIPPED) +\] (?:test_\w+\.)?(\S+)$", re.MULTILINE)
TEST_FILES = {"python": "test_*.py", "typescript": "*.test.ts"}
# The parts of each SDK that come from the current tree.
CURRENT = {
    "python": ["src"],
    "typescript": ["src", "package.json", "package-lock.json", "tsconfig.json", "tsconfig.build.json"],
}
# The released mock node's welcome lacks the feature by which a worker recognizes 0.5. By language: the mock's file,
# the line that encodes a message, and a statement that adds the feature before that line.
WELCOME = {
    "python": (
        "node.py",
        "body = json.dumps(message).encode()",
        'if "welcome" in message: message["welcome"]["features"] = [*message["welcome"].get("features", ()), "history"]',
    ),
    "typescript": (
        "node.ts",
        'const body = Buffer.from(typeof message === "string"',
        'const { welcome } = message as any; if (welcome) welcome.features = [...(welcome.features ?? []), "history"];',
    ),
}
# A word in the SDKs' private names that has changed since the release. Metrics keep it.
RENAMED = {"(?<!troupe_)errand": "invocation", "Errand": "Invocation"}
# Test files that run alone, because other programs could delay a transaction past its time limit.
SERIAL = {"transactions/transaction_node.test.ts"}
# Test files that install the package without npm, and so without its compiler.
WITHOUT_NPM = {"package.test.ts", "projects.test.ts"}
EXAMPLE_TYPES = "examples"  # stands for a test file, but runs the compiler


@dataclass
class Exclusion:
    """The entries for one file. If they name no case, the whole file is excluded."""

    failing: set[str] = field(default_factory=set)
    only: set[str] = field(default_factory=set)


def read_exclusions(language: str) -> dict[str, Exclusion]:
    text = "\n".join(line for line in EXCLUSIONS.read_text().splitlines() if not line.startswith("#"))
    exclusions: dict[str, Exclusion] = {}
    for paragraph in filter(None, text.strip().split("\n\n")):
        reason, *entries = paragraph.split("\n  ")
        if not entries or not reason.endswith("."):
            sys.exit(f"{EXCLUSIONS.name}: expected a reason and indented entries, but found {paragraph!r}")
        for entry in entries:
            of, file, *rest = entry.split()
            if of == language:
                exclusion = exclusions.setdefault(file, Exclusion())
                (exclusion.only if rest[:1] == ["except"] else exclusion.failing).update(rest[-1:])
    return exclusions


def update_mock(sdk: Path) -> None:
    name, line, statement = WELCOME[sdk.name]
    mock = sdk / "tests" / name
    text, count = re.subn(rf"^( +)(?={re.escape(line)})", rf"\1{statement}\n\1", mock.read_text(), flags=re.MULTILINE)
    assert count == 1, f"{mock} has {count} lines with {line!r}"
    mock.write_text(text)


def update_private_names(sdk: Path) -> None:
    for file in (sdk / "tests").rglob("*.py" if sdk.name == "python" else "*.ts"):
        text = file.read_text()
        for old, new in RENAMED.items():
            text = re.sub(old, new, text)
        file.write_text(text)


def make_tree(release: Path, tree: Path, language: str, current_parts: list[str]) -> Path:
    """Copy the release with these parts of the current SDK, and return the SDK's folder in the copy."""
    shutil.copytree(release, tree, symlinks=True, ignore=lambda folder, _: ["build"] if Path(folder) == release else [])
    sdk, current = tree / "sdk" / language, ROOT / "sdk" / language
    if language == "typescript":
        # The release's lock file counts, because its tests are written for those versions of third-party packages.
        subprocess.run([ROOT / "tools/dev/npm-packages", sdk], check=True)
    for part in current_parts:
        if (current / part).is_dir():
            shutil.rmtree(sdk / part, ignore_errors=True)
            shutil.copytree(current / part, sdk / part)
        else:
            shutil.copy(current / part, sdk / part)
    if current_parts:
        update_mock(sdk)
        update_private_names(sdk)
    if language == "typescript":
        (tree / "tools/dev/npm-packages").write_text("#!/bin/sh\n")
        shutil.copy(release / "sdk/typescript/tsconfig.json", sdk / "tsconfig.released.json")
        subprocess.run([sdk / "tests/support/prepare"], check=True)
    else:
        # The tests use the third-party packages that are installed for the current tree.
        (tree / "tools/dev/python-packages").write_text('#!/bin/sh\nexec "$TEST_CURRENT_ROOT/tools/dev/python-packages"\n')
    return sdk


def command_for(sdk: Path, file: str) -> list[str]:
    tests = sdk / "tests"
    if sdk.name == "python":
        return [sys.executable, "reporter.py", Path(file).stem]
    if file == EXAMPLE_TYPES:
        config = sdk / "tsconfig.examples.json"
        config.write_text('{"extends": "./tsconfig.released.json", "include": ["examples"]}')
        return ["sh", "-c", '"$0" -p "$1" && echo "[ OK ] have_valid_types"', f"{sdk}/node_modules/.bin/tsc", str(config)]
    return [str(tests / "run"), str(tests / file)]


def run(build: Path, sdk: Path, file: str) -> tuple[int, str]:
    """Run one test file, and return its exit code and output."""
    environment = os.environ | {
        "PATH": f"{build}/bin:{os.environ['PATH']}",
        "PYTHONPATH": f"{sdk}/src:{(sdk / 'tests' / file).parent}",
        "TEST_CURRENT_ROOT": str(ROOT),
    }
    if file in WITHOUT_NPM:
        above = sdk.parents[2] / file
        (above / "node_modules").mkdir(parents=True)
        (above / "node_modules/typescript").symlink_to(ROOT / "sdk/typescript/node_modules/typescript")
        environment["TMPDIR"] = str(above)
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        with subprocess.Popen(
            command_for(sdk, file), cwd=sdk / "tests", env=environment, stdin=subprocess.DEVNULL, stdout=output,
            stderr=output, start_new_session=True,
        ) as program:  # fmt: skip
            try:
                program.wait(PROGRAM_TIMEOUT_S)
            except subprocess.TimeoutExpired:
                os.killpg(program.pid, signal.SIGKILL)
        output.seek(0)
        return program.returncode, output.read()


def judge(code: int, output: str, exclusion: Exclusion) -> list[tuple[str, str]]:
    """Return the verdict and name of each case that counts."""
    cases: list[tuple[str, str]] = VERDICT.findall(output)
    failed = {name for verdict, name in cases if verdict == "FAILED"}
    if code == 77:
        return [("SKIPPED", "program")]
    problems = [f"{name}_is_excluded_but_did_not_fail" for name in sorted(exclusion.failing - failed)]
    problems += [f"{name}_did_not_run" for name in sorted(exclusion.only - {name for _, name in cases})]
    if not cases or code != (1 if failed else 0):
        problems.append(f"program_ended_with_code_{code}")
    counted = exclusion.only or {name for _, name in cases} - exclusion.failing
    return [case for case in cases if case[1] in counted] + [("FAILED", problem) for problem in problems]


def report(file: str, cases: list[tuple[str, str]], output: str) -> None:
    """Print the results as cmocka does, so that tools/dev/test-report counts them."""
    marks = {"OK": "[       OK ]", "FAILED": "[  FAILED  ]", "SKIPPED": "[  SKIPPED ]"}
    if any(verdict != "OK" for verdict, _ in cases):
        print(f"---- {file}", *(line for line in output.splitlines() if not line.startswith("[")), sep="\n")
    print(f"[==========] Running {len(cases)} test(s).")
    for verdict, name in cases:
        print(marks[verdict], file, name)
    print(f"[==========] {len(cases)} test(s) run.", flush=True)


def run_all(build: Path, sdk: Path, files: list[str]) -> Iterator[tuple[str, tuple[int, str]]]:
    """Yield each file with its exit code and output."""
    parallel = [file for file in files if file not in SERIAL]
    with ThreadPoolExecutor(PROGRAMS_AT_A_TIME) as pool:
        yield from zip(parallel, pool.map(lambda file: run(build, sdk, file), parallel), strict=True)
    yield from ((file, run(build, sdk, file)) for file in files if file in SERIAL)


def main(build: Path, release: Path, language: str, words: list[str]) -> int:
    keeps_sdk = words[:1] == ["--released-sdk"]
    chosen = words[1:] if keeps_sdk else words
    if language == "typescript":
        prepared = subprocess.run([ROOT / "sdk/typescript/tests/support/prepare"], check=False)
        if prepared.returncode != 0:
            return prepared.returncode
    exclusions = read_exclusions(f"released-{language}" if keeps_sdk else language)
    tests = release / "sdk" / language / "tests"
    files = sorted(str(path.relative_to(tests)) for path in tests.rglob(TEST_FILES[language]))
    if not files or not exclusions.keys() <= set(files):
        sys.exit(f"{tests} has no tests, or lacks excluded files: {sorted(exclusions.keys() - set(files))}")
    files = [file for file in files if exclusions.get(file) != Exclusion()]
    files = chosen or files + ([EXAMPLE_TYPES] if language == "typescript" else [])
    has_failed = False
    with tempfile.TemporaryDirectory() as work:
        sdk = make_tree(release, Path(work) / "release", language, [] if keeps_sdk else CURRENT[language])
        for file, (code, output) in run_all(build, sdk, files):
            cases = judge(code, output, exclusions.get(file, Exclusion()))
            has_failed |= any(verdict == "FAILED" for verdict, _ in cases)
            report(file, cases, output)
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve(), sys.argv[3], sys.argv[4:]))
