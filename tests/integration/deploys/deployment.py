"""Real nodes that run releases of an application. Each node's workers start in a link to a release directory."""

from __future__ import annotations

import contextlib
import hashlib
import http.client
import json
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import node_launcher
from children import wait
from ports import free_address
from postgres_launcher import Postgres
from releases import write_release

SDKS = Path(__file__).resolve().parents[3] / "sdk"
TIMEOUT_S = 180
TOKENS = {"operate": "o" * 43, "read": "r" * 43}  # by role
APPS = {"python": "app.py", "typescript": "app.ts"}
# An overloaded machine must not look like a failure.
PATIENCE = ("--lease-ttl=30s", "--worker-timeout=60s", "--worker-wait=120s", "--slow-call=0", "--slow-commit=0")


def expect(actual: object, expected: object) -> None:
    assert actual == expected, f"expected {expected!r}, got {actual!r}"


@dataclass
class Response:
    status: int
    body: Any
    ack: str | None

    def value(self) -> Any:
        assert self.status == 200, self
        return self.body


class Node:
    def __init__(self, deployment: Deployment, name: str, store: str, release: Path) -> None:
        self.name, self.env, self.address, self.web = name, deployment.client_env, free_address(), free_address()
        folder = deployment.folder / name
        folder.mkdir()
        self.link = folder / "current"
        self.link.symlink_to(release)
        self.process = node_launcher.Node(
            "troupe-node", f"--store={store}", f"--listen={self.address}", f"--http-listen={self.web}",
            f"--acl={deployment.folder}/acl", *PATIENCE, f"--worker={deployment.worker}", f"--worker-directory={self.link}",
            name=name, folder=folder, env=deployment.env | {"TEST_NODE": name},
        )

    def move_link(self, release: Path) -> None:
        self.link.with_name("next").symlink_to(release)
        self.link.with_name("next").replace(self.link)

    def troupe(self, *words: str, codes: Collection[int] = (0,)) -> Any:
        """Run a command against this node, and return its JSON output."""
        command = ["troupe", *words, "--json", "--node", self.address, "--timeout", f"{TIMEOUT_S}s"]
        done = subprocess.run(command, env=self.env, capture_output=True, text=True, check=False)
        assert done.returncode in codes, done
        return json.loads(done.stdout)

    def http(self, path: str, body: object = None, role: str = "operate") -> Response:
        """Send a GET, or with a body a POST. Nothing is retried."""
        headers = {"Authorization": "Bearer " + TOKENS[role]}
        with contextlib.closing(http.client.HTTPConnection(self.web, timeout=TIMEOUT_S + 10)) as connection:
            if body is None:
                connection.request("GET", path, headers=headers)
            else:
                connection.request("POST", path, json.dumps(body), headers | {"Content-Type": "application/json"})
            response = connection.getresponse()
            text = response.read().decode()
        is_json = text and "json" in response.getheader("Content-Type", "")
        return Response(response.status, json.loads(text) if is_json else text, response.getheader("Troupe-Ack"))

    def call(self, entity: str, name: str, /, role: str = "operate", **request: object) -> Response:
        return self.http(f"/v1/call/{entity}/{name}?timeout_ms={TIMEOUT_S * 1000}", request, role)

    def status(self) -> Any:
        return self.http("/v1/cluster/status").value()

    def troubles(self) -> set[str]:
        return {trouble["cause"] for trouble in self.status()["troubles"]}


class Deployment:
    def __init__(self, build: Path, language: str, folder: Path) -> None:
        self.language, self.folder = language, folder
        self.nodes: list[Node] = []
        self.env = os.environ | {
            "PATH": f"{build}/bin{os.pathsep}{os.environ['PATH']}",
            "PYTHONPATH": str(SDKS / "python/src"),
            "PYTHONDONTWRITEBYTECODE": "1",
        }
        self.client_env = self.env | {"TROUPE_TOKEN_FILE": str(folder / "token")}
        (folder / "token").touch(0o600)
        (folder / "token").write_text(TOKENS["operate"])
        (folder / "acl").write_text("".join(
            f"token {hashlib.sha256(token.encode()).hexdigest()} {role}-user\nbind {role} {role}-user\n"
            for role, token in TOKENS.items()
        ))
        if language == "python":
            self.worker = shlex.join([sys.executable, "-m", "troupe", "app.py"])
        else:
            self.install_packages(build)
            self.worker = shlex.join(["node", f"{folder}/node_modules/troupe/dist/worker/main.js", "app.ts"])

    def install_packages(self, build: Path) -> None:
        package, modules = build / "share/troupe/typescript", self.folder / "node_modules"
        if shutil.which("node") is None or not (package / "package.json").exists():
            print("skipped: Node.js or the package for TypeScript is missing")
            sys.exit(77)
        shutil.copytree(package, modules / "troupe")
        for name in ("tsx", "zod"):
            (modules / name).symlink_to(SDKS / "typescript/node_modules" / name)
        (self.folder / "package.json").write_text('{"type": "module"}')

    def release(self, *changes: str) -> Path:
        """Return the directory of the release with these changes."""
        folder = self.folder / "releases" / ("-".join(sorted(changes)) or "first")
        if not folder.exists():
            write_release(folder / APPS[self.language], changes)
        return folder

    def is_balanced(self) -> bool:
        ring = self.nodes[0].troupe("ring")
        return bool(ring["settled"]) and sum(int(node["owned"]) > 0 for node in ring["nodes"]) == len(self.nodes)


@contextlib.contextmanager
def deployed(build: str, language: str, nodes: int, postgres: bool = False) -> Iterator[Deployment]:
    """Run the first release. The nodes must stop cleanly at the end."""
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        deployment = Deployment(Path(build).resolve(), language, Path(folder))
        store = stack.enter_context(Postgres(folder)).url() if postgres else f"sqlite:{folder}/db"
        for number in range(1, nodes + 1):
            node = Node(deployment, f"n{number}", store, deployment.release())
            deployment.nodes.append(node)
            stack.enter_context(node.process).wait_ready(TIMEOUT_S)
        wait("all nodes own partitions", deployment.is_balanced, TIMEOUT_S)
        yield deployment
        for node in deployment.nodes:
            node.process.terminate()
        for node in deployment.nodes:
            expect(node.process.wait(TIMEOUT_S), 0)
