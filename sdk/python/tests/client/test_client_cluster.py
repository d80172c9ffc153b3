"""The client against a real cluster, whose nodes are killed, paused, and speak TLS."""

from __future__ import annotations

import asyncio
import contextlib
import signal
import tempfile
import unittest
from pathlib import Path
from typing import Any

from children import DEADLINE_S
from client_cluster import Chat, Cluster, Counter, needs_nodes, troupe

from troupe import errors
from troupe.client import AsyncClient, Client, Unanswered


class WithNodes(unittest.TestCase):
    def cluster(self, size: int, *options: str, folder: Path | None = None) -> Cluster:
        cluster = Cluster(size, *options, folder=folder)
        self.addCleanup(cluster.__exit__)
        return cluster.__enter__()


@needs_nodes
class OneNode(WithNodes):
    def test_calls(self) -> None:
        with Client(self.cluster(1).address) as client:
            counter = client(Counter, "a/ü")
            self.assertEqual(counter.incr(by=3), {"value": "3"})
            self.assertEqual(counter.incr_durable(), {"value": "4"})
            self.assertEqual(client.call("counter/a/ü", "$get")["value"], "4")
            with self.assertRaises(errors.Unimplemented):
                client.call("counter/a", "decr")
            with self.assertRaisesRegex(errors.InvalidArgument, "by"):
                client.call("counter/a", "incr", {"by": "many"})
            with self.assertRaises(errors.NotFound):
                client.call("kounter/a", "incr")

    def test_ten_thousand_calls_at_once(self) -> None:
        async def main(address: str) -> None:
            async with AsyncClient(address, timeout=DEADLINE_S) as client:
                counters = [client(Counter, f"many{i % 100}") for i in range(10_000)]
                told = await asyncio.gather(*(counter.incr() for counter in counters))
                self.assertEqual(sum(reply["value"] == "100" for reply in told), 100)

        asyncio.run(main(self.cluster(1).address))

    def test_large_payloads(self) -> None:
        with Client(self.cluster(1).address, timeout=DEADLINE_S) as client:
            note = "A" * (20 << 20)
            with self.assertRaisesRegex(errors.InvalidArgument, "at most 64 fit"):
                client.call("counter/a", "set", {"note": note})
            with self.assertRaisesRegex(errors.ResourceExhausted, "the limit is 32 MiB"):
                client.call("counter/a", "set", {"note": note + note})
            client.call("counter/a", "read")


@needs_nodes
class ThreeNodes(WithNodes):
    def test_each_call_counts_once_while_nodes_are_killed(self) -> None:
        cluster = self.cluster(3)
        cluster.wait_shared()
        counted = [0] * 20
        over = False

        async def count(client: AsyncClient, i: int) -> None:
            while not over:
                await client(Counter, f"c{i}").incr_durable()
                counted[i] += 1

        async def main() -> None:
            nonlocal over
            async with AsyncClient(cluster.address, timeout=DEADLINE_S) as client:
                tasks = [asyncio.create_task(count(client, i)) for i in range(len(counted))]
                for i in (0, 1, 2, 0):
                    before = sum(counted)
                    while sum(counted) < before + 500:
                        await asyncio.sleep(0.01)
                    await asyncio.to_thread(cluster.kill, i)
                    await asyncio.to_thread(cluster.start, i)
                over = True
                await asyncio.gather(*tasks)
                values = [await client(Counter, f"c{i}").read() for i in range(len(counted))]
                self.assertEqual([int(value["value"]) for value in values], counted)

        asyncio.run(main())

    def test_a_watch_survives_its_node(self) -> None:
        cluster = self.cluster(3)
        cluster.wait_shared()
        rooms = [f"room{i}" for i in range(10)]
        with Client(cluster.address, timeout=DEADLINE_S) as client, contextlib.ExitStack() as stack:
            watches = [stack.enter_context(client.watch(f"chat:{room}")) for room in rooms]
            for i in range(3):
                for room in rooms:
                    client(Chat, room).say("ann", str(i))
                for watch in watches:
                    # If the topic's owner is dead, the room as it is now comes first.
                    for news in watch:
                        lines = news.now["lines"] if news.event is None else [news.event]
                        if lines and lines[-1]["text"] == str(i):
                            break
                cluster.kill(i)
                cluster.start(i)

    def test_a_node_that_is_paused_is_left(self) -> None:
        cluster = self.cluster(2, "--lease-ttl", "2s", "--lease-renew", "500ms")
        cluster.wait_shared()
        with Client(cluster.address, timeout=DEADLINE_S) as client:
            client(Counter, "a").incr()
            cluster.pause(0)
            for i in range(10):
                client(Counter, f"b{i}").incr()
            cluster.signal(0, signal.SIGCONT)


