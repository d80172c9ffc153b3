#!/usr/bin/env python3
"""Holds deploy/prometheus and deploy/grafana against Prometheus and the code: watching.py SOURCE_DIR

- The alerts do what their tests say (promtool test rules).
- Every expression of the dashboard can be read, and its panels do not lie on each other.
- Each alert has its section in docs/reference/alerts.md, and each section there an alert.
- Each alert has a test, and each cause that a rule names is one that nodes have, and docs/reference/metrics.md lists.
- The example for Alertmanager sends pages and tickets to different receivers, if amtool is there.
- Every metric that either of them names is one that nodes have: docs/reference/metrics.md, which is made from the code.

Exit code: 0 all is well, 1 not, 77 promtool is missing."""

import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

SUFFIXES = r"_(bucket|sum|count)$"


def fail(text):
    print(f"watching: {text}")
    sys.exit(1)


def run_promtool(*arguments, cwd=None):
    result = subprocess.run(["promtool", *arguments], cwd=cwd, capture_output=True, text=True)
    if result.returncode != 0:
        fail(f"promtool {' '.join(map(str, arguments))}\n{result.stdout}{result.stderr}")


def all_expressions(dashboard):
    for panel in dashboard["panels"]:
        for target in panel.get("targets", []):
            yield panel["title"], target["expr"]
    for annotation in dashboard["annotations"]["list"]:
        yield annotation["name"], annotation["expr"]


def check_expressions(dashboard):
    """As rules, which promtool can read; Grafana's variables stand for something."""
    rules = []
    for number, (title, text) in enumerate(all_expressions(dashboard)):
        text = text.replace("$__rate_interval", "5m")
        text = re.sub(r"\$\{?\w+\}?", "x", text)
        rules.append({"record": f"panel:{number}", "expr": text, "labels": {"title": title}})
    with tempfile.TemporaryDirectory() as folder:
        path = pathlib.Path(folder, "panels.yml")  # JSON is YAML
        path.write_text(json.dumps({"groups": [{"name": "panels", "rules": rules}]}))
        run_promtool("check", "rules", path)


def check_places(dashboard):
    taken = {}
    for panel in dashboard["panels"]:
        place = panel["gridPos"]
        if place["x"] + place["w"] > 24:
            fail(f"the panel '{panel['title']}' is wider than the dashboard")
        for x in range(place["x"], place["x"] + place["w"]):
            for y in range(place["y"], place["y"] + place["h"]):
                other = taken.setdefault((x, y), panel["title"])
                if other != panel["title"]:
                    fail(f"the panels '{other}' and '{panel['title']}' lie on each other")


def check_names(source, texts):
    known = set(re.findall(r"^\| `(\w+)` \|", (source / "docs/reference/metrics.md").read_text(), re.M))
    for path, text in texts.items():
        for name in set(re.findall(r"\b(?:troupe|process)_[a-z_]+", text)):
            if name not in known and re.sub(SUFFIXES, "", name) not in known:
                fail(f"{path} names the metric {name}, which docs/reference/metrics.md does not have")


def check_runbook(alerts, page):
    """Each alert has its section, and names it; each section has an alert."""
    named = re.findall(r"^ +- alert: (\w+)\n(?: {8}.*\n)*? +runbook_url: \"docs/reference/alerts.md#(\w+)\"$", alerts, re.M)
    names, sections = re.findall(r"^ +- alert: (\w+)", alerts, re.M), re.findall(r"^## (\w+)$", page, re.M)
    for name in names:
        if (name, name.lower()) not in named:
            fail(f"the alert {name} lacks: runbook_url: \"docs/reference/alerts.md#{name.lower()}\"")
    if set(names) != set(sections):
        fail(f"docs/reference/alerts.md and alerts.yml differ: {', '.join(sorted(set(names) ^ set(sections)))}")
    for section in page.split("\n## ")[1:]:
        for part in ("**Check:**", "**Fix:**", "**Clears**"):
            if part not in section:
                fail(f"docs/reference/alerts.md: {section.split()[0]} lacks {part}")


def check_causes(source, alerts):
    causes = set(re.findall(r'\[CAUSE_\w+\] =\s+\{"(\w+)"', (source / "node/ops/health_conditions.c").read_text()))
    listed = set(re.findall(r"^\| `(\w+)` \| (?:note|degraded|critical) ", (source / "docs/reference/metrics.md").read_text(), re.M))
    if causes != listed:
        fail(f"docs/reference/metrics.md and node/ops/health_conditions.c differ: {', '.join(sorted(causes ^ listed))}")
    for patterns in re.findall(r'cause=~?"(.*?)"', alerts):
        for pattern in patterns.split("|"):
            if not any(re.fullmatch(pattern, cause) for cause in causes):
                fail(f"alerts.yml names the cause {pattern}, which nodes do not have")


def check_tested(alerts, tests):
    for name in re.findall(r"^ +- alert: (\w+)", alerts, re.M):
        if f'alertname="{name}"' not in tests:
            fail(f"no test of promtool makes {name} fire")


def check_routes(config):
    if shutil.which("amtool") is None:
        print("watching: alertmanager.yml is not checked: amtool is missing (Debian's package prometheus-alertmanager)")
        return
    for severity, receiver in (("page", "on-call"), ("ticket", "tickets")):
        command = ["amtool", "config", "routes", "test", f"--config.file={config}", f"--verify.receivers={receiver}", f"severity={severity}"]
        result = subprocess.run(command, capture_output=True, text=True)
        if result.returncode != 0:
            fail(f"{' '.join(command)}\n{result.stdout}{result.stderr}")


def main():
    source = pathlib.Path(sys.argv[1])
    if shutil.which("promtool") is None:
        print("skipped: promtool is missing (tools/setup --for ci)")
        sys.exit(77)
    alerts = source / "deploy/prometheus"
    dashboard_path = source / "deploy/grafana/troupe.json"
    dashboard = json.loads(dashboard_path.read_text())
    check_runbook((alerts / "alerts.yml").read_text(), (source / "docs/reference/alerts.md").read_text())
    tests = sorted(alerts.glob("*_test.yml"))
    check_causes(source, (alerts / "alerts.yml").read_text())
    check_tested((alerts / "alerts.yml").read_text(), "".join(path.read_text() for path in tests))
    check_routes(alerts / "alertmanager.yml")
    run_promtool("test", "rules", *(path.name for path in tests), cwd=alerts)
    check_expressions(dashboard)
    check_places(dashboard)
    expressions = "\n".join(text for _, text in all_expressions(dashboard))
    check_names(source, {"alerts.yml": (alerts / "alerts.yml").read_text(), "troupe.json": expressions})
    print("watching: alerts and dashboard are well")


if __name__ == "__main__":
    main()
