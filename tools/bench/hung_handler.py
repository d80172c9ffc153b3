#!/usr/bin/env python3
"""Measure how long other entities wait when a handler in their worker never returns.

    tools/bench/hung_handler.py build/release [--rounds 5]

The node has its default settings. The wait ends when an extra worker has started."""

import argparse
import statistics
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("build")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()

    sys.dont_write_bytecode = True
    sys.path += [f"{ROOT}/tests/{one}" for one in ("support", "integration/fixtures", "integration/workers")]
    sys.argv[1:] = [str(ROOT), options.build]  # the test's fixture reads these on import
    from worker_faults import hang_in_the_sdk, hang_silently

    for name, hang in (("silent worker", hang_silently), ("Python SDK", hang_in_the_sdk)):
        waits = [hang() for _ in range(options.rounds)]
        print(f"{name}: longest wait {statistics.median(waits):.2f} s (median), {max(waits):.2f} s (worst round)")


if __name__ == "__main__":
    main()
