"""Deploys 20 releases, forwards and back, to three nodes on PostgreSQL: twenty_releases.py BUILD LANGUAGE

No acknowledged call, message or reminder may be lost or doubled. No call of a method that all releases have may fail,
although the HTTP client never retries.
"""

import random
import sys
import time

from children import wait
from deployment import TIMEOUT_S, Deployment, deployed, expect
from traffic import Traffic

# The changes that each release adds (+) or takes back (-). A state version cannot be taken back.
RELEASES = (
    "+method", "-method", "+parameter", "-parameter", "+field +view",
    "+rename", "-rename", "-field -view", "+kind", "-kind",
    "+type +modes", "-type -modes", "+method +parameter +rename", "+version", "-rename",
    "-method -parameter", "+kind +type +field +option", "-kind -type -field -option", "+rename +modes +view",
    "+kind +method +parameter +type",
)


def deploy(deployment: Deployment, changes: set[str]) -> None:
    before = deployment.nodes[0].status()["code"]
    for node in deployment.nodes:
        node.move_link(deployment.release(*changes))
    random.choice(deployment.nodes).troupe("reload", "--all")
    (code,) = {node.status()["code"] for node in deployment.nodes}
    assert code != before, "the code has not changed"
    for node in deployment.nodes:
        if "method" in changes:
            expect(node.call("guest/0", "echo", text="hi").value(), "hi")
        else:
            node.call("guest/0", "legacy").value()


def main(build: str, language: str) -> None:
    with deployed(build, language, nodes=3, postgres=True) as deployment:
        nodes = deployment.nodes
        traffic = Traffic(lambda entity, method, request: random.choice(nodes).call(entity, method, **request).value())
        changes: set[str] = set()
        with traffic.running():
            for release in RELEASES:
                began = time.monotonic()
                for word in release.split():
                    (changes.add if word[0] == "+" else changes.remove)(word[1:])
                deploy(deployment, changes)
                if "-kind" in release:
                    nodes[0].troupe("kinds", "forget", "coupon", "--yes")
                traffic.wait_more()
                wait("all nodes own partitions", deployment.is_balanced, TIMEOUT_S)
                print(f"{release}: {time.monotonic() - began:.1f} s", flush=True)
        # Exit code 1: nothing is parked, because the missing messages are still in transit.
        traffic.check(lambda: nodes[0].troupe("outbox", "--retry", codes=(0, 1)))
        wait("the cluster is healthy", lambda: nodes[0].troupe("status", codes=(0, 1, 4))["exit_code"] == 0, TIMEOUT_S)


main(*sys.argv[1:])
