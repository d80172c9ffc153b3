#!/usr/bin/env python3
"""What does Kubernetes say to deploy/k8s? A real API server takes all of it, refuses unknown fields, and lets the
pods into a namespace that only has room for restricted ones. Then scenarios that docs/operations/kubernetes.md tells:
how machines are emptied, what becomes of a pod that sticks, and how clusters of kustomize and of Helm share a
namespace.

    test_kubernetes.py SOURCE
"""
import json
import os
import re
import subprocess
import sys
import tempfile

from control_plane import control_plane, programs, refused, wait_for
from manifests import CHART, CLUSTERS, example, find_program, page, render, skip

SOURCE = sys.argv[1]
SOON_S = 60


def check(good, text):
    if not good:
        sys.exit(text)


def manifest(bin, name):
    return render(bin["kubectl"], os.path.join(SOURCE, "deploy/k8s/overlays", name))


def strictly(plane, name, text):
    plane.kubectl("-n", name, "apply", "--validate=strict", "-f", "-", text=text)


def pods(plane, name):
    """All pods by their names, without those that are on their way out."""
    found = plane.get("-n", name, "pods")["items"]
    return {p["metadata"]["name"]: p for p in found if "deletionTimestamp" not in p["metadata"]}


def apply(plane, bin, name):
    """The overlay in a namespace of its own name; its pods are there afterwards."""
    plane.kubectl("create", "namespace", name)
    plane.kubectl("label", "namespace", name, "pod-security.kubernetes.io/enforce=restricted")
    text = manifest(bin, name)
    wrong = refused(strictly, plane, name, text.replace("serviceName:", "serviceNames:"))
    check(wrong and "serviceNames" in wrong, "an unknown field was taken: %s" % wrong)
    strictly(plane, name, text)
    strictly(plane, name, manifest(bin, "monitoring"))
    replicas = plane.get("-n", name, "statefulset", "troupe")["spec"]["replicas"]
    wait_for("%d pods of %s" % (replicas, name), lambda: len(pods(plane, name)) == replicas, SOON_S)


def write(folder, name, text):
    """Writes a file of docs/operations/kubernetes.md into a folder directly below build."""
    with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
        file.write(text.replace("../troupe/", "../../"))


def as_typed(plane, bin, namespace, command, folder):
    subprocess.run(["sh", "-ec", '"$0" --kubeconfig "$1" -n "$2" ' + command, bin["kubectl"], plane.kubeconfig, namespace],
                   check=True, stdout=subprocess.DEVNULL, cwd=folder)


def secrets_are_made(plane, bin, name):
    """By the commands of docs/operations/kubernetes.md."""
    commands = re.findall(r"^kubectl (create secret generic troupe-.*)$", page(), re.M)
    with tempfile.TemporaryDirectory() as folder:
        write(folder, "db-ca.pem", "a certificate")
        for command in commands:
            as_typed(plane, bin, name, command, folder)
    wanted = {v["secret"]["secretName"] for v in plane.get("-n", name, "statefulset", "troupe")
              ["spec"]["template"]["spec"]["volumes"] if "secret" in v} | {"troupe-store-owner"}
    check({s["metadata"]["name"] for s in plane.get("-n", name, "secrets")["items"]} == wanted, "other secrets are needed")


def an_application_is_added(plane, bin):
    """The folder of one's own in docs/operations/kubernetes.md, with the kinds of an init container."""
    with tempfile.TemporaryDirectory(dir=SOURCE + "/build") as folder:
        write(folder, "kustomization.yaml", example("kustomization.yaml") + "patches:\n  - path: kinds.yaml\n")
        write(folder, "kinds.yaml", example("kinds.yaml"))
        text = render(bin["kubectl"], folder)
    check("image: registry.example/shop:1.0" in text and "TROUPE_KINDS: my-kinds.so" in text, "not as it should be: " + text)
    plane.kubectl("create", "namespace", "shop")
    plane.kubectl("label", "namespace", "shop", "pod-security.kubernetes.io/enforce=restricted")
    strictly(plane, "shop", text)
    wait_for("pods of shop", lambda: len(pods(plane, "shop")) == 3, SOON_S)


