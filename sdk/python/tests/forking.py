"""Kinds that fork, for test_worker_forks."""

import asyncio
import ctypes
import logging
import multiprocessing
import os
import signal
import sys
import time

from troupe import Entity, read

libc = ctypes.PyDLL(None)  # keeps the interpreter's lock during calls


def square(x):
    print("printed by a child", flush=True)
    logging.getLogger("app").warning("logged by a child")
    return x * x


def use_processes(how):
    context = multiprocessing.get_context(how)
    with context.Pool(1) as pool:
        total = sum(pool.map(square, [2, 3]))
    child = context.Process(target=time.sleep, args=(60,))
    child.start()
    child.terminate()
    child.join()
    return [total, child.exitcode]


def fork(hooks):
    return os.fork() if hooks else libc.fork()


def leave_method(hooks, how):
    """Return the exit code of a child that leaves its method."""
    if child := fork(hooks):
        if how == "signal":
            os.kill(child, signal.SIGTERM)
        return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if how == "exit":
        sys.exit(7)
    if how == "raise":
        raise ValueError("in the child")
    while how == "signal":
        time.sleep(0.01)
    return -1


class Job(Entity):
    @read(timeout=60)
    def processes(self, how: str) -> list[int]:
        return use_processes(how)

    @read
    def leave(self, hooks: bool, how: str) -> int:
        return leave_method(hooks, how)

    @read
    def abandon(self, hooks: bool) -> int:
        if child := fork(hooks):
            return child
        time.sleep(60)
        os._exit(0)


class AsyncJob(Entity):
    @read(timeout=60)
    async def processes(self, how: str) -> list[int]:
        asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, os._exit, 9)
        child = multiprocessing.get_context("fork").Process(
            target=signal.raise_signal, args=(signal.SIGUSR1,)
        )
        child.start()
        child.join()
        return await asyncio.to_thread(use_processes, how)

    @read
    async def leave(self, hooks: bool, how: str) -> int:
        return leave_method(hooks, how)
