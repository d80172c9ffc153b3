#!/usr/bin/env python3
"""The judge of lost changes, on records that are made up.

    test_losses.py TOOLS_CHAOS
"""
import sys

sys.path.insert(0, sys.argv[1])

from losses import MACHINE, PROCESS, Judge  # noqa: E402

WALL_S, ACKNOWLEDGED, NOTICED = 1000, 50, 60
OWNER, BACKUP, SAID = "its owner's machine has not died", "its backup has not died", "the cluster has not said so"
ONE_BY_ONE = "one at a time"
BOTH = {"n1": MACHINE, "n2": MACHINE}


def kill(deaths, t=55):
    return {"what": "fault", "id": t, "t": t, "done": t + 0.1, "skipped": "", "on": list(deaths), "deaths": deaths}


def pause(node, t, end, sole=False):
    return [dict(kill({}, t), on=[node], sole=sole), {"what": "fault-end", "id": t, "t": end}]


def claim(t=58, **members):
    """From n1; as in the JSON of `$node`."""
    return dict({"owner": "n3", "previous": "n1", "at_ms": str((WALL_S + t) * 1000)}, **members)


# The level, the lines before the loss, the partition's history, and the objection; "": none.
CASES = [
    ("memory", [], [claim()], OWNER),
    ("memory", [kill({"n1": PROCESS})], [claim()], OWNER),
    ("memory", [kill({"n1": MACHINE})], [claim()], ""),
    ("memory", [kill({"n1": MACHINE})], [], OWNER),
    ("memory", [kill({"n1": MACHINE})], [claim(t=40)], OWNER),
    ("memory", [kill({"n1": MACHINE}, t=45)], [claim()], OWNER),
    ("memory", [kill({"n1": MACHINE}, t=49.95)], [claim()], ""),
    ("memory", [kill({"n1": MACHINE}, t=61)], [claim()], OWNER),
    ("memory", [kill({"n1": PROCESS, "n2": MACHINE})], [claim()], OWNER),
    ("memory", pause("n1", 45, 57), [claim()], ""),
    ("memory", pause("n1", 20, 30), [claim()], OWNER),
    ("memory", pause("n2", 45, 57), [claim()], OWNER),
    ("replica", [kill({"n1": MACHINE})], [claim(lost=True)], BACKUP),
    ("replica", [kill({"n1": MACHINE})], [claim(lost=True, backup="n2")], BACKUP),
    ("replica", [kill({"n1": MACHINE, "n3": MACHINE})], [claim(lost=True, backup="n2")], BACKUP),
    ("replica", [kill({"n2": MACHINE}, t=45), kill({"n1": MACHINE})], [claim(lost=True, backup="n2")], BACKUP),
    ("replica", [kill({"n1": PROCESS, "n2": MACHINE})], [claim(lost=True, backup="n2")], OWNER),
    ("replica", [kill(BOTH)], [claim()], SAID),
    ("replica", [kill(BOTH)], [claim(), claim(t=40, lost=True, backup="n2")], SAID),
    ("replica", [kill(BOTH)], [claim(lost=True, backup="n2")], ""),
    ("replica", [kill({"n1": MACHINE, "n2": PROCESS})], [claim(lost=True, backup="n2")], ""),
    ("memory", pause("n1", 45, 57, sole=True), [claim()], ""),
    ("replica", pause("n2", 45, 57) + pause("n1", 51, 57), [claim(lost=True, backup="n2")], ""),
    ("replica", pause("n2", 45, 47, sole=True) + pause("n1", 51, 57, sole=True), [claim(lost=True, backup="n2")], ONE_BY_ONE),
    ("replica", [kill({"n2": MACHINE}, t=51)] + pause("n1", 52, 57, sole=True), [claim(lost=True, backup="n2")], ""),
    ("durable", [kill(BOTH)], [claim(lost=True, backup="n2")], "nothing excuses"),
]


def main():
    for number, (ack, lines, history, objection) in enumerate(CASES):
        judge = Judge(WALL_S)
        for line in lines + [{"what": "loss", "t": NOTICED, "entity": "ledger/a", "partition": 7, "ack": ack, "changes": 3,
                              "newest": ACKNOWLEDGED, "history": {"changes": history}}]:
            judge.note(line)
        verdicts = judge.verdicts()
        if [objection in verdict for verdict in verdicts] != [True] * bool(objection) or \
                judge.excused[ack] != (0 if objection else 3):
            sys.exit("case %d: expected '%s', got %s" % (number, objection, verdicts))


main()
