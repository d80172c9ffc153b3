"""troupe-node on a machine: started, and what can befall its processes."""
import contextlib
import json
import os
import resource
import signal

PORT = 7700
RUN_FOLDER = "run"  # in the machine's folder, for scenes that give nodes one
BROKEN = (b"invariant broken", b"==")  # the latter: a sanitizer


class Node:
    def __init__(self, name, machine, programs, kinds, url, options, record):
        self.name, self.machine, self.programs, self.kinds, self.record = name, machine, programs, kinds, record
        # Each machine is another one, also for the proof that an earlier run has ended.
        self.url, self.options, self.env, self.process = url, list(options), {"TROUPE_POD_UID": machine.namespace}, None
        self.busy, self.wanted = False, False
        self.broken, self.clock, self.was_ready = [], None, False
        self.log, self.log_at = os.path.join(machine.folder, "node.log"), 0

    def address(self):
        return "%s:%d" % (self.machine.address, PORT)

    # ---- it runs, as long as it is wanted ----

    def start(self):
        self.wanted = True
        self.look_after()
        return "%s is started again" % self.name

    def look_after(self):
        """Starts it if it should run and does not. Call it often."""
        if self.clock is not None:
            self.clock.tick()
        if self.process is not None and self.process.poll() is not None:
            self.record.say("node", node=self.name, event="exited", text="exit code %d" % self.process.returncode)
            self.process = None
        if self.wanted and self.process is None:
            self.process = self.machine.spawn(
                [os.path.join(self.programs, "troupe-node"), "--name", self.name, "--listen", self.address(),
                 "--insecure", "on", "--store", self.url, "--ready-file", "ready", "--log-format", "json",
                 *(["--kinds", ",".join(self.kinds)] if self.kinds else []), *self.options], log="node", env=self.env)
            self.record.say("node", node=self.name, event="started", text="")
        if self.is_ready() != self.was_ready:
            self.was_ready = not self.was_ready
            self.record.say("node", node=self.name, event="ready" if self.was_ready else "gone", text="")
        self.read_log()

    def is_ready(self):
        return self.process is not None and os.path.exists(os.path.join(self.machine.folder, "ready"))

    def read_log(self):
        """Warnings and errors are part of the record."""
        with contextlib.suppress(FileNotFoundError), open(self.log, "rb") as file:
            file.seek(self.log_at)
            for line in file:
                if not line.endswith(b"\n"):
                    break
                self.log_at += len(line)
                if b'"info"' in line or b'"debug"' in line:
                    continue
                if line.startswith(BROKEN):
                    self.broken.append("%s: %s" % (self.name, line.decode(errors="replace").strip()))
                with contextlib.suppress(ValueError):
                    entry = json.loads(line)
                    self.record.say("node", node=self.name, event="log", text=entry.get("msg", ""), line=entry)

    def inner(self):
        """The process that the guardian looks after; None: there is none right now."""
        if self.process is None:
            return None
        with contextlib.suppress(OSError, IndexError, ValueError), \
                open("/proc/%d/task/%d/children" % (self.process.pid, self.process.pid), encoding="ascii") as file:
            return int(file.read().split()[0])
        return None

    def signal(self, number, *pids):
        for pid in pids:
            if pid is not None:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, number)

    # ---- faults ----

    def kill(self):
        self.signal(signal.SIGKILL, self.inner())
        return "%s is killed" % self.name

    def kill_guardian(self):
        if self.process is not None:
            self.signal(signal.SIGKILL, self.process.pid)
        return "the guardian of %s is killed" % self.name

    def kill_all(self):
        self.wanted = False
        self.signal(signal.SIGKILL, *self.machine.processes())
        return "%s and its guardian are killed" % self.name

    def kill_at_once(self, guardian):
        """Takes no time to look for other processes, so that two nodes can die together. The guardian goes first, or it
        would start crash recovery for the node."""
        self.wanted = not guardian
        self.signal(signal.SIGKILL, self.process.pid if guardian else None, self.inner())

    def await_end(self):
        self.process.wait()
        while left := self.machine.processes():
            self.signal(signal.SIGKILL, *left)
        with contextlib.suppress(FileNotFoundError):
            os.unlink(os.path.join(self.machine.folder, "ready"))

    def pause(self):
        self.signal(signal.SIGSTOP, *self.machine.processes())
        return "%s is paused" % self.name

    def go_on(self):
        self.signal(signal.SIGCONT, *self.machine.processes())
        return "%s resumes" % self.name

    def stop(self):
        self.wanted = False
        if self.process is not None:
            self.signal(signal.SIGTERM, self.process.pid)
        return "%s is stopped" % self.name

    def limit(self, what, most):
        pid = self.inner()
        if pid is not None:
            with contextlib.suppress(ProcessLookupError):
                hard = resource.prlimit(pid, what)[1]
                resource.prlimit(pid, what, (most, hard))

    def limit_files(self):
        self.limit(resource.RLIMIT_NOFILE, 16)
        return "%s gets no more file descriptors" % self.name

    def unlimit_files(self):
        self.limit(resource.RLIMIT_NOFILE, 1024)
        return "%s gets file descriptors again" % self.name

    def limit_memory(self):
        pid = self.inner()
        with contextlib.suppress(OSError, TypeError), open("/proc/%d/statm" % pid, encoding="ascii") as file:
            self.limit(resource.RLIMIT_AS, int(file.read().split()[0]) * resource.getpagesize())
        return "%s gets no more memory" % self.name

    def unlimit_memory(self):
        self.limit(resource.RLIMIT_AS, resource.RLIM_INFINITY)
        return "%s gets memory again" % self.name
