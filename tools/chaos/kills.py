"""The scene `kills`: processes and machines die, one or two at a time, as quickly as the cluster gets over it."""
import collections
import os
import shutil

from faults import Fault
from losses import MACHINE, PROCESS
from nodes import RUN_FOLDER

CONTAINER = "container"
READY_S = 60
REPLICA_CALLS_MIN = 60  # before each kill: without them it would prove nothing
# In a row, of one guardian. It pauses for 1 s after the sixth, so that others take over, and ever longer after more.
PROCESS_DEATHS_MAX = 6


class Kill(Fault):
    """Kills what `whats` lists, each of another node, at once. share: how often, among all. away: machines stay off until
    the others have taken over."""

    def __init__(self, name, cluster, deaths, whats, share, away=False, heals_s=None):
        """deaths: of processes, by node, since its guardian was started."""
        super().__init__(name, self.kill, self.start if MACHINE in whats else None, seconds=(0.05, 0.5), lasting=away,
                         heals_s=heals_s)
        self.cluster, self.in_a_row, self.whats, self.share, self.off = cluster, deaths, whats, share, []

    def anew(self):
        """Returns the same fault for one more time, with figures of its own."""
        return Kill(self.name, self.cluster, self.in_a_row, self.whats, self.share, self.lasting, self.heals_s)

    def spare(self):
        return [node for node in self.cluster.nodes if self.in_a_row[node.name] < PROCESS_DEATHS_MAX]

    def is_possible(self):
        return len(self.spare()) >= self.whats.count(PROCESS)

    def kill(self, dice):
        nodes = dice.sample(self.spare(), self.whats.count(PROCESS))
        others = dice.sample([node for node in self.cluster.nodes if node not in nodes], len(self.cluster.nodes) - len(nodes))
        nodes += sorted(others, key=lambda node: -self.in_a_row[node.name])  # a new guardian counts from the beginning
        victims = list(zip(nodes, sorted(self.whats, key=lambda what: what != PROCESS)))
        for node, what in victims:
            self.in_a_row[node.name] = self.in_a_row[node.name] + 1 if what == PROCESS else 0
            node.kill_at_once(guardian=what != PROCESS)
        self.off = [node for node, what in victims if what == MACHINE]
        for node, what in victims:
            if what != PROCESS:
                node.await_end()
            if what == MACHINE:
                shutil.rmtree(os.path.join(node.machine.folder, RUN_FOLDER), ignore_errors=True)
            if what == CONTAINER:
                node.start()
        self.on = [node.name for node, _ in victims]
        self.deaths = {node.name: MACHINE if what == MACHINE else PROCESS for node, what in victims}
        return " and ".join("the %s of %s" % (what, node.name) for node, what in victims) + (
            " is killed" if len(victims) == 1 else " are killed")

    def start(self):
        return ", ".join(node.start() for node in self.off)


def kill_faults(cluster, ttl_s):
    deaths = collections.Counter()
    one = lambda name, *whats, **options: Kill(name, cluster, deaths, whats, **options)
    return [one("process killed", PROCESS, share=40, heals_s=1.5),
            one("machine killed, others take over", MACHINE, share=5, away=True, heals_s=ttl_s + 2),
            one("two processes killed", PROCESS, PROCESS, share=15, heals_s=1.5),
            one("two machines killed", MACHINE, MACHINE, share=3),
            one("container killed", CONTAINER, share=8),
            one("machine killed, and back at once", MACHINE, share=10),
            one("machine and a process killed", MACHINE, PROCESS, share=3)]


def await_whole(play, has_acks):
    """Returns whether all nodes run; with `has_acks`, also that calls at `replica` succeed again."""
    cluster, clients = play.cluster, play.cluster.clients
    if not cluster.wait(None, lambda: all(node.is_ready() for node in cluster.nodes), READY_S):
        play.fail("not all nodes are ready again after %d s" % READY_S)
    wanted = clients.replica_calls + REPLICA_CALLS_MIN
    if has_acks and not cluster.wait(None, lambda: clients.replica_calls >= wanted or play.is_broken(), READY_S):
        play.fail("too few calls at `replica` succeeded in %d s: faults would prove nothing" % READY_S)
    return not play.is_broken()


def kill_many(play, faults, kills, has_acks):
    """The faults in their order, then by their shares, until so many processes and machines have died. has_acks: the
    load `acks` runs."""
    first, done = list(faults), 0
    while done < kills and await_whole(play, has_acks):
        possible = [fault for fault in faults if fault.is_possible()]
        if not possible:  # --faults has left only those of processes
            play.one(Kill("container killed", play.cluster, faults[0].in_a_row, [CONTAINER], 0))
            continue
        fault = first.pop(0) if first else play.dice.choices(possible, [f.share for f in possible])[0]
        play.one(fault.anew(), settle_s=0)
        done += len(fault.whats)
    judged = sum(play.judge.deaths.values())
    assert judged >= done or play.is_broken(), "the judge knows of %d deaths, not %d" % (judged, done)
