"""A container as the kubelet starts it for a pod with restricted security: a user without rights, a root that is
read only, no capabilities, a network of its own. runc runs it, without any engine."""
import contextlib
import json
import os
import subprocess

MOUNTS = [
    {"destination": "/proc", "type": "proc", "source": "proc"},
    {"destination": "/dev", "type": "tmpfs", "source": "tmpfs", "options": ["nosuid", "mode=755", "size=65536k"]},
    {"destination": "/dev/shm", "type": "tmpfs", "source": "shm", "options": ["nosuid", "noexec", "nodev", "mode=1777"]},
]


def ip(*words):
    subprocess.run(["ip", *words], check=True)


def bundle(folder, name, root, image, env, volumes, hostname="troupe-0"):
    """Writes what runc reads. image: the configuration that `buildah inspect` shows."""
    uid, gid = (int(n) for n in image["User"].split(":"))
    mounts = MOUNTS + [{"destination": to, "type": "bind", "source": source, "options": ["bind", "rw", "nosuid", "nodev"]}
                       for to, source in volumes.items()]
    config = {
        "ociVersion": "1.0.0",
        "hostname": hostname,
        "root": {"path": root, "readonly": True},
        "process": {
            "user": {"uid": uid, "gid": gid},
            "args": (image.get("Entrypoint") or []) + (image.get("Cmd") or []),
            "cwd": image["WorkingDir"],
            "env": image["Env"] + ["%s=%s" % variable for variable in env.items()],
            "capabilities": {name: [] for name in ("bounding", "effective", "inheritable", "permitted", "ambient")},
            "noNewPrivileges": True,
        },
        "mounts": mounts,
        "linux": {"namespaces": [{"type": kind} for kind in ("pid", "ipc", "uts", "mount")]
                  + [{"type": "network", "path": "/run/netns/" + name}]},
    }
    with open(os.path.join(folder, "config.json"), "w", encoding="utf-8") as file:
        json.dump(config, file)


class Container:
    """Runs the bundle in the folder. The name must be unique on this machine."""

    def __init__(self, folder, name, log=None):
        self.runc, self.name = ["runc", "--root", os.path.join(folder, "state")], name
        self.process = subprocess.Popen([*self.runc, "run", "--bundle", folder, name], stdin=subprocess.DEVNULL, stdout=log,
                                        stderr=log)

    def run(self, *words):
        """Exit code and output of a command inside of it."""
        done = subprocess.run([*self.runc, "exec", self.name, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              stdin=subprocess.DEVNULL, text=True, check=False)
        return done.returncode, done.stdout

    def signal(self, name):
        """To process 1, as the kubelet does."""
        subprocess.run([*self.runc, "kill", self.name, name], check=True)

    def close(self):
        if self.process.poll() is None:
            subprocess.run([*self.runc, "delete", "--force", self.name], check=False)
            self.process.wait()


@contextlib.contextmanager
def alone(folder, name):
    """A container that reaches nobody. Where there is no address besides the loopback interface's, nng's resolver
    knows none at all, so it has one."""
    ip("netns", "add", name)
    box = None
    try:
        ip("-n", name, "link", "set", "lo", "up")
        ip("-n", name, "address", "add", "10.1.2.3/32", "dev", "lo")
        box = Container(folder, name)
        yield box
    finally:
        if box is not None:
            box.close()
        ip("netns", "delete", name)
