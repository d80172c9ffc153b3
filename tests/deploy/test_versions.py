#!/usr/bin/env python3
"""Pods of an earlier release become pods of this version, and the other way round, one at a time, while clients go
on calling. No call may fail, and each has to count once.

    OLD_RELEASE=FOLDER test_versions.py BUILD

FOLDER has bin/troupe-node, bin/troupe and lib/counter.so of that release. tools/dev/old-release builds it.
"""
import glob
import json
import os
import shutil
import subprocess
import sys
import tempfile

from control_plane import control_plane, programs, wait_for
from image import WORK, look_around, make_image, make_node, mounted, settings
from machines import machines
from manifests import ROOT, objects, only, render, skip
from surroundings import NAMESPACE, SOON_S, Clients, postgres, told, wait_settled

BUILD, OLD = sys.argv[1], os.environ.get("OLD_RELEASE", "")
READY_FILE = "/dev/shm/ready"
# 0.1.0 knows neither TLS nor probes by HTTP, so a mixed cluster goes without.
DIFFERENT = {"TROUPE_KINDS": "/usr/lib/troupe/counter.so", "TROUPE_INSECURE": "on", "TROUPE_CLUSTER_SECRET_FILE": "",
             "TROUPE_READY_FILE": READY_FILE, "TROUPE_RUN_FOLDER": ""}


def make_old_image(stage):
    os.makedirs(stage + "/product/usr/lib/troupe")
    shutil.copytree(OLD + "/bin", stage + "/product/usr/bin")
    shutil.copy(OLD + "/lib/counter.so", stage + "/product/usr/lib/troupe")
    shutil.copy(glob.glob("/usr/lib/*/libinih.so.1")[0], stage + "/product/usr/lib")  # only that release needs it
    make_node("troupe-old", stage)


def known_settings(build):
    """As variables. A node refuses those that it does not know."""
    text = subprocess.run([build + "/bin/troupe-node", "--print-config"], stdout=subprocess.PIPE, text=True, check=True,
                          env={}, cwd="/").stdout
    return {"TROUPE_" + line.split(" = ")[0].upper().replace("-", "_") for line in text.splitlines() if " = " in line}


def release(plane, image, build):
    """The overlay postgres as this version would have it: each has its own settings, as the two go out together."""
    found = objects(plane.bin["kubectl"], render(plane.bin["kubectl"], ROOT + "/deploy/k8s/overlays/postgres"))
    pod = only(found, "StatefulSet")["spec"]["template"]["spec"]
    (node,) = pod["containers"]
    known, values = known_settings(build), dict(only(found, "ConfigMap")["data"], **DIFFERENT)
    node["env"] = [v for v in node["env"] if v["name"] in known or v["name"] == "POD_IP"]
    node["env"] += [{"name": name, "value": value} for name, value in values.items() if name in known]
    node["image"], node["readinessProbe"] = image, {"exec": {"command": ["test", "-e", READY_FILE]}}
    for more in ("envFrom", "volumeMounts", "startupProbe", "livenessProbe"):
        del node[more]
    del pod["volumes"]
    return json.dumps({"apiVersion": "v1", "kind": "List", "items": found})


def install(plane, kubelet, image, build):
    before = len(kubelet.runs())
    plane.kubectl("-n", NAMESPACE, "apply", "-f", "-", text=release(plane, image, build))
    wait_for("the first pod of " + image, lambda: len(kubelet.runs()) > before, SOON_S)
    wait_settled(plane, kubelet, "three pods of " + image, 3)


def migrate(url):
    """Before the first node of this version, as docs/operations/kubernetes.md has it."""
    subprocess.run([BUILD + "/bin/troupe-node", "migrate", "--store", url], check=True, stdout=subprocess.DEVNULL)


def tell_story(plane, kubelet, url):
    plane.kubectl("create", "namespace", NAMESPACE)
    plane.kubectl("-n", NAMESPACE, "create", "secret", "generic", "troupe-store", "--from-literal=url=" + url)
    subprocess.run([OLD + "/bin/troupe-node", "migrate", "--store", url], check=True, stdout=subprocess.DEVNULL)
    install(plane, kubelet, "troupe:old", OLD)
    with Clients(OLD, kubelet).calling("old-clients", "--ack", "durable"):
        migrate(url)
        install(plane, kubelet, "troupe:local", BUILD)
    with Clients(BUILD, kubelet).calling("new-clients", "--ack", "durable"):
        install(plane, kubelet, "troupe:old", OLD)


def main():
    if not os.path.exists(OLD + "/bin/troupe-node"):
        skip("the last release is not built (tools/dev/old-release)")
    look_around(BUILD)
    bin = programs()
    if bin is None:
        skip("Kubernetes or Helm is missing (tools/dev/extra-programs)")
    os.makedirs(WORK, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=WORK) as work:
        make_old_image(os.path.join(work, "old"))
        make_image(BUILD, work)
        with mounted("troupe-old") as old, mounted("troupe") as new, control_plane(bin) as plane, \
                machines(plane, NAMESPACE, {"troupe:old": (old, settings("troupe-old")),
                                            "troupe:local": (new, settings("troupe"))}, work) as kubelet, \
                postgres(5432) as url, told(plane, work):
            tell_story(plane, kubelet, url)


main()
