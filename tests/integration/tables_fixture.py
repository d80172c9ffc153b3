"""An old application's tables beside a store, on a PostgreSQL server of the test's own or in a SQLite file, with nodes.

    with tables(BUILD, "postgres") as t:     # or "sqlite"; the current folder is a temporary one meanwhile
        t.sample(venues=20)
        t.node("n1")
        t.troupe("map", "use", t.map("venue"))
        t.sql(f"UPDATE {t.app}venues SET name = 'Hall' WHERE id = 1")
        wait("it shows", lambda: t.get("venue/1")["place"]["name"] == "Hall")

Nodes and commands are the superuser, unless they are given t.url_of(ROLE) as --store."""
import contextlib
import glob
import json
import os
import pwd
import shutil
import signal
import sqlite3
import subprocess
import sys
import tempfile

from children import Child, wait

DEADLINE_S = 60
MAPS = os.path.normpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "apps", "gigbook", "maps"))


class Refused(Exception):
    """The database's error."""


def expect(what, condition):
    if not condition:
        raise AssertionError(what)


def write(name, text):
    """Write a file, and return its name."""
    with open(name, "wb") as file:
        file.write(text if isinstance(text, bytes) else text.encode())
    return name


def read(name):
    with contextlib.suppress(FileNotFoundError), open(name, encoding="utf-8") as file:
        return file.read()
    return ""


def server_programs():
    folders = [os.environ.get("POSTGRES_PROGRAMS", ""), os.path.dirname(os.path.realpath(shutil.which("initdb") or "/"))]
    folders += sorted(glob.glob("/usr/lib/postgresql/*/bin"), key=lambda one: -float(one.split("/")[4]))
    found = next((one for one in folders if one and os.path.exists(os.path.join(one, "initdb"))), None)
    if found is None:
        print("skipped: no Postgres server is installed (tools/setup --for test installs it)")
        raise SystemExit(77)
    return found


