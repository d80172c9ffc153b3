"""Stores for a cluster under test. scenes.py chooses among them; patroni.py has one more."""
import contextlib
import os
import signal
import subprocess
import time

from faults import Fault

START_S = 60
POSTGRES = "/usr/lib/postgresql"


def postgres_programs():
    """The folder of the newest server that Debian has; None: there is none."""
    found = [os.path.join(POSTGRES, version, "bin") for version in (os.listdir(POSTGRES) if os.path.isdir(POSTGRES) else [])]
    found = [folder for folder in found if os.path.exists(os.path.join(folder, "postgres"))]
    return max(found, key=lambda folder: int(folder.split("/")[-2].split(".")[0]), default=None)


class Postgres:
    """One server on a machine of its own. It does not wait for the disk: what dies here is processes, not machines."""
    name = "postgres"
    options = ["-c", "fsync=off", "-c", "max_connections=200", "-c", "log_min_messages=warning"]

    def __init__(self, network, folder, dice):
        self.network, self.dice, self.machines = network, dice, ["db"]
        self.bin, self.process, self.machine, self.folder = postgres_programs(), None, None, folder

    def missing(self):
        return "" if self.bin else "there is no PostgreSQL server in " + POSTGRES

    def start(self):
        self.machine = self.network.add("db")
        os.chmod(self.machine.folder, 0o777)
        done = self.machine.run([self.bin + "/initdb", "-D", "data", "-U", "postgres", "-A", "trust", "-E", "UTF8",
                                 "--locale=C.UTF-8", "--no-sync"], user="postgres")
        if done.returncode != 0:
            raise SystemExit("no database can be made: " + done.stdout)
        with open(os.path.join(self.machine.folder, "data", "pg_hba.conf"), "a", encoding="utf-8") as file:
            file.write("host all all 10.88.0.0/16 trust\n")
        self.run_server()
        self.wait()

    def run_server(self):
        self.process = self.machine.spawn(
            [self.bin + "/postgres", "-D", "data", "-h", self.machine.address, "-k", self.machine.folder, *self.options],
            log="postgres", user="postgres")

    def wait(self):
        deadline = time.monotonic() + START_S
        while self.machine.run([self.bin + "/pg_isready", "-q", "-h", self.machine.address]).returncode != 0:
            if self.process.poll() is not None or time.monotonic() > deadline:
                raise SystemExit("the database does not start, see " + self.log_files()[0])
            time.sleep(0.05)

    def url(self):
        return "postgres://postgres@%s/postgres" % self.machine.address

    def owners(self):
        """The names of the nodes that have partitions."""
        done = self.machine.run([self.bin + "/psql", "-XAt", self.url(), "-c", "SELECT DISTINCT owner FROM troupe.partition"])
        if done.returncode != 0:
            raise SystemExit("the database does not tell the owners: " + done.stdout)
        return set(done.stdout.split())

    def log_files(self):
        return [os.path.join(self.machine.folder, "postgres.log")] if self.machine else []

    def signal_all(self, number):
        for pid in self.machine.processes():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    # ---- what can befall it ----

    def kill(self, _dice):
        self.signal_all(signal.SIGKILL)
        self.process.wait()
        return "the database is killed"

    def again(self):
        """A server that shuts down waits for up to a minute for who has connected and says nothing: not this one."""
        self.signal_all(signal.SIGKILL)
        self.process.wait()
        with contextlib.suppress(FileNotFoundError):
            os.unlink(os.path.join(self.machine.folder, "data", "postmaster.pid"))
        self.run_server()
        return "the database is started again"

    def freeze(self, _dice):
        self.signal_all(signal.SIGSTOP)
        return "the database is frozen"

    def thaw(self):
        self.signal_all(signal.SIGCONT)
        return "the database resumes"

    def shut_down(self, _dice):
        self.process.send_signal(signal.SIGINT)  # "fast": ends all connections
        return "the database is shut down"

    def end_connections(self, _dice):
        sql = "select pg_terminate_backend(pid) from pg_stat_activity where pid <> pg_backend_pid()"
        self.machine.run([self.bin + "/psql", "-qAt", "-h", self.machine.address, "-U", "postgres", "-c", sql])
        return "the database ends all connections"

    def faults(self):
        return [Fault("store killed", self.kill, self.again, (0.1, 1.5), group="store"),
                Fault("store frozen", self.freeze, self.thaw, (0.3, 2), group="store"),
                Fault("store restarted", self.shut_down, self.again, (0.3, 1.5), group="store"),
                Fault("connections to the store ended", self.end_connections, group="store")]

    def stop(self):
        if self.process is not None and self.process.poll() is None:
            self.signal_all(signal.SIGCONT)
            self.process.send_signal(signal.SIGQUIT)
            self.process.wait(START_S)


class Sqlite:
    """A file on a small disk of its own, for nodes that share a machine."""
    name, machines = "sqlite", []
    disk_bytes = 64 << 20  # where there is more room, the log alone takes as much

    def __init__(self, _network, folder, dice):
        self.disk, self.dice, self.mounted = os.path.join(folder, "disk"), dice, False

    def missing(self):
        return ""

    def start(self):
        os.mkdir(self.disk)
        done = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=%d" % self.disk_bytes, "troupe-chaos", self.disk], check=False)
        self.mounted = done.returncode == 0

    def url(self):
        return "sqlite:" + os.path.join(self.disk, "troupe.db")

    def log_files(self):
        return []

    def fill(self, _dice):
        disk = os.statvfs(self.disk)
        with open(os.path.join(self.disk, "filler"), "wb") as file, contextlib.suppress(OSError):
            os.posix_fallocate(file.fileno(), 0, disk.f_bavail * disk.f_frsize)
            while True:  # what has been freed since
                os.write(file.fileno(), bytes(1 << 16))
        return "the disk is full"

    def free(self):
        os.unlink(os.path.join(self.disk, "filler"))
        return "the disk has room again"

    def faults(self):
        return [Fault("disk full", self.fill, self.free, (0.5, 3), group="store",
                      skip="" if self.mounted else "no small disk can be mounted")]

    def stop(self):
        if self.mounted:
            subprocess.run(["umount", "-l", self.disk], check=False)
