"""A cluster for tests of pages that operators read: a database whose roles need passwords, nodes on "hosts", and a shell in which the
page's commands run as they stand there. In that shell `ssh HOST sudo systemctl start|stop|restart troupe-node` does to one of our nodes
what it says, `journalctl` shows the log of all, and the page's addresses stand for ours."""
import contextlib
import os
import pwd
import re
import shutil
import signal
import subprocess
import tempfile
import time

from children import Child, wait
from installed_tree import DEADLINE_S, fail
from ports import free_ports

HOSTS = ("node-1", "node-2", "node-3", "node-4")
COMMANDS = ("troupe", "troupe-node", "for", "ssh", "ss", "curl", "journalctl", "uptime")

PRELUDE = r"""
sudo() { "$@"; }
ssh() { local HOST=$1; shift; "$@"; }
journalctl() { cat "$WORK"/*/log; }
is_up() { [ -e "$WORK/$HOST/pid" ] && kill -0 "$(cat "$WORK/$HOST/pid")" 2>/dev/null; }
systemctl() {
    if [ "$1" != start ] && is_up; then
        kill "$(cat "$WORK/$HOST/pid")"
        while is_up; do sleep 0.05; done
    fi
    [ "$1" = stop ] && return
    mkdir -p "$WORK/$HOST"
    (cd "$WORK/$HOST" && TROUPE_CONFIG=$WORK/$HOST.ini exec setsid troupe-node </dev/null >>log 2>&1 & echo $! >"$WORK/$HOST/pid")
}
"""


def blocks(page):
    """(heading, language, text) of each block of code."""
    heading, found, fence, last = "", [], None, ""
    for line in page.splitlines():
        if fence is not None:
            if line.strip() == "```":
                fence = None
            else:
                found[-1][2].append(line)
        elif line.startswith("## "):
            heading = line[3:]
        elif line.startswith("```"):
            fence = line[3:]
            found.append((heading, fence, []))
        elif re.match(r"(   )?    \S", line):
            if not (found and found[-1][1] == "" and last.startswith("    ")):
                found.append((heading, "", []))
            found[-1][2].append(line)
        elif line.startswith("    ") and last.startswith("    "):
            found[-1][2].append(line)
        last = line
    return [(at, language, "\n".join(lines)) for at, language, lines in found]


