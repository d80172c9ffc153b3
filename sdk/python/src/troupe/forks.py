"""Keeps a forked child away from its parent's sockets and signal handlers.

Whatever belongs to one process stores that process's id, and compares it with ``os.getpid()``. That
also works after a fork from C, such as uWSGI's, which runs no hooks. The hooks here add what cannot
wait for the next use: the child lets go of sockets, and can be terminated from its first moment.
"""

from __future__ import annotations

import os
import signal
import sys
import threading
import traceback
import weakref
from collections.abc import Callable, Collection
from contextlib import suppress
from types import FrameType
from typing import NoReturn, Protocol


class _File(Protocol):
    def fileno(self) -> int: ...


_private: weakref.WeakSet[_File] = weakref.WeakSet()


def keep_private(file: _File) -> None:
    """Have forked children let go of a descriptor. ``fileno`` returns -1 while there is none."""
    _private.add(file)


def _release_private() -> None:
    # The numbers stay taken, because the inherited objects may still close them.
    for file in list(_private):
        with suppress(OSError), open(os.devnull, "rb") as nothing:
            if file.fileno() >= 0:
                os.dup2(nothing.fileno(), file.fileno(), inheritable=False)
    _private.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_release_private)


def handle_signals(numbers: Collection[int], handler: Callable[[int], None]) -> None:
    """Handle signals in this process only. Forked children get the previous handlers back."""
    pid = os.getpid()
    forking = threading.local()

    def handle(number: int, _: FrameType | None) -> None:
        if os.getpid() == pid:
            handler(number)
        else:
            restore()
            signal.raise_signal(number)

    def restore() -> None:
        signal.set_wakeup_fd(-1)  # or the parent's event loop would get the child's signals
        for number in numbers:
            if signal.getsignal(number) is handle:
                signal.signal(number, previous[number] or signal.SIG_DFL)

    def block() -> None:  # Python drops signals that reach a child before its hooks have run
        forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, numbers)

    def unblock() -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, forking.mask)

    previous = {number: signal.signal(number, handle) for number in numbers}
    os.register_at_fork(after_in_child=restore)
    os.register_at_fork(before=block, after_in_parent=unblock, after_in_child=unblock)


def exit_child() -> NoReturn:
    """End a forked child that has left its method, and would otherwise act as the worker.

    The exit code is the one that Python gives for the exception being handled, if there is one.
    """
    error = sys.exc_info()[1]
    code = error.code if isinstance(error, SystemExit) else int(error is not None)
    try:
        if isinstance(code, str):
            print(code, file=sys.stderr)
        elif error is not None and not isinstance(error, SystemExit):
            traceback.print_exc()
        sys.stdout.flush()
        sys.stderr.flush()
    finally:
        os._exit(code if isinstance(code, int) else int(code is not None))