@needs_nodes
class Keys(WithNodes):
    def setUp(self) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="troupe-"))

    def keys(self, name: str) -> dict[str, Any]:
        files = {"tls_ca": "ca.pem", "tls_cert": f"{name}.pem", "tls_key": f"{name}.key"}
        return {option: self.folder / file for option, file in files.items()}

    def test_certificates_and_tokens(self) -> None:
        for words in ("cert ca --cluster shop", "cert node n1", "cert client alice"):
            troupe(*words.split(), folder=self.folder)
        troupe(*["token", "create", "--role", "write", "--for", "bob"], folder=self.folder)
        with (self.folder / "acl").open("a") as acl:
            acl.write("bind read alice\n")
        options = "--cluster shop --tls-ca ca.pem --tls-cert n1.pem --tls-key n1.key --acl acl"
        cluster = self.cluster(1, *options.split(), "--tls-anonymous", "on", folder=self.folder)
        with Client(cluster.address, **self.keys("alice")) as alice:
            self.assertEqual(alice(Counter, "a").read(), {"value": "0"})
            with self.assertRaises(errors.PermissionDenied):
                alice(Counter, "a").incr()
        token = self.folder / "bob.token"
        with Client(cluster.address, tls_ca=self.folder / "ca.pem", token_file=token) as bob:
            self.assertEqual(bob(Counter, "a").incr(), {"value": "1"})
        nobody = Client(cluster.address, tls_ca=self.folder / "ca.pem")
        with self.assertRaises(errors.Unauthenticated):
            nobody(Counter, "a").read()
        plain = Client(cluster.address, timeout=1)
        with self.assertRaisesRegex(Unanswered, "the node requires TLS"):
            plain(Counter, "a").read()

    def test_who_has_other_keys(self) -> None:
        (self.folder / "other").mkdir()
        for words in ("cert ca --cluster shop", "cert node n1", "cert client alice"):
            troupe(*words.split(), folder=self.folder)
            troupe(*words.split(), folder=self.folder / "other")
        options = "--cluster shop --tls-ca ca.pem --tls-cert n1.pem --tls-key n1.key"
        cluster = self.cluster(1, *options.split(), folder=self.folder)
        mine, other = self.keys("alice"), self.keys("other/alice")
        for keys, why in (
            (
                {**other, "tls_ca": self.folder / "other" / "ca.pem"},
                "the node's certificate is invalid",
            ),
            (
                {**other, "tls_ca": mine["tls_ca"]},
                "does not trust the CA of the client certificate",
            ),
            ({"tls_ca": mine["tls_ca"]}, "the node requires a certificate"),
        ):
            client = Client(cluster.address, timeout=1, **keys)
            with self.subTest(why), self.assertRaisesRegex(Unanswered, why):
                client(Counter, "a").read()

    def test_a_secret(self) -> None:
        secret, wrong = self.folder / "secret", self.folder / "wrong"
        for path, text in ((secret, "s" * 64), (wrong, "w" * 64)):
            path.write_text(text)
            path.chmod(0o600)
        cluster = self.cluster(1, "--cluster-secret-file", "secret", folder=self.folder)
        with Client(cluster.address, cluster_secret_file=secret) as client:
            self.assertEqual(client(Counter, "a").incr(), {"value": "1"})
        client = Client(cluster.address, cluster_secret_file=wrong, timeout=1)
        with self.assertRaisesRegex(Unanswered, "no matching secret"):
            client(Counter, "a").read()


if __name__ == "__main__":
    unittest.main()
