"""`troupe start` with the variables that a hosting platform sets.

start.py BUILD alone|cluster
"""

import contextlib
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
from pathlib import Path

from children import DEADLINE_S, Child, read_if_exists, wait
from ports import free_port
from postgres_launcher import Postgres

BUILD = Path(sys.argv[1]).absolute()
ROOT = Path(__file__).parents[3]
TROUPE = str(BUILD / "bin/troupe")
SECRET = "s" * 32
OWN = "10.1.2.3"
APP = """
import os, time
from troupe import BlockingTask, Entity, durable, soon, task

if "TROUPE_SECRET" in os.environ:
    raise RuntimeError("the worker has TROUPE_SECRET")

@task
def block(t: BlockingTask[None]) -> None:
    open("task-runs", "w").close()
    time.sleep(600)

class Shop(Entity, persist_interval=600):
    n: int

    @durable
    def add(self) -> int:
        self.n += 1
        return self.n

    @soon
    def hurry(self) -> int:
        self.n += 1
        return self.n

    @durable
    def work(self) -> None:
        self.start_task(block)
"""
BACKEND = """
from app import Shop
from troupe import Client

with Client() as troupe:
    assert [troupe(Shop, f"new-{n}").add() for n in range(8)] == [1] * 8
"""
ACL = "version 2\nbind visitor @anybody\nallow visitor shop add\n"
VERSION_OF_SHOP = "SELECT version FROM troupe.entity WHERE kind = 'shop' AND id = '1'"


def run(*words, **variables):
    done = subprocess.run(
        [TROUPE, *words],
        env={**os.environ, **variables},
        capture_output=True,
        text=True,
        timeout=DEADLINE_S,
        check=False,
    )
    return done.returncode, (done.stdout + done.stderr).strip()


class Started(Child):
    """One `troupe start`, in its own process group."""

    def __init__(self, *options, file="app.py", **variables):
        self.port = free_port()
        self.log = Path(f"{self.port}.log")
        env = {**os.environ, "PORT": f" {self.port}\r", **variables}
        with self.log.open("ab") as log:
            command = [TROUPE, "start", file, *options]
            super().__init__(command, self.log, env=env, stderr=log, start_new_session=True)

    def __exit__(self, error, *_):
        self.crash()
        if error is not None:
            print(read_if_exists(self.log)[-4000:], file=sys.stderr)

    def crash(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.pid, signal.SIGKILL)
        self.wait(DEADLINE_S)

    def http(self, path, method="GET", **headers):
        body = b"{}" if method == "POST" else None
        headers["Content-Type"] = "application/json"
        request = urllib.request.Request(f"http://127.0.0.1:{self.port}{path}", body, headers)
        try:
            with urllib.request.urlopen(request, timeout=DEADLINE_S) as response:
                return response.status, response.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()
        except OSError as error:
            return 0, str(error)

    def call(self, path, **headers):
        return self.http(f"/v1/call/{path}", "POST", **headers)

    def ready(self):
        wait("the node is ready", lambda: self.http("/readyz")[0] == 200)
        said = wait("it says so", lambda: re.search('"advertised":"(.*?)"', self.log.read_text()))
        self.node = said[1]
        return self

    def operate(self, *words):
        code, said = run("--node", self.node, "--timeout", "30s", *words, TROUPE_SECRET=SECRET)
        assert code == 0, said
        return said

    def stop(self):
        self.terminate()
        assert self.wait(DEADLINE_S) == 0


def mistakes_are_named():
    url = "postgres://shop:hunter2@127.0.0.1:1/shop"
    Path("node.conf").write_text(f"Store = {url}\n")
    for options, variables, cause in [
        ([], {"DATABASE_URL": url}, "TROUPE_SECRET is not set"),
        ([], {"DATABASE_URL": url, "TROUPE_SECRET": "short"}, "$TROUPE_SECRET: line 1 has 5"),
        ([], {"DATABASE_URL": "mysql://shop:hunter2@db/shop"}, "DATABASE_URL must look like"),
        ([], {"DATABASE_URL": ""}, "DATABASE_URL must look like"),
        ([], {"PORT": "http"}, "PORT must be a number"),
        ([], {"PORT": "65536"}, "PORT must be a number"),
        ([], {"TROUPE_TASK_GRACE": "1m"}, "task-grace does not fit into stop-budget"),
        (["--volume", "."], {}, "is not a volume"),
        (["--set", "config=node.conf"], {}, "TROUPE_SECRET is not set"),
        (["--acl", "absent"], {}, "absent"),
    ]:
        code, said = run("start", "app.py", *options, **variables)
        assert code == 2 and cause in said and "hunter2" not in said, (variables, code, said)


