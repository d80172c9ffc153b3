"""The brain of a Kubernetes cluster on this machine: etcd, the API server, and the controllers that make pods
out of a StatefulSet. There are no machines in it, so no container ever starts; all that a cluster decides by
looking at its objects is real: schemas, defaults, admission, pod security, budgets, rolling updates.

Everything listens on loopback only and lives in a temporary directory.
"""
import base64
import contextlib
import json
import os
import ssl
import subprocess
import tempfile
import time
import urllib.request

from children import Child, wait
from manifests import find_program
from ports import free_ports

PROGRAMS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl")
START_S = 240  # a machine that is busy with other tests takes its time


def programs():
    """Where the programs are. None: not all are there."""
    found = {name: find_program(name) for name in PROGRAMS}
    return found if all(found.values()) else None


def wait_for(what, condition, seconds):
    """The first true value of condition(). Errors of commands count as "not yet"."""
    errors = []

    def attempt():
        try:
            value = condition()
        except subprocess.CalledProcessError as error:
            value = None
            errors.append(error.stderr)
        if not value:
            time.sleep(0.2)  # kubectl is expensive
        return value

    try:
        return wait(what, attempt, seconds)
    except AssertionError as error:
        raise SystemExit("%s\n%s" % (error, errors[-1] if errors else "")) from None


def refused(action, *args, **more):
    """What kubectl says; None when it has done it."""
    try:
        action(*args, **more)
    except subprocess.CalledProcessError as error:
        return error.stderr
    return None


class ControlPlane:
    def __init__(self, bin, folder, server):
        self.bin, self.kubeconfig, self.server = bin, os.path.join(folder, "kubeconfig"), server
        self.tls = ssl.create_default_context()
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE  # it makes its certificate itself
        with open(self.kubeconfig, "w", encoding="utf-8") as file:
            json.dump({
                "apiVersion": "v1", "kind": "Config", "current-context": "test",
                "clusters": [{"name": "test", "cluster": {"server": server, "insecure-skip-tls-verify": True}}],
                "users": [{"name": "test", "user": {"token": "test"}}],
                "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            }, file)

    def kubectl(self, *args, text=None):
        """Standard output of kubectl. CalledProcessError has what it said when it failed."""
        return subprocess.run([self.bin["kubectl"], "--kubeconfig", self.kubeconfig, *args], input=text, check=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True).stdout

    def call(self, method, path, body=None):
        """The answer of the API itself, which comes sooner than by way of kubectl."""
        kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(self.server + path, method=method, headers={
            "Authorization": "Bearer test", "Content-Type": kind}, data=None if body is None else json.dumps(body).encode())
        with urllib.request.urlopen(request, context=self.tls, timeout=30) as answer:
            return json.load(answer)

    def secret(self, namespace, name):
        found = self.get("-n", namespace, "secret", name)["data"]
        return {key: base64.b64decode(value).decode() for key, value in found.items()}

    def get(self, *args):
        return json.loads(self.kubectl("get", "-o", "json", *args))

    def evict(self, namespace, pod):
        """What `kubectl drain` asks for."""
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod, "namespace": namespace}}
        self.kubectl("create", "--raw", "/api/v1/namespaces/%s/pods/%s/eviction" % (namespace, pod), "-f", "-",
                     text=json.dumps(eviction))

    def allowed_to_go(self, namespace):
        """How many pods the budget would let go."""
        return self.get("-n", namespace, "poddisruptionbudget", "troupe")["status"]["disruptionsAllowed"]


@contextlib.contextmanager
def control_plane(bin):
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        def start(name, *args):
            log = stack.enter_context(open(os.path.join(folder, name + ".log"), "w", encoding="utf-8"))
            process = Child([bin[name], *args], log.name, cwd=folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
            stack.callback(process.wait)
            stack.callback(process.kill)

        etcd, peers, api = free_ports(3)
        store = "http://127.0.0.1:%d" % etcd
        start("etcd", "--data-dir", "etcd", "--unsafe-no-fsync", "--log-level", "error",
              "--listen-client-urls", store, "--advertise-client-urls", store,
              "--listen-peer-urls", "http://127.0.0.1:%d" % peers)
        key = os.path.join(folder, "accounts.key")
        subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, stderr=subprocess.DEVNULL)
        with open(os.path.join(folder, "tokens"), "w", encoding="utf-8") as file:
            file.write("test,test,1,system:masters\n")
        start("kube-apiserver", "--etcd-servers", store, "--cert-dir", "certificates",
              "--bind-address", "127.0.0.1", "--secure-port", str(api), "--advertise-address", "127.0.0.1",
              "--token-auth-file", "tokens", "--authorization-mode", "RBAC", "--service-cluster-ip-range", "10.96.0.0/16",
              "--service-account-issuer", "test", "--service-account-key-file", key,
              "--service-account-signing-key-file", key,
              "--feature-gates", "PodTopologyLabelsAdmission=true")  # on by default from 1.35 on
        plane = ControlPlane(bin, folder, "https://127.0.0.1:%d" % api)
        try:
            wait_for("the API server answers", lambda: plane.kubectl("get", "--raw", "/readyz") == "ok", START_S)
            start("kube-controller-manager", "--kubeconfig", plane.kubeconfig, "--leader-elect=false",
                  "--secure-port", "0", "--service-account-private-key-file", key,
                  "--controllers", "statefulset-controller,disruption-controller,job-controller,serviceaccount-controller,"
                  "garbage-collector-controller")
            start("kube-scheduler", "--kubeconfig", plane.kubeconfig, "--leader-elect=false", "--secure-port", "0")
        except SystemExit:
            with open(os.path.join(folder, "kube-apiserver.log"), encoding="utf-8") as file:
                print(file.read()[-4000:])
            raise
        yield plane
