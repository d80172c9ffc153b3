"""Cut links between nodes that still reach the database and the clients."""
import random
import re
from concurrent.futures import ThreadPoolExecutor

from faults import NetFault
from play import SERVED_S, Play

from cluster import Cluster

PROBES = 12  # entities called through each node, so that each owner is likely to have one
HEALS_S = 5


class LinkCut(NetFault):
    """Cuts one node from `peers` others, until calls and status have been checked."""
    lossless = True

    def __init__(self, name: str, cluster: Cluster, peers: int, both_ways: bool) -> None:
        super().__init__(name, self.choose_links, lambda a, b, _dice: cluster.network.cut(a, b), cluster.network.heal,
                         lasting=True, alone=True, heals_s=HEALS_S)
        self.cluster, self.peers, self.both_ways = cluster, peers, both_ways

    def choose_links(self, dice: random.Random) -> tuple[str, list[tuple[str, str]]]:
        first, *others = dice.sample([node.name for node in self.cluster.nodes], 1 + self.peers)
        pairs = [(first, other) for other in others] + [(other, first) for other in others if self.both_ways]
        return "links are cut: " + ", ".join(f"{a} to {b}" for a, b in pairs), pairs

    def status(self) -> str:
        return " ".join(self.cluster.troupe(self.cluster.nodes, "status").stdout.split())

    def is_possible(self) -> bool:
        """A report of the previous cut must not count for this one."""
        return " is cut" not in self.status()

    def is_reported(self) -> bool:
        status = self.status()
        return all(re.search(rf"link from ({a} to {b}|{b} to {a}) \S+ is cut", status) for a, b in self.pairs)

    def probe(self, nodes: list) -> str:
        """Calls entities through the first node. Returns the first error, or an empty string."""
        for number in range(PROBES):
            output = self.cluster.troupe(nodes, "call", f"venue/probe-{number}", "get").stdout
            if "NOT_FOUND" not in output:  # only the owner can tell that the venue does not exist
                return f"a call through {nodes[0].name} failed: {output}"
        return ""

    def check(self, play: Play) -> float:
        nodes, began = self.cluster.nodes, play.record.now()
        isolated = self.pairs[0][0] if self.peers == len(nodes) - 1 else None
        routes = [[node] + [other for other in nodes if other is not node and node.name == isolated] for node in nodes]
        with ThreadPoolExecutor(len(routes)) as pool:
            errors = list(pool.map(self.probe, routes))
        seconds = play.record.now() - began
        for error in filter(None, errors):
            play.fail(f"{self.name}: {error}")
        if not self.cluster.wait(None, self.is_reported, SERVED_S):
            play.fail(f"{self.name}: status does not name the cut: {self.status()}")
        if play.served(play.mark()) is None and not play.is_broken():
            play.fail(f"{self.name}: not all clients are served during the cut")
        return seconds


def link_faults(cluster: Cluster) -> list[LinkCut]:
    return [LinkCut("link cut", cluster, 1, True), LinkCut("link cut one way", cluster, 1, False),
            LinkCut("node cut from all peers", cluster, len(cluster.nodes) - 1, True)]
