#!/usr/bin/env python3
"""The judge of lost changes, on records that are made up.

    test_losses.py TOOLS_CHAOS
"""
import sys

sys.path.insert(0, sys.argv[1])

from losses import MACHINE, PROCESS, Judge  # noqa: E402

WALL_S, ACKNOWLEDGED, NOTICED = 1000, 50, 60
OWNER, NEVER = "its owner's machine has not died", "nothing excuses"
BOTH = {"n1": MACHINE, "n2": MACHINE}


def kill(deaths, t=55):
    return {"what": "fault", "id": t, "t": t, "done": t + 0.1, "skipped": "", "on": list(deaths), "deaths": deaths}


def pause(node, t, end):
    return [dict(kill({}, t), on=[node]), {"what": "fault-end", "id": t, "t": end}]


def claim(t=58):
    """From n1; as in the JSON of `$node`."""
    return {"owner": "n3", "previous": "n1", "at_ms": str((WALL_S + t) * 1000)}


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
    ("memory", [kill(BOTH)], [claim()], ""),
    ("durable", [kill({"n1": MACHINE})], [claim()], NEVER),
    ("durable", [kill(BOTH)], [claim()], NEVER),
    ("durable", pause("n2", 45, 57) + pause("n1", 51, 57), [claim()], NEVER),
]


def main():
    for number, (ack, lines, history, objection) in enumerate(CASES):
        judge = Judge(WALL_S)
        for line in lines + [{"what": "loss", "t": NOTICED, "entity": "ledger/a", "partition": 7, "ack": ack, "changes": 3,
                              "newest": ACKNOWLEDGED, "history": {"changes": history}}]:
            judge.note(line)
        verdicts = judge.verdicts()
        if [objection in verdict for verdict in verdicts] != [True] * bool(objection) or \
                judge.excused != (0 if objection else 3):
            sys.exit("case %d: expected '%s', got %s" % (number, objection, verdicts))


main()
