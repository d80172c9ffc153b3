"""Lets Troupe and a baseline take turns, so that both see the same machine."""

import time
from collections.abc import Callable, Iterator

from machine import settle
from results import Sample
from sandbox import Sandbox

Side = Callable[[float], float]  # measures for some seconds, and returns the figure


def rounds(box: Sandbox) -> range:
    return range(box.options.rounds)


def timed(work: Callable[..., object], *arguments: object) -> float:
    """Return the seconds that a function takes."""
    began = time.monotonic()
    work(*arguments)
    return time.monotonic() - began


def settled(box: Sandbox) -> None:
    if not box.options.quick:
        settle()


def turns(
    box: Sandbox,
    title: str,
    unit: str,
    ours: Side,
    baseline: str,
    theirs: Side,
    required: float | None = None,
) -> Iterator[Sample]:
    """Warm up both sides with one turn each, and yield a sample per round."""
    if not box.options.wants(title):
        return

    def turn(side: Side) -> float:
        settled(box)
        return side(box.options.seconds)

    for side in ours, theirs:
        side(box.options.seconds)
    for _ in rounds(box):
        yield Sample(title, unit, turn(ours), baseline, turn(theirs), required)
