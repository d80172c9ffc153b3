#!/usr/bin/env python3
"""The routes that Kubernetes uses for a worker container (deploy/k8s/components/worker), against a real node.

    worker_probes.py SOURCE BUILD [NAME…]
"""
import contextlib
import http.client
import os
import select
import signal
import subprocess
import sys
import tempfile

from ports import free_address
from worker_node import DEADLINE_S, WORKER, Node, fail, run_scenes, wait

STOP_WAITERS_MAX = 16


class Pod:
    """A node, and workers that it has not started."""

    def __init__(self, stack, *options):
        self.stack, self.probes = stack, free_address()
        self.folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="probes-"))
        self.socket = os.path.join(self.folder, "socket")
        self.worker = self.start_worker()
        self.node = stack.enter_context(
            Node("--worker-listen", self.socket, "--worker-kinds", "tally", "--probe-listen", self.probes, *options))

    def start_worker(self):
        worker = subprocess.Popen([sys.executable, WORKER, self.folder, "stays"], env=dict(os.environ, TROUPE_WORKER_SOCKET=self.socket))
        self.stack.callback(worker.wait)
        self.stack.callback(worker.kill)
        return worker

    def request(self, path):
        link = http.client.HTTPConnection(self.probes, timeout=DEADLINE_S)
        self.stack.callback(link.close)
        link.request("GET", path)
        return link

    def status(self, path):
        with contextlib.closing(self.request(path)) as link:
            return link.getresponse().status


def expect(what, found, wanted):
    if found != wanted:
        fail(f"{what}: {found} instead of {wanted}")


def hung_worker():
    with contextlib.ExitStack() as stack:
        pod = Pod(stack, "--worker-timeout", "1s")
        pod.worker.send_signal(signal.SIGSTOP)
        wait("the probe fails", lambda: pod.status("/livez?workers") == 503)
        expect("the node's own probe", pod.status("/livez"), 200)
        pod.worker.kill()
        pod.start_worker()
        wait("the probe succeeds again", lambda: pod.status("/livez?workers") == 200)
        pod.node.put("a", 1)


def exited_worker():
    with contextlib.ExitStack() as stack:
        pod = Pod(stack)
        expect("with a healthy worker", pod.status("/livez?workers"), 200)
        pod.worker.kill()
        wait("the worker is gone", lambda: pod.node.figure("troupe_workers") == 0)
        expect("without a worker", pod.status("/livez?workers"), 200)


def waits_for_stop():
    with contextlib.ExitStack() as stack:
        pod = Pod(stack)
        waiting = {link.sock: link for link in (pod.request("/stoppedz") for _ in range(STOP_WAITERS_MAX + 1))}
        (refused,) = select.select(list(waiting), [], [], DEADLINE_S)[0]
        expect("one request too many", waiting.pop(refused).getresponse().status, 503)
        waiting.popitem()[1].close()
        pod.node.put("a", 1)
        expect("answers while the node runs", select.select(list(waiting), [], [], 0)[0], [])
        pod.node.process.send_signal(signal.SIGTERM)
        expect("after the stop", {link.getresponse().status for link in waiting.values()}, {200})
        expect("the exit code", pod.node.end(), 0)


run_scenes([hung_worker, exited_worker, waits_for_stop])
