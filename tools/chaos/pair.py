"""Two PostgreSQL servers that succeed each other: Patroni makes one the primary, by a lock in etcd, and the other its
synchronous standby; haproxy leads to the one that takes writes, and pgbouncer, if it is wanted, to haproxy.

Four machines: etcd, db1, db2, and proxy for the other two. They let in whoever reaches them, as only tests do. A machine that
dies loses its processes at once, and keeps its disk.
"""
import contextlib
import glob
import json
import os
import pwd
import shutil
import signal
import subprocess
import time

USER = "postgres"
DATABASE = "troupe"
START_S, WHOLE_S = 60, 60
PORT, POOLER_PORT, API_PORT, ETCD_PORT = 5432, 6432, 8008, 2379

# The settings of docs/operations/postgresql.md, with shorter times: a lost machine is noticed after ttl, and tests are in a hurry.
PATRONI = {
    "ttl": 8,
    "loop_wait": 1,
    "retry_timeout": 2,
    "synchronous_mode": True,
    "failsafe_mode": True,
    "primary_start_timeout": 0,
    "postgresql": {"use_pg_rewind": True, "parameters": {"synchronous_commit": "on", "max_connections": 100}},
}

HAPROXY = """
global
    maxconn 1000
defaults
    mode tcp
    timeout connect 2s
    timeout client 1h
    timeout server 1h
    timeout check 1s
    option redispatch 1
listen postgres
    bind %s:%d
    option httpchk OPTIONS /primary
    http-check expect status 200
    default-server check port %d inter 1s fastinter 250ms downinter 250ms fall 2 rise 1 on-marked-down shutdown-sessions
%s"""

PGBOUNCER = """
[databases]
* = host=%s port=%d user=%s
[pgbouncer]
pool_mode = transaction
listen_addr = %s
listen_port = %d
unix_socket_dir =
auth_type = any
server_login_retry = 1
"""


def programs():
    """Where the newest server's programs are; "": nowhere."""
    folders = glob.glob("/usr/lib/postgresql/*/bin")
    folders.sort(key=lambda folder: float(folder.split("/")[4]))
    found = shutil.which("postgres", path=os.pathsep.join(reversed(folders)) + os.pathsep + os.environ.get("PATH", ""))
    return os.path.dirname(found) if found else ""


def missing(pooler=False):
    """Why there can be no such pair here; "": there can."""
    wanted = ["patroni", "etcd", "haproxy", "curl"] + ["pgbouncer"] * pooler
    lacking = [name for name in wanted if find(name) is None] + ["postgres"] * (programs() == "")
    return lacking and "there is no %s here (tools/setup installs it)" % " and no ".join(lacking) or ""


def find(name):
    return shutil.which(name, path=os.environ.get("PATH", "") + ":/usr/sbin:/sbin")


def wait_until(is_so, seconds, what):
    end = time.monotonic() + seconds
    while True:
        found = is_so()
        if found:
            return found
        if time.monotonic() > end:
            raise SystemExit("%s: not within %d s" % (what, seconds))
        time.sleep(0.05)


def children(pid):
    """All processes below it, and itself."""
    below = {}
    for stat in glob.glob("/proc/[0-9]*/stat"):
        try:
            with open(stat, encoding="ascii", errors="replace") as file:
                words = file.read().rpartition(")")[2].split()
        except OSError:
            continue
        below.setdefault(int(words[1]), []).append(int(stat.split("/")[2]))
    found = [pid]
    for one in found:
        found += below.get(one, [])
    return found


def hasty_programs(folder):
    """The server's programs, where pg_rewind does not wait for the disk either; Patroni has no setting for that."""
    os.makedirs(folder, exist_ok=True)
    for name in os.listdir(programs()):
        if name != "pg_rewind":
            os.symlink(os.path.join(programs(), name), os.path.join(folder, name))
    path = os.path.join(folder, "pg_rewind")
    with open(path, "w", encoding="utf-8") as file:
        file.write('#!/bin/sh\nexec %s "$@" --no-sync\n' % os.path.join(programs(), "pg_rewind"))
    os.chmod(path, 0o755)
    return folder


