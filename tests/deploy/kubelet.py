"""A real machine for control_plane.py: a kubelet with containerd, runc and a CNI bridge.

Everything runs in new mount, network, PID, UTS, IPC and cgroup namespaces, below the current
cgroups, and ends with them. Outside, only the work folder changes. There are no Service addresses,
no DNS and no network policies: clients use the pods' addresses, and pods reach the test at GATEWAY.
"""

import contextlib
import json
import os
import shutil
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from children import Child
from control_plane import ControlPlane, programs, wait_for
from image import buildah, make, make_base, run
from manifests import find_program, skip

GATEWAY, SUBNET, BRIDGE = "10.88.0.1", "10.88.0.0/24", "pods"
CGROUPS, CNI = Path("/sys/fs/cgroup"), Path("/usr/lib/cni")
PAUSE = "pause:1"
START_S = 180
UNSHARE = ("unshare", "--mount", "--net", "--uts", "--ipc", "--cgroup", "--pid", "--kill-child")
# The kubelet insists on these settings of the whole machine. It gets private files with them, and
# protectKernelDefaults keeps it from writing any.
SYSCTLS = {
    "vm/overcommit_memory": 1,
    "vm/panic_on_oom": 0,
    "kernel/panic": 10,
    "kernel/panic_on_oops": 1,
    "kernel/keys/root_maxkeys": 1_000_000,
    "kernel/keys/root_maxbytes": 25_000_000,
}
CONTAINERD = """version = 2
root = "{work}/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/{pause}"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {{bin_dir = "{cni}", conf_dir = "{work}/cni"}}
"""


def or_skip(*words: str | Path) -> None:
    """Run a command that a machine may refuse."""
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        skip(f"this machine refuses `{' '.join(map(str, words))}`: {done.stderr.strip()}")


def check_machine() -> None:
    """Skip the test if something is missing."""
    if programs() is None or not all(map(find_program, ("kubelet", "helm"))):
        skip("Kubernetes or Helm is missing (tools/dev/extra-programs)")
    if not all(map(shutil.which, ("containerd", "ctr", CNI / "bridge"))):
        skip("containerd or the CNI plugins are missing; tools/setup installs them")
    if not os.access("/dev/kmsg", os.R_OK):
        skip("the kubelet needs to read /dev/kmsg")
    or_skip(*UNSHARE, "--mount-proc", "true")


def export_images(work: Path, *tags: str) -> None:
    """Write Buildah's images, and one for the pods' sandboxes, where ``machine`` finds them."""
    make_base()
    context = work / "pause"
    context.mkdir()
    (context / "Dockerfile").write_text('FROM localhost/troupe-base\nCMD ["sleep", "infinity"]\n')
    make(PAUSE, str(context / "Dockerfile"), str(context))
    for number, tag in enumerate((PAUSE, *tags)):
        buildah("push", f"localhost/{tag}", f"docker-archive:{work}/{number}.tar:localhost/{tag}")


def hierarchies() -> dict[Path, tuple[str, str]]:
    """Return the mount point of each cgroup hierarchy, with its controllers and our cgroup."""
    own = [line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines()]
    found = {}
    for line in Path("/proc/self/mounts").read_text().splitlines():
        _, place, kind, options = line.split()[:4]
        for controllers, path in own:
            is_v1 = kind == "cgroup" and set(controllers.split(",")) <= set(options.split(","))
            if Path(place).is_relative_to(CGROUPS) and (is_v1 if controllers else kind == "cgroup2"):
                found[Path(place)] = controllers, path
    return found


@contextlib.contextmanager
def own_cgroups() -> Iterator[list[Path]]:
    """Make a cgroup below ours in each hierarchy, and remove it with all that is below it."""

    def remove(group: Path) -> bool:
        with contextlib.suppress(OSError):  # busy until the last process has gone
            for folder, _, _ in os.walk(group, topdown=False):
                os.rmdir(folder)
        return not group.exists()

    with contextlib.ExitStack() as stack:
        groups = []
        for place, (controllers, path) in hierarchies().items():
            group = place / path.lstrip("/") / f"troupe-kubelet-{os.getpid()}"
            try:
                group.mkdir()
            except OSError as error:
                skip(f"this machine refuses a cgroup: {error}")
            stack.callback(wait_for, f"{group} is removed", lambda group=group: remove(group), 60)
            for name in ("cpuset.cpus", "cpuset.mems") if "cpuset" in controllers else ():
                (group / name).write_text((group.parent / name).read_text())
            groups.append(group)
        yield groups


def run_isolated(*arguments: str | Path) -> int:
    """Run this script again in namespaces of its own, and return its exit code."""
    with own_cgroups() as groups:
        join = "".join(f'echo $$ >"{group}/cgroup.procs" && ' for group in groups)
        reaper = ("sh", "-c", '"$@"; exit $?', "init")  # process 1 inherits containerd's shims
        script = (sys.executable, "-B", sys.argv[0], *arguments)
        command = ["sh", "-c", f'{join}exec "$@"', "sh", *UNSHARE, "--mount-proc", *reaper, *script]
        return subprocess.run(command, check=False).returncode


