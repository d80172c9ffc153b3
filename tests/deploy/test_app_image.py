"""Follows docs/operations/deploy.md from the pip and npm packages to running containers.

    test_app_image.py BUILD

Buildah builds the generated Dockerfiles, and runc runs the images without rights and with a
read-only root.
"""

import contextlib
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from app_image import make_app_image
from children import DEADLINE_S, wait
from container import Container, alone, bundle, ip
from image import WORK, look_around, mounted, run, settings
from manifests import ROOT, skip
from postgres_launcher import Postgres

BUILD = os.path.abspath(sys.argv[1])
SECRET = "s" * 32
PREFIX = f"troupe-app-{os.getpid()}"
PYTHON_APP = """
import os, tempfile, time
import six
from troupe import BlockingTask, Entity, durable, read, task

@task
def block(t: BlockingTask[None]) -> None:
    open(tempfile.gettempdir() + "/task-runs", "w").close()
    time.sleep(600)

class Shop(Entity):
    n: int

    @durable
    def add(self) -> int:
        self.n += 1
        return self.n

    @durable
    def work(self) -> None:
        self.start_task(block)

    @read
    def files(self) -> list[str]:
        return [six.__version__, *os.listdir()]
"""
PYTHON_LISTS = {
    "requirements.txt": "six==1.16.0 # for troupe-py\r\ntroupe_py @ file:///a.whl\r\ntroupe\r\n",
    "pyproject.toml": """[project]
name = "shop"
version = "1"
requires-python = ">=3.15"
dependencies = ["six==1.16.0"]
""",
}


def http(network, path, *options):
    """Return the status and the body of a request from inside a container's network."""
    command = ["ip", "netns", "exec", network, "curl", "-s", "-m", "30", "-w", "\n%{http_code}"]
    command += ["--noproxy", "*", *options, f"http://127.0.0.1:8080{path}"]
    body, _, status = subprocess.run(
        command, capture_output=True, text=True, check=False
    ).stdout.rpartition("\n")
    return int(status), body


def call(network, path):
    return http(network, f"/v1/call/{path}", "--json", "{}")


def prepare(work, name, root, image, env, volumes):
    """Write a container's bundle, and return its folder. Only /tmp and the volumes are writable."""
    folder = Path(tempfile.mkdtemp(dir=work))
    (folder / "tmp").mkdir()
    (folder / "tmp").chmod(0o1777)
    volumes = {"/tmp": str(folder / "tmp"), **volumes}
    bundle(str(folder), name, root, image, env, volumes, hostname="localhost")
    return folder


def await_health(box, image):
    def is_healthy():
        assert box.process.poll() is None, "the container has exited"
        return box.run("sh", "-c", image["Healthcheck"]["Test"][1])[0] == 0

    wait("the container is healthy", is_healthy)


def stop(box):
    box.signal("TERM")
    assert box.process.wait(DEADLINE_S) == 0


@contextlib.contextmanager
def two_networks():
    names = [f"{PREFIX}-{n}" for n in (1, 2)]
    with contextlib.ExitStack() as stack:
        for name in names:
            ip("netns", "add", name)
            stack.callback(ip, "netns", "delete", name)
        ip("-n", names[0], "link", "add", "eth0", "type", "veth", "peer", "eth0", "netns", names[1])
        for n, name in enumerate(names, 1):
            ip("-n", name, "address", "add", f"10.1.2.{n}/24", "dev", "eth0")
            for link in ("lo", "eth0"):
                ip("-n", name, "link", "set", link, "up")
        yield names


def replace_containers(work, root, image, database):
    """A release with an overlap, then one in which the old container is killed during a task."""
    url = "postgres://postgres@/postgres?host=/database"
    env = {"DATABASE_URL": url, "TROUPE_SECRET": SECRET}
    database.folder.chmod(0o755)
    with two_networks() as (one, two), contextlib.ExitStack() as stack:

        def start(network):
            folder = prepare(work, network, root, image, env, {"/database": str(database.folder)})
            box = stack.enter_context(contextlib.closing(Container(str(folder), network)))
            await_health(box, image)
            return box, folder

        old, _ = start(one)
        assert all(call(one, f"shop/{n}/add") == (200, "1") for n in range(12))
        new, folder = start(two)
        for count, network in (("2", two), ("3", one)):
            assert all(call(network, f"shop/{n}/add") == (200, count) for n in range(12))
        stop(old)
        assert call(two, "shop/1/work")[0] == 401
        code, said = new.run("troupe", "call", "shop/1", "files", "--json")
        assert code == 0 and "1.16.0" in said and ".env" not in said, said
        assert new.run("troupe", "call", "shop/1", "work")[0] == 0
        wait("the task runs", (folder / "tmp/task-runs").exists)
        new.signal("KILL")
        new.process.wait(DEADLINE_S)
        last, folder = start(one)
        assert all(call(one, f"shop/{n}/add") == (200, "4") for n in range(12))
        wait("the task runs again", (folder / "tmp/task-runs").exists)
        stop(last)