class Server:
    """PostgreSQL on a machine of its own, with the Patroni that starts it."""

    def __init__(self, machine, etcd):
        self.machine, self.name, self.patroni = machine, machine.name, None
        self.data = os.path.join(machine.folder, "data")
        self.conf = os.path.join(machine.folder, "patroni.yml")
        with open(self.conf, "w", encoding="utf-8") as file:  # JSON is YAML, too
            json.dump(self.settings(etcd), file, indent=1)

    def settings(self, etcd):
        address = self.machine.address
        api = "%s:%d" % (address, API_PORT)
        return {
            "scope": "troupe", "name": self.name,
            "restapi": {"listen": api, "connect_address": api},
            "etcd3": {"host": "%s:%d" % (etcd.address, ETCD_PORT)},
            "bootstrap": {"dcs": PATRONI,
                          "initdb": [{"encoding": "UTF8"}, {"locale": "C.UTF-8"}, {"auth": "trust"}, "no-sync"]},
            "postgresql": {
                "listen": "%s:%d" % (address, PORT), "connect_address": "%s:%d" % (address, PORT),
                "data_dir": self.data, "bin_dir": hasty_programs(os.path.join(self.machine.folder, "bin")),
                "pgpass": os.path.join(self.machine.folder, "pgpass"),
                "authentication": {"superuser": {"username": USER}, "replication": {"username": USER}},
                "basebackup": ["no-sync", {"checkpoint": "fast"}],
                # Processes die here, never a machine's power: nothing needs to reach a disk, and servers start sooner.
                "parameters": {"unix_socket_directories": self.machine.folder, "fsync": "off"},
                "pg_hba": ["local all all trust", "host all all all trust", "host replication all all trust"],
            },
        }

    def start(self):
        self.patroni = self.machine.spawn([find("patroni"), self.conf], log="patroni", user=USER)

    def postgres(self):
        """Its processes."""
        try:
            with open(os.path.join(self.data, "postmaster.pid"), encoding="ascii") as file:
                pid = int(file.readline())
        except (OSError, ValueError):
            return []
        try:
            with open("/proc/%d/cmdline" % pid, "rb") as file:
                return children(pid) if self.data.encode() in file.read() else []
        except OSError:
            return []

    def signal(self, signum, patroni=True, postgres=True):
        """To all of it at the same time, as far as that can be."""
        pids = (self.postgres() if postgres else []) + (children(self.patroni.pid) if patroni else [])
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signum)
        if patroni and signum == signal.SIGKILL:
            self.patroni.wait()

    def thaw(self):
        """After SIGSTOP. Its Patroni begins anew, for one that has stood still for longer than its lock lasts must not go on:
        3.0.2, which Debian 12 has, may take the lock back from its successor."""
        self.signal(signal.SIGKILL, postgres=False)
        self.signal(signal.SIGCONT, patroni=False)
        self.start()

    def ask(self, path, *options, seconds=2):
        """Patroni's answer as JSON, or None."""
        url = "http://%s:%d/%s" % (self.machine.address, API_PORT, path)
        done = self.machine.run(["curl", "-s", "-m", str(seconds), *options, url], timeout=seconds + 10)
        try:
            return json.loads(done.stdout)
        except ValueError:
            return None

    def sql_words(self, sql):
        return [os.path.join(programs(), "psql"), "-XqAt", "-v", "ON_ERROR_STOP=1", "-h", self.machine.address,
                "-p", str(PORT), "-U", USER, "-c", sql]


