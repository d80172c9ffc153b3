"""One trace from a client through every way of calling, across two nodes, a reload and a restart.

The workers export only when they exit. In TypeScript, the second node runs a bundle.
"""

import itertools
import json
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path

from children import DEADLINE_S, wait
from node_launcher import Node
from ports import free_address
from project import (
    CLI,
    EXTENSION,
    IS_PYTHON,
    NODE,
    PLUGIN,
    PROGRAM,
    WORKER,
    esbuild,
    project,
)
from receiver import Span, received_spans, receiver

ROUTE = ["ask", "cast", "send", "also", "relay", "reminder", "task", "pause"]
# The spans of that route. The relay sends and has no span; a task has one, and so has its call.
VIAS = ["call", "ask", "cast", "send", "also", "send", "reminder", "task", "task"]
GIVEN_TRACE, GIVEN_SPAN = "a" * 32, "b" * 16


@contextmanager
def cluster(env: dict[str, str]) -> Iterator[tuple[str, str]]:
    """Run two nodes, and yield the RPC and HTTP addresses of one."""
    with ExitStack() as nodes:
        for name in ("n1", "n2"):
            file = "bundle.cjs" if name == "n2" and not IS_PYTHON else f"hops.{EXTENSION}"
            options = ["--store=sqlite:troupe.db", "--partitions=256", f"--kinds={PLUGIN}"]
            options += [
                f"--worker={WORKER} {file}",
                "--worker-copies=1",
                f"--http-listen={(http := free_address())}",
            ]
            node = Node(NODE, *options, name=name, env={**env, "NODE_NAME": name}, own_group=True)
            address = nodes.enter_context(node.serving())
        yield address, http


def troupe(address: str, *words: str) -> str:
    command = [CLI, "--node", address, "--timeout=50s", *words]
    return subprocess.check_output(command, text=True, timeout=DEADLINE_S)


def alternating_route(address: str) -> list[list[str]]:
    """Return the route, with an entity on the other node for each step."""
    ids = map(str, itertools.count())

    def next_id_if_on(node: str) -> str:
        id = next(ids)
        return id if node in troupe(address, "call", f"hop/{id}", "where") else ""

    steps = zip(ROUTE, itertools.cycle(("n1", "n2")))
    return [[way, wait(node, partial(next_id_if_on, node))] for way, node in steps]


def logged(text: str) -> list[dict[str, str]]:
    lines = [line for log in Path().glob("n?.log") for line in log.read_text().split("\n")[:-1]]
    return [json.loads(line) for line in lines if text in line]


def path_to(id: str, spans: dict[str, Span]) -> list[Span]:
    """Return a span and its ancestors, as far as they have arrived."""
    return [*path_to(spans[id].parent, spans), spans[id]] if id in spans else []


def check_route(spans: dict[str, Span]) -> None:
    endings = set()
    for line in logged("resumed by"):
        root, client, *path = path_to(line["span_id"], spans)
        vias = [span.attributes["troupe.via"] for span in path]
        assert (root.name, client.name, vias[: len(VIAS)]) == ("request", "hop.go", VIAS), path
        assert {span.trace for span in path} == {root.trace} == {line["trace_id"]}, path
        assert {span.attributes["node"] for span in path} == {"n1", "n2"}, path
        assert all(set(span.attributes) == {"troupe.id", "troupe.via", "node"} for span in path), (
            path
        )
        assert line["entity"] == f"hop/{path[-1].attributes['troupe.id']}", line
        assert path[-1].name == f"hop.{line['method']}", line
        endings.add(" ".join(vias[len(VIAS) :]))
    assert endings == {"send", "reminder", "task", "task done"}, endings
    linked = spans[logged("rang again")[0]["span_id"]]
    assert not linked.parent and linked.trace != spans[linked.links[0]].trace == root.trace, linked


def check_clients(spans: dict[str, Span]) -> None:
    """Check the calls with the option ``traceparent``. Each ID is a client and a case."""
    given = [span for span in spans.values() if span.trace == GIVEN_TRACE]
    runs = {span.attributes["troupe.id"]: span for span in given if "node" in span.attributes}
    for name in ("sync", "async") if IS_PYTHON else ("rpc", "http", "socket"):
        for case in ("ok", "bug", "refusal", "first", "second"):
            run = runs[f"{name}-{case}"]
            client = spans[run.parent]
            assert client.name == (
                "hop.$transaction" if case in ("first", "second") else "hop.probe"
            ), client
            assert client.parent == GIVEN_SPAN, client
            assert run.has_failed == client.has_failed == (case == "bug"), (run, client)
            assert (run.attributes.get("troupe.status") == "NOT_FOUND") == (case == "refusal"), run
        assert runs[f"{name}-bug"].id in [line.get("span_id") for line in logged("planted bug")]
    assert runs["no-provider"].parent == GIVEN_SPAN


def delay_exports() -> None:
    """Apply OTEL_BSP_SCHEDULE_DELAY, which the JavaScript SDK ignores, so that only a flush exports spans."""
    code, options = Path("tracing.ts").read_text(), "{ exporter }"
    assert code.count(options) == 1, code
    delayed = "{ exporter, scheduledDelayMillis: Number(process.env.OTEL_BSP_SCHEDULE_DELAY) }"
    Path("tracing.ts").write_text(code.replace(options, delayed))
    esbuild("--outdir=.", "tracing.ts")


def main() -> None:
    with project() as env, receiver() as url:
        env |= {"OTEL_EXPORTER_OTLP_ENDPOINT": url, "OTEL_BSP_SCHEDULE_DELAY": "600000"}
        if not IS_PYTHON:
            delay_exports()
            esbuild("bundled.ts", "--bundle", "--keep-names", "--outfile=bundle.cjs")
        with cluster(env) as (address, http):
            arguments = [
                address,
                json.dumps(alternating_route(address)),
                f"00-{GIVEN_TRACE}-{GIVEN_SPAN}-01",
                http,
            ]
            subprocess.run([PROGRAM, f"clients.{EXTENSION}", *arguments], env=env, check=True)
            last = wait("the route pauses", lambda: logged("route paused"))[0]["span_id"]
            for ready in Path().glob("n?.ready"):
                troupe(ready.read_text().strip(), "reload")
            wait(
                "the old workers flush", lambda: len(path_to(last, received_spans(url))) > len(VIAS)
            )
        with cluster({**env, "RESTARTED": "1"}):
            for text in ("resumed by send", "resumed by done", "rang again"):
                wait(text, partial(logged, text), 3 * DEADLINE_S)  # the retries back off
        spans = received_spans(url)
        check_route(spans)
        check_clients(spans)


if __name__ == "__main__":
    main()
