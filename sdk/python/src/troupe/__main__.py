"""Runs authors' kinds and tasks: ``python3 -m troupe app.py``. A node starts this, and finds it connected."""

from __future__ import annotations

import argparse
import faulthandler
import gc
import math
import os
import signal
import sys
from contextlib import suppress
from typing import Any

from . import debugging
from .faults import Mistake
from .forks import handle_signals
from .loading import load
from .program import Program, Relatives, say
from .sources import Sources
from .succession import Succession
from .tasks.parent import Parent
from .tasks.processes import TaskProcesses

ADDRESS = "TROUPE_WORKER_SOCKET"
_ROLE = "TROUPE_WORKER_ROLE"
_GARBAGE = 20_000  # objects that were made and not yet freed, after which the collector runs


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python3 -m troupe",
        description="Runs the kinds and tasks defined in Python files as a worker for a Troupe node.",
        epilog=f"Reads the node's address from {ADDRESS}: a Unix socket path or HOST:PORT.",
    )
    parser.add_argument("files", nargs="+", metavar="FILE", help="a file or module name")
    parser.add_argument(
        "--reconnect",
        action="store_true",
        help="reconnect when the connection closes; for workers not started by a node",
    )
    parser.add_argument(
        "--strict",
        action="store_true",
        help="read each state back after writing it, as tests do; slow",
    )
    parser.add_argument(
        "--inspect",
        type=int,
        metavar="PORT",
        help="let debugpy listen on this loopback port (a task process: on the next), and disable timeouts",
    )
    parser.add_argument(
        "--task-load-timeout",
        type=float,
        metavar="SECONDS",
        help="time for each task process of an external worker to load the files "
        "(default: 20 s, plus five times the worker's own loading time)",
    )
    arguments = parser.parse_args()
    if arguments.task_load_timeout is not None and not arguments.task_load_timeout > 0:
        parser.error("--task-load-timeout: expected a positive number of seconds")
    return arguments


def _tune_memory() -> None:
    """Have the garbage collector run seldom. Calls leave nothing for it, but many make it look."""
    often, *others = gc.get_threshold()
    if often > 0:  # otherwise the author has switched it off
        gc.set_threshold(max(often, _GARBAGE), *others)
    gc.collect()
    gc.freeze()


def _prepare_abort() -> None:
    """Print all stacks and exit on SIGABRT, by which the node or the guard ends a hung worker."""
    if os.getpid() == 1:
        # In a container, process 1 ignores fatal signals unless it handles them, and a handler in
        # Python does not run during a hang. faulthandler passes the signal on to this one in C.
        with suppress(ImportError):
            import ctypes

            faulthandler.disable()
            libc = ctypes.CDLL(None)
            libc.signal(signal.SIGABRT, libc._exit)
    faulthandler.enable()


def main() -> int:
    """Run the command, and return its exit code."""
    arguments = _arguments()
    stdout: Any = sys.stdout
    stdout.reconfigure(line_buffering=True)  # so that the node's log has each line at once
    _prepare_abort()
    files: list[str] = arguments.files
    succession = Succession()
    parent = Parent.find()
    sources = Sources(files, succession.directory)
    load_timeout = math.inf if arguments.inspect else arguments.task_load_timeout
    children = TaskProcesses(say, sources, load_timeout)
    role = os.environ.get(_ROLE, "").strip().lower()
    if role not in ("", "kinds", "tasks"):
        say(f'{_ROLE} is "{role}": expected kinds, tasks or nothing')
        return 1
    debugging.prepare(arguments.inspect and arguments.inspect + (role == "tasks"))
    sources.record_imports()
    try:
        app = load(files, strict=arguments.strict)
        if role == "kinds" and not app.kinds:
            raise Mistake(
                "found only tasks: add a file with an Entity subclass, or use --task-worker",
                " ".join(files),
            )
    except Mistake as mistake:
        say(str(mistake))
        succession.report(str(mistake))
        return 1
    for warning in app.warnings:
        say(f"warning: {warning}")
    address = os.environ.get(ADDRESS)
    if not address:
        what, option = ("kinds", "--worker") if app.kinds else ("tasks", "--task-worker")
        say(
            f"{' '.join(files)}: {', '.join(app.kinds or app.tasks)}. To run these {what}, let a "
            f"node start this worker: troupe-node {option} 'python3 -m troupe {' '.join(files)}'"
        )
        return 2
    _tune_memory()
    program = Program(files, app, role, sources, Relatives(succession, parent, children))
    handle_signals((signal.SIGTERM, signal.SIGINT), program.leave)
    return program.run(address, reconnect=not parent.is_spare if parent else arguments.reconnect)


if __name__ == "__main__":
    sys.exit(main())
