#!/usr/bin/env python3
"""Tries the alerts on real nodes: alerts_trial.py BUILD_DIR [QUIET_SECONDS]

Six clusters under load share one job of a real Prometheus, with the rules and the Alertmanager of deploy/prometheus. Five get a
fault each, side by side; one gets none. Each fault must bring exactly one notification, a page that names the cause, within a
minute, and its end within a minute after the repair. The quiet cluster must bring none, for QUIET_SECONDS at least.

It takes three minutes, PostgreSQL, prometheus, prometheus-alertmanager, the targets troupe-node and moody, and the right to
mount a small disk, which it does in a mount namespace of its own. Exit code: 0 all is well, 1 not."""

import contextlib
import http.client
import http.server
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import threading
import time

SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(SOURCE / "tests/support"))
from node_launcher import Node  # noqa: E402
from ports import free_ports  # noqa: E402
from postgres_launcher import Postgres  # noqa: E402

LIMIT_S = 60
FAULT_S = 75  # so long at least, for a second page to show
DEADLINE_S = 150
notifications = []  # (time, receiver, status, alert)
over = threading.Event()


def wait_for(condition):
    """Returns what the condition gives, or None after the deadline."""
    end = time.monotonic() + DEADLINE_S
    while not (found := condition()) and time.monotonic() < end:
        time.sleep(0.2)
    return found or None


