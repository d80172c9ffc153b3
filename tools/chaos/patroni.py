"""A store that fails over: two PostgreSQL servers under Patroni (pair.py), and their faults. docs/internals/chaos.md tells what
is promised.

Every third node reaches them through pgbouncer, so all nodes need `--prepared-statements off`.
"""
import signal
import time

from faults import Fault
from pair import PATRONI, Pair, missing

TTL_S = PATRONI["ttl"]
TAKEOVER_S = 3  # of Patroni, once it knows that there is no primary
SERVED_S = 3  # what a cluster promises, from the new primary's first write on
WHOLE_S, LOOK_S = 60, 0.5


class PairFault(Fault):
    """Begins only when a standby has every commit: a pair survives one loss at a time."""

    def __init__(self, name, pair, begin, end=None, **options):
        super().__init__(name, begin, end, group="pair", **options)
        self.pair = pair

    def is_possible(self):
        return self.pair.seems_whole()

    def begin(self, dice):
        if not self.is_possible():
            self.pair.wait_whole(WHOLE_S)
        text = self.how(dice)
        self.on = [name for name in ("db1", "db2", "etcd") if name in text.split(",")[0].split()]
        return text


class WatchedPair(Pair):
    """Remembers for a moment what it was found to be, for those who ask often."""
    looked_at, was_whole = 0, False

    def seems_whole(self):
        if time.monotonic() > self.looked_at + LOOK_S:
            self.was_whole = self.is_whole()
            self.looked_at = time.monotonic()
        return self.was_whole


class Patroni:
    name = "patroni"

    def __init__(self, network, folder, dice):
        self.network, self.folder, self.dice, self.machines = network, folder, dice, ["proxy"]
        self.pair, self.hit, self.urls = None, None, 0

    def missing(self):
        return missing(pooler=True)

    def start(self):
        self.pair = WatchedPair(self.network, pooler=True)
        self.pair.start()

    def url(self):
        self.urls += 1
        return self.pair.url(pooled=self.urls % 3 == 0)

    def log_files(self):
        return self.pair.log_files() if self.pair else []

    def stop(self):
        if self.pair is not None:
            self.pair.stop()

    # ---- what can befall it ----

    def primary(self, do, text):
        """A fault's beginning: what happens to the server that takes writes."""
        def begin(_dice):
            self.hit = self.pair.leader()
            do(self.hit)
            return "%s, the primary, %s" % (self.hit.name, text)
        return begin

    def kill_standby(self, _dice):
        leader = self.pair.leader()
        self.hit = next(server for server in self.pair.servers.values() if server is not leader)
        self.hit.signal(signal.SIGKILL)
        return "%s, the standby, loses power" % self.hit.name

    def start_again(self):
        self.hit.start()
        return "%s comes back" % self.hit.name

    def thaw(self):
        self.hit.thaw()
        return "%s resumes" % self.hit.name

    def go_on(self):
        self.hit.signal(signal.SIGCONT)
        return "%s resumes" % self.hit.name

    def cut_from_etcd(self, server):
        self.network.cut(server.name, "etcd")
        self.network.cut("etcd", server.name)

    def reach_etcd(self):
        self.network.heal(self.hit.name, "etcd")
        self.network.heal("etcd", self.hit.name)
        return "%s reaches etcd again" % self.hit.name

    def switch_over(self, _dice):
        return "Patroni makes %s the primary, as it was asked to" % self.pair.switch_over().name

    def end_etcd(self, _dice):
        self.pair.etcd.kill()
        self.pair.etcd.wait()
        return "etcd is down"

    def start_etcd(self):
        self.pair.start_etcd()
        return "etcd is back"

    def restart(self, name, start):
        """Of what stands between the nodes and the servers."""
        def begin(_dice):
            process = getattr(self.pair, name)
            process.kill()
            process.wait()
            return "%s is down" % name

        def end():
            start()
            return "%s is back" % name
        return Fault(name + " restarted", begin, end, seconds=(0.1, 2), heals_s=SERVED_S, group="proxy")

    def faults(self):
        one = lambda name, begin, end=None, **options: PairFault(name, self.pair, begin, end, **options)
        long = (TTL_S + 1, TTL_S + 4)  # enough for a failover
        lost = {"lasting": True, "seconds": long, "heals_s": TTL_S + TAKEOVER_S + SERVED_S}
        kill, stop = signal.SIGKILL, signal.SIGSTOP
        return [
            one("primary loses power", self.primary(lambda s: s.signal(kill), "loses power"), self.start_again, **lost),
            one("primary crashes", self.primary(lambda s: s.signal(kill, patroni=False), "crashes"),
                heals_s=TAKEOVER_S + SERVED_S),
            one("primary without its Patroni", self.primary(lambda s: s.signal(kill, postgres=False), "has lost its Patroni"),
                self.start_again, seconds=long, heals_s=SERVED_S),
            one("primary frozen", self.primary(lambda s: s.signal(stop), "is frozen"), self.thaw, **lost),
            one("primary frozen for a moment", self.primary(lambda s: s.signal(stop), "is frozen"), self.go_on,
                seconds=(0.3, 2)),
            one("primary cut from etcd", self.primary(self.cut_from_etcd, "does not reach etcd"), self.reach_etcd,
                seconds=long, heals_s=SERVED_S),
            one("switchover", self.switch_over, heals_s=SERVED_S),
            one("standby loses power", self.kill_standby, self.start_again, seconds=long,
                heals_s=SERVED_S),
            one("etcd away", self.end_etcd, self.start_etcd, seconds=long, heals_s=SERVED_S),
            self.restart("haproxy", self.pair.start_haproxy),
            self.restart("pgbouncer", self.pair.start_pgbouncer),
        ]
