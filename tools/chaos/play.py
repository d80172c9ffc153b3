"""Lets a cluster suffer, one fault after the other or many at once, and notes how soon it serves again."""
import copy

from losses import Judge

SERVED_S = 60  # longer than anything that is promised; a cluster that needs more has a fault of its own


class Play:
    """The faults of one cluster, in its record."""
    number = 0  # of faults, in all clusters of a run

    def __init__(self, cluster, record, dice, say):
        self.cluster, self.record, self.dice, self.tell = cluster, record, dice, say
        self.survived, self.skipped, self.failures = [], [], []
        self.judge = Judge.of(record)

    # ---- pieces ----

    def say(self, text):
        if text:
            self.tell("%7.1f s  %s" % (self.record.now(), text))

    def hold(self, seconds):
        self.cluster.wait(None, lambda: False, seconds)

    def mark(self):
        """From now on: how long until each client is served again."""
        Play.number += 1
        self.cluster.clients.order("mark %d" % Play.number)
        return Play.number

    def served(self, mark, seconds=SERVED_S):
        """The seconds that it took since the mark; None: it has not come to that."""
        served = self.cluster.clients.served
        self.cluster.wait(None, lambda: mark in served or self.is_broken(), seconds)
        return served.get(mark)

    def is_broken(self):
        self.judge_losses()
        return self.failures or self.cluster.clients.violations or self.cluster.clients.process.poll() is not None

    def judge_losses(self):
        clients = self.cluster.clients
        for text in self.judge.verdicts():
            clients.violations.append({"load": "acks", "text": text})
            self.record.say("violation", load="acks", text=text)

    def begin(self, fault):
        Play.number += 1
        at = self.record.now()
        fault.id, fault.text = Play.number, fault.begin(self.dice)
        self.record.say("fault", t=at, id=fault.id, name=fault.name, text=fault.text, on=fault.on, skipped="",
                        deaths=fault.deaths, done=round(self.record.now(), 4), lossless=fault.lossless)
        self.say(fault.text)

    def end(self, fault):
        text = fault.end()
        self.record.say("fault-end", id=fault.id, text=text or "it is over")
        return text

    def skip(self, fault):
        Play.number += 1
        self.record.say("fault", id=Play.number, name=fault.name, text="", on=[], skipped=fault.skip)
        self.skipped.append(fault)

    def fail(self, text):
        self.failures.append(text)
        self.record.say("violation", load="cluster", text=text)
        self.say(text)

    # ---- one after the other ----

    def one(self, fault, settle_s=0.25):
        """One fault alone: its figures mean something. settle_s: for the figures of its calls to come in."""
        if fault.skip:
            self.skip(fault)
            return
        if not self.cluster.wait(None, fault.is_possible, SERVED_S):
            self.fail("%s: it has not become possible in %d s" % (fault.name, SERVED_S))
            return
        failed = self.cluster.clients.failed
        self.begin(fault)
        if fault.lasting:
            seconds = self.served(self.mark())
            if seconds is not None and not self.cluster.wait(None, lambda: fault.may_end(fault), SERVED_S):
                seconds = None
            if seconds is not None:
                seconds += fault.check(self)
            self.end(fault)
        else:
            if fault.undo:
                self.hold(self.dice.uniform(*fault.seconds))
            self.end(fault)
            seconds = self.served(self.mark())
        if seconds is None or self.served(self.mark()) is None:
            if not self.is_broken():
                self.fail("%s: not everything is served again after %d s" % (fault.name, SERVED_S))
            return
        self.hold(settle_s)
        fault.healed, fault.failed = seconds, self.cluster.clients.failed - failed
        self.record.say("healed", id=fault.id, seconds=seconds, promise=fault.heals_s, failed=fault.failed)
        self.say("   served again after %.2f s%s" % (seconds, ", %d calls failed" % fault.failed if fault.failed else ""))
        self.survived.append(fault)

    # ---- many at once ----

    def possible_now(self, faults, active, most):
        """Those that last long take no place of the others, but there is one of them at a time."""
        groups = {f.group for f in active if f.group}
        full, long = len([f for f in active if not f.lasting]) >= most, any(f.lasting for f in active)
        return [f for f in faults if f.group not in groups and not (long if f.lasting else full) and f.is_possible()]

    def storm(self, faults, seconds, pause, most=4):
        """A fault begins each `pause` s on average, up to `most` are there at once. Then all is well, and everything must be
        served again."""
        possible = [f for f in faults if not f.skip and not f.alone]
        active, past, over, next_at = [], [], self.record.now() + seconds, 0
        failed = self.cluster.clients.failed
        while self.record.now() < over and not self.is_broken():
            now = self.record.now()
            for fault in [f for f in active if f.until <= now]:
                active.remove(fault)
                self.end(fault)
            choice = self.possible_now(possible, active, most) if now >= next_at else []
            if choice:
                fault = copy.copy(self.dice.choice(choice))
                self.begin(fault)
                past.append(fault)
                next_at = self.record.now() + self.dice.uniform(0, 2 * pause)
                if fault.undo:
                    fault.until = self.record.now() + self.dice.uniform(*fault.seconds)
                    active.append(fault)
                else:
                    self.end(fault)
            self.hold(0.02)
        for fault in active:
            self.end(fault)
        took = self.served(self.mark())
        if took is None and not self.is_broken():
            self.fail("after %d faults not everything is served again, for %d s" % (len(past), SERVED_S))
        if took is None:
            return
        self.hold(0.25)
        for fault in past:
            fault.healed, fault.failed = None, 0
            self.record.say("healed", id=fault.id, seconds=None, promise=None, failed=0)
        self.say("   all is well: %d faults in %d s, served again after %.2f s, %d calls failed" %
                 (len(past), seconds, took, self.cluster.clients.failed - failed))
        self.survived += past
