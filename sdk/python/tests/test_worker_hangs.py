"""A worker that no node has started is aborted if it hangs, and only then.

The guard waits 12 s for a worker whose watchdog cannot report, so all cases run together.
"""

import os
import signal
import socket
import unittest
from pathlib import Path

from children import wait
from node import Node

HANGING = Path(__file__).with_name("hanging.py")


class Hangs(unittest.TestCase):
    def start(self, *options):
        node = Node(HANGING, *options)
        self.addCleanup(node.close)
        self.addCleanup(node.process.kill)
        return node

    def begin(self, node, method, **request):
        node.send({"do": [node.invocation(1, "stuck/a", node.request(method, **request))]})

    def hang_up(self, node):
        node.process.release()
        node.link.shutdown(socket.SHUT_RDWR)

    def hang(self, method, **request):
        node = self.start()
        self.begin(node, method, **request)
        wait("the method", lambda: "begun" in node.printed)
        self.hang_up(node)
        return node

    def test_only_hung_workers_are_aborted(self):
        stopped = self.start("--reconnect")
        stopped.process.send_signal(signal.SIGSTOP)
        self.hang_up(stopped)

        debugged = self.start()
        commands = Path(debugged.folder.name, "commands")
        os.mkfifo(commands)
        keyboard = os.open(commands, os.O_RDWR)
        self.addCleanup(os.close, keyboard)
        self.begin(debugged, "debug", commands=str(commands))
        wait("the breakpoint", lambda: "hanging.py(" in debugged.printed)
        self.hang_up(debugged)

        within_timeout = self.hang("hold_lock", seconds=5)
        hung = {
            "query": self.hang("query"),
            "hold_lock": self.hang("hold_lock", seconds=600),
            "callback": self.hang("block_loop"),
            "linger": self.hang("block_exit"),
        }
        for function, node in hung.items():
            with self.subTest(function):
                self.assertEqual(-signal.SIGABRT, node.process.wait(60))
                self.assertIn(f" in {function}\n", node._all_printed())
                self.assertIn("this worker hangs", node.printed)

        self.assertGreaterEqual(within_timeout.process.wait(60), 0)
        os.write(keyboard, b"continue\n")
        self.assertGreaterEqual(debugged.process.wait(60), 0)
        self.assertIn("continued", debugged._all_printed())
        stopped.process.send_signal(signal.SIGCONT)
        stopped.input.close()
        stopped.link.close()
        stopped.accept()
        self.assertIsNone(stopped.call("stuck/a", "hold_lock", seconds=0))


if __name__ == "__main__":
    unittest.main()
