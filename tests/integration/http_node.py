"""A node that speaks HTTP, for tests in Python."""
import contextlib
import os
import signal

from children import Child
from installed_tree import DEADLINE_S, fail, wait_ready


@contextlib.contextmanager
def running_node(build, options, work):
    """With these options, and any port for callers of other kinds. It has to end well."""
    ready = os.path.join(work, "ready")
    node = Child([os.path.join(build, "bin", "troupe-node")] + options +
                            ["--listen", "127.0.0.1:0", "--ready-file", ready, "--log-level", "warn"], cwd=work)
    try:
        wait_ready(node, ready)
        yield
        node.send_signal(signal.SIGTERM)
        if node.wait(DEADLINE_S) != 0:
            fail("the node ended with %d" % node.returncode)
    finally:
        if node.poll() is None:
            node.kill()
            node.wait()
