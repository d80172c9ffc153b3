"""Long locks in PostgreSQL, alone and while a node is killed or stopped."""
import os
import random
import shutil
import subprocess

from faults import Fault
from losses import MACHINE, PROCESS
from nodes import RUN_FOLDER

from cluster import Cluster

# Waiting for rows could deadlock with a node's batch, so busy rows are skipped. Each query prints whether it has a lock.
LOCKS = {"table": "LOCK TABLE troupe.entity IN SHARE MODE; SELECT true;",
         "rows": "SELECT count(*) > 0 FROM (SELECT FROM troupe.entity WHERE kind = 'ledger' FOR UPDATE SKIP LOCKED) locked;"}
STOP = "stop"
EVENTS = {"": "", PROCESS: ", process killed", MACHINE: ", machine killed", STOP: ", node stopped"}
UNSAVED_S = 0.5  # for unsaved changes to accumulate behind the lock


class Lock(Fault):
    """Holds a lock in an open transaction."""

    def __init__(self, cluster: Cluster, target: str, event: str) -> None:
        super().__init__(target + " locked" + EVENTS[event], self.lock, self.unlock, seconds=(13, 16), alone=True)
        self.cluster, self.target, self.event, self.lossless = cluster, target, event, event != MACHINE

    def lock(self, dice: random.Random) -> str:
        store = self.cluster.store
        self.session = store.machine.spawn([store.bin + "/psql", "-XAtq", "-v", "ON_ERROR_STOP=1", store.url()], log="locks",
                                           stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        print("SET statement_timeout = '60s'; BEGIN;", LOCKS[self.target], file=self.session.stdin, flush=True)
        if self.session.stdout.readline().strip() != "t":
            raise SystemExit(f"cannot lock the {self.target}; see locks.log in {store.machine.folder}")
        self.node = node = dice.choice(self.cluster.nodes)
        if not self.event:
            return self.name
        self.cluster.wait(None, lambda: False, UNSAVED_S)
        self.on = [node.name]
        if self.event == STOP:
            node.stop()
        else:
            self.deaths = {node.name: self.event}
            node.kill_at_once(guardian=self.event == MACHINE)
        if self.event == MACHINE:
            node.await_end()
            shutil.rmtree(os.path.join(node.machine.folder, RUN_FOLDER), ignore_errors=True)
        return f"{self.name}: {node.name}"

    def unlock(self) -> str:
        self.session.communicate("COMMIT;\n")
        if self.session.returncode != 0:
            raise SystemExit(f"the lock on the {self.target} ended early")
        self.node.start()
        return "the lock is released"


def lock_faults(cluster: Cluster) -> list[Lock]:
    return [Lock(cluster, target, event) for target in LOCKS for event in EVENTS]