class Pair:
    def __init__(self, network, pooler=False):
        self.etcd_machine, self.proxy = network.add("etcd"), network.add("proxy")
        databases = [network.add("db1"), network.add("db2")]
        for machine in (self.etcd_machine, self.proxy, *databases):
            self.give(machine.folder)
        self.servers = {m.name: Server(m, self.etcd_machine) for m in databases}
        self.pooler_wanted, self.etcd, self.haproxy, self.pgbouncer, self.janitor = pooler, None, None, None, None

    @staticmethod
    def give(folder):
        """The servers' user has to reach it and write there."""
        if os.geteuid() == 0:
            found = pwd.getpwnam(USER)
            os.chown(folder, found.pw_uid, found.pw_gid)
            while folder != "/":
                folder = os.path.dirname(folder)
                os.chmod(folder, os.stat(folder).st_mode | 0o011)

    def leave_nothing(self):
        """PostgreSQL is no child of ours and outlives a runner that is killed: then this ends it."""
        pids = [os.path.join(server.data, "postmaster.pid") for server in self.servers.values()]
        self.janitor = subprocess.Popen(["sh", "-c", 'read -r _; sleep 1; for f; do kill -QUIT "$(head -n 1 "$f")"; done', "sh",
                                         *pids], stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, start_new_session=True)

    # ---- its parts ----

    def start_etcd(self):
        own = "http://%s:%d" % (self.etcd_machine.address, ETCD_PORT)
        peer = "http://%s:%d" % (self.etcd_machine.address, ETCD_PORT + 1)
        self.etcd = self.etcd_machine.spawn(
            [find("etcd"), "--name", "etcd", "--data-dir", os.path.join(self.etcd_machine.folder, "data"),
             "--listen-client-urls", own, "--advertise-client-urls", own, "--listen-peer-urls", peer,
             "--initial-advertise-peer-urls", peer, "--initial-cluster", "etcd=" + peer], log="etcd", user=USER)

    def start_haproxy(self):
        lines = ["    server %s %s:%d\n" % (s.name, s.machine.address, PORT) for s in self.servers.values()]
        conf = os.path.join(self.proxy.folder, "haproxy.cfg")
        with open(conf, "w", encoding="utf-8") as file:
            file.write(HAPROXY % (self.proxy.address, PORT, API_PORT, "".join(lines)))
        self.haproxy = self.proxy.spawn([find("haproxy"), "-db", "-f", conf], log="haproxy", user=USER)

    def start_pgbouncer(self):
        conf = os.path.join(self.proxy.folder, "pgbouncer.ini")
        with open(conf, "w", encoding="utf-8") as file:
            file.write(PGBOUNCER % (self.proxy.address, PORT, USER, self.proxy.address, POOLER_PORT))
        self.pgbouncer = self.proxy.spawn([find("pgbouncer"), conf], log="pgbouncer", user=USER)

    # ---- the whole ----

    def start(self):
        self.leave_nothing()
        self.start_etcd()
        for server in self.servers.values():
            server.start()
        self.start_haproxy()
        if self.pooler_wanted:
            self.start_pgbouncer()
        self.wait_whole(START_S)
        self.sql("CREATE DATABASE " + DATABASE)

    def url(self, pooled=False):
        """For a node. If it is pooled, the node needs `--prepared-statements off`."""
        port = POOLER_PORT if pooled else PORT
        return "postgres://%s@%s:%d/%s" % (USER, self.proxy.address, port, DATABASE)

    def roles(self):
        """Who is what, as Patroni has it: {"db1": "leader", "db2": "sync_standby"}. Only those that run."""
        for server in self.servers.values():
            answer = server.ask("cluster")
            if answer and "members" in answer:
                return {m["name"]: m["role"] for m in answer["members"] if m.get("state") in ("running", "streaming")}
        return {}

    def leader(self):
        """None while there is none."""
        names = [name for name, role in self.roles().items() if role == "leader"]
        return self.servers[names[0]] if names else None

    def is_whole(self):
        return sorted(self.roles().values()) == ["leader", "sync_standby"]

    def wait_whole(self, seconds=WHOLE_S):
        """Until there are a primary and a standby that has every commit: then a failover loses nothing."""
        wait_until(self.is_whole, seconds, "a primary and its synchronous standby")

    def sql(self, sql):
        """On the primary."""
        leader = wait_until(self.leader, START_S, "a primary")
        done = leader.machine.run(leader.sql_words(sql))
        if done.returncode != 0:
            raise SystemExit("%s: %s" % (sql, done.stdout))
        return done.stdout.strip()

    def switch_over(self):
        """Asks for it, and gives the next primary's name. Returns when Patroni has done it."""
        old = wait_until(self.leader, START_S, "a primary")
        new = next(s for s in self.servers.values() if s is not old)
        order = json.dumps({"leader": old.name, "candidate": new.name})
        old.ask("switchover", "-X", "POST", "-d", order, seconds=30)
        return new

    def log_files(self):
        machines = [self.etcd_machine, self.proxy] + [s.machine for s in self.servers.values()]
        return sorted(path for m in machines for path in glob.glob(os.path.join(m.folder, "*.log")))

    def stop(self):
        """Everything, at once: nothing in here is needed again."""
        for server in self.servers.values():
            if server.patroni is not None:
                server.signal(signal.SIGKILL)
                with contextlib.suppress(FileNotFoundError):
                    os.unlink(os.path.join(server.data, "postmaster.pid"))
        if self.janitor is not None:
            self.janitor.communicate()
        for process in (self.haproxy, self.pgbouncer, self.etcd):
            if process is not None and process.poll() is None:
                process.kill()
                process.wait()
