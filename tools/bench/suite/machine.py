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
    return (
        f"{model[1] if model else platform.machine()}, {cores} cores, {df.split()[-1]}"
    )


def busy_seconds() -> float:
    user, nice, system = map(int, Path("/proc/stat").read_text().split()[1:4])
    return (user + nice + system) / os.sysconf("SC_CLK_TCK")


def settle() -> None:
    """Wait up to a second for the previous turn's background work to end."""
    for _ in range(10):
        before = busy_seconds()
        time.sleep(0.1)
        if busy_seconds() - before < 0.035:
            return
