"""Judges the losses that the load `acks` reports (acks.c), by what has befallen whom, and when.

The death of a process excuses nothing. A change at `memory` may be lost if its owner's machine died after it. Cuts and
pauses count like deaths of machines. Nothing excuses the loss of a change that was asked for at `replica` or `durable`."""
import collections
import time

PROCESS, MACHINE = "process", "machine"
AFTERMATH_S = 10  # of a fault that is no death: a node that was paused or cut off is evicted up to a lease later
CLOCKS_S = 0.05  # the store's clock against the record's

Harm = collections.namedtuple("Harm", "node what begin end")  # node None: any


class Judge:
    """Give it every line of a scene's record; verdicts() then tells what has become certain."""

    def __init__(self, wall_s):
        """wall_s: when the record began, since 1970."""
        self.wall_s, self.faults, self.ends, self.waiting = wall_s, [], {}, collections.deque()
        self.deaths, self.excused = collections.Counter(), 0

    @classmethod
    def of(cls, record):
        judge = cls(time.time() - record.now())
        record.listeners.append(judge.note)
        return judge

    def note(self, line):
        if line["what"] == "fault" and not line["skipped"]:
            self.faults.append(line)
            self.deaths.update(line.get("deaths", {}).values())
        elif line["what"] == "fault-end":
            self.ends[line["id"]] = line["t"]
        elif line["what"] == "loss":
            self.waiting.append(line)

    def harms(self, since, until):
        """A fault that is no death counts like that of the machines that it befalls, for as long as it lasts."""
        for fault in self.faults:
            if fault.get("lossless"):
                continue
            if fault.get("deaths"):
                harms = [Harm(node, what, fault["t"], fault["done"]) for node, what in fault["deaths"].items()]
            else:
                end = self.ends.get(fault["id"], until) + AFTERMATH_S
                harms = [Harm(node, MACHINE, fault["t"], end) for node in fault["on"] or [None]]
            yield from (harm for harm in harms if harm.begin <= until and harm.end >= since)

    def objection(self, loss):
        """Returns why the loss must not be; "": it may."""
        if loss["ack"] != "memory":
            return "nothing excuses that"
        harms = list(self.harms(loss["newest"], loss["t"]))
        befell = lambda node: [harm for harm in harms if harm.node in (node, None)]
        claims = [change for change in loss["history"].get("changes", [])
                  if int(change.get("at_ms", 0)) / 1000 - self.wall_s >= loss["newest"] - CLOCKS_S
                  and any(harm.what == MACHINE for harm in befell(change.get("previous", "")))]
        died = ", ".join("the %s of %s" % (harm.what, harm.node or "any node") for harm in harms) or "nothing"
        return "" if claims else "its owner's machine has not died since, but " + died

    def verdicts(self):
        """Returns a text for each loss since the last time that must not be."""
        wrong = []
        while self.waiting:
            loss = self.waiting.popleft()
            why = self.objection(loss)
            if why:
                wrong.append("%s (partition %d) has lost %d changes that were acknowledged at %s, the last at %.2f s: %s" % (
                    loss["entity"], loss["partition"], loss["changes"], loss["ack"], loss["newest"], why))
            else:
                self.excused += loss["changes"]
        return wrong

    def summary(self):
        killed = "%d processes and %d machines were killed; " % (self.deaths[PROCESS], self.deaths[MACHINE])
        return (killed if self.deaths else "") + "lost with their machines: %d changes at memory" % self.excused