def the_schema_is_migrated(plane, bin, name):
    strictly(plane, name, manifest(bin, "migrate"))
    wait_for("the job's pod", lambda: [p for p in pods(plane, name) if p.startswith("troupe-migrate-")], SOON_S)
    plane.kubectl("-n", name, "delete", "job", "troupe-migrate", "--cascade=foreground", "--wait=false")


def make_ready(plane, name, *names):
    """What a kubelet would report of pods that do well."""
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True",
                                                 "lastTransitionTime": "2026-01-01T00:00:00Z"}]}
    for pod in names:
        plane.kubectl("-n", name, "patch", "pod", pod, "--subresource=status", "-p", json.dumps({"status": status}))


def machines_are_emptied_one_at_a_time(plane, name):
    make_ready(plane, name, "troupe-0", "troupe-1", "troupe-2")
    wait_for("a pod may go", lambda: plane.allowed_to_go(name) == 1, SOON_S)
    first = pods(plane, name)["troupe-0"]["metadata"]["uid"]
    plane.evict(name, "troupe-0")
    wait_for("another troupe-0", lambda: pods(plane, name).get("troupe-0", {"metadata": {"uid": first}})
             ["metadata"]["uid"] != first, SOON_S)
    check(refused(plane.evict, name, "troupe-1"), "a second pod could be evicted while the first is away")
    plane.evict(name, "troupe-0")  # what is not ready keeps no machine from being emptied


def image(plane, name, pod):
    return pods(plane, name).get(pod, {"spec": {"containers": [{"image": None}]}})["spec"]["containers"][0]["image"]


def a_stuck_pod_is_replaced(plane, name):
    """The second image never becomes ready. The third one comes without anybody's help."""
    wait_for("three pods", lambda: len(pods(plane, name)) == 3, SOON_S)
    make_ready(plane, name, "troupe-0", "troupe-1", "troupe-2")
    for tag in ("troupe:bad", "troupe:good"):
        plane.kubectl("-n", name, "set", "image", "statefulset/troupe", "node=" + tag)
        wait_for("troupe-2 with " + tag, lambda: image(plane, name, "troupe-2") == tag, SOON_S)
        check(image(plane, name, "troupe-1") == "troupe:local", "troupe-1 went before troupe-2 was ready")


def a_second_cluster_gets_its_label(plane, bin, name):
    """A cluster that has only a prefix gets the label of docs/operations/kubernetes.md, by the commands there, and keeps its pods."""
    def second():
        return {key: pod["metadata"] for key, pod in pods(plane, name).items() if key.startswith("second-")}

    with tempfile.TemporaryDirectory(dir=SOURCE + "/build") as folder:
        whole = example("second/kustomization.yaml")
        write(folder, "kustomization.yaml", whole[:whole.index("labels:")])
        strictly(plane, name, render(bin["kubectl"], folder))
        wait_for("the second cluster's pods", lambda: len(second()) == 3, SOON_S)
        before = second()
        make_ready(plane, name, *before)
        write(folder, "kustomization.yaml", whole)
        for command in re.findall(r"^kubectl (.*\bsecond\b.*)$", page(), re.M):
            as_typed(plane, bin, name, command.replace("-k second", "-k ."), folder)
    owner = plane.get("-n", name, "statefulset", "second-troupe")["metadata"]["uid"]
    wait_for("the pods are adopted", lambda: [p.get("ownerReferences", [{}])[0].get("uid") for p in second().values()]
             == [owner] * 3, SOON_S)
    check(second()["second-troupe-0"]["uid"] == before["second-troupe-0"]["uid"], "all pods were replaced at once")


