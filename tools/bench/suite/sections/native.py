"""The rows that troupe-bench measures with the C client."""

import json
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any

import install
import servers
from database import Database
from results import MS, RATE, BenchError, Sample, expect
from runner import Part
from sandbox import Notes, Sandbox

# The page's units, by those of troupe-bench. All others are rates.
UNITS = {"ns": " ns", "us": " µs", "ms": MS, "s": " s", "bytes": " bytes"}
# The figures that count lost changes and failed calls.
FAULTS = ": lost, in all rounds", ", failed"

Figures = list[dict[str, Any]]


@dataclass(frozen=True)
class Benchmark:
    name: str
    rows: str = ""
    on_postgres: bool = False
    resident: int = 1_000_000
    has_rounds: bool = True


@dataclass(frozen=True)
class Row:
    title: str
    figure: str  # troupe-bench's name
    baseline: str = ""
    limit: str = ""  # tells figures of the same name apart by their baseline


# Some benchmarks have rows in several sections, and run only once.
finished: dict[object, tuple[Figures, Notes]] = {}


def execute(box: Sandbox, benchmark: Benchmark, rounds: int) -> Figures:
    program, options = box.build / install.BENCH, box.options
    if not program.exists():
        raise BenchError(f"{program} is missing; build all targets first")
    words = [
        f"--rounds={rounds}",
        f"--seconds={options.seconds}",
        f"--entities={options.size(100_000, 1000)}",
        f"--resident={options.size(benchmark.resident, 2000)}",
        f"--rows={benchmark.rows}",
        f"--dir={box.folder}",
        "--brief",
    ]
    if benchmark.on_postgres:
        words.append(f"--store={Database(box).url}")
    elif benchmark.name == "durable":  # would otherwise start its own PostgreSQL
        words.append(f"--store={servers.SQLITE}")
    if benchmark.name in ("workers", "reload"):
        box.record_version("Node.js", "node")
        box.record_version("Python", "python3")
    figures: Figures = json.loads(box.run(program, "--json", *words, benchmark.name))[
        "figures"
    ]
    for figure in figures:
        if figure["what"].endswith(FAULTS):
            expect(figure["what"], figure["measured"]["max"], 0)
    return figures


def figures_of(box: Sandbox, benchmark: Benchmark, turn: int, rounds: int) -> Figures:
    key = box.build, box.options.delay_ms, benchmark, turn
    if key not in finished:
        with Sandbox(box.options, Notes()) as fresh:
            finished[key] = execute(fresh, benchmark, rounds), fresh.notes
    figures, notes = finished[key]
    box.notes.include(notes)
    return figures


def samples(row: Row, figures: Figures) -> Iterator[Sample]:
    for figure in figures:
        if figure["what"] == row.figure and row.limit in figure.get("limit_what", ""):
            break
    else:
        raise BenchError(f"troupe-bench has no figure {row.figure!r}")
    values = figure["measured"]["rounds"]
    limits = (
        figure.get("limit", {}).get("rounds") if row.baseline else [0] * len(values)
    )
    if not limits:
        raise BenchError(
            f"troupe-bench has not measured {row.baseline!r} for {row.title!r}"
        )
    for value, limit in zip(values, limits, strict=True):
        yield Sample(
            row.title, UNITS.get(figure["unit"], RATE), value, row.baseline, limit
        )


def part(benchmark: Benchmark, *rows: Row) -> Part:
    def measure(box: Sandbox) -> Iterator[Sample]:
        if not box.options.wants(*(row.title for row in rows)):
            return
        # Two builds can alternate only between runs of the program.
        rounds = box.options.rounds if benchmark.has_rounds else 1
        for turn, n in enumerate([1] * rounds if box.options.against else [rounds]):
            figures = figures_of(box, benchmark, turn, n)
            for row in rows:
                yield from samples(row, figures)

    return measure


def language_rows(name: str) -> list[Row]:
    rows = [
        Row("no commit, batched", "calls, 64 in a message", "Bare worker"),
        Row("no commit, concurrent", "calls, 64 in flight"),
        Row("durable on SQLite, batched", "durable, 64 in a message"),
        Row("latency without a commit", "latency of a call, median"),
        Row("latency without a commit, p99", "latency of a call, 99 %"),
        Row("latency with 10 KB of state", "the same with a state of 10 KB, median"),
        Row(
            "from a new worker's connection to 64 replies",
            "from a new one's hello to 64 answers",
        ),
    ]
    return [
        replace(
            row, title=f"{name}, {row.title}", figure=f"workers, {name}: {row.figure}"
        )
        for row in rows
    ]


def write_rows(feature: str, prefix: str, baseline: str) -> list[Row]:
    return [
        Row(f"{feature}, batched", f"{prefix}: writes, 64 in a message", baseline),
        Row(
            f"{feature}, concurrent", f"{prefix}: single writes, 64 in flight", baseline
        ),
        Row(f"{feature}, serial", f"{prefix}: latency of a write, median", baseline),
    ]


WORKERS, TLS, GATEWAY = Benchmark("workers"), Benchmark("tls"), Benchmark("http")
NAMES = "TypeScript", "Python"
DURABLE, DURABLES = "Durable call", "Durable calls"
OWNER, NO_TLS = "Calling the owner", "No TLS"

LANGUAGES = [part(WORKERS, *(row for name in NAMES for row in language_rows(name)))]

RELOAD = [
    part(
        Benchmark("reload"),
        *(
            Row(
                f"{name}, p99 during a reload",
                f"reload, {name}: latency at 5000 calls/s, 99 %",
                "No reload",
            )
            for name in NAMES
        ),
    )
]