def mount_cgroups() -> None:
    """Replace /sys with one that shows only this network and the cgroups below ours."""
    found = hierarchies()
    or_skip("mount", "-t", "sysfs", "sysfs", "/sys")
    if CGROUPS not in found:
        or_skip("mount", "-t", "tmpfs", "tmpfs", CGROUPS)
    for place, (controllers, _) in found.items():
        place.mkdir(exist_ok=True)
        options = f"none,{controllers}" if controllers.startswith("name=") else controllers
        kind = ("cgroup", "-o", options) if controllers else ("cgroup2",)
        or_skip("mount", "-t", *kind, "cgroup", place)
    if CGROUPS in found:  # in version 2, a cgroup with processes cannot pass controllers on
        offered = (CGROUPS / "cgroup.controllers").read_text().split()
        if not {"cpu", "cpuset", "memory", "pids"} <= set(offered):
            skip(f"the current cgroup passes on only these controllers: {offered}")
        (CGROUPS / "test").mkdir()
        for pid in (CGROUPS / "cgroup.procs").read_text().split():
            (CGROUPS / "test/cgroup.procs").write_text(pid)
        (CGROUPS / "cgroup.subtree_control").write_text(" ".join(f"+{name}" for name in offered))


def enter(work: Path) -> None:
    """Prepare the namespaces of ``run_isolated``. Call this before starting anything in them."""
    assert os.getppid() == 1 and socket.if_nameindex()[0][1] == "lo", "not in run_isolated"
    mount_cgroups()
    for folder in ("/run", "/var/lib", "/var/log"):
        or_skip("mount", "-t", "tmpfs", "tmpfs", folder)
    for name, value in SYSCTLS.items():
        file = Path("/run", name.replace("/", "."))
        file.write_text(f"{value}\n")
        or_skip("mount", "--bind", file, f"/proc/sys/{name}")
    or_skip("mount", "--bind", work, work)
    or_skip("mount", "--make-rshared", work)
    or_skip("ip", "link", "set", "lo", "up")
    # Without an address of its own, a bridge changes it as pods come and go.
    or_skip("ip", "link", "add", BRIDGE, "address", "02:00:00:00:00:01", "up", "type", "bridge")
    or_skip("ip", "address", "add", f"{GATEWAY}/24", "dev", BRIDGE)


def write_settings(work: Path) -> None:
    (work / "containerd.toml").write_text(CONTAINERD.format(work=work, pause=PAUSE, cni=CNI))
    addresses = {"type": "host-local", "subnet": SUBNET, "gateway": GATEWAY}
    bridge = {"type": "bridge", "bridge": BRIDGE, "isDefaultGateway": True, "ipam": addresses}
    network = {"cniVersion": "1.0.0", "name": "pods", "plugins": [bridge]}
    (work / "cni").mkdir()
    (work / "cni/pods.conflist").write_text(json.dumps(network))
    kubelet = {
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "address": GATEWAY,
        "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
        "authorization": {"mode": "AlwaysAllow"},
        "cgroupsPerQOS": False,
        "enforceNodeAllocatable": [],
        "evictionHard": {"memory.available": "1Mi"},
        "failCgroupV1": False,
        "failSwapOn": False,
        "imageGCHighThresholdPercent": 100,
        "makeIPTablesUtilChains": False,
        "oomScoreAdj": 0,
        "podLogsDir": f"{work}/logs",
        "protectKernelDefaults": True,
        "resolvConf": "",
        "volumePluginDir": f"{work}/volume-plugins",
    }
    (work / "kubelet.json").write_text(json.dumps(kubelet))


@contextlib.contextmanager
def machine(plane: ControlPlane, work: Path) -> Iterator[None]:
    """Run a ready machine that has the images of ``export_images``."""

    def start(name: str, *arguments: str | Path) -> None:
        log = stack.enter_context((work / f"{name}.log").open("w"))
        process = Child([find_program(name), *arguments], log.name, stdout=log, stderr=log)
        stack.callback(process.wait)
        stack.callback(process.kill)

    def is_ready() -> bool:
        conditions = plane.get("node", GATEWAY)["status"]["conditions"]
        return any((one["type"], one["status"]) == ("Ready", "True") for one in conditions)

    write_settings(work)
    with contextlib.ExitStack() as stack:
        start("containerd", "--config", work / "containerd.toml")
        wait_for("containerd listens", Path("/run/containerd/containerd.sock").exists, START_S)
        for archive in sorted(work.glob("*.tar")):
            run("ctr", "--namespace", "k8s.io", "images", "import", str(archive))
            archive.unlink()
        start(
            "kubelet",
            f"--config={work}/kubelet.json",
            f"--kubeconfig={plane.kubeconfig}",
            f"--root-dir={work}/kubelet",
            f"--hostname-override={GATEWAY}",
            f"--node-ip={GATEWAY}",
        )
        wait_for("the machine is ready", is_ready, START_S)
        # No controller for machines runs, which would remove the taint of one that is not ready.
        plane.call("PATCH", f"/api/v1/nodes/{GATEWAY}", {"spec": {"taints": None}})
        yield
