"""Runs sections, and prints or writes their tables.

A section is a list of parts. A part is a generator that gets a new sandbox, starts its
servers, yields samples, and checks the results at its end. To compare two builds, the
runner advances one generator per build in turn."""

import sys
import time
import traceback
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass, replace
from statistics import median

import page
from machine import describe_machine
from options import Options
from results import BenchError, Sample, comparison, rounded, table
from sandbox import DATA, Notes, Sandbox

Part = Callable[[Sandbox], Iterator[Sample]]


@dataclass(frozen=True)
class Section:
    parts: list[Part]
    delay_ms: float = 0  # without --delay


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def alternate(parts: list[Iterator[Sample]], results: list[list[Sample]]) -> None:
    """Advance all parts to their ends. The part that goes first changes every time."""
    running = list(zip(parts, results, strict=True))
    while running:
        advanced = []
        for part, samples in running:
            if sample := next(part, None):
                samples.append(sample)
                advanced.append((part, samples))
        running = advanced[::-1]


def measure(section: Section, options: Options, notes: Notes) -> list[list[Sample]]:
    """Return the samples of each build."""
    if options.delay_ms is None:
        options = replace(options, delay_ms=section.delay_ms)
    builds = [options.build, *([options.against] if options.against else [])]
    results: list[list[Sample]] = [[] for _ in builds]
    for part in section.parts:
        with ExitStack() as stack:
            boxes = [
                stack.enter_context(Sandbox(replace(options, build=build), notes))
                for build in builds
            ]
            alternate([part(box) for box in boxes], results)
    return [[s for s in samples if options.wants(s.title)] for samples in results]


def caption(options: Options, notes: Notes) -> str:
    commit = page.revision(options.build) or "unknown"
    if options.against:
        commit += f" against {page.revision(options.against) or 'unknown'}"
    sentences = [
        f"Commit {commit} on {describe_machine(DATA)}",
        f"Rounds: {options.rounds} of {options.seconds:g} s",
    ]
    for delay_ms, times in sorted(notes.round_trips_ms.items()):
        where = f"with a delay of {delay_ms:g} ms" if delay_ms else "on loopback"
        sentences.append(f"`SELECT 1` takes {rounded(median(times))} ms {where}")
    if notes.versions:
        sentences.append(", ".join(sorted(notes.versions, key=str.lower)))
    if options.quick:
        sentences.append("This was a quick run, so its figures mean little")
    return ". ".join(sentences) + "."


def run_section(name: str, section: Section, options: Options) -> bool:
    """Return whether the section has a row that the options select."""
    notes, began = Notes(), time.monotonic()
    say(f"{name}: measuring")
    results = measure(section, options, notes)
    say(f"{name}: took {time.monotonic() - began:.0f} s")
    if not results[0]:
        return False
    rows = comparison(*results) if options.against else table(*results)
    text = f"{rows}\n\n{caption(options, notes)}"
    print(f"## {name}\n\n{text}\n", flush=True)
    if options.write:
        page.write(name, text)
    return True


def run(sections: dict[str, Section], options: Options) -> None:
    """Run the chosen sections. A failure in one does not stop the others."""
    if options.write:
        page.check(options.build, options.sections)
    failed, has_rows = [], False
    for name in options.sections:
        try:
            has_rows |= run_section(name, sections[name], options)
        except Exception as error:  # noqa: BLE001
            is_expected = isinstance(error, BenchError | OSError)
            say(f"{name}: {error if is_expected else traceback.format_exc()}")
            failed.append(name)
    if failed:
        raise BenchError(f"these sections failed: {', '.join(failed)}")
    if not has_rows:
        raise BenchError(
            f"no row's title contains {' or '.join(map(repr, options.rows))}"
        )
