#!/usr/bin/env python3
"""Upgrades three pods of an earlier release by the commands of docs/reference/compatibility.md: stop, migrate, start.

    test_versions.py BUILD RELEASE_FOLDER [helm|kustomize]

The release is installed from its own chart or manifests, and its `troupe` command is the client throughout.
tools/dev/old-release builds it. test_pods.py and test_releases.py replace pods that have the same protocol number.
"""

import contextlib
import os
import re
import secrets
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from control_plane import ControlPlane, control_plane, programs, wait_for
from image import WORK, look_around, make_image, make_node, mounted, settings
from machines import Kubelet, machines
from manifests import CHART, ROOT, find_program, skip
from surroundings import (
    COUNTERS,
    NAMESPACE,
    SOON_S,
    Clients,
    postgres,
    told,
    wait_settled,
)

BUILD, OLD = sys.argv[1], Path(sys.argv[2])
OLD_BUILD = OLD / "build/release"
OLD_IMAGE, NEW_IMAGE = "troupe:old", "registry.example/troupe:NEW"
ADVICE = "To upgrade: stop all nodes, migrate, start"


@dataclass
class Cluster:
    plane: ControlPlane
    kubelet: Kubelet
    clients: Clients
    work: Path

    def shell(self, script: str, *, check: bool = True) -> int:
        """Run commands in the work folder, and return their exit code."""
        path = f"{Path(self.plane.bin['kubectl']).parent}:{os.environ['PATH']}"
        env = os.environ | {"KUBECONFIG": self.plane.kubeconfig, "PATH": path}
        return subprocess.run(["sh", "-exc", script], cwd=self.work, env=env, check=check).returncode

    def expect_pods(self, image: str) -> None:
        wait_settled(self.plane, self.kubelet, f"three pods of {image}", 3)
        assert self.images() == [image] * 3, self.images()

    def images(self) -> list[str]:
        pods = self.plane.get("pods", "-l", "app.kubernetes.io/name=troupe")["items"]
        return [pod["spec"]["containers"][0]["image"] for pod in pods]

    def upgrade(self, tool: str) -> None:
        """Run the page's commands. The stop must save the changes that were acknowledged from memory."""
        page = Path(ROOT, "docs/reference/compatibility.md").read_text()
        (commands,) = re.findall(rf"^```sh {tool}\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)
        self.increment()
        self.shell(commands.replace("shop-troupe", "troupe").replace("upgrade shop", "upgrade troupe"))
        self.expect_pods(NEW_IMAGE)
        self.increment()
        self.clients.check("kept", [2] * COUNTERS)

    def increment(self) -> None:
        for n in range(COUNTERS):
            done = self.clients.troupe("call", f"counter/kept-{n}", "incr", "--ack", "memory")
            assert done.returncode == 0, done


@contextlib.contextmanager
def new_database(plane: ControlPlane) -> Iterator[None]:
    names = "troupe-store", "troupe-store-owner"
    with postgres(5432) as url:
        for name in names:
            plane.kubectl("create", "secret", "generic", name, f"--from-literal=url={url}")
        yield
        plane.kubectl("delete", "secret", *names)


def with_helm(cluster: Cluster) -> None:
    def choose(chart: Path, image: str) -> None:
        shutil.rmtree(cluster.work / "chart", ignore_errors=True)
        shutil.copytree(chart, cluster.work / "chart")
        (cluster.work / "values.yaml").write_text(f"image: {image}\nsslmode: disable\nsettings: {{kinds: counter.so}}\n")

    choose(OLD / "deploy/helm/troupe", OLD_IMAGE)
    cluster.shell("helm install troupe chart --values values.yaml --wait")
    cluster.expect_pods(OLD_IMAGE)

    # A release without the stop fails, and the old pods keep serving.
    choose(Path(CHART), NEW_IMAGE)
    with cluster.clients.calling("refused", "--ack", "durable"):
        assert cluster.shell("helm upgrade troupe chart --values values.yaml --wait", check=False) != 0
    assert any(ADVICE in log.read_text() for log in cluster.work.glob("troupe-migrate-*.log"))
    cluster.expect_pods(OLD_IMAGE)

    cluster.upgrade("helm")
    cluster.shell("helm uninstall troupe")


def with_kustomize(cluster: Cluster) -> None:
    def choose(source: Path, image: str) -> None:
        shutil.rmtree(cluster.work / "deploy", ignore_errors=True)
        shutil.copytree(source / "deploy/k8s", cluster.work / "deploy/k8s")
        name, tag = image.split(":")
        (cluster.work / "shop").mkdir(exist_ok=True)
        (cluster.work / "shop/kustomization.yaml").write_text(
            "resources: [../deploy/k8s/overlays/postgres]\n"
            f"images: [{{name: troupe, newName: {name}, newTag: {tag}}}]\n"
            "configMapGenerator: [{name: troupe-settings, behavior: merge, literals: [TROUPE_KINDS=counter.so]}]\n"
        )

    choose(OLD, OLD_IMAGE)
    cluster.shell(f"""
        kubectl kustomize deploy/k8s/overlays/migrate | sed 's|troupe:local|{OLD_IMAGE}|' | kubectl apply -f -
        kubectl wait --for=condition=complete --timeout=5m job/troupe-migrate
        kubectl apply -k shop""")
    cluster.expect_pods(OLD_IMAGE)
    choose(Path(ROOT), NEW_IMAGE)
    cluster.upgrade("kustomize")
    cluster.shell("kubectl delete -k shop")


def make_old_image(stage: Path) -> None:
    (stage / "product/usr/lib/troupe").mkdir(parents=True)
    shutil.copytree(OLD_BUILD / "bin", stage / "product/usr/bin")
    shutil.copy(OLD_BUILD / "lib/counter.so", stage / "product/usr/lib/troupe")
    make_node("troupe-old", str(stage))


def main(chosen: list[str]) -> None:
    if not (OLD / "built").exists():
        skip("the last release is not built (tools/dev/old-release)")
    look_around(BUILD)
    if programs() is None or find_program("helm") is None:
        skip("Kubernetes or Helm is missing (tools/dev/extra-programs)")
    os.makedirs(WORK, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=WORK) as work, contextlib.ExitStack() as stack:
        make_old_image(Path(work, "old"))
        make_image(BUILD, work)
        tags = {OLD_IMAGE: "troupe-old", NEW_IMAGE: "troupe"}
        images = {image: (stack.enter_context(mounted(tag)), settings(tag)) for image, tag in tags.items()}
        plane = stack.enter_context(control_plane(programs()))
        kubelet = stack.enter_context(machines(plane, NAMESPACE, images, work))
        secret = Path(work, "secret")
        secret.touch(0o600)
        secret.write_text(secrets.token_hex(32))
        plane.kubectl("create", "namespace", NAMESPACE)
        plane.kubectl("config", "set-context", "--current", "--namespace", NAMESPACE)
        plane.kubectl("create", "secret", "generic", "troupe-secret", f"--from-file=secret={secret}")
        clients = Clients(str(OLD_BUILD), kubelet, ("--cluster-secret-file", str(secret)))
        cluster = Cluster(plane, kubelet, clients, Path(work))
        stack.callback(kubelet.check)
        for tool, scenario in {"helm": with_helm, "kustomize": with_kustomize}.items():
            if not chosen or tool in chosen:
                with new_database(plane), told(plane, work):
                    scenario(cluster)
                    wait_for("the pods have ended", lambda: not cluster.images(), SOON_S)


main(sys.argv[3:])