def an_env_file_rules_out_sqlite():
    Path("src").mkdir()
    Path("src/app.py").write_text(APP)
    for name, text in [
        (".env", "\ufeffDATABASE_URL=postgres://shop:hunter2@db/shop\r\n"),
        (".env.production", "A=1\n export TROUPE_STORE = 'postgres://shop:hunter2@db/shop'"),
    ]:
        Path(name).write_text(text)
        for file in ("app.py", "src/app.py"):
            code, said = run("start", file)
            assert code == 2 and f"{name} sets" in said and "hunter2" not in said, (code, said)
        Path(name).unlink()
    assert not list(Path().rglob("troupe.db"))
    Path(".env").write_text('# DATABASE_URL=postgres://db\nDATABASE_URL=""\nDATABASE_URL_2=x\n')


def it_never_forgets_its_data(database):
    Path("moving").mkdir()
    os.chdir("moving")
    Path("app.py").write_text(APP)
    url = database.url()
    shared = {"DATABASE_URL": url, "TROUPE_SECRET": SECRET, "TROUPE_CLUSTER": "moving"}
    alone = {"TROUPE_SECRET": SECRET, "TROUPE_CLUSTER": "moving"}

    def adds(variables, expected):
        with Started(**variables) as app:
            assert app.ready().operate("call", "shop/1", "add") == expected
            app.stop()

    def refuses(variables, advice, *options):
        code, said = run("start", "app.py", *options, PORT=str(free_port()), **variables)
        assert code == 2 and "is empty" in said and advice in said, (variables, code, said)

    adds(alone, "1")
    refuses(alone | {"TROUPE_CLUSTER": "other"}, "TROUPE_CLUSTER")
    refuses(alone, "troupe-data", "--data", "elsewhere")
    Path("troupe-data/store").unlink()  # an earlier release wrote no note
    refuses(shared, "troupe-node copy")
    source = "sqlite:troupe-data/troupe.db"
    copy = [BUILD / "bin/troupe-node", "copy", "--cluster", "moving", "--from", source, "--to", url]
    subprocess.run(copy, check=True, timeout=DEADLINE_S)
    adds(shared, "2")
    for path in Path("troupe-data").glob("troupe.db*"):
        path.unlink()
    refuses(alone, "restore DATABASE_URL")
    refuses(shared | {"TROUPE_CLUSTER": "other"}, "TROUPE_CLUSTER")
    assert not Path("troupe-data/troupe.db").exists()
    adds(shared, "3")


def without_variables_it_is_closed():
    with Started() as app:
        assert app.ready().node == "127.0.0.1:7700"
        assert app.call("shop/1/add")[0] == 401
        assert app.call("shop/1/add", Authorization="Bearer dev:ann")[0] == 401
        assert app.http("/metrics")[0] == 401
        assert run("--node", app.node, "call", "shop/1", "add")[0] != 0
        secret = Path("troupe-data/secret").absolute()
        assert f"TROUPE_CLUSTER_SECRET_FILE={secret}" in read_if_exists(app.log)
        assert secret.stat().st_mode & 0o077 == 0
        words = ["--node", app.node, "call", "shop/1", "add", "--timeout", "30s"]
        assert run(*words, TROUPE_CLUSTER_SECRET_FILE=str(secret)) == (0, "1")
        with Started() as second:
            assert second.wait(DEADLINE_S) == 4, "two nodes share the SQLite file"
        app.stop()


