#!/usr/bin/env python3
"""Runs the commands of docs/operations and docs/reference/alerts.md against a real database and real nodes, while clients
count with durable calls. Around them happens what the pages are about: machines die, the database goes away.

    operations_doc.py SOURCE BUILD
"""
import glob
import json
import os
import re
import signal
import sys

SOURCE, BUILD = os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2])
from doc_cluster import COMMANDS, blocks, running
from installed_tree import fail

THREE = ("node-1", "node-2", "node-3")
COUNTERS = 300
# The sections to run, in order. deploy_doc, test_recover and test_restore cover deployment and backups.
SCENARIO = {
    "postgresql.md": ("Roles", "Schema migrations", "Switch an existing database to two roles", "Locks and long transactions"),
    "monitoring.md": ("", "Tasks", "Logs"),
    "upgrades.md": ("Upgrade Troupe", "Add and remove nodes", "Rename a cluster", "Rename a node", "Remove tombstones"),
    "troubleshooting.md": ("", "Collect a report", "A machine is down", "All nodes are down"),
}


def page(name):
    with open(os.path.join(SOURCE, "docs", name), encoding="utf-8") as file:
        return file.read()


class Scenario:
    """What happens before the commands of a section, and what must be true after them."""

    def __init__(self, cluster, database):
        self.cluster, self.database, self.counted = cluster, database, 0

    def count(self):
        """Each counter by one, durably."""
        lines = "".join('{"entity":"counter/%d","method":"incr_durable","payload":{"by":1}}\n' % i for i in range(COUNTERS))
        path = os.path.join(self.cluster.work, "calls")
        with open(path, "w", encoding="ascii") as file:
            file.write(lines)
        self.cluster.run("troupe load %s 2>/dev/null" % path)
        self.counted += 1

    def check_counters(self):
        for i in range(0, COUNTERS, 60):
            said = self.cluster.run("troupe call counter/%d read" % i)
            if '"%d"' % self.counted not in said:
                fail("counter/%d is %s, and should be %d" % (i, said.strip(), self.counted))

    def before(self, heading):
        if heading == "Rename a cluster":
            self.cluster.on(THREE, "stop")
        elif heading == "Rename a node":  # the node reads it when it starts
            self.cluster.configure("node-3", name="shop-3")
        elif heading == "A machine is down":
            self.cluster.signal(["node-3"], signal.SIGKILL)
        elif heading == "All nodes are down":  # as silent as if they were; that they have ended cannot be seen
            self.cluster.signal(THREE, signal.SIGSTOP)
            self.cluster.env["TROUPE_NODE"] = self.cluster.address["node-4"]
            self.cluster.configure("node-4", cluster="shop")
            self.cluster.on(["node-4"], "start")
            self.cluster.run("until troupe status | grep 'wait for node-2'; do sleep 0.1; done")

    def after(self, heading):
        cluster = self.cluster
        if heading == "Roles":
            return
        if heading == "Schema migrations":
            with open(cluster.env["PGPASSFILE"], "w", encoding="ascii") as file:
                file.write("*:*:*:troupe:node-secret\n")
            os.chmod(cluster.env["PGPASSFILE"], 0o600)
            for host in THREE + ("node-4",):
                cluster.configure(host, store="postgres://troupe@127.0.0.1:%d/troupe" % self.database.port)
            cluster.on(THREE, "start")
        elif heading == "Add and remove nodes":
            cluster.on(["node-3"], "start")
        elif heading == "Rename a cluster":
            for host in THREE:
                cluster.configure(host, cluster="shop")
            cluster.on(THREE, "start")
        elif heading == "Rename a node":
            self.rename_back()
        elif heading == "Logs":
            cluster.run("troupe log-level reset")
            return
        elif heading == "Collect a report":
            self.check_report()
            return
        elif heading == "A machine is down":
            cluster.on(["node-3"], "start")
        elif heading == "All nodes are down":
            cluster.run("troupe evict --yes node-3")
            cluster.becomes_healthy(["node-4"])
            self.check_counters()
            cluster.signal(THREE, signal.SIGCONT)
            cluster.env["TROUPE_NODE"] = cluster.address["node-1"]
            cluster.becomes_healthy(THREE + ("node-4",))
            cluster.on(["node-4"], "stop")
        cluster.becomes_healthy(THREE)
        self.count()
        self.check_counters()

    def rename_back(self):
        cluster = self.cluster
        cluster.becomes_healthy(("node-1", "node-2", "shop-3"))
        if "node-3" in cluster.run("troupe members"):
            fail("the old name of a node is still shown")
        cluster.on(["node-3"], "stop")
        cluster.configure("node-3", name="node-3")
        cluster.on(["node-3"], "start")

    def check_report(self):
        (path,) = glob.glob(os.path.join(self.cluster.work, "troupe-report-*.json"))
        with open(path, encoding="ascii") as file:
            names = tuple(node["name"] for node in json.load(file)["nodes"])
        if names != THREE:
            fail("the report is on %s" % (names,))

    def change_password(self, text):
        """As the page says: first the file, then the database. Then all connections are made anew."""
        order = re.search(r"`(ALTER ROLE troupe PASSWORD '(.*?)')`", text)
        with open(self.cluster.env["PGPASSFILE"], "w", encoding="ascii") as file:
            file.write("*:*:*:troupe:%s\n" % order.group(2))
        self.database.sql(order.group(1))
        self.database.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'troupe'")
        self.after("")

    def lose_database(self):
        self.database.stop()
        self.cluster.run("until ! troupe status; do sleep 0.1; done")
        self.cluster.run("troupe call counter/1 incr")
        self.cluster.run("troupe --timeout 1s call counter/2 incr_durable", codes=(1, 3))
        self.database.start()
        self.cluster.becomes_healthy(THREE)

    def run(self, heading, language, text):
        """Whether there was something to run."""
        if language == "sql administrator":
            self.database.sql(text)
        elif language == "sql owner":
            self.database.sql(text, "troupe_owner", "owner-secret", "troupe")
        elif language == "sql":
            self.database.sql(text, database="troupe")
        elif text.split()[0] in COMMANDS:
            acts = any(word in text for word in (" evict ", " drain ", " migrate ", " systemctl ", " log-level ", " report", " purge "))
            tells = not acts or text.endswith("status")  # then 1 says that there is something to tell
            password = "export PGPASSWORD=owner-secret\n" * ("troupe_owner@" in text)
            self.cluster.run(password + "set -e\n" * acts + text, codes=(0, 1) if tells else (0,))
        else:
            return False
        return True


def main():
    with running(BUILD) as (cluster, database):
        os.chdir(cluster.work)  # for files that commands write
        scenario, ran = Scenario(cluster, database), 0
        for name, headings in SCENARIO.items():
            found = blocks(page("operations/" + name))
            for heading in headings:
                scenario.before(heading)
                count = sum(scenario.run(*block) for block in found if block[0] == heading)
                if count == 0:
                    fail("%s has no commands under '%s'" % (name, heading))
                ran += count
                scenario.after(heading)
        scenario.change_password(page("operations/postgresql.md"))
        ran += sum(scenario.run(*block) for block in blocks(page("reference/alerts.md")))
        scenario.lose_database()
        cluster.run("journalctl | troupe explain - >/dev/null")  # there is something about each line
    if ran < 40:
        fail("only %d blocks of commands were found: are the pages written in another way?" % ran)
    print("%d blocks of commands" % ran)


main()
