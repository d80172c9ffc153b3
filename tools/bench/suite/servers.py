"""Starts nodes and peers on free loopback ports. Unnamed settings keep their defaults."""

import json
import shlex
import shutil
import signal
import socket
import subprocess
import sys
from pathlib import Path
from typing import Any
from urllib.request import ProxyHandler, build_opener

import install
from ports import free_port
from results import BenchError
from sandbox import HOST, Sandbox

SQLITE = "sqlite:troupe.db"


def link_packages(box: Sandbox) -> None:
    """Let scripts in the sandbox import the build's SDK and the apps' packages."""
    box.record_version("Node.js", "node")
    modules = box.folder / "node_modules"
    if not modules.exists():
        modules.mkdir()
        (modules / "troupe").symlink_to(box.build / install.SDK)
        for name in "pg", "@opentelemetry":
            (modules / name).symlink_to(install.npm_packages(install.APPS) / name)


def compile_app(box: Sandbox, source: str | Path) -> str:
    """Bundle a TypeScript file of apps/, or any other, and return the bundle's name."""
    link_packages(box)
    path = install.APPS / source
    esbuild = install.npm_packages(install.APPS) / ".bin/esbuild"
    flags = ["--bundle", "--platform=node", "--format=esm", "--target=es2022"]
    external = "troupe", "pg", "@opentelemetry/*", "cloudflare:workers"
    flags += [f"--external:{name}" for name in external]
    box.run(esbuild, path, *flags, f"--outfile={path.stem}.mjs")
    return f"{path.stem}.mjs"


def typescript_worker(box: Sandbox, source: str | Path = "kinds.ts") -> str:
    """Return the option that gives a node these kinds."""
    command = ["node", str(box.build / install.WORKER), compile_app(box, source)]
    return f"--worker={shlex.join(command)}"


def python_worker(box: Sandbox, source: str) -> str:
    """Return the option that gives a node the kinds of a Python file in apps/."""
    box.record_version("Python", sys.executable)
    box.environment["PYTHONPATH"] = str(box.build / install.PYTHON_SDK)
    box.environment["PYTHONPYCACHEPREFIX"] = str(box.folder)
    command = [sys.executable, "-m", "troupe", str(install.APPS / source)]
    return f"--worker={shlex.join(command)}"


class Driver:
    """A script of drivers/, which runs its cases on request and so stays warm."""

    def __init__(self, box: Sandbox, script: str, *arguments: object) -> None:
        self.script = compile_app(box, install.HERE / "drivers" / script)
        pipes = dict.fromkeys(("stdin", "stdout"), subprocess.PIPE)
        self.process = box.spawn(("node", self.script, *arguments), text=True, **pipes)
        box.enter_context(self.process)
        box.callback(self.process.kill)

    def run(self, case: str, **options: object) -> Any:
        print(json.dumps([case, options]), file=self.process.stdin, flush=True)
        if not (line := self.process.stdout.readline()):
            raise BenchError(f"{self.script} failed in the case {case}")
        return json.loads(line)


class Node:
    """A running node, with RPC at `address` and HTTP at `port`."""

    def __init__(self, box: Sandbox, store: str, *options: str) -> None:
        self.box, self.port, self.metrics_port = box, free_port(), free_port()
        self.address = f"{HOST}:{free_port()}"
        self.ready = box.folder / f"{self.port}.ready"
        self.options = [f"--store={store}", *options]
        self.start()

    def start(self, *options: str) -> None:
        self.ready.unlink(missing_ok=True)
        self.server = self.box.start(
            self.box.build / install.NODE,
            f"--listen={self.address}",
            f"--http-listen={HOST}:{self.port}",
            f"--probe-listen={HOST}:{self.metrics_port}",
            f"--peer-listen={HOST}:0",
            f"--gossip-listen={HOST}:0",
            f"--ready-file={self.ready}",
            "--stop-linger=0",
            *self.options,
            *options,
            probe=self.ready.stat,
            stop_by=signal.SIGTERM,
        )

    def pid(self) -> int:
        """Return the ID of the node's process, which is its guardian's child."""
        guardian = self.server.process.pid
        children = Path(f"/proc/{guardian}/task/{guardian}/children").read_text()
        return int(children.split()[0])

    def metric(self, name: str) -> float:
        """Return the sum of a metric's series."""
        url = f"http://{HOST}:{self.metrics_port}/metrics"
        with build_opener(ProxyHandler({})).open(url) as reply:
            lines = reply.read().decode().splitlines()
        series = [line for line in lines if line.startswith((f"{name} ", f"{name}{{"))]
        if not series:
            raise BenchError(f"the node has no metric {name}")
        return sum(float(line.split()[-1]) for line in series)

    def restart(self) -> None:
        """Restart without preloading, so that all data has to come from the store."""
        self.server.stop()
        self.start("--warm-entities=0")


def listener(box: Sandbox, port: int, *command: object) -> int:
    box.start(*command, probe=lambda: socket.create_connection((HOST, port)).close())
    return port


def record_package(box: Sandbox, project: Path, name: str) -> None:
    package = install.npm_packages(project) / name / "package.json"
    box.notes.versions.add(f"{name} {json.loads(package.read_text())['version']}")


def node_pg(box: Sandbox, database: str, source: str = "node-pg.ts") -> int:
    record_package(box, install.APPS, "pg")
    port = free_port()
    return listener(box, port, "node", compile_app(box, source), port, database)


def workerd(box: Sandbox) -> int:
    program, port = install.workerd_program(), free_port()
    box.record_version("workerd", program)
    compile_app(box, "workerd.ts")
    (box.folder / "objects").mkdir()
    config = shutil.copy(install.WORKERD / "config.capnp", box.folder)
    address = f"--socket-addr=http={HOST}:{port}"
    return listener(box, port, program, "serve", config, address)


def redis(box: Sandbox, fsync: str) -> int:
    box.record_version("Redis", "redis-server")
    port = free_port()
    address = ["--bind", HOST, "--port", port]
    saving = ["--appendonly", "yes", "--appendfsync", fsync, "--save", ""]
    box.start(
        "redis-server",
        *address,
        *saving,
        probe=lambda: box.run("redis-cli", "-h", HOST, "-p", port, "PING"),
        stop_by=signal.SIGTERM,
    )
    return port