def it_serves_the_project():
    Path("acl").write_text(ACL)
    Path("dist").mkdir()
    Path("dist/index.html").write_text("the page")
    with Started("--set", "Stop_Budget=3s", TROUPE_SECRET=f' "{SECRET}"\r\n') as app:
        app.ready()
        assert SECRET not in Path(f"/proc/{app.pid}/environ").read_text()
        assert app.call("shop/1/add") == (200, "2"), "the data of the last start is missing"
        assert app.call("shop/1/work")[0] == 401
        status, text = app.http("/v1/cluster/status")
        assert status == 200 and '"serving"' in text and "troupe.db" not in text, text
        assert app.http("/v1/nodes/other/status")[0] in (401, 403)
        for path in ("/", "/app/", "/gigs/7"):
            assert app.http(path, Accept="text/html") == (200, "the page"), path
        app.operate("reload", "--check")
        app.operate("call", "shop/1", "work")
        wait("the task runs", Path("task-runs").exists)
        app.stop()  # the default of task-grace would outlast the deadline


def it_converts_typescript_pages():
    run("new-kind", "board", "--typescript")
    with Started(file="board/app.ts", TROUPE_SECRET=SECRET) as app:
        status, page = app.ready().http("/")
        assert status == 200 and "importmap" in page and "WebSocket" not in page, page
        assert '"/page.ts":"/page.ts.js"' in page and app.http("/page.ts.js")[0] == 200
        client = """import { Client } from "troupe";
            const troupe = new Client();
            await troupe.call("board/1", "write", { text: "hello" });
            await troupe.close();"""
        env = {**os.environ, "TROUPE_NODE": app.node, "TROUPE_SECRET": f" '{SECRET}'"}
        command = ["node", "--input-type=module", "-e", client]
        subprocess.run(command, cwd="board", env=env, check=True, timeout=DEADLINE_S)
        assert app.operate("call", "board/1", "show") == '"hello"'


def install_older_schema(database):
    """Apply all but the last two migrations, and return the number of the last."""
    steps = sorted(Path(ROOT, "storage/migrations/postgres").glob("[0-9]*.sql"))
    script = [
        "BEGIN; CREATE SCHEMA troupe; CREATE TABLE troupe.schema_version",
        "(version int PRIMARY KEY, name text NOT NULL, applied_at timestamptz DEFAULT now());",
    ]
    for number, step in enumerate(steps[:-2], 1):
        script += [step.read_text(), f";INSERT INTO troupe.schema_version VALUES ({number}, '');"]
    database.sql("\n".join([*script, "COMMIT;"]))
    return len(steps)


def names_in_store(app):
    owners = json.loads(app.operate("call", "$node/self", "owners", "--json"))
    return [node["name"] for node in owners["reply"]["nodes"]]


def cluster(database):
    Path("acl").write_text(ACL)
    newest = install_older_schema(database)
    url = database.url().replace("postgres://", '"postgresql+asyncpg://') + '"'
    variables = {"DATABASE_URL": url, "TROUPE_SECRET": SECRET, "TROUPE_SLOW_COMMIT": "0"}
    variables["TROUPE_SLOW_CALL"] = "0"

    def is_healthy(app, nodes):
        words = ["--node", app.node, "status", "--expect-nodes", str(nodes)]
        return run(*words, TROUPE_SECRET=SECRET)[0] == 0

    with Started(**variables) as first, Started(**variables) as second:
        assert {first.ready().node, second.ready().node} == {f"{OWN}:7700", f"{OWN}:7710"}
        wait("both nodes have joined", lambda: is_healthy(first, 2))
        assert database.sql("SELECT max(version) FROM troupe.schema_version") == f"{newest}\n"
        assert "postgres:" not in Path(f"/proc/{first.pid}/cmdline").read_text()
        for n in range(8):  # some are forwarded, and the owner must not take them for the secret's
            assert first.call(f"shop/{n}/add") == (200, "1")
            assert second.call(f"shop/{n}/add") == (200, "2")
            assert first.call(f"shop/{n}/work")[0] == 401
        second.stop()
        first.crash()

    # As after a rollback of Troupe, and in a container that cannot see the old process.
    database.sql(f"INSERT INTO troupe.schema_version VALUES ({newest + 1}, 'future')")
    database.sql("UPDATE troupe.node_lease SET proof = ''")
    variables.update(TROUPE_LISTEN="0.0.0.0:7800", TROUPE_RUN_FOLDER="run")
    with Started(**variables) as third:
        assert third.ready().operate("call", "shop/1", "add") == "3"
        wait("replaced nodes are not missed", lambda: is_healthy(third, 1))
        assert len(names_in_store(third)) == 3
        database.sql("UPDATE troupe.node_lease SET renewed_at = '2000-01-01' WHERE state <> 0")
        wait("old names are omitted", lambda: len(names_in_store(third)) == 1)
        saved = database.sql(VERSION_OF_SHOP)
        assert third.operate("call", "shop/1", "hurry") == "4"
    assert database.sql(VERSION_OF_SHOP) == saved != "", "the change must be in the trail only"
    with Started(**variables) as again:
        assert again.ready().operate("call", "shop/1", "add") == "5", "the trail is lost"
        with Started(**{**variables, "TROUPE_LISTEN": "0.0.0.0:7810"}) as beside:
            assert "another node uses run" in beside.ready().log.read_text()
            wait("a node that finds its run-folder in use joins", lambda: is_healthy(beside, 2))


