#!/usr/bin/env python3
"""A chaos run as one page for people who were not there: what befell the clusters, what their clients noticed, and whether
every promise was kept. It needs nothing else, no network either.

    report.py RECORD HTML
"""
import collections
import html
import os
import statistics
import sys

from record_reader import read_scenes
from timeline import Timeline, history

HERE = os.path.dirname(os.path.abspath(__file__))
STYLES = [[os.path.join(HERE, "troupe.css"), os.path.join(HERE, "..", "..", "node", "dashboard", "style", "troupe.css")],
          [os.path.join(HERE, "report.css")]]
PICTURES_MAX = 12  # of scenes in which all was well; those in which something was wrong are all shown

LOADS = {
    "registers": "values that several clients read and change at once: one order explains all answers",
    "counters": "numbers that only go up: no answered count is lost, none is counted twice",
    "sends": "messages between entities: each is executed once, in order",
    "watches": "topic events: in order, and none is missing",
    "bookings": "seats that many want: none is given away twice",
    "acks": "no change is lost with a process, and none at replica with any number of machines",
}
LEGEND = [("--hue-2", "a fault, until all clients are served again"), ("--hue-4", "… later than promised"),
          ("--bad", "a call that failed, a node that is down, a fault that was not survived, a broken promise"),
          ("--ok-tint", "a machine that runs")]


def esc(words):
    return html.escape(str(words))


def seconds(value):
    return "–" if value is None else "%.2f s" % value


def capital(words):
    return words[:1].upper() + words[1:]


