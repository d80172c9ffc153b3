"""What the pods of test_pods.py and test_versions.py have around them: a database, clients that never stop calling, and
somebody who looks how far Kubernetes is."""
import contextlib
import os
import random
import subprocess
import sys
import tempfile
import threading
import time

from control_plane import wait_for
from machines import SUBNET
from postgres_launcher import Postgres

NAMESPACE, COUNTERS, SOON_S = "troupe", 50, 180


@contextlib.contextmanager
def postgres(port):
    """A server that the pods reach; it goes with everything it has."""
    with tempfile.TemporaryDirectory() as folder:
        server = Postgres(folder, host=SUBNET + ".1", port=port, trust=True)
        server.configure("pg_hba.conf", "host all all %s.0/24 trust" % SUBNET)
        server.configure("postgresql.conf", "fsync = off")
        with server:
            yield server.url()


class Clients:
    """Calls through the service: at any pod that is ready. access: the command's options for a cluster with TLS."""

    def __init__(self, build, kubelet, access=()):
        self.program, self.kubelet, self.access = build + "/bin/troupe", kubelet, access

    def troupe(self, *words):
        addresses = self.kubelet.addresses()
        random.shuffle(addresses)
        return subprocess.run([self.program, *words, "--timeout", "30s", *self.access,
                               "--node", ",".join(a + ":7700" for a in addresses)],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)

    @contextlib.contextmanager
    def calling(self, name, *options, slowest_s=30):
        """Increments counters of their own all the while. No call may fail, and each has to count once."""
        over, counts, failures, times = threading.Event(), [0] * COUNTERS, [], [0]

        def work():
            while not over.is_set():
                i, start = random.randrange(COUNTERS), time.monotonic()
                done = self.troupe("call", *options, "counter/%s-%d" % (name, i), "incr")
                times.append(time.monotonic() - start)
                if done.returncode == 0:
                    counts[i] += 1
                else:
                    failures.append(done.stdout)

        thread = threading.Thread(target=work)
        thread.start()
        try:
            yield
        finally:
            over.set()
            thread.join()
        if failures:
            sys.exit("%s: %d of %d calls failed: %s" % (name, len(failures), len(times) - 1, failures[:3]))
        self.check(name, counts)
        print("%s: %d calls, none failed, the slowest took %.2f s" % (name, sum(counts), max(times)), flush=True)
        if max(times) > slowest_s:
            sys.exit("%s: a call took more than %d s" % (name, slowest_s))

    def check(self, name, counts):
        for i, count in enumerate(counts):
            said = self.troupe("call", "counter/%s-%d" % (name, i), "read").stdout
            if count > 0 and '"%d"' % count not in said:
                sys.exit("counter/%s-%d was called %d times, and says %s" % (name, i, count, said))


def settled(plane, kubelet, replicas):
    kubelet.check()
    status = plane.call("GET", "/apis/apps/v1/namespaces/%s/statefulsets/troupe" % NAMESPACE)["status"]
    return (status.get("availableReplicas") == status["replicas"] == replicas and
            status["currentRevision"] == status["updateRevision"] and len(kubelet.addresses()) == replicas)


def wait_settled(plane, kubelet, what, replicas):
    begun = time.monotonic()
    wait_for(what, lambda: settled(plane, kubelet, replicas), SOON_S)
    print("%s: %.0f s" % (what, time.monotonic() - begun), flush=True)


@contextlib.contextmanager
def told(plane, work):
    """What the pods and Kubernetes have said, if something goes wrong."""
    try:
        yield
    except BaseException:
        print(plane.kubectl("-n", NAMESPACE, "get", "pods,events"))
        for name in sorted(os.listdir(work)):
            if name.endswith(".log"):
                with open(os.path.join(work, name), encoding="utf-8") as file:
                    print("---- %s\n%s" % (name, file.read()[-3000:]))
        raise
