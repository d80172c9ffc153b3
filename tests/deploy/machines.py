"""The part of Kubernetes that control_plane.py lacks: machines. A scheduler gives pods to them, and a small kubelet for all
of them runs each pod's containers with an address of their own, reports the readiness probe or a Job's result, and ends
them as Kubernetes does: the preStop hook, SIGTERM, and SIGKILL when the grace is over.

Names reach the pods late, as with a name server that remembers old answers, and a new pod may have the address that another
one had.

Not there: services and their addresses, network policies, pulling of images, volumes other than secrets and empty folders,
liveness probes, restarts of containers.
"""
import contextlib
import os
import re
import subprocess
import threading
import time
import urllib.error
import urllib.request

from container import Container, bundle, ip

ZONES = ("a", "b", "c")
SUBNET = "10.88.%d" % (os.getpid() % 250)
BRIDGE = "tr%d" % (os.getpid() % 1000000)
NAMES_LATE_S = 15


class Pod:
    """One run of a pod on its machine. number: of all runs."""

    def __init__(self, number, last_byte, pod):
        self.uid, self.name = pod["metadata"]["uid"], pod["metadata"]["name"]
        self.spec = pod["spec"]["containers"][0]
        self.address, self.host = "%s.%d" % (SUBNET, last_byte), "%s-%d" % (BRIDGE, number)
        self.mac = "02:00:00:00:00:%02x" % last_byte  # the others remember who had an address, and need not ask again
        self.zone = pod["metadata"].get("labels", {}).get("topology.kubernetes.io/zone", "")
        self.box, self.ready, self.kill_at, self.lost = None, None, None, False
        self.sidecars = []  # (spec, container) of all containers but the first
        self.is_job = pod["spec"]["restartPolicy"] == "Never"


def stop_sidecar(address, spec, box, grace_s):
    """Runs the preStop hook, and sends SIGTERM whether or not the hook succeeds."""
    hook = spec["lifecycle"]["preStop"]["httpGet"]
    with contextlib.suppress(OSError):
        urllib.request.urlopen("http://%s:%d%s" % (address, hook["port"], hook["path"]), timeout=grace_s).close()
    with contextlib.suppress(subprocess.CalledProcessError):  # the container may have exited
        box.signal("TERM")


