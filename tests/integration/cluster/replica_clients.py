"""Ack level `replica` as its users meet it, on three real nodes: every client asks for it and is told
it, a node's machine dies and nothing is lost, and when two die, every report says so."""

from __future__ import annotations

import asyncio
import json
import os
import shutil
import signal
import subprocess
import tempfile
import unittest
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

from children import wait
from client_cluster import Counter
from node_launcher import Node
from ports import free_address
from troupe import AsyncClient, Client

TYPESCRIPT = Path(__file__).resolve().parents[3] / "sdk/typescript"
SCRIPT = """
const [source, address, entity] = process.argv.slice(1);
const { Client } = await import(source);
await new Client(address).call(entity, "incr", {}, { ack: "replica", onAck: console.log, timeout: 60000 });
process.exit(0);
"""
NAMES = ("n1", "n2", "n3")


class Machine:
    """A node with its guardian, in a process group that stands for their machine."""

    def __init__(self, name: str, folder: Path) -> None:
        self.name, self.folder = name, folder
        self.address, self.web = free_address(), free_address()
        self.log = folder / f"{name}.log"
        self.process: Node | None = None

    def start(self) -> None:
        words = f"troupe-node --listen {self.address} --http-listen {self.web}"
        words += " --kinds counter.so --store sqlite:store.db"
        self.process = Node(*words.split(), name=self.name, folder=self.folder, own_group=True)
        self.process.wait_ready()

    def signal(self, number: signal.Signals) -> None:
        if self.process is not None:
            self.process.release()
            os.killpg(self.process.pid, number)

    def kill(self) -> None:
        if self.process is not None:
            self.process.crash()
        self.process = None

    def troupe(self, *words: str, given: str = "") -> str:
        """Returns what the command prints, whatever its verdict."""
        patience = "1s" if words[0] == "status" else "60s"  # status asks dead nodes, too
        line = ["troupe", *words, "--node", self.address, "--timeout", patience]
        return subprocess.run(line, input=given, capture_output=True, text=True, check=False).stdout

    def metric(self, name: str) -> float:
        with urllib.request.urlopen(f"http://{self.web}/metrics") as answer:
            lines = answer.read().decode().splitlines()
        return next(float(line.split()[-1]) for line in lines if line.startswith(name + " "))


