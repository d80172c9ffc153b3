#!/usr/bin/env python3
"""A fault befalls a program from the moment it is spawned on a machine, also if it has not got the processor since.

    test_machines.py TOOLS_CHAOS
"""
import os
import signal
import sys
import tempfile

sys.path.insert(0, sys.argv[1])

import machines  # noqa: E402

DEADLINE_S = 30


class Busy(machines.Machine):
    """A machine whose programs stand still before they enter the namespace."""

    def words(self, argv, user=None):
        return ["sh", "-c", 'kill -STOP $$; exec "$@"', "sh", *super().words(argv, user)]


def main():
    if why := machines.missing():
        print("skipped: " + why)
        return 77
    namespace = "troupe-%d-busy" % os.getpid()
    with tempfile.TemporaryDirectory() as folder:
        machine = Busy(1, "busy", "10.88.0.1", namespace, os.path.join(folder, "busy"))
        machines.ip("netns", "add", namespace)
        process = machine.spawn(["sleep", "600"])
        try:
            assert machine.processes() == [process.pid]
            os.kill(process.pid, signal.SIGKILL)
            process.wait(DEADLINE_S)
            assert machine.processes() == []
        finally:
            process.kill()
            machine.close()
    return 0


sys.exit(main())