def span(value):
    """A duration for people."""
    value = int(round(value))
    if value < 120:
        return "%d s" % value
    return "%d min" % (value // 60) if value < 7200 else "%d h %02d min" % (value // 3600, value % 3600 // 60)


def style():
    texts = []
    for paths in STYLES:
        found = next((path for path in paths if os.path.exists(path)), None)
        if found is None:
            sys.exit("report.py: there is no " + " nor ".join(paths))
        with open(found, encoding="utf-8") as file:
            texts.append(file.read())
    return "\n".join(texts)


def table(heads, rows, numbers=()):
    """rows: lists of HTML. numbers: which columns have figures."""
    cell = lambda name, i, words: "<%s%s>%s</%s>" % (name, ' class="number"' if i in numbers else "", words, name)
    body = "".join("<tr>%s</tr>" % "".join(cell("td", i, words) for i, words in enumerate(row)) for row in rows)
    head = "".join(cell("th", i, esc(words)) for i, words in enumerate(heads))
    return '<div class="scroll"><table><thead><tr>%s</tr></thead><tbody>%s</tbody></table></div>' % (head, body)


def card(title, *parts):
    return '<section class="card stack"><h2>%s</h2>%s</section>' % (esc(title), "".join(parts))


class Totals:
    """Of all scenes."""

    def __init__(self):
        self.faults, self.verdicts, self.said = collections.OrderedDict(), collections.OrderedDict(), collections.Counter()
        self.violations, self.skipped, self.hit_nodes = [], [], collections.defaultdict(set)
        self.calls, self.failed, self.slowest_ms, self.seconds, self.scenes, self.cut_short = 0, 0, 0.0, 0.0, [], False

    def add(self, scene):
        self.scenes.append(scene.run)
        self.seconds = scene.last
        for fault in scene.faults.values():
            if fault.skipped:
                self.skipped.append((fault.name, fault.skipped))
            else:
                self.faults.setdefault(fault.name, []).append((fault.seconds, fault.promise, fault.failed, fault.is_late()))
        for verdict in scene.verdicts:
            self.verdicts.setdefault(verdict["load"], []).append(verdict)
        self.violations += scene.violations
        self.calls += scene.answered + scene.failed
        self.failed += scene.failed
        self.slowest_ms = max([self.slowest_ms] + [calls.max_ms for calls in scene.calls.values()])
        for event in scene.nodes:
            if event["event"] == "log":
                line = event.get("line", {})
                key = (line.get("level", "warn"), event["text"])
                self.said[key] += 1
                self.hit_nodes[key].add(event["node"])
        self.cut_short = scene.end_line is None

    def is_well(self):
        return not self.violations and not self.cut_short


# ---- the parts of the page ----

def headline(totals):
    times = sum(len(ones) for ones in totals.faults.values())
    if totals.violations:
        return "bad", "%d faults, and a promise was broken" % times
    if not totals.scenes:
        return "warn", "Nothing was tried"
    if totals.cut_short:
        return "warn", "%d faults, and the run did not come to its end" % times
    return "ok", "%d faults, every promise kept" % times


def lead(totals):
    if not totals.scenes:
        return "<p class=lead>The record tells of no cluster.</p>"
    abouts = list(collections.OrderedDict.fromkeys(run.get("about", "a cluster") for run in totals.scenes))
    began = totals.scenes[0].get("began", "").replace("T", " ").replace("Z", " UTC")
    return ("<p class=lead>%s: %d types of fault were injected while clients kept calling. Every reply was checked "
            "against Troupe's guarantees. “Served again” means that each client got a reply to a call that it made "
            "after the fault.</p><p class='soft small'>%s</p>" % (
                esc(capital("; ".join(abouts))), len(totals.faults), esc(began)))


def figures(totals):
    alone = [one[0] for ones in totals.faults.values() for one in ones if one[0] is not None]
    share = 100.0 * totals.failed / totals.calls if totals.calls else 0
    rows = [("Faults", "%d" % sum(len(ones) for ones in totals.faults.values()), ""),
            ("Broken promises", "%d" % len(totals.violations), ""),
            ("Served again after", seconds(statistics.median(alone) if alone else None),
             "at most %s" % seconds(max(alone, default=None))),
            ("Calls", "{:,}".format(totals.calls), ""),
            ("Failed calls", "{:,}".format(totals.failed), "%.2f %%" % share),
            ("Slowest call", seconds(totals.slowest_ms / 1000), ""),
            ("Duration", span(totals.seconds), "")]
    return '<dl class="figures card">%s</dl>' % "".join(
        "<div><dt>%s</dt><dd>%s <small>%s</small></dd></div>" % tuple(esc(part) for part in row) for row in rows)


def broken(totals):
    if not totals.violations:
        return ""
    parts = []
    for violation in totals.violations[:50]:
        whose = "%s %s" % (violation["load"], violation.get("entity", ""))
        parts.append('<p class="notice bad"><b>%s</b>, at %.1f s: %s</p>' % (
            esc(whose.strip()), violation["t"], esc(violation["text"])))
        if violation.get("history"):
            parts.append('<div class="timeline">%s</div>' % history(violation["history"]))
    return card("What was not as promised", *parts)


def faults(totals):
    rows = []
    for name, ones in totals.faults.items():
        alone = [one[0] for one in ones if one[0] is not None]
        promise = next((one[1] for one in ones if one[1] is not None), None)
        late = sum(one[3] for one in ones)
        state = '<span class="tag warn">later than promised</span>' if late else '<span class="tag ok">survived</span>'
        if totals.cut_short and ones is list(totals.faults.values())[-1]:
            state = '<span class="tag bad">not healed</span>' if alone == [] else state
        rows.append([esc(name), "%d" % len(ones), seconds(statistics.median(alone) if alone else None),
                     seconds(max(alone)) if len(alone) > 1 else "", "%.1f s" % promise if promise else "",
                     "%d" % sum(one[2] for one in ones) if alone else "–", state])
    heads = ["what happened", "times", "served again after", "at most", "promised", "failed calls", ""]
    return card("Faults", table(heads, rows, (1, 2, 3, 4, 5)),
                "<p class='soft small'>A dash: it came only together with others, and nothing can be said about it alone.</p>")


def checks(totals):
    rows = []
    for load, ones in totals.verdicts.items():
        held = all(one["ok"] for one in ones) and not any(v.get("load") == load for v in totals.violations)
        state = '<span class="tag %s">%s</span>' % (("ok", "as promised") if held else ("bad", "broken"))
        rows.append([esc(load), esc(LOADS.get(load, "")), "{:,}".format(sum(one["checked"] for one in ones)), state])
    return card("What was checked", table(["load", "what has to hold", "checks", ""], rows, (2,))) if rows else ""


def said(totals):
    rows = [[esc(words), '<span class="tag %s">%s</span>' % ("bad" if level == "error" else "warn", esc(level)),
             "{:,}".format(times), esc(", ".join(sorted(totals.hit_nodes[level, words])))]
            for (level, words), times in totals.said.most_common(60)]
    return '<details class="card"><summary>What the nodes said: %d warnings and errors</summary>%s</details>' % (
        sum(totals.said.values()), table(["message", "", "times", "nodes"], rows, (2,))) if rows else ""


def skipped(totals):
    rows = [[esc(name), esc(why)] for name, why in collections.OrderedDict.fromkeys(totals.skipped)]
    return card("Not tried here", table(["what", "why"], rows)) if rows else ""


def picture(scene):
    legend = "".join('<span><i style="background:var(%s)"></i>%s</span>' % (colour, esc(words)) for colour, words in LEGEND)
    return card(capital(scene.run.get("about", "a cluster")), '<div class="timeline">%s</div>' % Timeline(scene).svg(),
                '<div class="legend">%s</div>' % legend, "<p class='soft small'>Repeat it: <code>%s</code></p>" % esc(
                    scene.run.get("command", "")))


def write(record_path, html_path):
    totals, pictures = Totals(), []
    for scene, left_out in read_scenes(record_path):
        totals.skipped += [(line.get("scene", "a scene"), line.get("text", "")) for line in left_out]
        if scene is None:
            continue
        totals.add(scene)
        if len(pictures) < PICTURES_MAX or scene.violations or scene.end_line is None:
            pictures.append(picture(scene))
    if len(pictures) < len(totals.scenes):
        pictures.append("<p class=soft>%d more clusters, in which all was well, have no picture here.</p>" % (
            len(totals.scenes) - len(pictures)))
    state, title = headline(totals)
    word = {"ok": "passed", "warn": "not whole", "bad": "failed"}[state]
    with open(html_path, "w", encoding="utf-8") as file:
        file.write('<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">'
                   "<title>%s – troupe-chaos</title><style>%s</style><body>"
                   '<header class="bar"><div><span class="brand">troupe-chaos</span></div></header><main class="page">'
                   '<div class="stack"><h1>%s <span class="tag %s">%s</span></h1>%s</div>' % (
                       esc(title), style(), esc(title), state, word, lead(totals)))
        file.write("".join([figures(totals), broken(totals), *pictures]))
        file.write("".join(part(totals) for part in (faults, checks, skipped, said)))
        file.write("</main></body></html>\n")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit("usage: report.py RECORD HTML")
    write(sys.argv[1], sys.argv[2])
