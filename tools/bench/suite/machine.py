"""Describes the machine, and waits until it is idle."""

import os
import platform
import re
import subprocess
import time
from pathlib import Path


def describe_machine(data: str) -> str:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    cores = len(os.sched_getaffinity(0))
    df = subprocess.check_output(["df", "--output=fstype", data], text=True)
    gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    name = model[1] if model else platform.machine()
    return f"{name}, {cores} cores, {gib:.0f} GiB, {df.split()[-1]}"


def cpu_seconds(pid: int) -> float:
    """Return the CPU time of a process's current threads."""
    files = Path(f"/proc/{pid}/task").glob("*/schedstat")
    return sum(int(file.read_text().split()[0]) for file in files) / 1e9


def memory_mb(pid: int) -> float:
    """Return a process's resident memory, without mapped files."""
    status = Path(f"/proc/{pid}/status").read_text()
    return int(re.findall(r"RssAnon:\s*(\d+)", status)[0]) * 1024 / 1e6


def busy_seconds() -> float:
    user, nice, system = map(int, Path("/proc/stat").read_text().split()[1:4])
    return (user + nice + system) / os.sysconf("SC_CLK_TCK")


def settle() -> None:
    """Wait up to a second for the previous turn's background work to end."""
    for _ in range(20):
        before = busy_seconds()
        time.sleep(0.05)
        if busy_seconds() - before < 0.025:
            return