class Kubelet:
    """images: by their names the folder with the files, and the settings."""

    def __init__(self, plane, namespace, images, folder):
        self.plane, self.namespace, self.images, self.folder = plane, namespace, images, folder
        self.pods, self.number, self.over, self.failure = {}, 1, threading.Event(), None
        self.thread, self.hosts, self.names = threading.Thread(target=self.run), os.path.join(folder, "hosts"), []

    def path(self, name="", rest=""):
        return "/api/v1/namespaces/%s/pods%s%s" % (self.namespace, name and "/" + name, rest)

    def run(self):
        try:
            self.work()
        except BaseException as error:  # told by check(), as nobody hears a thread
            self.failure = error

    def check(self):
        """Ends the test if a pod or the kubelet has done what it should not."""
        if self.failure is not None:
            raise self.failure

    def work(self):
        while not self.over.is_set():
            self.tell_names()
            wanted = {p["metadata"]["uid"]: p for p in self.plane.call("GET", self.path())["items"]
                      if p["spec"].get("nodeName")}
            for uid, pod in wanted.items():
                if uid not in self.pods:
                    self.start(pod)
                self.look_after(self.pods[uid], pod)
            time.sleep(0.1)

    # ---- a pod begins ----

    def start(self, pod):
        self.number += 1
        one = self.pods[pod["metadata"]["uid"]] = Pod(self.number, self.free_address(pod["metadata"]["name"]), pod)
        if any(spec["image"] not in self.images for spec in pod["spec"]["containers"]):
            return
        ip("netns", "add", one.host)
        ip("link", "add", one.host, "type", "veth", "peer", "name", "eth0", "netns", one.host)
        ip("link", "set", one.host, "master", BRIDGE, "up")
        for words in (("link", "set", "lo", "up"), ("link", "set", "eth0", "address", one.mac, "up"),
                      ("address", "add", one.address + "/24", "dev", "eth0")):
            ip("-n", one.host, *words)
        folder = os.path.join(self.folder, one.uid)
        os.mkdir(folder)
        self.make_volumes(pod, folder)
        one.box = self.start_container(one, pod, one.spec, folder)
        for spec in pod["spec"]["containers"][1:]:
            one.sidecars.append((spec, self.start_container(one, pod, spec, folder)))

    def start_container(self, one, pod, spec, pod_folder):
        root, image = self.images[spec["image"]]
        if "command" in spec:
            image = dict(image, Entrypoint=spec["command"], Cmd=[])
        image = dict(image, User="%(runAsUser)d:%(runAsGroup)d" % pod["spec"]["securityContext"])
        volumes = {m["mountPath"]: os.path.join(pod_folder, m["name"]) for m in spec.get("volumeMounts", [])}
        folder = os.path.join(pod_folder, spec["name"] + ".container")
        os.mkdir(folder)
        bundle(folder, one.host, root, image, self.environment(one, spec), volumes | {"/etc/hosts": self.hosts}, one.name)
        with open(os.path.join(self.folder, one.name + ".log"), "a", encoding="utf-8") as log:
            return Container(folder, "%s-%s" % (one.host, spec["name"]), log)

    def free_address(self, name):
        """The last byte: preferably one that another pod had, which the others may still take for that one."""
        taken = [p.address for p in self.pods.values() if p.host is not None or p.name == name]
        return next(n for n in range(2, 255) if "%s.%d" % (SUBNET, n) not in taken)

    def tell_names(self):
        """In place of a name server: the headless service has the addresses that all pods had some time ago."""
        now = time.monotonic()
        lines = ["%s troupe-nodes\n" % p.address for p in self.pods.values()
                 if p.box is not None and p.host is not None and not p.is_job]
        if not self.names or self.names[-1][1] != lines:
            self.names.append((now, lines))
        late = [names for names in self.names if names[0] <= now - NAMES_LATE_S]
        if late[1:] or not os.path.exists(self.hosts):
            with open(self.hosts, "w", encoding="utf-8") as file:  # the same file, as the pods have mounted it
                file.writelines(["127.0.0.1 localhost\n"] + (late[-1][1] if late else []))
            del self.names[:len(late) - 1]

    def environment(self, one, spec):
        get = lambda kind, name: self.plane.get("-n", self.namespace, kind, name)["data"]
        fields = {"status.podIP": one.address, "metadata.uid": one.uid,
                  "metadata.labels['topology.kubernetes.io/zone']": one.zone}
        env = {}
        for source in spec.get("envFrom", []):
            env.update(get("configmap", source["configMapRef"]["name"]))
        for variable in spec.get("env", []):
            source, value = variable.get("valueFrom", {}), variable.get("value", "")
            if "fieldRef" in source:
                value = fields[source["fieldRef"]["fieldPath"]]
            if "secretKeyRef" in source:
                value = self.plane.secret(self.namespace, source["secretKeyRef"]["name"])[source["secretKeyRef"]["key"]]
            env[variable["name"]] = re.sub(r"\$\((\w+)\)", lambda m: env[m.group(1)], value)
        return env

    def make_volumes(self, pod, folder):
        """Secrets, which the pod's group may read, and empty folders, to which it may write."""
        group = pod["spec"]["securityContext"].get("fsGroup", 0)
        for volume in pod["spec"].get("volumes", []):
            place = os.path.join(folder, volume["name"])
            os.mkdir(place)
            if "emptyDir" in volume:
                os.chown(place, 0, group)
                os.chmod(place, 0o2777)
                continue
            secret = self.plane.secret(self.namespace, volume["secret"]["secretName"])
            for item in volume["secret"].get("items") or [{"key": key, "path": key} for key in secret]:
                if item["key"] not in secret and volume["secret"].get("optional"):
                    continue
                with open(os.path.join(place, item["path"]), "w", encoding="utf-8") as file:
                    file.write(secret[item["key"]])
                os.chown(file.name, 0, group)
                os.chmod(file.name, volume["secret"]["defaultMode"])

    # ---- a pod lives, and ends ----

    def runs(self):
        """The names of all pods that ever were, each as often as it was started."""
        return sorted(p.name for p in list(self.pods.values()))

    def stuck(self, name):
        return any(p.name == name and p.box is None and p.ready is False for p in list(self.pods.values()))

    def lose_zone(self, count):
        """A zone with so many pods is cut off: they live on in there, and nobody hears of them."""
        pods = [p for p in list(self.pods.values()) if p.box is not None and p.host is not None]
        lost = next(found for found in ([p for p in pods if p.zone == zone] for zone in ZONES) if len(found) == count)
        for one in lost:
            one.lost = True
            ip("link", "set", one.host, "down")
        return lost

    def look_after(self, one, pod):
        if one.lost:
            return
        ended = one.box is None or one.box.process.poll() is not None
        if one.is_job:
            if ended and one.host is not None:
                self.remove(one)
                self.report(one, False, {"phase": "Failed" if one.box.process.returncode else "Succeeded"})
        elif "deletionTimestamp" in pod["metadata"]:
            self.end(one, pod, ended)
        elif one.box is None:
            self.report(one, False, {"phase": "Pending", "containerStatuses": [{
                "name": one.spec["name"], "image": one.spec["image"], "imageID": "", "ready": False, "restartCount": 0,
                "state": {"waiting": {"reason": "ImagePullBackOff"}}}]})
        elif ended:
            raise SystemExit("%s has ended with %d by itself" % (one.name, one.box.process.returncode))
        elif any(box.process.poll() is not None for _, box in one.sidecars):
            raise SystemExit("a sidecar of %s has ended by itself" % one.name)
        else:
            self.report(one, self.probe(one), {"phase": "Running", "podIP": one.address, "podIPs": [{"ip": one.address}]})

    def probe(self, one):
        probe = one.spec["readinessProbe"]
        if "exec" in probe:
            return one.ready or one.box.run(*probe["exec"]["command"])[0] == 0  # it takes too much to do it on and on
        try:
            url = "http://%s:7781%s" % (one.address, probe["httpGet"]["path"])
            with urllib.request.urlopen(url, timeout=2) as answer:
                return answer.status == 200
        except OSError:
            return False

    def report(self, one, ready, status):
        if ready == one.ready:
            return
        one.ready = ready
        status["conditions"] = [{"type": "Ready", "status": str(ready),
                                 "lastTransitionTime": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}]
        with contextlib.suppress(urllib.error.HTTPError):  # it may have gone meanwhile
            self.plane.call("PATCH", self.path(one.name, "/status"), {"status": status})

    def end(self, one, pod, ended):
        if one.kill_at is None:
            grace_s = pod["metadata"]["deletionGracePeriodSeconds"]
            one.kill_at = time.monotonic() + grace_s
            for spec, box in one.sidecars:
                threading.Thread(target=stop_sidecar, args=(one.address, spec, box, grace_s), daemon=True).start()
            if not ended:
                one.box.signal("TERM")
        if not ended and time.monotonic() > one.kill_at:
            one.box.signal("KILL")
        if any(box.process.poll() is None for _, box in one.sidecars):
            if time.monotonic() > one.kill_at:
                raise SystemExit("a sidecar of %s has outlived the grace period" % one.name)
        elif ended:
            if one.box is not None:
                if one.box.process.returncode != 0:
                    raise SystemExit("%s has ended with %d" % (one.name, one.box.process.returncode))
                self.remove(one)
            self.plane.call("DELETE", self.path(one.name), {"gracePeriodSeconds": 0, "preconditions": {"uid": one.uid}})

    def remove(self, one):
        one.box.close()
        for _, box in one.sidecars:
            box.close()
        if one.host is not None:
            ip("link", "delete", one.host)  # at once; with the namespace it would take some seconds more
            ip("netns", "delete", one.host)
            one.host = None

    def addresses(self):
        """Of the pods that are ready: those behind the service."""
        return [p.address for p in list(self.pods.values()) if p.ready and p.kill_at is None]


