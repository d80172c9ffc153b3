"""The FastAPI example under Uvicorn with a real node, and ``http_status``."""

import base64
import contextlib
import hmac
import json
import os
import re
import subprocess
import sys
import tempfile
import time
import unittest
from http.client import HTTPConnection
from pathlib import Path

import packages
from children import Child, wait
from client_cluster import Cluster, needs_nodes
from ports import free_port

from troupe import Unanswered, http_status
from troupe.errors import BY_STATUS

ROOT = Path(__file__).parents[4]
EXAMPLE = ROOT / "sdk/python/examples/fastapi_shop"
KEY = b"k" * 32
HOOK = "/webhooks/payments"


def payment(id: str = "p1", order: str = "1", cents: int = 450) -> str:
    data = {"id": id, "order": order, "cents": cents}
    return json.dumps({"type": "payment.succeeded", "data": data})


def signed(body: str, key: bytes = KEY, age: int = 0) -> dict[str, str]:
    timestamp = str(int(time.time()) - age)
    digest = hmac.digest(key, f"m1.{timestamp}.{body}".encode(), "sha256")
    signatures = f"v1,b2xk v1,{base64.b64encode(digest).decode()}"
    return {"webhook-id": "m1", "webhook-timestamp": timestamp, "webhook-signature": signatures}


class Statuses(unittest.TestCase):
    def test_statuses_match_the_node(self) -> None:
        source = (ROOT / "node/gateway/answer.c").read_text()
        node = dict(re.findall(r"\[TROUPE_(\w+)\] = (\d+)", source))
        for name, error in BY_STATUS.items():
            self.assertEqual(int(node[name]), http_status(error()), name)
        self.assertEqual(503, http_status(Unanswered()))
        self.assertEqual(504, http_status(Unanswered(maybe_executed=True)))

    def test_the_guide_quotes_the_example(self) -> None:
        guide = (ROOT / "docs/guides/frameworks.md").read_text()
        (quote,) = re.findall(r"```python\n(.*?)```", guide, re.DOTALL)
        self.assertIn(quote, (EXAMPLE / "api.py").read_text())


@needs_nodes
class Shop(unittest.TestCase):
    def setUp(self) -> None:
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        worker = f"{sys.executable} -m troupe {EXAMPLE}/kinds.py"
        secret = Path(stack.enter_context(tempfile.TemporaryDirectory()), "secret")
        secret.touch(0o600)
        secret.write_text("0123456789abcdef" * 4)
        options = "--worker", worker, "--acl", "@default", "--cluster-secret-file", str(secret)
        self.cluster = stack.enter_context(Cluster(1, *options))
        self.port = free_port()
        self.env = {
            **os.environ,
            "PYTHONPATH": f"{ROOT}/sdk/python/src:{packages.FOLDER}",
            "TROUPE_SECRET": secret.read_text(),
            "TROUPE_NODE": self.cluster.address,
            "WEBHOOK_SECRET": f"whsec_{base64.b64encode(KEY).decode()}\r\n",
            "no_proxy": "*",
        }
        log = self.cluster.folder / "uvicorn.log"
        command = [sys.executable, "-m", "uvicorn", "api:app", "--port", str(self.port)]
        with log.open("w") as out:
            server = Child(command, log, cwd=EXAMPLE, env=self.env, stdout=out, stderr=out)
        stack.callback(server.wait)
        stack.callback(server.kill)
        wait("Uvicorn listens", lambda: "Uvicorn running" in log.read_text(), 180)

    def request(self, method: str, path: str, body: str = "", **headers: str) -> tuple[int, str]:
        with contextlib.closing(HTTPConnection("127.0.0.1", self.port, timeout=120)) as http:
            http.request(method, path, body, {"content-type": "application/json", **headers})
            response = http.getresponse()
            return response.status, response.read().decode()

    def expect(self, status: int, method: str, path: str, body: str = "", **headers: str) -> str:
        """Check a reply's status and return its body. Retries after timeouts, as providers do."""

        def attempt() -> tuple[int, str] | None:
            reply = self.request(method, path, body, **headers)
            return None if reply[0] in (503, 504) else reply

        reply = wait(path, attempt)
        assert reply is not None
        self.assertEqual(status, reply[0], reply[1])
        return reply[1]

    def test_an_order_is_paid_once_and_only_by_the_provider(self) -> None:
        self.assertIn("no such order", self.expect(404, "GET", "/orders/1"))
        self.expect(400, "GET", "/orders/" + "x" * 300)
        for status, item in ((400, "soup"), (200, "tea"), (200, "tea"), (409, "cake")):
            self.expect(status, "PUT", "/orders/1", json.dumps({"item": item}))

        good = payment()
        for headers in (
            {},
            signed(good, key=b"other"),
            signed(good + " "),
            signed(good, age=1000),
            signed(good, age=-1000),
            {**signed(good), "webhook-timestamp": "soon"},
            {**signed(good), "webhook-signature": "v1,é"},
        ):
            self.expect(401, "POST", HOOK, good, **headers)
        self.assertFalse(json.loads(self.expect(200, "GET", "/orders/1"))["paid"])

        for status, body in (
            (413, " " * 65537),
            (422, "{"),
            (422, payment(id="")),
            (204, '{"type": "payment.created"}'),
            (404, payment(order="2")),
            (400, payment(cents=1)),
            (204, good),
            (204, good),
            (409, payment(id="p2")),
        ):
            self.expect(status, "POST", HOOK, body, **signed(body))
        self.assertTrue(json.loads(self.expect(200, "GET", "/orders/1"))["paid"])

        for id in ("t1", "t2", "t1"):
            data = {"id": id, "wallet": "ann", "cents": 500}
            body = json.dumps({"type": "top_up.succeeded", "data": data})
            self.expect(204, "POST", HOOK, body, **signed(body))
        self.assertEqual("1000", self.expect(200, "GET", "/wallets/ann"))

        url = f"http://127.0.0.1:{self.port}{HOOK}"
        send = [sys.executable, "webhooks.py", url, '{"type": "ping"}']
        self.assertEqual(b"204\n", subprocess.check_output(send, cwd=EXAMPLE, env=self.env))

        self.cluster.kill(0)
        status, text = self.request("POST", HOOK, good, **signed(good))
        self.assertIn(status, (503, 504))
        self.assertNotIn("127.0.0.1", text)