class Tables:
    def __init__(self, build, sort, work):
        self.build, self.work, self.postgres = build, work, sort == "postgres"
        self.app, self.own = ("app.", "troupe.") if self.postgres else ("", "")  # before the names of tables
        self.folder, self.file = os.path.join(work, "database"), os.path.join(work, "shop.db")
        self.url = self.url_of("postgres") if self.postgres else "sqlite:" + self.file
        self.bin = server_programs() if self.postgres else None
        self.server, self.user, self.nodes, self.address = None, {}, {}, {}

    def url_of(self, role, database="postgres"):
        return "postgres://%s@/%s?host=%s" % (role, database, self.folder)

    def start_server(self):
        """Start the server, which has a unix socket and nothing else; the first time, make it."""
        if not os.path.exists(self.folder):
            os.mkdir(self.folder)
            if os.geteuid() == 0:
                user = pwd.getpwnam("postgres")
                os.chown(self.folder, user.pw_uid, user.pw_gid)
                os.chmod(self.work, 0o755)
                self.user = {"user": user.pw_uid, "group": user.pw_gid, "extra_groups": []}
            subprocess.run([os.path.join(self.bin, "initdb"), "-D", "data", "-A", "trust", "-U", "postgres", "-N", "-E", "UTF8",
                            "--no-locale"], cwd=self.folder, stdout=subprocess.DEVNULL, check=True, **self.user)
        with open("server.log", "a", encoding="utf-8") as log:
            self.server = Child([os.path.join(self.bin, "postgres"), "-D", "data", "-h", "", "-k", self.folder], "server.log",
                                cwd=self.folder, stdout=log, stderr=log, **self.user)
        wait("the server starts", lambda: subprocess.run([os.path.join(self.bin, "pg_isready"), "-q", "-h", self.folder],
                                                         check=False).returncode == 0)

    def stop_server(self):
        """Stop the server at once, as in a crash."""
        if self.server is not None:
            self.server.send_signal(signal.SIGQUIT)
            self.server.wait()
            self.server = None

    def psql(self, role="postgres", database="postgres"):
        return [os.path.join(self.bin, "psql"), "-XqAt", "-v", "ON_ERROR_STOP=1", self.url_of(role, database)]

    def sql(self, text, role="postgres", database="postgres"):
        """Run statements. Return their rows as lines, with | between cells and nothing for NULL; or raise Refused."""
        if self.postgres:
            done = subprocess.run(self.psql(role, database), input=text, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
            if done.returncode != 0:
                raise Refused(done.stderr)
            return done.stdout.removesuffix("\n")
        rows, statement = [], ""
        with contextlib.closing(sqlite3.connect(self.file, timeout=DEADLINE_S, isolation_level=None)) as db:
            db.execute("PRAGMA foreign_keys = ON")
            for piece in text.split(";"):
                statement += piece + ";"
                if sqlite3.complete_statement(statement):
                    try:
                        rows += db.execute(statement).fetchall()
                    except sqlite3.Error as error:
                        raise Refused(str(error)) from None
                    statement = ""
        return "\n".join("|".join("" if cell is None else str(cell) for cell in row) for row in rows)

    def refusal(self, text, role="postgres"):
        """Return the error of statements that must fail."""
        try:
            self.sql(text, role)
        except Refused as error:
            return str(error)
        raise AssertionError("not refused: " + text)

    def map(self, name):
        """Return the path of gigbook's map "venue" or "user", or of its "schema"."""
        return os.path.join(MAPS, "" if self.postgres else "sqlite", name + ".sql")

    def sample(self, venues=20):
        """Make the tables, with as many users as venues. Venue N is "Hall N". User N has booked it for 2099-01-01 19:00 and paid,
        the next user for 20:00; each tenth has a cancelled booking, too."""
        app = self.app
        numbers = "WITH RECURSIVE g (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM g WHERE n < %d) SELECT" % venues
        made, zone = "'2026-01-01 12:00:00'", "+00" if self.postgres else ""
        bookings = f"INSERT INTO {app}bookings (venue_id, user_id, starts_at, status, amount_cents, paid_at, created_at) {numbers}"
        self.sql(read(self.map("schema")) + f"""
            INSERT INTO {app}venues (name, city, country, latitude, longitude, capacity, price_cents, currency)
            {numbers} 'Hall ' || n, CASE n % 2 WHEN 1 THEN 'Paris' ELSE 'Berlin' END, CASE n % 2 WHEN 1 THEN 'FR' ELSE 'DE' END,
                48.5, 2.25, 100 + n, 5000, 'EUR' FROM g;
            INSERT INTO {app}users (email, name) {numbers} 'user' || n || '@example.org', 'User ' || n FROM g;
            {bookings} n, n, '2099-01-01 19:00:00{zone}', 'paid', 5000, '2026-01-02 12:00:00{zone}', {made} FROM g;
            {bookings} n, n % {venues} + 1, '2099-01-01 20:00:00{zone}', 'booked', NULL, NULL, {made} FROM g;
            {bookings} n, n, '2099-01-01 21:00:00{zone}', 'cancelled', NULL, NULL, {made} FROM g WHERE n % 10 = 0;
            ANALYZE""")

    def node(self, name, *options, kinds="gigbook.so"):
        """Start a node, whose log is NAME.log, and return its address. kinds: a plug-in of the build, or None."""
        with contextlib.suppress(FileNotFoundError):
            os.remove(name + ".ready")
        plugin = ["--kinds", os.path.join(self.build, "lib", kinds)] if kinds else []
        self.nodes[name] = Child(
            [os.path.join(self.build, "bin", "troupe-node"), "--name", name, "--store", self.url, *plugin, "--listen", "127.0.0.1:0",
             "--gossip-listen", "127.0.0.1:0", "--peer-listen", "127.0.0.1:0", "--ready-file", name + ".ready",
             "--log-file", name + ".log", "--lease-ttl", "30s", *options], name + ".log", start_new_session=True)
        wait("%s starts" % name, lambda: read(name + ".ready"))
        self.address[name] = read(name + ".ready").strip()
        return self.address[name]

    def stop(self, name, how=signal.SIGTERM):
        """End a node, and return its exit code. SIGKILL ends its guardian, too."""
        process = self.nodes.pop(name)
        self.address.pop(name, None)
        with contextlib.suppress(ProcessLookupError):
            (os.killpg if how == signal.SIGKILL else os.kill)(process.pid, how)
        return process.wait(DEADLINE_S)

    def environment(self):
        return dict(os.environ, TROUPE_STORE=self.url, TROUPE_NODE=next(iter(self.address.values()), "ipc://" + self.work + "/none"))

    def troupe(self, *words, codes=(0,), stdin=""):
        """Run the command on this store and the first node, and return what it has printed: stdout, then stderr."""
        done = subprocess.run([os.path.join(self.build, "bin", "troupe"), *words], input=stdin, env=self.environment(),
                              capture_output=True, text=True, timeout=2 * DEADLINE_S, check=False)
        expect("%s ends with %s, not %d: %s%s" % (words, codes, done.returncode, done.stdout, done.stderr), done.returncode in codes)
        return done.stdout + done.stderr

    def get(self, name):
        """Return an entity's state."""
        return json.loads(self.troupe("get", name, "--timeout", "60s"))


@contextlib.contextmanager
def tables(build, sort):
    build = os.path.abspath(build)
    with tempfile.TemporaryDirectory() as work, contextlib.chdir(work):
        t = Tables(build, sort, work)
        try:
            if t.postgres:
                t.start_server()
            yield t
        except BaseException:
            for log in sorted(glob.glob("*.log")):
                sys.stderr.write("---- %s\n%s" % (log, read(log)[-3000:]))
            raise
        finally:
            for name in list(t.nodes):
                t.stop(name, signal.SIGKILL)
            t.stop_server()