@contextlib.contextmanager
def machines(plane, namespace, images, folder):
    """Three machines, one in each zone. Their bridge is on this machine at SUBNET.1."""
    for zone in ZONES:
        labels = {"kubernetes.io/hostname": "machine-" + zone, "topology.kubernetes.io/zone": zone}
        plane.call("POST", "/api/v1/nodes", {"metadata": {"name": "machine-" + zone, "labels": labels}})
        plane.call("PATCH", "/api/v1/nodes/machine-" + zone, {"spec": {"taints": None}})  # it begins as not ready
        room = {"cpu": "64", "memory": "64Gi", "pods": "110"}
        plane.call("PATCH", "/api/v1/nodes/machine-%s/status" % zone, {"status": {
            "capacity": room, "allocatable": room, "conditions": [{"type": "Ready", "status": "True"}]}})
    # By itself a bridge takes its address from its pods', and changes it when they come and go: they then lose the database.
    ip("link", "add", BRIDGE, "address", "02:00:00:00:00:01", "type", "bridge")
    kubelet = Kubelet(plane, namespace, images, folder)
    try:
        ip("address", "add", SUBNET + ".1/24", "dev", BRIDGE)
        ip("link", "set", BRIDGE, "up")
        kubelet.thread.start()
        yield kubelet
    finally:
        kubelet.over.set()
        if kubelet.thread.is_alive():
            kubelet.thread.join()
        for one in kubelet.pods.values():
            if one.host is not None and one.box is not None:
                kubelet.remove(one)
        ip("link", "delete", BRIDGE)