class Database:
    """initdb and postgres as a user who may run them."""

    def __init__(self, work):
        folders = [os.path.dirname(shutil.which(name)) for name in ("postgres",) if shutil.which(name)]
        debian = "/usr/lib/postgresql"
        folders += [os.path.join(debian, one, "bin") for one in sorted(os.listdir(debian), key=float, reverse=True)] \
            if os.path.isdir(debian) else []
        self.bin = next((one for one in folders if os.path.exists(os.path.join(one, "initdb"))), None)
        if self.bin is None or shutil.which("psql") is None:
            print("skipped: no Postgres server is installed (tools/setup --for test installs it)")
            raise SystemExit(77)
        self.folder, (self.port,) = os.path.join(work, "database"), free_ports(1)
        os.mkdir(self.folder)
        self.user = {}
        if os.geteuid() == 0:
            user = pwd.getpwnam("postgres")
            os.chown(self.folder, user.pw_uid, user.pw_gid)
            os.chmod(work, 0o755)
            self.user = {"user": user.pw_uid, "group": user.pw_gid, "extra_groups": []}
        password = os.path.join(work, "password")
        with open(password, "w", encoding="ascii") as file:
            file.write("admin\n")
        self.run("initdb", "-D", "data", "-A", "scram-sha-256", "-U", "postgres", "--pwfile", password, "-N")
        self.server = None

    def run(self, name, *options):
        subprocess.run([os.path.join(self.bin, name), *options], cwd=self.folder, stdout=subprocess.DEVNULL, check=True, **self.user)

    def start(self):
        with open(os.path.join(self.folder, "log"), "a", encoding="utf-8") as log:
            self.server = Child(
                [os.path.join(self.bin, "postgres"), "-D", "data", "-p", str(self.port), "-h", "127.0.0.1", "-k", self.folder],
                log.name, cwd=self.folder, stdout=log, stderr=log, **self.user)
        ask = ["pg_isready", "-q", "-h", "127.0.0.1", "-p", str(self.port)]
        wait("the database starts", lambda: subprocess.run(ask, check=False).returncode == 0)

    def stop(self):
        """At once, as in a crash."""
        if self.server is not None:
            self.server.send_signal(signal.SIGQUIT)
            self.server.wait()
            self.server = None

    def sql(self, text, user="postgres", password="admin", database="postgres"):
        done = subprocess.run(["psql", "-X", "-At", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-p", str(self.port), "-U", user, database],
                              input=text, env=dict(os.environ, PGPASSWORD=password), stdout=subprocess.PIPE, text=True, check=False)
        if done.returncode != 0:
            fail("as %s: %s" % (user, text))
        return done.stdout


class Cluster:
    def __init__(self, build, work, database):
        self.work, self.database, ports = work, database, free_ports(4 * len(HOSTS))
        self.address = {host: "127.0.0.1:%d" % ports[4 * i] for i, host in enumerate(HOSTS)}
        self.http = "127.0.0.1:%d" % ports[3]
        for i, host in enumerate(HOSTS):
            others = dict(zip(("listen", "peer-listen", "gossip-listen", "http-listen"), ports[4 * i:]))
            self.configure(host, name=host, kinds="counter.so", **{key: "127.0.0.1:%d" % port for key, port in others.items()})
        self.env = dict(os.environ, TROUPE_SLOW_CALL="0", TROUPE_SLOW_COMMIT="0", WORK=work,
                        TROUPE_NODE=",".join(self.address[host] for host in HOSTS[:3]),
                        PGPASSFILE=os.path.join(work, "pgpass"), PATH=os.path.join(build, "bin") + os.pathsep + os.environ["PATH"])

    def configure(self, host, **settings):
        """Adds to the node's settings; of a setting that is there twice the last one counts."""
        path, old = os.path.join(self.work, host + ".ini"), {}
        if os.path.exists(path):
            with open(path, encoding="utf-8") as file:
                old = dict(line.strip().split(" = ", 1) for line in file)
        with open(path, "w", encoding="utf-8") as file:
            file.writelines("%s = %s\n" % pair for pair in {**old, **settings}.items())

    def ours(self, text):
        for host, address in self.address.items():
            text = text.replace("%s:7700" % host, address)
        text = text.replace("$host:7700", '$(sed -n "s/^listen = //p" "$WORK/$host.ini")')
        text = text.replace("db.example", "127.0.0.1:%d" % self.database.port).replace("127.0.0.1:7780", self.http)
        return text.replace("KIND/ID METHOD", "counter/a read").replace(":7700", self.address["node-1"][9:])

    def run(self, text, codes=(0,)):
        """What it writes to standard output. Its last command has to end with one of these codes."""
        done = subprocess.run(["bash", "-c", PRELUDE + self.ours(text)], env=self.env, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, text=True, timeout=DEADLINE_S, check=False)
        if done.returncode not in codes:
            fail("ended with %d: %s\n%s" % (done.returncode, text, done.stdout))
        return done.stdout

    def on(self, hosts, verb):
        for host in hosts:
            self.run("ssh %s sudo systemctl %s troupe" % (host, verb))

    def signal(self, hosts, number):
        """To node and guardian at once, as when the machine is gone."""
        for host in hosts:
            with open(os.path.join(self.work, host, "pid"), encoding="ascii") as file:
                pid = int(file.read())
            node = subprocess.run(["pgrep", "-P", str(pid)], stdout=subprocess.PIPE, text=True, check=False).stdout.split()
            for one in [pid] + [int(child) for child in node]:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(one, number)

    def becomes_healthy(self, hosts):
        end, said = time.monotonic() + DEADLINE_S, ""
        while time.monotonic() < end:
            done = subprocess.run(["troupe", "status"], env=self.env, stdout=subprocess.PIPE, text=True, check=False)
            said = done.stdout
            if done.returncode == 0 and all(re.search(r"^(\*? |node) +%s:? +serving" % host, said, re.M) for host in hosts):
                return
            time.sleep(0.1)
        fail("the cluster is not healthy:\n" + said)


@contextlib.contextmanager
def running(build):
    with tempfile.TemporaryDirectory() as work:
        database = Database(work)
        cluster = Cluster(build, work, database)
        try:
            database.start()
            yield cluster, database
        finally:
            hosts = [host for host in HOSTS if os.path.exists(os.path.join(work, host, "pid"))]
            cluster.signal(hosts, signal.SIGKILL)
            database.stop()
