"""The fixtures of these tests: a dead child fails a test at once, and ports stay reserved."""

import os
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from children import Child, wait
from node import Node
from ports import free_port


class Children(unittest.TestCase):
    def test_a_dead_child_ends_the_wait_with_its_output(self) -> None:
        with tempfile.NamedTemporaryFile() as log:
            Child([sys.executable, "-c", "print('last ' + 'words'); exit(3)"], log.name, stdout=log)
            with self.assertRaisesRegex(AssertionError, "exited with 3:\nlast words"):
                wait("nothing", lambda: False)

    def test_a_child_that_the_test_has_stopped_does_not(self) -> None:
        child = Child(["sleep", "60"])
        child.kill()
        wait("the exit", lambda: child.poll() is not None)
        with self.assertRaisesRegex(AssertionError, "timed out"):
            wait("nothing", lambda: False, 0)

    def test_a_child_is_still_needed_after_a_signal_that_should_not_end_it(self) -> None:
        child = Child(["cat"], stdin=subprocess.PIPE)
        child.send_signal(signal.SIGCONT)
        assert child.stdin
        child.stdin.close()
        with self.assertRaisesRegex(AssertionError, "exited with 0"):
            wait("nothing", lambda: False)

    def test_a_true_condition_wins_over_a_dead_child(self) -> None:
        child = Child(["true"])
        self.addCleanup(child.wait)
        os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)
        self.assertEqual(wait("a value", lambda: 7), 7)

    def test_a_worker_that_cannot_start_shows_why(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "broken.py")
            file.write_text("import os\nprint('last ' + 'words', flush=True)\nos._exit(3)\n")
            with self.assertRaisesRegex(AssertionError, "exited with 3:\nlast words"):
                Node(file)


class Ports(unittest.TestCase):
    def test_a_port_can_be_used_but_not_reserved_again(self) -> None:
        address = ("127.0.0.1", free_port())
        socket.create_server(address).close()
        with socket.socket(type=socket.SOCK_DGRAM) as other, self.assertRaises(OSError):
            other.bind(address)

    def test_a_port_with_a_listener_is_not_chosen(self) -> None:
        with (
            socket.create_server(("127.0.0.1", 0)) as server,
            mock.patch("random.SystemRandom.randrange", return_value=server.getsockname()[1]),
            self.assertRaisesRegex(OSError, "no free port"),
        ):
            free_port()