def request(port, method, path):
    """Returns status and body; 0 without an answer."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=3)) as connection:
        try:
            connection.request(method, path, b"" if method == "POST" else None, {"Content-Type": "application/protobuf"})
            response = connection.getresponse()
            return response.status, response.read()
        except (OSError, http.client.HTTPException):
            return 0, b""


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        notifications.extend((time.monotonic(), body["receiver"], alert["status"], alert) for alert in body["alerts"])
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


class Process:
    """A program with all its children."""

    def __init__(self, stack, log, *command):
        self.log, self.command = log, [str(word) for word in command]
        self.start()
        stack.callback(self.kill)

    def start(self):
        with open(self.log, "a", encoding="utf-8") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log, start_new_session=True)

    def kill(self):
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()


class Cluster:
    def __init__(self, stack, build, work, name, store=None):
        self.name, self.ports, self.method = name, free_ports(3), "work"
        self.stack, self.work, self.nodes = stack, work, {}
        self.command = [build / "bin/troupe-node", "--cluster", name, "--kinds", f"{build}/lib/libmoody.so",
                        "--store", store or f"sqlite:{work / name}.db"]
        for i in range(len(self.ports)):
            self.start(i)

    def start(self, i):
        stem = f"{self.name}-{i + 1}"
        self.nodes[i] = Node(*self.command, "--http-listen", f"127.0.0.1:{self.ports[i]}", name=f"n{i + 1}", folder=self.work,
                             log=f"{stem}.log", ready=f"{stem}.ready", own_group=True)
        self.stack.callback(self.nodes[i].crash)

    def is_settled(self):
        answers = [request(port, "GET", "/metrics")[1] for port in self.ports]
        return all(b"\ntroupe_members 3\n" in text and b'phase="serving"} 1' in text for text in answers)

    def load(self):
        count = 0
        while not over.wait(0.05):
            count += 1
            request(self.ports[0], "POST", f"/v1/call/moody/{count % 100}/{self.method}")

    def heat(self, cooled):
        while not cooled.is_set() and not over.is_set():
            request(self.ports[0], "POST", "/v1/call/moody/hot/dawdle")

    def told(self, status):
        return [one for one in notifications if one[2] == status and one[3]["labels"].get("cluster") == self.name]


def play(cluster, fault, repair, alert, words, results):
    began = time.monotonic()
    fault()
    came = wait_for(lambda: cluster.told("firing"))
    time.sleep(max(0, began + FAULT_S - time.monotonic()))
    repair()
    repaired = time.monotonic()
    went = wait_for(lambda: cluster.told("resolved")) if came else None
    results[cluster.name] = (came and came[0][0] - began, went and went[0][0] - repaired, alert, words)


def fill(path):
    with contextlib.suppress(OSError), open(path, "wb", buffering=0) as file:
        while True:
            file.write(bytes(4096))


def start_watching(stack, work, clusters):
    receiver = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
    threading.Thread(target=receiver.serve_forever, daemon=True).start()
    manager, prometheus = (f"127.0.0.1:{port}" for port in free_ports(2))
    routes = (SOURCE / "deploy/prometheus/alertmanager.yml").read_text()
    for host in ("pager.example", "tickets.example"):
        routes = routes.replace(host, f"127.0.0.1:{receiver.server_port}")
    (work / "alertmanager.yml").write_text(routes)
    (work / "prometheus.yml").write_text(json.dumps({
        "rule_files": [str(SOURCE / "deploy/prometheus/alerts.yml")],
        "alerting": {"alertmanagers": [{"static_configs": [{"targets": [manager]}]}]},
        "scrape_configs": [{"job_name": "troupe", "scrape_interval": "15s", "static_configs": [
            {"targets": [f"127.0.0.1:{port}" for cluster in clusters for port in cluster.ports]}]}]}))
    Process(stack, work / "alertmanager.log", "prometheus-alertmanager", f"--config.file={work}/alertmanager.yml",
            f"--storage.path={work}/alertmanager", f"--web.listen-address={manager}", "--cluster.listen-address=")
    Process(stack, work / "prometheus.log", "prometheus", f"--config.file={work}/prometheus.yml",
            f"--storage.tsdb.path={work}/prometheus", f"--web.listen-address={prometheus}")
    print(f"Prometheus: http://{prometheus}, logs: {work}", flush=True)
    if not wait_for(lambda: request(int(manager.split(":")[1]), "GET", "/-/ready")[0] == 200):
        sys.exit(f"Alertmanager does not start:\n{(work / 'alertmanager.log').read_text()}")
    query = f"/api/v1/query?query=sum(troupe:node:up)=={3 * len(clusters)}"
    if not wait_for(lambda: b'"value"' in request(int(prometheus.split(":")[1]), "GET", query)[1]):
        sys.exit("Prometheus does not see all nodes")


def report(clusters, results):
    good = True
    for cluster in clusters:
        told = [(receiver, alert["labels"]["alertname"], alert["annotations"]["summary"]) for _, receiver, _, alert in cluster.told("firing")]
        if cluster.name not in results:
            well, times = not told, "no fault"
        else:
            came, went, alert, words = results[cluster.name]
            well = bool(came and went) and max(came, went) <= LIMIT_S and len(told) == 1
            well = well and told[0][:2] == ("on-call", alert) and words in told[0][2]
            times = f"came after {came and round(came)} s, went after {went and round(went)} s"
        print(f"{'ok ' if well else 'BAD'} {cluster.name}: {times}: {told}")
        good &= well
    return good


def trial(stack, build, work, quiet_s):
    database = stack.enter_context(Postgres(work))
    disk = work / "disk"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=16m", "none", disk], check=True)
    stack.callback(subprocess.run, ["umount", "-l", disk], check=False)
    stores = {"database": database.url(), "disk": f"sqlite:{disk}/troupe.db"}
    clusters = {name: Cluster(stack, build, work, name, stores.get(name)) for name in ("database", "node", "disk", "hot", "crash", "quiet")}
    stack.callback(over.set)
    for cluster in clusters.values():
        if not wait_for(cluster.is_settled):
            sys.exit(f"the cluster {cluster.name} does not come up:\n{cluster.nodes[0].log.read_text()}")
        threading.Thread(target=cluster.load, daemon=True).start()
    start_watching(stack, work, clusters.values())
    began, cooled, results = time.monotonic(), threading.Event(), {}

    def fill_disk():
        # SQLite writes over its log's old pages, and so needs no room for as long as the log does not grow.
        subprocess.run([sys.executable, "-c", "import sqlite3, sys; sqlite3.connect(sys.argv[1]).execute('PRAGMA wal_checkpoint(TRUNCATE)')",
                        disk / "troupe.db"], check=True)
        fill(disk / "ballast")

    def heat():
        for _ in range(4):
            threading.Thread(target=clusters["hot"].heat, args=(cooled,), daemon=True).start()

    faults = {
        "database": (database.stop, database.start, "TroupeStoreFails", "cannot be reached"),
        "node": (clusters["node"].nodes[2].crash, lambda: clusters["node"].start(2), "TroupeNodeDied", "n3"),
        "disk": (fill_disk, (disk / "ballast").unlink, "TroupeStoreFails", "full disk"),
        "hot": (heat, cooled.set, "TroupeKindBusy", "moody"),
        "crash": (lambda: setattr(clusters["crash"], "method", "crash"), lambda: setattr(clusters["crash"], "method", "work"),
                  "TroupeKindHeld", "moody"),
    }
    plays = [threading.Thread(target=play, args=(clusters[name], *fault, results), daemon=True) for name, fault in faults.items()]
    for one in plays:
        one.start()
    for one in plays:
        one.join()
    time.sleep(max(0, began + quiet_s - time.monotonic()))
    print(f"watched for {time.monotonic() - began:.0f} s")
    return report(clusters.values(), results) and len(results) == len(faults)


def main():
    if "ALERTS_TRIAL_INSIDE" not in os.environ:
        os.environ["ALERTS_TRIAL_INSIDE"] = "1"
        os.execvp("unshare", ["unshare", "--mount", sys.executable, *sys.argv])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with tempfile.TemporaryDirectory(prefix="troupe-alerts-") as work, contextlib.ExitStack() as stack:
        good = trial(stack, pathlib.Path(sys.argv[1]).resolve(), pathlib.Path(work), int(sys.argv[2]) if len(sys.argv) > 2 else 0)
    sys.exit(0 if good else 1)


if __name__ == "__main__":
    main()