class Replica(unittest.TestCase):
    def setUp(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-")))
        self.nodes = [Machine(name, folder) for name in NAMES]
        for node in self.nodes:
            self.addCleanup(node.kill)
            node.start()
        self.last = self.nodes[2]  # is never killed
        self.client = self.enterContext(Client(self.last.address, timeout=60))
        self.counts: dict[str, int] = {}

    def count_all(self) -> dict[str, int]:
        """Raises 60 counters at level replica, by `troupe load`. Returns the levels reached."""
        entities = [f"counter/c{i}" for i in range(60)]
        lines = "".join(json.dumps({"entity": e, "method": "incr"}) + "\n" for e in entities)
        told = json.loads(self.last.troupe("load", "-", "--ack", "replica", "--json", given=lines))
        self.assertEqual((told["ok"], told["acks"]["memory"]), (len(entities), 0), told)
        for entity in entities:
            self.counts[entity] = self.counts.get(entity, 0) + 1
        return dict(told["acks"])

    def wait_paired(self) -> None:
        """Waits until each node has its share, and the latest changes are with backups alone."""

        def is_paired() -> bool:
            self.count_all()
            ring = json.loads(self.last.troupe("ring", "--json"))
            paired = [n["paired"] for n in ring["nodes"] if n["owned"] > 0]
            whole = ring["settled"] and len(paired) == 3 and sum(paired) == ring["partitions"]
            return whole and self.count_all()["durable"] == 0

        wait("that all partitions have a backup", is_paired)

    def by_command(self, entity: str) -> str:
        """The command is the client in C."""
        return json.loads(self.last.troupe("call", entity, "incr", "--ack", "replica", "--json"))[
            "ack"
        ]

    def by_http(self, entity: str) -> str:
        url = f"http://{self.last.web}/v1/call/{entity}/incr?ack=replica"
        request = urllib.request.Request(url, b"{}", {"Content-Type": "application/json"})
        with urllib.request.urlopen(request) as answer:
            return answer.headers["Troupe-Ack"]

    def by_python(self, entity: str) -> str:
        told: list[str] = []
        self.client(Counter, entity.partition("/")[2], ack="replica", on_ack=told.append).incr()
        return told[0]

    def by_asyncio(self, entity: str) -> str:
        told: list[str] = []

        async def call() -> None:
            async with AsyncClient(self.last.address, timeout=60) as client:
                await client.call(entity, "incr", ack="replica", on_ack=told.append)

        asyncio.run(call())
        return told[0]

    def typescript(self, part: str, address: str, entity: str) -> str:
        source = (TYPESCRIPT / "src" / part / "index.ts").as_uri()
        line = ["node", "--input-type=module", "-e", SCRIPT, source, address, entity]
        return subprocess.run(line, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()

    def clients(self) -> dict[str, Callable[[str], str]]:
        clients = {
            "command": self.by_command,
            "http": self.by_http,
            "python": self.by_python,
            "asyncio": self.by_asyncio,
        }
        installs = [TYPESCRIPT.parents[1] / "tools/dev/npm-packages", TYPESCRIPT]
        if not shutil.which("npm") or subprocess.run(installs, check=False).returncode != 0:
            with self.subTest("TypeScript"):
                self.skipTest("Node.js or the packages from npm are missing")
            return clients
        clients["node"] = lambda e: self.typescript("client", self.last.address, e)
        clients["browser"] = lambda e: self.typescript("browser", f"http://{self.last.web}", e)
        return clients

    def check_clients(self) -> None:
        for name, call in self.clients().items():

            def is_told(entity: str = f"counter/{name}", call: Callable[[str], str] = call) -> bool:
                level = call(entity)
                self.counts[entity] = self.counts.get(entity, 0) + 1
                self.assertIn(level, ("replica", "durable"))  # durable: the backup was slow
                return level == "replica"

            wait(f"that {name} is told replica", is_told)

    def status(self, *words: str) -> str:
        told = [""]

        def is_told() -> bool:
            told.append(self.last.troupe("status", *words))
            return "verdict" in told[-1]

        wait("that status answers", is_told)
        return told[-1]

    def why(self, *words: str) -> Any:
        return json.loads(self.last.troupe("why", *words, "--json"))

    def check_who_is_whose_backup(self) -> None:
        why = self.why("counter/c0")
        self.assertIn(why["backup"], set(NAMES) - {why["owner"]})
        self.assertIn(f"backup       {why['backup']}\n", self.last.troupe("why", "counter/c0"))
        self.assertRegex(
            self.status(), r"backups +of n1: n[23] for \d+ partitions, n[23] for"
        )
        self.assertRegex(self.status("--one"), r"trail +\d+ records?, .* of 256")
        self.assertIn("PAIRED", self.last.troupe("ring"))

    def check_one_dies(self) -> None:
        self.wait_paired()
        self.assertGreater(self.nodes[0].metric("troupe_entities_dirty"), 0)
        self.nodes[0].kill()
        found = {e: int(self.client.call(e, "read").get("value", 0)) for e in self.counts}
        self.assertEqual(found, self.counts)
        self.assertEqual([n.metric("troupe_copies_lost_total") for n in self.nodes[1:]], [0, 0])
        self.assertNotIn("LOST", self.status())

    def check_two_die(self) -> None:
        self.wait_paired()
        partitions = json.loads(self.last.troupe("ring", "--partitions", "--json"))["map"]
        lost = [p["partition"] for p in partitions if "n3" not in (p["owner"], p.get("paired"))]
        kept = next(p["partition"] for p in partitions if p.get("paired") == "n3")
        for node in self.nodes[:2]:
            node.signal(signal.SIGSTOP)  # neither is to see the other one die
        for node in self.nodes[:2]:
            node.kill()
        wait("that n3 has all", lambda: self.last.metric("troupe_partitions_owned") == len(partitions))
        self.assertEqual(self.last.metric("troupe_copies_lost_total"), len(lost))
        self.assertEqual(self.last.metric('troupe_trouble{cause="copies_lost"}'), 1)
        said = "their owner n1 died, and their backup n2 also died"
        self.assertIn(said, self.status())
        self.assertTrue(self.why("--partition", str(lost[0]))["history"][0]["lost"])
        self.assertFalse(self.why("--partition", str(kept))["history"][0]["lost"])
        errors = [
            line for line in self.last.log.read_text().splitlines() if '"level":"error"' in line
        ]
        self.assertTrue(any("lost" in e and "n1" in e and "n2" in e for e in errors), errors)

    def check_alone(self) -> None:
        def tells_why() -> bool:
            self.assertEqual(self.by_python("counter/alone"), "durable")
            return "there is no other node to act as the backup" in self.status()

        wait("that status tells why replica is served as durable", tells_why)

    def test_the_life_of_a_cluster(self) -> None:
        self.wait_paired()
        self.check_clients()
        self.check_who_is_whose_backup()
        self.check_one_dies()
        self.nodes[0].start()
        self.check_two_die()
        self.check_alone()


if __name__ == "__main__":
    unittest.main()
