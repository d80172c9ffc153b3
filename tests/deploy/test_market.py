#!/usr/bin/env python3
"""Releases apps/market with Helm on a real kubelet: test_market.py BUILD

The image, the chart and its values come from `troupe init-deploy --helm`. Three pods are replaced
while buyers keep their tasks running. No container may restart or fail, and the seats, the ledger
and the provider's charges must agree. kubelet.py describes the machine.
"""

import contextlib
import json
import os
import re
import secrets
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path

from app_image import install, make_app_image
from children import Child
from control_plane import ControlPlane, control_plane, programs, wait_for
from image import look_around, make, run
from kubelet import GATEWAY, SUBNET, check_machine, enter, export_images, machine, run_isolated
from manifests import ROOT, find_program
from postgres_launcher import Postgres
from service import Pods, service

NAME, SOURCE = "shop-troupe", Path(ROOT, "apps/market")
MARKET, STAND_INS = f"http://{GATEWAY}:8080", f"http://{GATEWAY}:8090"
PROVIDER_MS = 2000  # slow enough that tasks are always running
SOON_S = 180


def make_releases(build: str, work: Path) -> None:
    """Build the images market:1 and market:2. The second marks its payments."""
    run(f"{ROOT}/sdk/typescript/tests/support/prepare")
    run(f"{ROOT}/tools/dev/npm-packages", str(SOURCE))  # for the stand-ins
    project = work / "market"
    shutil.copytree(SOURCE, project, ignore=shutil.ignore_patterns("node_modules", "dist"))
    troupe = install(build, work / "prefix")
    make_app_image(troupe, project, "market:1", "--helm")
    payments = project / "kinds/payments.ts"
    before, after = "cents, title, callbackUrl", 'cents, title: "second " + title, callbackUrl'
    assert before in payments.read_text()
    payments.write_text(payments.read_text().replace(before, after))
    second = work / "Dockerfile"  # one more layer saves installing the packages again
    second.write_text("FROM localhost/market:1\nCOPY payments.ts kinds/\n")
    make("market:2", str(second), str(payments.parent))
    export_images(work, "market:1", "market:2")


def get(url: str, **headers: str) -> str:
    with urllib.request.urlopen(urllib.request.Request(url, headers=headers), timeout=30) as reply:
        return reply.read().decode()


@contextlib.contextmanager
def stand_ins(work: Path) -> Iterator[dict[str, str]]:
    """Run the stand-ins, and yield the market's variables."""
    file, log = work / "stand-ins.env", work / "stand-ins.log"
    options = ["--market", MARKET, "--host", GATEWAY, "--delay-ms", str(PROVIDER_MS), "--out", file]
    command = ["node", "stand-ins/main.ts", *options]
    with log.open("w") as out, Child(command, str(log), cwd=SOURCE, stdout=out, stderr=out) as child:
        try:
            wait_for("the stand-ins run", file.exists, SOON_S)
            yield dict(line.split("=", 1) for line in file.read_text().splitlines())
        finally:
            child.kill()


def prepare(plane: ControlPlane, work: Path, database: str, variables: dict[str, str]) -> None:
    """Create the Secret, and values for a small machine and a provider without TLS."""
    plane.kubectl("label", "namespace", "default", "pod-security.kubernetes.io/enforce=restricted")
    private = {name: text for name, text in variables.items() if name.endswith(("_KEY", "_SECRET"))}
    private |= {"DATABASE_URL": database, "TROUPE_SECRET": secrets.token_hex(32)}
    literals = [f"--from-literal={name}={text}" for name, text in private.items()]
    plane.kubectl("create", "secret", "generic", NAME, *literals)
    plane.kubectl("create", "configmap", "keys", f"--from-literal=jwks={get(f'{STAND_INS}/jwks')}")
    env = {name: text for name, text in variables.items() if name not in private}
    settings = {
        name.removeprefix("TROUPE_").lower().replace("_", "-"): env.pop(name)
        for name in list(env)
        if name.startswith("TROUPE_")
    }
    settings |= {"jwt-keys": "/keys/jwks", "http-proxies": GATEWAY}
    settings["worker-wait"] = "100s"  # three pods start at once on a machine that may be busy
    values = {
        "app": {"env": env},
        "settings": settings,
        "sslmode": "disable",
        "resources": {"requests": {"cpu": "100m", "memory": "256Mi"}},
        "pod": {
            "containers": [{"name": "node", "volumeMounts": [{"name": "keys", "mountPath": "/keys"}]}],
            "volumes": [{"name": "keys", "configMap": {"name": "keys"}}],
        },
    }
    (work / "local.json").write_text(json.dumps(values))


