"""The faults. A fault begins, lasts for a while, and ends; both return a line for the record."""
from losses import PROCESS

RESTART_S = 90


class Fault:
    """begin(dice) does it, end() undoes it, and may be None. Both return soon, with a line for the record.

    seconds   how long it lasts, from … to
    skip      why it cannot be done here; "": it can
    heals_s   what is promised: within so many seconds everything is served again, counted from the end of the fault; or
              from its beginning, if it has no end or `lasting` is set: then it ends when that is so
    group     two faults of the same group never overlap
    alone     no other fault at the same time
    deaths    once it has begun: what it has killed, by node (losses.py); empty: it is no death
    silences  it is a cut, a bad network or a pause: all processes live on
    may_end   may_end(fault): what else a lasting fault waits for
    lossless  it excuses no lost change, at any level
    """
    lossless = False

    def __init__(self, name, begin, end=None, seconds=(0.5, 3), skip="", heals_s=None, lasting=False, group=None, alone=False,
                 silences=False):
        self.name, self.how, self.undo, self.seconds, self.skip = name, begin, end, seconds, skip
        self.heals_s, self.lasting, self.group, self.alone, self.on = heals_s, lasting, group, alone, []
        self.deaths, self.silences, self.may_end = {}, silences, lambda _fault: True

    def is_possible(self):
        return True

    def check(self, _play):
        """Checks the cluster during a lasting fault that is injected alone. Returns additional recovery time, in seconds."""
        return 0

    def begin(self, dice):
        return self.how(dice)

    def end(self):
        return self.undo() if self.undo else None


class NodeFault(Fault):
    """Befalls one node at a time, which the dice choose of those that nothing befalls yet: begin(node, dice), end(node).
    kills: what of the node."""

    def __init__(self, name, cluster, begin, end=None, kills=None, **options):
        super().__init__(name, begin, end, **options)
        self.cluster, self.node, self.kills = cluster, None, kills

    def is_possible(self):
        return any(not node.busy for node in self.cluster.nodes)

    def begin(self, dice):
        self.node = dice.choice([node for node in self.cluster.nodes if not node.busy])
        self.node.busy, self.on = self.undo is not None, [self.node.name]
        self.deaths = {self.node.name: self.kills} if self.kills else {}
        return self.how(self.node, dice)

    def end(self):
        self.node.busy = False
        return self.undo(self.node) if self.undo else None


# ---- nodes ----

def rolling_restart(cluster):
    def begin(_dice):
        for node in cluster.nodes:
            node.stop()
            cluster.wait("%s stops" % node.name, lambda n=node: n.process is None, RESTART_S)
            node.start()
            cluster.wait("%s is ready again" % node.name, node.is_ready, RESTART_S)
        return "all nodes were restarted, one at a time"
    return Fault("rolling restart", begin, alone=True)


def node_faults(cluster, ttl_s):
    """Signals, and limits."""
    one = lambda name, do, undo=None, **options: NodeFault(name, cluster, do, undo, **options)
    # Who is paused while it writes to a SQLite file keeps the file's lock: the others wait until it goes on.
    others_can_take_over = bool(cluster.store.machines)
    return [
        one("node killed", lambda n, _: n.kill(), heals_s=1.5, kills=PROCESS),
        one("guardian killed", lambda n, _: n.kill_guardian()),
        one("node and guardian killed", lambda n, _: n.kill_all(), lambda n: n.start(), seconds=(0.05, 2)),
        one("node paused, shorter than its lease", lambda n, _: n.pause(), lambda n: n.go_on(), seconds=(0.1, ttl_s * 0.5),
            silences=True),
        one("node paused, longer than its lease", lambda n, _: n.pause(), lambda n: n.go_on(), heals_s=ttl_s + 2,
            lasting=others_can_take_over, seconds=(ttl_s + 0.5, ttl_s + 2), silences=True),
        one("node stopped, and started again", lambda n, _: n.stop(), lambda n: n.start(), seconds=(0.1, 2)),
        one("no file descriptors left", lambda n, _: n.limit_files(), lambda n: n.unlimit_files(), seconds=(0.2, 2)),
        one("no memory left", lambda n, _: n.limit_memory(), lambda n: n.unlimit_memory(), seconds=(0.2, 2),
            skip="the sanitizers do not live with that" if cluster.is_sanitized else ""),
    ]


