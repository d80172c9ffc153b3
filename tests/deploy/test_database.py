#!/usr/bin/env python3
"""The job and a node of deploy/k8s, with the variables of their pods and the secrets of docs/operations/kubernetes.md, against a real
PostgreSQL that takes TLS only and has the two roles of the manual. Then a pod whose machine was lost comes back elsewhere.

    test_database.py TROUPE_NODE TROUPE KINDS
"""
import contextlib
import os
import re
import signal
import subprocess
import sys
import tempfile
import urllib.request

from control_plane import wait_for
from manifests import environment, find_kubectl, overlay, page, pod_of, run
from node_launcher import Node
from ports import free_ports
from tls_database import database_with_tls

NODE, TROUPE, KINDS = sys.argv[1:]
SOON_S = 120


def check(good, text):
    if not good:
        sys.exit(text)


def variables(found, kind, secrets, ca):
    """Returns the pod's variables, with the file ca in the place where the pod has the key ca.crt of troupe-store."""
    pod, env = pod_of(found, kind), environment(found, secrets, kind)
    (volume,) = [v for v in pod["volumes"] if v.get("secret", {}).get("secretName") == "troupe-store"]
    (mount,) = [m for m in pod["containers"][0]["volumeMounts"] if m["name"] == volume["name"]]
    (item,) = volume["secret"]["items"]
    check(item["key"] == "ca.crt" and env["PGSSLROOTCERT"] == mount["mountPath"] + "/" + item["path"], "the CA is elsewhere")
    return dict(env, PGSSLROOTCERT=ca, PATH=os.path.dirname(NODE) + os.pathsep + os.environ["PATH"])


def migrate(job, secrets, ca):
    """Runs the job's command. Returns what it has said if it fails, else None."""
    done = subprocess.run(pod_of(job, "Job")["containers"][0]["command"], env=variables(job, "Job", secrets, ca),
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return done.stdout if done.returncode != 0 else None


def check_job(job, secrets, work):
    ca, alone = work + "/db-ca.pem", {"troupe-store": secrets["troupe-store"]}
    by_address = {name: url.replace("localhost", "127.0.0.1") for name, url in secrets.items()}
    for said, words in ((migrate(job, secrets, work + "/other-ca.pem"), "certificate verify failed"),
                        (migrate(job, by_address, ca), "does not match host name"),
                        (migrate(job, alone, ca), "permission denied")):
        check(words in (said or ""), "the job should fail with '%s': %s" % (words, said))
    for given in (secrets, {"troupe-store": secrets["troupe-store-owner"]}):
        said = migrate(job, given, ca)
        check(said is None, "the job fails: %s" % said)


class Pod(Node):
    """The node troupe-0, in a process group of its own."""

    def __init__(self, found, env, folder):
        self.probes = pod_of(found)["containers"][0]
        self.calls, peers, gossip, self.address = ("127.0.0.1:%d" % port for port in free_ports(4))
        env = dict(env, TROUPE_KINDS=KINDS, TROUPE_LISTEN=self.calls, TROUPE_PEER_LISTEN=peers, TROUPE_GOSSIP_LISTEN=gossip,
                   TROUPE_PROBE_LISTEN=self.address, TROUPE_HTTP_LISTEN="", TROUPE_ADVERTISE="", TROUPE_JOIN="",
                   TROUPE_CLUSTER_SECRET_FILE="", TROUPE_RUN_FOLDER="")
        super().__init__(NODE, name="troupe-0", folder=folder, env=env, any_ports=False, own_group=True)

    def passes(self, probe):
        check(self.poll() is None, "the node has ended with %s" % self.returncode)
        try:
            with urllib.request.urlopen("http://" + self.address + self.probes[probe]["httpGet"]["path"], timeout=30):
                return True
        except OSError:
            return False


def check_node(pod, database):
    wait_for("the node is ready", lambda: pod.passes("readinessProbe"), SOON_S)
    run(TROUPE, "call", "counter/a", "incr", "--ack", "durable", "--node", pod.calls, "--timeout", "60s")
    rights = database.sql("SELECT count(*), has_schema_privilege('troupe', 'troupe', 'CREATE'),"
                          " has_table_privilege('troupe', 'troupe.entity', 'TRUNCATE') FROM troupe.entity", database="troupe")
    check(rights.strip() == "1|f|f", "rows, and rights of the nodes' role: " + rights)


def check_wait(pod):
    """A node may wait for its name for longer than any probe does, so none that ends containers may fail meanwhile."""
    wait_for("the node waits for its name", lambda: "the name is held" in pod.read_log(), SOON_S)
    for probe in ("startupProbe", "livenessProbe"):
        wait_for(probe + " passes", lambda: pod.passes(probe), SOON_S)
    check(not pod.passes("readinessProbe"), "the node is ready without its name")


def main():
    kubectl = find_kubectl()
    with tempfile.TemporaryDirectory() as work, database_with_tls(work) as database, contextlib.ExitStack() as stack:
        secrets = {name: url.replace("db.example", "localhost:%d" % database.port)
                   for name, url in re.findall(r"create secret generic (\S+) .*url='(.*)'", page())}
        check_job(overlay(kubectl, "migrate"), secrets, work)
        found = overlay(kubectl, "postgres")
        env = variables(found, "StatefulSet", {"troupe-store": secrets["troupe-store"]}, work + "/db-ca.pem")
        first = stack.enter_context(Pod(found, env, work))
        check_node(first, database)
        os.killpg(first.pid, signal.SIGSTOP)  # as silent as a machine that is gone
        os.mkdir(work + "/elsewhere")
        check_wait(stack.enter_context(Pod(found, dict(env, TROUPE_POD_UID="other"), work + "/elsewhere")))


main()
