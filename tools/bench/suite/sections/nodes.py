"""The same durable load on clusters of several sizes, and what it costs the database."""

import json
from collections.abc import Iterator
from functools import partial

import install
import servers
from database import Database
from results import RATE, BenchError, Sample
from rpc_load import RpcWorkload, TroupeRpc
from sandbox import Sandbox, wait_until
from turns import rounds, settled

DURABLE = RpcWorkload("", 1, 256, warm_up_calls_per_key=0.2, method="incr_durable")
COUNTERS = "troupe_rows_saved_total", "troupe_commit_duration_seconds_count"


def is_settled(box: Sandbox, nodes: list[servers.Node]) -> bool:
    """Return whether all nodes are members, and no partition has to move."""
    status = "status", "--json", f"--expect-nodes={len(nodes)}"
    try:
        text = box.run(box.build / install.CLI, f"--node={nodes[0].address}", *status)
    except BenchError:
        return False
    return not json.loads(text)["moving"]


def rows_and_commits(nodes: list[servers.Node]) -> tuple[float, float]:
    rows, commits = (sum(node.metric(name) for node in nodes) for name in COUNTERS)
    return rows, commits


def cluster(size: int, box: Sandbox) -> Iterator[Sample]:
    name = "1 node" if size == 1 else f"{size} nodes"
    titles = [
        f"{name}: {what}"
        for what in ("calls", "rows per commit", "database CPU per call")
    ]
    if not box.options.wants(*titles):
        return
    database = Database(box)
    options = f"--kinds={box.build / install.COUNTER}", "--store-connections=1"
    nodes = [
        servers.Node(box, database.url, f"--name=n{i}", *options)
        for i in range(box.options.size(size, min(size, 2)))
    ]
    wait_until("the cluster has settled", partial(is_settled, box, nodes))
    client = TroupeRpc(box, nodes[0].address, keys=10_000)
    measure = client.side(DURABLE)
    measure(0)
    for _ in rounds(box):
        settled(box)
        before, sent = rows_and_commits(nodes), client.sent
        cpu_s = database.sessions_cpu_s()
        rate = measure(4 * box.options.seconds)
        cpu_s, after = database.sessions_cpu_s() - cpu_s, rows_and_commits(nodes)
        yield Sample(titles[0], RATE, rate)
        yield Sample(titles[1], "", (after[0] - before[0]) / (after[1] - before[1]))
        yield Sample(titles[2], " µs", cpu_s * 1e6 / (client.sent - sent))
    client.check_sums()


PARTS = [partial(cluster, size) for size in (1, 4, 16)]
