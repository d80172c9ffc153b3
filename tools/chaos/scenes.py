"""What is tried: each scene is a cluster, the faults that befall it one by one, and a storm of many at once."""
import os

import clocks
import faults
import kills
import links
import locks
import machines
import stores
from cluster import LOADS, Cluster
from external import External, read_faults
from nodes import RUN_FOLDER

TTL_S = 5  # of a lease, as nodes have it by default


class Scene:
    """storm_s: how long its storm lasts in the short matrix. choose(cluster): its faults. workers: its kinds are in
    Python. is_long: it takes some minutes, so it is no part of that matrix, only of runs with --hours. kills: so many
    in that matrix, instead of a storm."""

    def __init__(self, name, about, store, nodes, storm_s, choose, missing=lambda: "", clocks=False, options=(), workers=False,
                 is_long=False, loads=LOADS, kills=0):
        self.name, self.about, self.store, self.nodes, self.storm_s = name, about, store, nodes, storm_s
        self.choose, self.missing, self.clocks, self.options = choose, missing, clocks, options
        self.workers, self.is_long, self.loads, self.kills = workers, is_long, loads, kills

    def build(self, folder, programs, record, dice):
        """The cluster, not started yet; or why there can be none here."""
        why = machines.missing() or self.missing()
        if why:
            return None, why
        cluster = Cluster(folder, *programs, self.store, record, dice, self.nodes, self.options, self.clocks, self.workers)
        why = cluster.missing()
        if why:
            cluster.stop()
        return cluster, why


class Elsewhere:
    """The cluster of an operator, whose own program does the faults: one after the other, and never many at once."""
    name, storm_s, loads, kills = "elsewhere", 0, LOADS, 0

    def __init__(self, addresses, hook):
        self.addresses, self.about = addresses.split(","), "the cluster at " + addresses
        self.faults = read_faults(hook) if hook else []

    def build(self, folder, programs, record, _dice):
        return External(folder, programs[0], self.addresses, record), ""

    def choose(self, _cluster):
        return self.faults


def everything(cluster):
    return (faults.node_faults(cluster, TTL_S) + faults.network_faults(cluster, TTL_S) + cluster.store.faults() +
            [faults.rolling_restart(cluster)])


def of_kills(cluster):
    return kills.kill_faults(cluster, TTL_S)


def of_cuts(cluster):
    """A node stays away until the others have all its partitions. Back sooner, it would save the changes in its memory,
    which would hide a reply that was sent before its commit."""
    cuts = [f for f in faults.node_faults(cluster, TTL_S) + faults.network_faults(cluster, TTL_S) if f.silences]
    for cut in cuts:
        cut.may_end = lambda fault: cluster.store.owners().isdisjoint(fault.on)
    return cuts


def of_clocks(cluster):
    return faults.clock_faults(cluster) + [f for f in faults.node_faults(cluster, TTL_S) if f.name == "node killed"]


def of_one_machine(cluster):
    """Nodes that share a file know at once which of them have ended, so that the network counts for less."""
    return cluster.store.faults() + faults.node_faults(cluster, TTL_S)


def of_workers(cluster):
    """No network tears a worker from its node."""
    return (cluster.workers.faults(cluster) + faults.node_faults(cluster, TTL_S) + cluster.store.faults() +
            [faults.rolling_restart(cluster)])


def of_failovers(cluster):
    some = ("node and guardian killed", "node cut from the store")
    return cluster.store.faults() + [f for f in faults.node_faults(cluster, TTL_S) + faults.network_faults(cluster, TTL_S)
                                     if f.name in some]


def all_scenes():
    scenes = [
        Scene("postgres", "three nodes on PostgreSQL", stores.Postgres, 3, 30, everything),
        Scene("kills", "three nodes that are killed, with changes that are not saved", stores.Postgres, 3, 0, of_kills,
              options=["--run-folder", RUN_FOLDER], loads=["counters", "acks"], kills=6),
        Scene("cuts", "three nodes that are cut off and paused, with changes that are not saved", stores.Postgres, 3, 20, of_cuts,
              loads=["counters", "acks"], is_long=True),
        Scene("links", "three nodes with cut links between them", stores.Postgres, 3, 0, links.link_faults,
              loads=LOADS + ["acks"], is_long=True),
        Scene("locks", "three nodes that are killed and stopped during database locks", stores.Postgres, 3, 0, locks.lock_faults,
              options=["--run-folder", RUN_FOLDER], loads=["counters", "acks"], is_long=True),
        Scene("clocks", "three nodes whose clocks are wrong", stores.Postgres, 3, 10, of_clocks, clocks.missing, clocks=True),
        Scene("sqlite", "two nodes on one machine, with SQLite", stores.Sqlite, 2, 15, of_one_machine),
        Scene("workers", "three nodes with kinds in Python, of which a worker is killed each second", stores.Postgres, 3, 10,
              of_workers, workers=True, is_long=True),
    ]
    if os.path.exists(os.path.join(os.path.dirname(os.path.abspath(__file__)), "patroni.py")):
        import patroni
        scenes.append(Scene("patroni", "three nodes on two PostgreSQL servers under Patroni", patroni.Patroni, 3, 30,
                            of_failovers, options=["--prepared-statements", "off"], is_long=True))
    return {scene.name: scene for scene in scenes}
