"""Starts each server on free loopback ports. Unnamed settings keep their defaults."""

import json
import os
import pwd
import shlex
import shutil
import signal
import socket
from collections.abc import Callable
from typing import Any

import install
from http_load import probe
from ports import free_port
from sandbox import HOST, Sandbox


def compile_app(box: Sandbox, name: str) -> str:
    """Compile apps/NAME.ts into the sandbox, and return the file's name."""
    modules = box.folder / "node_modules"
    if not modules.exists():
        modules.mkdir()
        (modules / "troupe").symlink_to(box.build / install.SDK)
        (modules / "pg").symlink_to(install.APPS / "node_modules/pg")
    esbuild = install.APPS / "node_modules/.bin/esbuild"
    source = install.APPS / f"{name}.ts"
    box.run(esbuild, source, "--target=es2022", f"--outfile={name}.mjs")
    return f"{name}.mjs"


def postgres(box: Sandbox) -> str:
    """Start a new PostgreSQL server, and return its URL."""
    programs, port = install.postgres_programs(), free_port()
    box.record_version("PostgreSQL", programs / "postgres")
    data = box.folder / f"postgres-{port}"
    data.mkdir(0o700)
    user: dict[str, Any] = {}
    if os.getuid() == 0:  # PostgreSQL refuses to run as root
        nobody = pwd.getpwnam("nobody")
        user = {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
        os.chown(data, nobody.pw_uid, nobody.pw_gid)
    settings = ["--username=bench", "--auth=trust", "--encoding=UTF8", "--locale=C"]
    box.run(programs / "initdb", *settings, data, **user)
    url = f"postgres://bench@{HOST}:{port}/postgres"
    command = [programs / "postgres", "-D", data, "-h", HOST, "-p", port, "-k", ""]
    box.start(
        *command,
        probe=lambda: box.run(programs / "pg_isready", "-d", url),
        stop_by=signal.SIGQUIT,
        **user,
    )
    return url


def troupe(box: Sandbox, *options: str, ready: Callable[[], object]) -> None:
    box.record_version("Troupe", box.build / install.NODE)
    box.start(
        box.build / install.NODE,
        f"--peer-listen={HOST}:0",
        f"--gossip-listen={HOST}:0",
        "--stop-linger=0",
        *options,
        probe=ready,
        stop_by=signal.SIGTERM,
    )


def troupe_typescript(box: Sandbox, store: str, *options: str) -> int:
    """Start a node with the TypeScript kinds, and return its HTTP port."""
    box.record_version("Node.js", "node")
    port = free_port()
    worker = ["node", str(box.build / install.WORKER), compile_app(box, "kinds")]
    troupe(
        box,
        f"--worker={shlex.join(worker)}",
        f"--store={store}",
        f"--listen={HOST}:0",
        f"--http-listen={HOST}:{port}",
        *options,
        ready=lambda: probe(port),
    )
    return port


def troupe_c(box: Sandbox, store: str) -> int:
    """Start a node with the C counter, and return its RPC port."""
    port = free_port()
    address = f"{HOST}:{port}"
    troupe(
        box,
        f"--kinds={box.build / install.COUNTER}",
        f"--store={store}",
        f"--listen={address}",
        ready=lambda: socket.create_connection((HOST, port)).close(),
    )
    return port


def node_pg(box: Sandbox, database: str) -> int:
    package = json.loads((install.APPS / "node_modules/pg/package.json").read_text())
    box.versions.add(f"pg {package['version']}")
    port, app = free_port(), compile_app(box, "node-pg")
    box.start("node", app, port, database, probe=lambda: probe(port))
    return port


def workerd(box: Sandbox) -> int:
    program, port = install.workerd_program(), free_port()
    box.record_version("workerd", program)
    compile_app(box, "workerd")
    (box.folder / "objects").mkdir()
    config = shutil.copy(install.WORKERD / "config.capnp", box.folder)
    address = f"--socket-addr=http={HOST}:{port}"
    box.start(program, "serve", config, address, probe=lambda: probe(port))
    return port


def redis(box: Sandbox) -> int:
    box.record_version("Redis", "redis-server")
    port = free_port()
    address = ["--bind", HOST, "--port", port]
    saving = ["--appendonly", "yes", "--appendfsync", "everysec", "--save", ""]
    box.start(
        "redis-server",
        *address,
        *saving,
        probe=lambda: box.run("redis-cli", "-h", HOST, "-p", port, "PING"),
        stop_by=signal.SIGTERM,
    )
    return port
