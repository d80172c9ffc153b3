#!/usr/bin/env python3
"""Releases worker code with `helm upgrade` and `helm rollback`: test_releases.py BUILD

Three pods run a node and a Python worker each, under calls, messages and reminders. No call may fail, and everything
must take effect once. The application and its traffic come from tests/integration/deploys.
"""

import contextlib
import json
import os
import secrets
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from app_image import make_runtime
from control_plane import ControlPlane, control_plane, programs, wait_for
from image import WORK, look_around, make, make_image, mounted, settings
from machines import Kubelet, machines
from manifests import CHART, ROOT, find_program, skip
from releases import write_release
from surroundings import NAMESPACE, SOON_S, Clients, postgres, told, wait_settled
from traffic import Traffic

CHANGES = ("kind", "method", "parameter", "rename", "type")
IMAGES = {"shop:1": (), "shop:2": CHANGES, "shop:3": (*CHANGES, "version")}
DOCKERFILE = """FROM localhost/troupe-python
WORKDIR /srv
COPY . .
CMD ["python3", "-B", "-m", "troupe", "--reconnect", "app.py"]
"""


def make_worker_image(tag: str, context: Path) -> None:
    write_release(context / "app.py", IMAGES[tag])
    shutil.copytree(f"{ROOT}/sdk/python/src/troupe", context / "troupe", dirs_exist_ok=True)
    (context / "Dockerfile").write_text(DOCKERFILE)
    make(tag, str(context / "Dockerfile"), str(context))


class Release:
    def __init__(self, plane: ControlPlane, kubelet: Kubelet, clients: Clients) -> None:
        self.plane, self.kubelet, self.clients = plane, kubelet, clients

    def helm(self, *words: str) -> None:
        command = [find_program("helm"), "--kubeconfig", self.plane.kubeconfig, "-n", NAMESPACE, *words]
        subprocess.run(command, stdout=subprocess.DEVNULL, check=True)

    def upgrade(self, image: str, *options: str) -> None:
        values = f"sslmode=disable,worker.image={image},settings.kinds=,settings.worker-kinds=guest"
        self.helm("upgrade", "--install", "troupe", CHART, "--set", values, *options)

    def troupe(self, *words: str) -> Any:
        done = self.clients.troupe(*words, "--json")
        assert done.returncode == 0, done
        return json.loads(done.stdout)

    def call(self, entity: str, method: str, request: dict[str, Any]) -> Any:
        return self.troupe("call", entity, method, json.dumps(request)).get("reply")

    def check_pods(self, image: str) -> None:
        wait_settled(self.plane, self.kubelet, f"all pods run {image}", 3)
        pods = self.plane.call("GET", self.kubelet.path())["items"]
        images = [spec["image"] for pod in pods for spec in pod["spec"]["containers"] if spec["name"] == "worker"]
        assert images == [image] * 3, images
        methods = [method["name"] for method in self.troupe("methods", "guest")["methods"]]
        assert ("greet" in methods) == ("method" in IMAGES[image]), methods


def release_and_roll_back(release: Release) -> None:
    """The rollback removes a kind. Its pods must become ready, although they take no partitions at first."""
    release.upgrade("shop:2", "--wait")
    release.check_pods("shop:2")
    release.call("coupon/none", "show", {})
    release.helm("rollback", "troupe", "--wait")
    release.check_pods("shop:1")
    release.troupe("kinds", "forget", "coupon", "--yes")


def roll_back_stuck_release(release: Release) -> None:
    release.upgrade("shop:missing")
    wait_for("troupe-2 sticks", lambda: release.kubelet.stuck("troupe-2"), SOON_S)
    before = release.kubelet.runs()
    release.helm("rollback", "troupe", "--wait")
    release.check_pods("shop:1")
    assert release.kubelet.runs() == sorted([*before, "troupe-2"]), "other pods than troupe-2 were replaced"


def check_releases(release: Release) -> None:
    release.upgrade("shop:1", "--wait")
    release.check_pods("shop:1")
    traffic = Traffic(release.call, pause_s=1)
    with traffic.running():
        release_and_roll_back(release)
        traffic.wait_more()
        roll_back_stuck_release(release)
        release.upgrade("shop:3", "--wait")
        release.check_pods("shop:3")
        traffic.wait_more()
    traffic.check(lambda: release.troupe("outbox", "--retry"))
    wait_for("the cluster is healthy", lambda: release.clients.troupe("status").returncode == 0, SOON_S)


def main(build: str) -> None:
    look_around(build)
    if programs() is None or find_program("helm") is None:
        skip("Kubernetes or Helm is missing (tools/dev/extra-programs)")
    os.makedirs(WORK, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=WORK) as work, contextlib.ExitStack() as stack:
        make_image(build, work)
        images = {"troupe:local": (stack.enter_context(mounted("troupe")), settings("troupe"))}
        make_runtime("python")
        for tag in IMAGES:
            make_worker_image(tag, Path(work, "worker"))
            images[tag] = stack.enter_context(mounted(tag)), settings(tag)
        plane = stack.enter_context(control_plane(programs()))
        kubelet = stack.enter_context(machines(plane, NAMESPACE, images, work))
        url = stack.enter_context(postgres(5432))
        secret = Path(work, "secret")
        secret.touch(0o600)
        secret.write_text(secrets.token_hex(32))
        plane.kubectl("create", "namespace", NAMESPACE)
        plane.kubectl("label", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=restricted")
        plane.kubectl("-n", NAMESPACE, "create", "secret", "generic", "troupe-secret", f"--from-file=secret={secret}")
        for name in ("troupe-store", "troupe-store-owner"):
            plane.kubectl("-n", NAMESPACE, "create", "secret", "generic", name, f"--from-literal=url={url}")
        stack.callback(kubelet.check)
        with told(plane, work):
            check_releases(Release(plane, kubelet, Clients(build, kubelet, ("--cluster-secret-file", str(secret)))))


main(sys.argv[1])
