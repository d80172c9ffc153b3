#!/usr/bin/env python3
"""The page of a chaos run: from a run in which all was well, one with a broken promise, one that was cut short, and none.

    test_report.py SOURCE
"""
import json
import os
import re
import sys
import tempfile
import xml.etree.ElementTree

sys.path.insert(0, os.path.join(sys.argv[1], "tools", "chaos"))
import report  # noqa: E402

RUN = {"t": 1, "what": "run", "seed": 7, "command": "troupe-chaos --seed 7", "about": "three nodes & <a store>",
       "nodes": ["n1", "n2"], "store": "postgres", "began": "2026-01-02T03:04:05Z"}
NAME = "a fault with a name that is long enough to need much room"


def scenario(end):
    yield {"t": 0.5, "what": "node", "node": "n1", "event": "started", "text": ""}
    yield RUN
    for i in range(200):
        yield {"t": 1 + i * 0.25, "what": "calls", "ms": 250, "load": "registers", "ok": 10, "refused": 1,
               "failed": int(i == 50), "p50_ms": 2, "max_ms": 20000 if i == 50 else 30, "statuses": {}}
    for i in range(60):  # a few alone, then a storm
        t = 2 + i * 4 if i < 9 else 40 + i * 0.1
        yield {"t": t, "what": "fault", "id": i, "name": NAME, "text": "n1 & its disk", "on": ["n1", "db1"], "skipped": ""}
        yield {"t": t + 0.3, "what": "fault-end", "id": i, "text": "<over>"}
        yield {"t": t + 1, "what": "healed", "id": i, "seconds": 0.5 if i < 9 else None, "promise": 0.4, "failed": 0}
    yield {"t": 45, "what": "fault", "id": 99, "name": "clock", "text": "", "on": [], "skipped": "no <libfaketime>"}
    yield {"t": 45, "what": "node", "node": "n2", "event": "gone", "text": ""}
    yield {"t": 45.1, "what": "node", "node": "n2", "event": "exited", "text": "exit code 1"}
    yield {"t": 46, "what": "node", "node": "n2", "event": "ready", "text": ""}
    yield {"t": 46, "what": "node", "node": "n2", "event": "log", "text": "a <warning>", "line": {"level": "warn"}}
    yield {"t": 50, "what": "something that comes later"}
    yield from end


def page(lines):
    with tempfile.TemporaryDirectory() as folder:
        record, out = os.path.join(folder, "record.jsonl"), os.path.join(folder, "page.html")
        with open(record, "w", encoding="utf-8") as file:
            file.writelines(json.dumps(line) + "\n" for line in lines)
            file.write('{"t": 51, "what": "cal')  # the runner was killed
        report.write(record, out)
        with open(out, encoding="utf-8") as file:
            return file.read()


def look(text, pictures, *wanted):
    """Text from outside is text, and the page loads nothing."""
    found = re.findall(r"<svg.*?</svg>", text, re.DOTALL)
    assert len(found) == pictures, len(found)
    for picture in found:
        xml.etree.ElementTree.fromstring(picture)
    for words in wanted:
        assert words in text, "%r is not in the page" % words
    for words in ("<a store>", "<over>", "<warning>", "<libfaketime>", "http://", "https://", "url("):
        assert words not in text, "%r is in the page" % words


END = {"t": 51, "what": "end", "ok": True, "faults": 60, "survived": 60, "skipped": 1, "violations": 0, "calls": 2200}
GOOD = {"t": 50.5, "what": "verdict", "load": "registers", "ok": True, "checked": 1234, "text": "fine"}
WRONG = {"t": 50.6, "what": "violation", "load": "registers", "entity": "ledger/r-1", "text": "a value is lost",
         "history": [{"t": 50, "end": 50.1, "text": "put <7>", "outcome": "ok"}, {"t": 50.2, "end": None, "text": "read"}]}

look(page(scenario([GOOD, END])), 1, "60 faults, every promise kept", "passed", "1,234", "no &lt;libfaketime&gt;", "51 faults")
look(page([*scenario([GOOD, END]), *scenario([GOOD, END])]), 2, "120 faults, every promise kept")
look(page([line for _ in range(15) for line in scenario([GOOD, END])]), 12, "900 faults", "3 more clusters")
look(page(scenario([WRONG, dict(END, ok=False)])), 2, "a promise was broken", "a value is lost", "put &lt;7&gt;")
look(page(scenario([])), 1, "did not come to its end")
look(page([]), 0, "Nothing was tried")
print("6 pages")