def release(plane: ControlPlane, work: Path, pods: Pods, image: str) -> None:
    """Run the manual's command, with Helm's default timeout."""
    began = time.monotonic()
    words = f"upgrade --install shop chart --values values.yaml --set app.image={image} --wait"
    options = ["--kubeconfig", plane.kubeconfig, "--values", work / "local.json"]
    command = [find_program("helm"), *words.split(), *options]
    subprocess.run(command, cwd=work / "market", stdout=subprocess.DEVNULL, check=True)
    print(f"{image}: {time.monotonic() - began:.0f} s", flush=True)
    running = [pod["spec"]["containers"][0]["image"] for pod in plane.get("pods")["items"]]
    assert running == [image] * 3, running
    wait_for("three pods are ready", lambda: len(pods.ready()) == 3, SOON_S)


def check_pod(plane: ControlPlane) -> None:
    """A pod serves the pages, has a writable /tmp, and lets its operator in."""
    assert '<div id="root">' in get(f"{MARKET}/orgs", Accept="text/html")
    plane.kubectl("exec", f"{NAME}-0", "--", "touch", "/tmp/file")
    status = ("exec", f"{NAME}-0", "--", "troupe", "status")
    wait_for("the cluster is healthy", lambda: plane.kubectl(*status), SOON_S)
    members = plane.kubectl("exec", f"{NAME}-0", "--", "troupe", "members")
    assert all(f"{NAME}-{n}" in members for n in range(3)), members


def runs_tasks(address: str) -> bool:
    metrics = get(f"http://{address}:7781/metrics")
    return bool(re.search(r"^troupe_tasks_running\S* [1-9]", metrics, re.M))


def release_under_load(plane: ControlPlane, work: Path, pods: Pods) -> None:
    command = ["node", f"{ROOT}/tests/market/buyers.mjs", work / "stand-ins.env"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as buyers:
        try:
            assert buyers.stdout.readline() == "buying\n"
            wait_for("all pods run tasks", lambda: all(map(runs_tasks, pods.ready())), SOON_S)
            release(plane, work, pods, "localhost/market:2")
            figures, _ = buyers.communicate("call-off\n", timeout=2 * SOON_S)
            assert buyers.returncode == 0, "the buyers have failed, or the records disagree"
            print(figures, end="", flush=True)
        finally:
            buyers.kill()


def check_containers(plane: ControlPlane, pods: Pods) -> None:
    """Six containers have run, once each, and the first three have stopped in time."""
    runs = [status for pod in pods.seen() for status in pod["status"].get("containerStatuses", [])]
    nodes = [status for status in runs if status["name"] == "node"]
    codes = [status["state"].get("terminated", {}).get("exitCode") for status in nodes]
    assert codes == [0, 0, 0, None, None, None], nodes
    assert [status["restartCount"] for status in runs] == [0] * len(runs), runs
    events = [event["message"] for event in plane.get("events")["items"]]
    assert not [text for text in events if re.search("Liveness|Back-off", text)], events


@contextlib.contextmanager
def explained(plane: ControlPlane, work: Path) -> Iterator[None]:
    """Print the state of the cluster and the ends of the logs after a failure."""
    try:
        yield
    except BaseException:
        print(plane.kubectl("get", "pods,events"))
        for log in sorted([*work.glob("*.log"), *work.glob("logs/*/*/*.log")]):
            print(f"---- {log}\n{log.read_text()[-3000:]}", flush=True)
        raise


def run_market(work: Path) -> None:
    enter(work)
    database = Postgres(work, host=GATEWAY, trust=True)
    database.configure("pg_hba.conf", f"host all all {SUBNET} trust")
    with contextlib.ExitStack() as stack:
        stack.enter_context(database)
        variables = stack.enter_context(stand_ins(work))
        plane = stack.enter_context(control_plane(programs()))
        stack.enter_context(explained(plane, work))
        stack.enter_context(machine(plane, work))
        pods = Pods(plane)
        stack.enter_context(service(pods, GATEWAY, 8080))
        prepare(plane, work, database.url(), variables)
        release(plane, work, pods, "localhost/market:1")
        check_pod(plane)
        release_under_load(plane, work, pods)
        key = f"Bearer {variables['PAYMENTS_KEY']}"
        payments = json.loads(get(f"{STAND_INS}/payments?reference=", Authorization=key))
        assert {payment["title"].startswith("second ") for payment in payments} == {False, True}
        check_pod(plane)
        check_containers(plane, pods)


def main(build: str, work: str | None = None) -> None:
    if work is not None:
        os.environ["no_proxy"] = "*"
        run_market(Path(work))
        return
    look_around(build)
    check_machine()
    with tempfile.TemporaryDirectory() as folder:
        make_releases(build, Path(folder))
        sys.exit(run_isolated(build, folder))


if __name__ == "__main__":
    main(*sys.argv[1:])