# ---- clocks ----

def clock_faults(cluster):
    """By a few seconds only: reminders are due by the node's clock, so they are late by as much."""
    def change(text, amount):
        def begin(node, dice):
            node.clock.change(**amount(dice))
            return "the clock of %s %s" % (node.name, text)
        return begin

    def right(node):
        node.clock.change()
        return "the clock of %s is right again" % node.name

    one = lambda name, text, amount: NodeFault(name, cluster, change(text, amount), right, seconds=(1.2, 3))
    return [one("clock set forward", "is set forward", lambda d: {"offset_s": d.uniform(0.5, 5)}),
            one("clock set back", "is set back", lambda d: {"offset_s": -d.uniform(0.5, 5)}),
            one("clock too fast", "is too fast", lambda d: {"drift": d.uniform(0.02, 0.5)}),
            one("clock too slow", "is too slow", lambda d: {"drift": -d.uniform(0.02, 0.5)})]


# ---- the network ----

class NetFault(Fault):
    """choose(dice) says which machines no longer reach which others: a text, and pairs of names."""

    def __init__(self, name, choose, begin, end, **options):
        super().__init__(name, begin, end, silences=True, **options)
        self.choose, self.pairs = choose, []

    def begin(self, dice):
        text, self.pairs = self.choose(dice)
        self.on = sorted({name for pair in self.pairs for name in pair if name != "*"})
        for a, b in self.pairs:
            self.how(a, b, dice)
        return text

    def end(self):
        for a, b in self.pairs:
            self.undo(a, b)


def network_faults(cluster, ttl_s):
    network, store = cluster.network, cluster.store.machines
    names = [node.name for node in cluster.nodes]
    both = lambda pairs: pairs + [(b, a) for a, b in pairs]

    def two(dice):
        a, b = dice.sample(names, 2)
        return "%s and %s do not reach each other" % (a, b), both([(a, b)])

    def one_way(dice):
        a, b = dice.sample(names, 2)
        return "what %s sends to %s is lost" % (a, b), [(a, b)]

    def from_store(dice):
        a = dice.choice(names)
        return "%s does not reach the database" % a, both([(a, machine) for machine in store])

    def to_store(dice):
        a = dice.choice(names)
        return "what the database sends to %s is lost" % a, [(machine, a) for machine in store]

    def from_clients(dice):
        a = dice.choice(names)
        return "clients do not reach %s" % a, both([(a, "clients")])

    def from_all(dice):
        a = dice.choice(names)
        return "the machine of %s is silent" % a, both([(a, "*")])

    def everywhere(what):
        return lambda dice: (what, [("*", "*")])

    cut = lambda a, b, _dice: network.cut(a, b)
    mended = lambda a, b: network.shape(a, b)
    one = lambda name, choose, **options: NetFault(name, choose, cut, network.heal, **options)
    slow = lambda name, choose, shape: NetFault(name, choose, lambda a, b, dice: network.shape(a, b, **shape(dice)),
                                               mended, group="slow")
    several = [] if len(names) < 2 else [one("two nodes cut from each other", two), one("cut one way between two nodes", one_way)]
    if store:
        several += [one("node cut from the store", from_store),
                    one("node cut from the store, longer than its lease", from_store, lasting=True, heals_s=ttl_s + 2,
                        seconds=(ttl_s + 1, ttl_s + 3)),
                    one("cut one way from the store to a node", to_store),
                    slow("slow way to the store", lambda d: ("the database is far away", both([("*", m) for m in store])),
                         lambda d: {"delay_ms": d.uniform(20, 150), "jitter_ms": 20})]
    return several + [
        one("node cut from clients", from_clients),
        one("silent machine", from_all, lasting=True, heals_s=ttl_s + 2, seconds=(ttl_s + 1, ttl_s + 3)),
        slow("slow network", everywhere("all packets are late"), lambda d: {"delay_ms": d.uniform(5, 80)}),
        slow("lossy network", everywhere("packets are lost everywhere"), lambda d: {"loss": d.uniform(0.01, 0.1)}),
        slow("packets overtake each other", everywhere("packets overtake each other"),
             lambda d: {"delay_ms": 10, "jitter_ms": 20, "reorder": 0.3}),
    ]
