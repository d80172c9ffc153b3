"""The options and signal handling that the run scripts share."""

import argparse
import signal
import sys
from pathlib import Path

from install import BUILD_FILES


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"expected a positive integer, not {text!r}")
    return int(text)


def build_folder(text: str) -> Path:
    for name in BUILD_FILES:
        if not (path := Path(text, name)).exists():
            raise argparse.ArgumentTypeError(f"{path} is missing; build Troupe first")
    return Path(text).resolve()


def new_parser(description: str | None) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        description=description, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("build", type=build_folder, help="a build directory, such as build/release")
    add("--rounds", type=positive, default=3, help="measurements per row (default: 3)")
    add("--seconds", type=positive, default=2, help="time per rate (default: 2)")
    return parser


def exit_on_signals() -> None:
    # Exiting by an exception lets the sandbox stop its servers.
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda received, _: sys.exit(128 + received))
