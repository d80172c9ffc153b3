#!/usr/bin/env python3
"""Follows docs/operations/services.md, releases.md and backups.md with three nodes and their workers on PostgreSQL.
Shell functions replace ssh and systemd; test_packages.py covers the real units.

    deploy_doc.py BUILD python|typescript
"""
import contextlib
import os
import re
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from doc_cluster import blocks
from manifests import ROOT, page, skip
from ports import free_address
from tls_database import database_with_tls, statements

BUILD, LANGUAGE = os.path.abspath(sys.argv[1]), sys.argv[2]
HOSTS = ("node-1", "node-2", "node-3")
DEADLINE_S = 540

# Services get none of the administration shell's credentials.
PRELUDE = r"""
sudo() { "$@"; }
ssh() { local HOST=$1; shift; "$@"; }
npm() { :; }
service() { exec env -i PATH="$PATH" PYTHONPATH="$PYTHONPATH" PYTHONDONTWRITEBYTECODE=1 "$@"; }
worker() {
    trap 'kill $! || true; exit 0' TERM
    while :; do
        service TROUPE_WORKER_SOCKET="$PWD/$HOST/workers" sh troupe-worker &
        wait $! || true
        sleep 1
    done
}
systemctl() {
    local unit=${!#}
    local pid=$HOST/$unit.pid
    if [ -e "$pid" ]; then
        kill "$(cat "$pid")"
        wait "$(cat "$pid")"
        rm "$pid"
    fi
    [ "$1" != stop ] || return 0
    if [ "$unit" = troupe-node ]; then
        service troupe-node --config "$HOST/node.conf" --run-folder "$HOST/run" --ready-file "$HOST/ready" &
        until [ -s "$HOST/ready" ]; do kill -0 $!; sleep 0.1; done
    else
        worker &
    fi
    echo $! >"$pid"
}
write() { troupe call shop/1 write "{\"text\": \"$1\"}" --timeout 30s; }
expect() { troupe call shop/1 "${2-show}" --timeout 30s | grep -x "\"$1\""; }
trap 'echo "failed: $BASH_COMMAND"' ERR
"""


def section(name, heading, language="sh"):
    found = [text for at, label, text in blocks(page(name)) if (at, label) == (heading, language)]
    if not found:
        sys.exit(f"{name} has no block '{language}' under '{heading}'")
    return found


def start(host):
    """Returns the commands that configure and start one machine."""
    (files,), (settings,) = (section("services.md", "Start the nodes", label) for label in ("sh files", "ini"))
    settings = re.sub(r"node-1|0\.0\.0\.0", host, settings).replace("127.0.0.1:7780", free_address())
    settings += f"\npeer-listen = {free_address()}\ngossip-listen = {free_address()}\nslow-call = 0\nslow-commit = 0"
    steps = [f"HOST={host}; mkdir $HOST", files.replace("-o troupe ", ""), f"cat >/etc/troupe/node.conf <<END\n{settings}\nEND"]
    return re.sub("/(etc|run)/troupe/", "$PWD/$HOST/", "\n".join(steps + section("services.md", "Start the nodes")))


def release():
    """Returns the commands that rename a method and roll that back: with a link, then with systemd."""
    prepare, forward, reload, back = section("releases.md", "Release directories")
    (restart,) = section("releases.md", "Restart with systemd")
    restart = "for HOST in {}; do {}; done".format(" ".join(HOSTS), restart)
    healthy = "until troupe status --expect-nodes 3; do sleep 1; done"
    return [healthy, prepare, "cp -a releases/1 releases/2", "sed -i s/show/display/ releases/2/app.??",
            forward, reload, "expect hello display", back, reload, "expect hello",
            forward, restart, "until expect hello display; do sleep 1; done",
            back, restart, "until expect hello; do sleep 1; done"]


def restores():
    """Returns the commands that restore in place, under running nodes, and into a new database."""
    stop, drop, *restore = section("backups.md", "Restore PostgreSQL")
    psql = "psql -v ON_ERROR_STOP=1 postgres://%s <<END\n%sEND"
    recreate = [psql % ("postgres:admin@db.example/postgres",
                        "DROP DATABASE troupe; DROP ROLE troupe, troupe_owner;\n" + statements("administrator")),
                psql % ("troupe_owner@db.example/troupe", statements("owner"))]
    (repair,) = section("backups.md", "Repair PostgreSQL while nodes run")
    return ["write later", stop, drop, *restore, "expect hello",
            "write later", repair, "until expect hello; do sleep 1; done",
            stop, *recreate, *restore, "expect hello", "write hello"]


def certificates():
    """Returns the commands that add certificates to the running cluster and call it from Python."""
    (create, use), (settings,) = (section("services.md", "Connect clients", label) for label in ("sh", "ini"))
    settings = settings.replace("/etc/troupe/", "").replace("node-1", "$HOST")
    return [create, "for HOST in {}; do".format(" ".join(HOSTS)), f'echo "{settings}" >>$HOST/node.conf',
            "systemctl restart troupe-node", "until troupe status --expect-nodes 3; do sleep 1; done", "done", use,
            """python3 -Bc 'import troupe; assert troupe.Client().call("shop/1", "show") == "hello"'"""]


def script(database):
    text = "\n".join([
        PRELUDE, *section("services.md", "Set up an administration shell"), *section("services.md", "Prepare the database"),
        *section("services.md", "Install the application", "sh " + LANGUAGE),
        "sed -i s/@user/@anybody/ shop/app.??",  # the steps below write without a login
        *map(start, HOSTS), *section("services.md", "Check the cluster"), "write hello",
        *section("backups.md", "Back up PostgreSQL"), *restores(), *release(),
        *certificates()])
    for host in HOSTS:
        text = text.replace(host + ":7700", free_address())
    return text.replace("db.example", f"localhost:{database.port}")


def main():
    if LANGUAGE == "typescript" and not Path(BUILD, "share/troupe/typescript/dist").exists():
        skip("the TypeScript SDK is not built")
    with tempfile.TemporaryDirectory() as work, database_with_tls(work) as database:
        env = {"PATH": os.pathsep.join((BUILD + "/bin", database.bin, os.environ["PATH"])), "HOME": work,
               "PYTHONPATH": ROOT + "/sdk/python/src"}
        with subprocess.Popen(["bash", "-eEc", script(database)], cwd=work, env=env, stdin=subprocess.DEVNULL,
                              start_new_session=True) as shell:
            try:
                sys.exit(shell.wait(DEADLINE_S))
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(shell.pid, signal.SIGKILL)


if __name__ == "__main__":
    main()
