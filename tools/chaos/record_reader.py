"""The record of a run (docs/internals/chaos.md), scene by scene: what report.py draws."""
import collections
import json

BIN_S = 0.25  # no finer than the record's own


class Calls:
    """Those that ended within BIN_S."""

    def __init__(self):
        self.answered, self.failed, self.p50_sum, self.max_ms = 0.0, 0.0, 0.0, 0.0

    def add(self, line, share):
        answered = (line.get("ok", 0) + line.get("refused", 0)) * share
        self.answered += answered
        self.failed += line.get("failed", 0) * share
        self.p50_sum += line.get("p50_ms", 0) * answered
        self.max_ms = max(self.max_ms, line.get("max_ms", 0))


class Fault:
    def __init__(self, line):
        self.id, self.begin, self.end = line["id"], line["t"], None
        self.name, self.text, self.on, self.skipped = line["name"], line["text"], line.get("on", []), line.get("skipped", "")
        self.end_text, self.seconds, self.promise, self.failed, self.healed = "", None, None, 0, None

    def heal(self, line):
        """Counted from its end; or from its beginning, if it has lasted until all was well."""
        self.seconds, self.promise, self.failed = line.get("seconds"), line.get("promise"), line.get("failed", 0)
        self.healed = line["t"]
        if self.seconds is not None:
            end = self.begin if self.end is None else self.end
            self.healed = end + self.seconds if end + self.seconds <= line["t"] + 0.05 else self.begin + self.seconds

    def is_late(self):
        return self.promise is not None and self.seconds is not None and self.seconds > self.promise


class Scene:
    """One cluster of the run, from its first node's start to its end."""

    def __init__(self):
        self.run, self.end_line, self.first, self.last = {}, None, None, 0.0
        self.faults, self.calls, self.nodes = collections.OrderedDict(), {}, []
        self.violations, self.verdicts, self.answered, self.failed = [], [], 0, 0

    def add(self, line):
        what, t = line["what"], line["t"]
        self.first = t if self.first is None else self.first
        self.last = max(self.last, t)
        if what == "run":
            self.run = line
        elif what == "calls":
            self.add_calls(line)
        elif what == "fault":
            self.faults[line["id"]] = Fault(line)
        elif what == "fault-end" and line["id"] in self.faults:
            fault = self.faults[line["id"]]
            fault.end, fault.end_text = t, line.get("text", "")
        elif what == "healed" and line["id"] in self.faults:
            self.faults[line["id"]].heal(line)
        elif what in ("node", "violation", "verdict"):
            {"node": self.nodes, "violation": self.violations, "verdict": self.verdicts}[what].append(line)
        elif what == "end":
            self.end_line = line

    def add_calls(self, line):
        """Spread over the time that the line is about, which does not begin where ours does."""
        self.answered += line.get("ok", 0) + line.get("refused", 0)
        self.failed += line.get("failed", 0)
        begin, length = line["t"], max(line.get("ms", 0) / 1000, 0.001)
        for number in range(int(begin / BIN_S), int((begin + length) / BIN_S) + 1):
            share = min(begin + length, (number + 1) * BIN_S) - max(begin, number * BIN_S)
            if share > 0:
                self.calls.setdefault(number, Calls()).add(line, share / length)

    def happened(self):
        return [fault for fault in self.faults.values() if not fault.skipped]

    def begin(self):
        return self.run.get("t", self.first or 0.0)


def read_scenes(path):
    """One after the other, so that a long run needs no more memory than its longest scene. A run that was cut short is read
    as far as it goes."""
    scene, skipped = Scene(), []
    with open(path, encoding="utf-8") as file:
        for text in file:
            try:
                line = json.loads(text)
                what, _ = line["what"], line["t"]
            except (ValueError, KeyError, TypeError):
                continue
            if what == "skipped":
                skipped.append(line)
                continue
            if scene.end_line is not None:
                yield scene, []
                scene = Scene()
            scene.add(line)
    yield (scene if scene.run else None), skipped