def python_project(work, packages):
    run(sys.executable, "-m", "venv", f"{work}/venv")
    run(f"{work}/venv/bin/pip", "install", *map(str, packages.glob("*.whl")))
    troupe = f"{work}/venv/bin/troupe"
    for name in ("uv.lock", *reversed(PYTHON_LISTS)):
        project = Path(tempfile.mkdtemp(dir=work))
        secrets = [".env", ".npmrc", "web/.npmrc", "config/secret", "secret/password"]
        files = {"app.py": PYTHON_APP, "src/secret/page.py": ""} | dict.fromkeys(secrets, "PASSWORD=1")
        files["acl"] = "version 2\nbind visitor @anybody\nallow visitor shop add\n"
        listed = "pyproject.toml" if name == "uv.lock" else name
        for file, text in {**files, listed: PYTHON_LISTS[listed]}.items():
            (project / file).parent.mkdir(parents=True, exist_ok=True)
            (project / file).touch(0o600)
            (project / file).write_text(text)
        if name == "uv.lock":
            run(f"{work}/venv/bin/pip", "install", "uv")
            run(f"{work}/venv/bin/uv", "lock", "--project", str(project))
        subprocess.run([troupe, "init-deploy"], cwd=project, check=True)
        with (project / ".dockerignore").open("a") as ignored:
            ignored.write("!src/secret\n")  # as its comment advises
        make_app_image(troupe, project, "app-python")
        with mounted("app-python") as root:
            assert list(Path(root).glob("opt/python/lib/*/site-packages/six-1.16.0*")), name
            assert not [file for file in secrets if Path(root, "app", file).exists()]
            assert Path(root, "app/src/secret/page.py").exists()
    with (
        tempfile.TemporaryDirectory() as folder,
        Postgres(folder, host="", trust=True) as database,
        mounted("app-python") as root,
    ):
        replace_containers(work, root, settings("app-python"), database)


def react_project(work, packages):
    run("npm", "install", "--prefix", f"{work}/npm", *map(str, packages.glob("*.tgz")))
    troupe, project = f"{work}/npm/node_modules/.bin/troupe", Path(work, "board")
    run(troupe, "new-kind", "board", "--react", "--dir", str(project))
    run("npm", "install", "--prefix", str(project))
    run("npm", "pkg", "set", "--prefix", str(project), "scripts.postinstall=touch generated")
    subprocess.run([troupe, "token", "key"], cwd=project, check=True)
    token = run(troupe, "token", "sign", "--for", "ann", "--key", f"{project}/jwt.key").split()[-1]
    for file in (".npmrc", "src/.npmrc"):
        (project / file).write_text("fund=false\n")
    make_app_image(troupe, project, "app-react")
    image, data = settings("app-react"), Path(work, "data")
    data.mkdir()
    os.chown(data, 10001, 10001)
    env = {"TROUPE_JWT_KEYS": "jwks.json", "TROUPE_JWT_ISSUER": "troupe"}
    env["TROUPE_JWT_AUDIENCE"] = "troupe"
    with mounted("app-react") as root:
        assert not any(Path(root, "app", name).exists() for name in ("jwt.key", ".npmrc", "src/.npmrc"))
        assert Path(root, "app/generated").exists()
        locks = [Path(folder, "package-lock.json") for folder in (project, f"{root}/app")]
        ours, theirs = (json.loads(lock.read_text())["packages"] for lock in locks)
        assert ours["node_modules/react"]["version"] == theirs["node_modules/react"]["version"]
        with alone(str(prepare(work, PREFIX, root, image, env, {})), PREFIX) as box:
            assert box.process.wait(DEADLINE_S) == 2, "it runs without a volume"
        for text in ("first", "second"):
            folder = prepare(work, PREFIX, root, image, env, {"/data": str(data)})
            with alone(str(folder), PREFIX) as box:
                await_health(box, image)
                status, page = http(PREFIX, "/boards/1", "-H", "Accept: text/html")
                assert status == 200 and 'src="/assets/' in page, page
                assert http(PREFIX, "/v1/view/board/1")[0] == 401
                login = ("-H", f"Authorization: Bearer {token}")
                body = json.dumps({"text": text})
                assert http(PREFIX, "/v1/call/board/1/post", "--json", body, *login)[0] == 200
                assert "first" in http(PREFIX, "/v1/view/board/1", *login)[1]
                stop(box)
    return project


def check_compose(project):
    compose = Path(ROOT, "build/compose/bin/docker-compose")
    if not compose.exists():
        skip("Compose is missing; tools/dev/extra-programs installs it")
    text = (project / "compose.yaml").read_text()
    (command,) = [line[1:] for line in text.splitlines() if "openssl" in line]
    subprocess.run(["sh", "-ec", command], cwd=project, check=True)
    said = run(str(compose), "--project-directory", str(project), "config", "--format", "json")
    app, database = (json.loads(said)["services"][name]["environment"] for name in ("app", "database"))
    assert len(app["TROUPE_SECRET"]) == 64
    assert app["DATABASE_URL"] == f"postgres://app:{database['POSTGRES_PASSWORD']}@database/app"


def main():
    look_around(BUILD)
    os.makedirs(WORK, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=WORK) as work:
        packages = Path(work, "packages")
        options = ["--no-setup", "--no-debian", "--build", BUILD, "--out", str(packages)]
        run(f"{ROOT}/tools/package", *options)
        python_project(work, packages)
        check_compose(react_project(work, packages))


main()
