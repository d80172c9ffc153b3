"""The command line of tools/bench/run."""

import argparse
import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from install import BUILD_FILES

ROUNDS, ROUNDS_MAX, SECONDS = 3, 64, 0.5
QUICK_SECONDS = 0.1
DELAY_MS_MAX = 100
MS_PER_UNIT = {"": 1, "ms": 1, "s": 1000, "us": 0.001, "μs": 0.001}


@dataclass
class Options:
    build: Path
    sections: list[str] = field(default_factory=list)
    delay_ms: float | None = None  # None: the section's default
    rounds: int = ROUNDS
    seconds: float = SECONDS
    rows: list[str] = field(default_factory=list)
    quick: bool = False
    against: Path | None = None
    write: bool = False

    def wants(self, *titles: str) -> bool:
        """Return whether --rows selects any of the titles."""
        wanted = [simplified(text) for text in self.rows or [""]]
        return any(text in simplified(title) for text in wanted for title in titles)

    def size(self, full: int, quick: int) -> int:
        return quick if self.quick else full


def simplified(text: str) -> str:
    return " ".join(re.sub("[`,]", "", text).casefold().split())


def milliseconds(text: str, default_unit: str) -> float | None:
    found = re.fullmatch(r"(\d+\.?\d*|\.\d+)\s*(\w*)", text.strip().casefold())
    if not found or found[2] not in MS_PER_UNIT:
        return None
    return float(found[1]) * MS_PER_UNIT[found[2] or default_unit]


def delay(text: str) -> float:
    ms = milliseconds(text, "ms")
    if ms is None or ms > DELAY_MS_MAX:
        expected = f"a time from 0 to {DELAY_MS_MAX} ms, such as 2ms or 0.002s"
        raise argparse.ArgumentTypeError(f"expected {expected}, not {text!r}")
    return ms


def seconds(text: str) -> float:
    ms = milliseconds(text, "s")
    if ms is None or not 100 <= ms <= 60_000:
        expected = "a time from 0.1 to 60 seconds"
        raise argparse.ArgumentTypeError(f"expected {expected}, not {text!r}")
    return ms / 1000


def rounds(text: str) -> int:
    if not text.strip().isdecimal() or not 1 <= int(text) <= ROUNDS_MAX:
        expected = f"a whole number from 1 to {ROUNDS_MAX}"
        raise argparse.ArgumentTypeError(f"expected {expected}, not {text!r}")
    return int(text)


def build_folder(text: str) -> Path:
    for name in BUILD_FILES:
        if not (path := Path(text, name)).exists():
            raise argparse.ArgumentTypeError(f"{path} is missing; build Troupe first")
    return Path(text).resolve()


def new_parser(description: str, sections: Sequence[str]) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="tools/bench/run",
        description=description,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    text = "a build directory, such as build/release"
    add("build", metavar="BUILD", type=build_folder, help=text)
    text = f"any of {', '.join(sections)} (default: all)"
    add("sections", metavar="SECTION", nargs="*", default=[], help=text)
    text = "added to each round trip to PostgreSQL, for Troupe and its baseline"
    text += " (default: 2ms in the section distance, and 0 in the others)"
    add("--delay", dest="delay_ms", metavar="TIME", type=delay, help=text)
    text = f"measurements per row (default: {ROUNDS})"
    add("--rounds", metavar="N", type=rounds, help=text)
    text = f"length of a measurement (default: {SECONDS:g})"
    add("--seconds", metavar="S", type=seconds, help=text)
    text = "only rows whose title contains this text; can be repeated"
    add("--rows", metavar="TEXT", action="append", default=[], help=text)
    text = "check that the sections work, with one short round and little data"
    add("--quick", action="store_true", help=text)
    text = "compare with another build, in alternating rounds"
    add("--against", metavar="BUILD", type=build_folder, help=text)
    text = "replace the sections' tables in docs/performance.md"
    add("--write", action="store_true", help=text)
    return parser


def parse(words: Sequence[str], description: str, sections: Sequence[str]) -> Options:
    parser = new_parser(description, sections)
    given = parser.parse_intermixed_args(words)
    names = " ".join(given.sections).replace(",", " ").lower().split()
    for name in names:
        if name not in sections:
            parser.error(f"{name!r} is not one of {', '.join(sections)}")
    for name in "rows", "quick", "against":
        if given.write and getattr(given, name):
            parser.error(f"--write needs whole, full-size tables, so omit --{name}")
    given.sections = [name for name in sections if name in (names or sections)]
    given.rounds = given.rounds or (1 if given.quick else ROUNDS)
    given.seconds = given.seconds or (QUICK_SECONDS if given.quick else SECONDS)
    return Options(**vars(given))