def a_backend_uses_certificates(database):
    """Follow "Connect a backend" in deploy.md."""
    Path("acl").write_text("version 2\nbind write backend\nbind operate node:shop\n")
    for words in (["ca"], ["node", "shop"], ["client", "backend"]):
        assert run("cert", *words)[0] == 0
    variables = {"DATABASE_URL": database.url(), "TROUPE_SECRET": SECRET}
    variables.update(TROUPE_TLS_CA="ca.pem", TROUPE_TLS_CERT="shop.pem", TROUPE_TLS_KEY="shop.key")
    code, said = run("start", "app.py", **variables)
    assert code == 2 and "Set `name` (TROUPE_NAME)" in said, (code, said)
    with (
        Started(TROUPE_NAME="shop-1", **variables) as first,
        Started(TROUPE_NAME="shop-2", **variables) as second,
    ):
        env = {**os.environ, "TROUPE_NODE": f"{first.ready().node},{second.ready().node}"}
        env.update(TROUPE_TLS_CA="ca.pem", TROUPE_TLS_CERT="backend.pem", TROUPE_TLS_KEY="backend.key")
        env["PYTHONPATH"] = str(ROOT / "sdk/python/src")
        subprocess.run([sys.executable, "-c", BACKEND], env=env, check=True, timeout=DEADLINE_S)
        assert first.operate("call", "shop/new-0", "add") == "2", "the secret must keep working"
        assert run("--node", first.node, "members", **variables)[0] == 0, "as in `docker exec`"
        assert {first.call(f"shop/new-{n}/add")[0] for n in range(8)} == {401}


def enter_own_network():
    """The nodes listen on all addresses, and on the usual ports."""
    if "OWN_NETWORK" not in os.environ:
        if subprocess.call(["unshare", "--net", "true"]) != 0:
            print("skipped: cannot create a network namespace; that needs root")
            sys.exit(77)
        os.environ["OWN_NETWORK"] = "1"
        os.execvp("unshare", ["unshare", "--net", sys.executable, *sys.argv])
    commands = f"""link set lo up
        link add own type veth peer name other
        address add {OWN}/24 dev own
        link set own up
        link set other up
    """
    subprocess.run(["ip", "-batch", "-"], input=commands, text=True, check=True)


def main():
    enter_own_network()
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        Path("app.py").write_text(APP)
        for name in ("DATABASE_URL", "PORT"):
            os.environ.pop(name, None)
        if sys.argv[2] == "cluster":
            with Postgres(work) as database:
                cluster(database)
                a_backend_uses_certificates(database)
            with tempfile.TemporaryDirectory() as other, Postgres(other) as empty:
                it_never_forgets_its_data(empty)
            return
        mistakes_are_named()
        an_env_file_rules_out_sqlite()
        without_variables_it_is_closed()
        it_serves_the_project()
        it_converts_typescript_pages()


main()
