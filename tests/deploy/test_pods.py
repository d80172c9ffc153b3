#!/usr/bin/env python3
"""Three pods of the overlay postgres, spread over zones as in the overlay ha: real controllers, real containers, a real
database. While clients go on calling, all pods are replaced one after the other, one is evicted, an update sticks and is
taken back, two pods are added, a zone is lost, and three pods are taken away. No call may fail, and each has to count once.

    test_pods.py BUILD
"""
import os
import random
import shutil
import sys
import tempfile

from control_plane import control_plane, programs, refused, wait_for
from image import WORK, look_around, make_image, mounted, settings
from machines import machines
from manifests import ROOT, render, skip
from surroundings import NAMESPACE, SOON_S, Clients, postgres, settled, told, wait_settled

BUILD = sys.argv[1]
LEASE_TTL_S, HEALED_S = 5, 5  # a zone's loss is felt for the TTL and some seconds


def manifest(plane, work):
    """The overlay ha without its certificates, which need cert-manager."""
    overlays = ROOT + "/deploy/k8s/overlays"
    shutil.copy(overlays + "/ha/zones.yaml", work)
    with open(work + "/kustomization.yaml", "w", encoding="utf-8") as file:
        file.write("resources: [%s]\npatches: [{path: zones.yaml}]\n" % os.path.relpath(overlays + "/postgres", work))
    return render(plane.bin["kubectl"], work).replace("gigbook.so", "counter.so")


def start(plane, secret, url, work):
    plane.kubectl("create", "namespace", NAMESPACE)
    plane.kubectl("label", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=restricted")
    plane.kubectl("-n", NAMESPACE, "create", "secret", "generic", "troupe-secret", "--from-file=secret=" + secret)
    plane.kubectl("-n", NAMESPACE, "create", "secret", "generic", "troupe-store", "--from-literal=url=" + url)
    plane.kubectl("-n", NAMESPACE, "apply", "-f", "-", text=manifest(plane, work))


def check_inside(kubelet):
    """`kubectl exec troupe-0 -- troupe status`, which needs neither an address nor a secret there."""
    code, said = next(iter(kubelet.pods.values())).box.run("troupe", "status")
    if code != 0:
        sys.exit("troupe status ends with %d in a pod: %s" % (code, said))


def all_are_replaced(plane, kubelet):
    plane.kubectl("-n", NAMESPACE, "rollout", "restart", "statefulset/troupe")
    wait_for("the update begins", lambda: not settled(plane, kubelet, 3), SOON_S)
    wait_settled(plane, kubelet, "all three replaced", 3)


def one_is_evicted(plane, kubelet):
    """As `kubectl drain` does it. The budget keeps a second one from going at the same time."""
    wait_for("a pod may go", lambda: plane.allowed_to_go(NAMESPACE) == 1, SOON_S)
    plane.evict(NAMESPACE, "troupe-0")
    said = refused(plane.evict, NAMESPACE, "troupe-1")
    if said is None or "disruption budget" not in said:
        sys.exit("a second pod could be evicted while the first is away: %s" % said)
    wait_for("troupe-0 goes", lambda: not settled(plane, kubelet, 3), SOON_S)
    wait_settled(plane, kubelet, "another troupe-0", 3)


def an_update_sticks(plane, kubelet):
    """An image that nobody has. The others stay as they are, and the way back needs no other help."""
    before = kubelet.runs()
    plane.kubectl("-n", NAMESPACE, "set", "image", "statefulset/troupe", "node=troupe:missing")
    wait_for("troupe-2 sticks", lambda: kubelet.stuck("troupe-2"), SOON_S)
    plane.kubectl("-n", NAMESPACE, "rollout", "undo", "statefulset/troupe")
    wait_settled(plane, kubelet, "the update taken back", 3)
    if kubelet.runs() != before + ["troupe-2", "troupe-2"]:
        sys.exit("other pods than troupe-2 were replaced: %s, then %s" % (before, kubelet.runs()))


def scale(plane, kubelet, replicas):
    plane.kubectl("-n", NAMESPACE, "scale", "statefulset/troupe", "--replicas=%d" % replicas)
    wait_settled(plane, kubelet, "%d pods" % replicas, replicas)


def a_zone_is_lost(plane, kubelet, clients):
    """Two of five pods vanish without a word. What was acknowledged as durable is there afterwards."""
    lost = kubelet.lose_zone(2)
    wait_for("the others know it", lambda: "2 down" in clients.troupe("members").stdout, SOON_S)
    for one in lost:
        plane.kubectl("-n", NAMESPACE, "delete", "pod", one.name, "--force")
        one.ready = False
    wait_settled(plane, kubelet, "others for %s" % " and ".join(one.name for one in lost), 5)


def tell_scenario(plane, kubelet, clients):
    wait_settled(plane, kubelet, "three pods", 3)
    check_inside(kubelet)
    with clients.calling("planned"):
        all_are_replaced(plane, kubelet)
        one_is_evicted(plane, kubelet)
        an_update_sticks(plane, kubelet)
        scale(plane, kubelet, 5)
    with clients.calling("lost", "--ack", "durable", slowest_s=LEASE_TTL_S + HEALED_S):
        a_zone_is_lost(plane, kubelet, clients)
    with clients.calling("fewer"):
        scale(plane, kubelet, 2)
        scale(plane, kubelet, 3)


def main():
    look_around(BUILD)
    bin = programs()
    if bin is None:
        skip("Kubernetes or Helm is missing (tools/dev/extra-programs)")
    os.makedirs(WORK, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=WORK) as work:
        make_image(BUILD, work)
        secret = os.path.join(work, "secret")
        with open(os.open(secret, os.O_CREAT | os.O_WRONLY, 0o600), "w", encoding="utf-8") as file:
            file.write("%032x\n" % random.getrandbits(128))
        with mounted("troupe") as root, control_plane(bin) as plane, \
                machines(plane, NAMESPACE, {"troupe:local": (root, settings("troupe"))}, work) as kubelet, \
                postgres(5432) as url, told(plane, work):
            start(plane, secret, url, work)
            tell_scenario(plane, kubelet, Clients(BUILD, kubelet, ("--cluster-secret-file", secret)))


main()