def install(plane, helm, name, release, *options):
    """Helm waits for the job, whose kubelet this function plays. No node may start before."""
    def job():
        return [key for key in pods(plane, name) if key.startswith(release + "-troupe-migrate-")]

    with subprocess.Popen([helm, "--kubeconfig", plane.kubeconfig, "-n", name, "upgrade", "--install", release, CHART, *options],
                          stdout=subprocess.DEVNULL) as process:
        try:
            wait_for("the job of " + release, lambda: process.poll() is not None or job(), 3 * SOON_S)
            check(process.poll() is None and release + "-troupe-0" not in pods(plane, name), "helm has not waited for the job")
            plane.kubectl("-n", name, "patch", "pod", *job(), "--subresource=status", "-p", '{"status": {"phase": "Succeeded"}}')
            check(process.wait(3 * SOON_S) == 0, "helm fails")
        finally:
            process.kill()


def releases_are_installed(plane, helm, name):
    with tempfile.TemporaryDirectory() as folder:
        write(folder, "shop.yaml", example("shop.yaml"))
        install(plane, helm, name, "shop", "--values", folder + "/shop.yaml")
        write(folder, "values.yaml", example("values.yaml"))
        install(plane, helm, name, "app", "--values", folder + "/values.yaml")
    install(plane, helm, name, "mail", "--set", "worker.image=mail:1,settings.worker-kinds=mail")


def each_selects_its_own(plane, name):
    """Whatever selects pods of a cluster, by the API server's reading of labels, finds all of these and no others."""
    sets = {s["metadata"]["name"]: s["spec"] for s in plane.get("-n", name, "statefulsets")["items"]}
    selectors = {(key, json.dumps(c["labelSelector"]["matchLabels"]))
                 for key, spec in sets.items() for c in spec["template"]["spec"]["topologySpreadConstraints"]}
    for found in plane.get("-n", name, "statefulsets,services,poddisruptionbudgets,networkpolicies")["items"]:
        spec = found["spec"]
        among = [spec["podSelector"], spec["ingress"][1]["from"][0]["podSelector"]] if "ingress" in spec else [spec["selector"]]
        selectors |= {(re.sub("-nodes$", "", found["metadata"]["name"]), json.dumps(s.get("matchLabels", s))) for s in among}
    for key, selector in selectors:
        labels = ",".join("%s=%s" % pair for pair in json.loads(selector).items())
        own = {"pod/%s-%d" % (key, i) for i in range(sets[key]["replicas"])}
        wait_for("%s selects the pods of %s" % (labels, key),
                 lambda: set(plane.kubectl("-n", name, "get", "pods", "-o", "name", "-l", labels).split()) == own, SOON_S)
    return len(sets)


def main():
    bin = programs()
    if bin is None:
        skip("Kubernetes or Helm is missing (tools/dev/extra-programs)")
    with control_plane(bin) as plane:
        with open(os.path.join(SOURCE, "tests/deploy/custom-resources.yaml"), encoding="utf-8") as file:
            plane.kubectl("apply", "-f", "-", text=file.read())
        plane.kubectl("wait", "--for=condition=Established", "customresourcedefinition", "--all")
        for name in CLUSTERS:
            apply(plane, bin, name)
            print("%s: taken, and its pods let in" % name)
        secrets_are_made(plane, bin, "postgres")
        an_application_is_added(plane, bin)
        the_schema_is_migrated(plane, bin, "sqlite-dev")
        print("the commands and files of docs/operations/kubernetes.md work")
        machines_are_emptied_one_at_a_time(plane, "postgres")
        print("machines are emptied one at a time")
        a_stuck_pod_is_replaced(plane, "ha")
        print("a stuck pod is replaced")
        a_second_cluster_gets_its_label(plane, bin, "postgres")
        helm = find_program("helm")
        if helm is None:
            print("left out: the chart, as there is no helm here")
        else:
            releases_are_installed(plane, helm, "postgres")
        print("%d clusters in one namespace have their own pods" % each_selects_its_own(plane, "postgres"))


main()
