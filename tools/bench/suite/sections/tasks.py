"""Tasks in both languages on one node with SQLite, and the effect of a hung method."""

from collections.abc import Iterator

import install
import servers
from http_load import Call, Group, HttpSystem
from results import MS, RATE, Sample, expect
from sandbox import Sandbox
from turns import rounds, settled

LANGUAGES = ["TypeScript", "Python"]
EMPTY, START, ABORT, TOKENS = ROWS = [
    "empty tasks",
    "from the starting call to the first output at a watcher",
    "from the cancelling call to the abort",
    "token delay, p99",
]
COMMIT = "Durable call"


def start_node(box: Sandbox, language: str) -> servers.Node:
    if language == "Python":
        worker = servers.python_worker(box, "jobs.py")
    else:
        worker = servers.typescript_worker(box, "jobs.mjs")
    return servers.Node(box, f"sqlite:{language}.db", worker, "--task-grace=0")


def start_bullmq(box: Sandbox) -> servers.Driver:
    servers.record_package(box, install.BULLMQ, "bullmq")
    arguments = install.npm_packages(install.BULLMQ), servers.redis(box, fsync="always")
    servers.Driver(box, "bullmq.mjs", *arguments, "worker")
    return servers.Driver(box, "bullmq.mjs", *arguments)


def tasks(box: Sandbox) -> Iterator[Sample]:
    if not box.options.wants(*(f"{name}, {row}" for name in LANGUAGES for row in ROWS)):
        return
    seconds = box.options.seconds
    entities, streams = box.options.size(1000, 20), box.options.size(200, 5)
    bullmq = start_bullmq(box)

    def rate(driver: servers.Driver) -> float:
        settled(box)
        return float(driver.run("rate", entities=entities, seconds=seconds))

    rate(bullmq)  # warms up
    for name in LANGUAGES:
        ours = servers.Driver(box, "tasks.mjs", start_node(box, name).address)
        rate(ours)
        for _ in rounds(box):
            yield Sample(f"{name}, {EMPTY}", RATE, rate(ours), "BullMQ", rate(bullmq))
            settled(box)
            ms = ours.run("latency", seconds=seconds)
            p99 = ours.run("delay", streams=streams, seconds=2 * seconds)
            yield Sample(f"{name}, {START}", MS, ms["start"], COMMIT, ms["commit"])
            yield Sample(f"{name}, {ABORT}", MS, ms["abort"])
            yield Sample(f"{name}, {TOKENS}", MS, p99)


def longest_wait_ms(system: HttpSystem) -> float:
    """Return the longest call to other entities while one method blocks their worker."""
    others = Group("job/j", 100)
    system.send(others.each("save"))
    (system.box.folder / "released").unlink(missing_ok=True)
    calls = [Call("job/hung/hang"), *others.each("pending"), others.any("release")]
    _, *replies, _ = system.send(calls, callers=2)
    expect("the others' replies", {reply.text for reply in replies}, {"0"})
    return 1000 * max(reply.ended_s - reply.began_s for reply in replies)


def hung_method(box: Sandbox) -> Iterator[Sample]:
    for name in LANGUAGES:
        title = f"{name}, longest wait of other entities while a method hangs"
        if not box.options.wants(title):
            continue
        node = start_node(box, name)
        for done in rounds(box):
            if done:
                node.restart()  # ends the extra worker
            yield Sample(title, MS, longest_wait_ms(HttpSystem(name, box, node.port)))
        node.server.stop()
