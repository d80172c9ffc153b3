"""The fixtures of these tests: a dead child fails a test at once, and ports stay reserved."""

import socket
import sys
import tempfile
import unittest
from pathlib import Path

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