TRANSACTIONS = [
    part(
        Benchmark("transactions", on_postgres=True),
        Row("C, concurrent, one node", "transactions: 2 entities", DURABLES),
        Row("C, concurrent, two nodes", "transactions: across two nodes", DURABLES),
        Row("C, concurrent, four entities", "transactions: 4 entities", DURABLES),
        Row(
            "C, concurrent, one entity in every transfer",
            "transactions: hot entity, rate",
        ),
        Row("C, serial, one node", "transactions: serial, one node", DURABLE),
        Row("C, serial, two nodes", "transactions: serial, two nodes", DURABLE),
        Row("C, p99 at 5,000/s", "transactions: p99 at 5,000/s", DURABLES),
    )
]

ONE_NODE = [
    part(
        Benchmark("batch"),
        Row(
            "Reads, batched", "batch: reads, 64 in a message", "Echo of the same bytes"
        ),
    ),
    part(
        WORKERS,
        Row("Reads, concurrent", "workers, C: calls, 64 in flight"),
        Row("Latency of a read", "workers, C: latency of a call, median"),
        Row("Latency of a read, p99", "workers, C: latency of a call, 99 %"),
    ),
    part(
        Benchmark("durable"),
        Row(
            "Durable writes, SQLite, batched",
            "durable: SQLite, 64 in a message",
            "Upserts of 1,000 rows",
        ),
        Row(
            "Latency of a durable write, SQLite",
            "durable: SQLite, latency of one call, median",
        ),
    ),
    part(
        Benchmark("durable", on_postgres=True),
        Row(
            "Durable writes, PostgreSQL, batched",
            "durable: Postgres, 64 in a message",
            "Upserts of 1,000 rows",
        ),
        Row(
            "PostgreSQL WAL per durable write",
            "durable: Postgres, log of one call",
            "One upserted row",
        ),
    ),
]

MEMORY = [
    part(
        Benchmark("memory", has_rounds=False),
        Row("Idle entity with 64 bytes of state", "memory: an idle entity of 64 bytes"),
        Row(
            "The same with one remembered reply",
            "memory: the same with a remembered reply",
        ),
    ),
    part(
        TLS,
        Row(
            "Idle RPC connection with TLS", "tls: memory of an idle connection", NO_TLS
        ),
    ),
    part(
        GATEWAY,
        Row(
            "HTTP event stream on a shared topic",
            "http: memory of a stream, 10000 on one topic",
        ),
        Row("HTTP event stream on its own topic", "http: … each on its own"),
    ),
]

FEATURES = [
    part(
        Benchmark("trail", rows="writes"),
        *write_rows("Trail", "trail", "`trail-max = 0`"),
    ),
    part(
        Benchmark("forward"),
        Row("Forwarding, batched", "forward: writes, 64 in a message, one hop", OWNER),
        Row("Forwarding, concurrent", "forward: writes, 64 in flight, one hop", OWNER),
        Row(
            "Forwarding, serial", "forward: latency of a write, one hop, median", OWNER
        ),
    ),
    part(
        TLS,
        Row("Mutual TLS, batched", "tls: 64 calls in a message", NO_TLS),
        Row("Mutual TLS, concurrent", "tls: one call in a message", NO_TLS),
    ),
]

RECOVERY = [
    part(
        Benchmark("trail", rows="kill", on_postgres=True),
        Row("`kill -9`, until all entities reply", "kill -9: all answer, Postgres"),
    ),
    part(
        Benchmark("join", on_postgres=True, resident=200_000),
        Row(
            "A third node joins, until balanced", "join: Postgres, until it is balanced"
        ),
        Row(
            "p99 latency during the join",
            "join: Postgres, latency of a call meanwhile, 99 %",
            "Before",
        ),
    ),
    part(
        Benchmark("warm", on_postgres=True, resident=100_000),
        Row(
            "Preloading after a takeover",
            "warm: Postgres, takeover until what was in use is loaded",
        ),
    ),
]

HTTP = [
    part(
        GATEWAY,
        Row(
            "HTTP reads, 64 connections",
            "http: the same",
            "nginx, 200 static bytes",
            limit="nginx",
        ),
        Row(
            "One event to 10,000 HTTP streams", "http: until all of them have an event"
        ),
    ),
    part(
        Benchmark("tell"),
        Row(
            "Events to 1,000 subscriptions",
            "tell: delivered to 1000 watches",
            "Redis `PUBLISH`",
        ),
        Row(
            "Cached view reads on another node",
            "tell: views from copies, 64 in flight",
            "Forwarded reads",
        ),
    ),
    part(
        Benchmark("remember", on_postgres=True),
        Row("Reminders set, PostgreSQL", "remember: Postgres, reminders set", DURABLES),
        Row(
            "Durable messages delivered, PostgreSQL",
            "remember: Postgres, durable messages, end to end",
            DURABLES,
        ),
    ),
]

AUTHENTICATION = [
    part(
        TLS,
        Row(
            "Accepting a TLS connection",
            "tls: the node's processor time for one of them",
            NO_TLS,
        ),
    ),
    part(
        Benchmark("jwt"),
        Row("Verifying a new JWT, RS256", "jwt: a new token, RS256"),
        Row("Verifying a new JWT, ES256", "jwt: a new token, ES256"),
    ),
    part(
        Benchmark("acl"),
        Row("ACL decision by role", "acl: a call, allowed to a role"),
        Row(
            "ACL decision among 40,000 rules with ID prefixes",
            "acl: a call, 40000 rules with prefixes",
        ),
        Row(
            "Reloading an ACL with 500,000 tokens, while calls wait",
            "acl: reading the file, 500000 tokens",
            "50,000 tokens",
        ),
    ),
]
