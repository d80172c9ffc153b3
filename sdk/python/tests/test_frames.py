"""Whatever JSON a node lets through costs at most its own call. The worker is not strict here."""

import http.client
import json
import os
import sys
import unittest
from pathlib import Path

import packages  # noqa: F401
from client_cluster import Cluster, needs_nodes
from hypothesis import HealthCheck, example, given, seed, settings
from hypothesis import strategies as st
from node import Node
from ports import free_address

ODD = Path(__file__).with_name("odd.py")
DIGITS = "7" * 5000


class Frames(unittest.TestCase):
    def setUp(self):
        self.node = Node(ODD)
        self.addCleanup(self.node.close)

    def send(self, message, replacement):
        """Send a frame, with a text that `json` would not write in the place of "?"."""
        body = json.dumps(message).replace('"?"', replacement).encode()
        self.node.link.sendall(len(body).to_bytes(4, "big") + body)

    def results(self, text, *invocations):
        self.send({"do": invocations}, text)
        # A worker may answer in any order.
        done = {one[0]: one[1] for one in self.node.gather("done", len(invocations))}
        return [[result[:2] for result in done[invocation[0]]] for invocation in invocations]

    def test_only_the_call_with_the_number_is_refused(self):
        node, refused, good = self.node, ["refused", "INVALID_ARGUMENT"], ["durable", 1]
        unfit = ["unfit", "v: the number is too large for a float"]
        for text, bad in (DIGITS, refused), ("-1e999", unfit):
            event = ["event", "topic", ["?"], 1, 1, {}]
            calls = [node.request("put", v=v) for v in (1, "?", 1)]
            scale = node.request("scale", v="?")
            imported = [3, "odd", "c", {"anything": "?"}, 0, False, [node.request("", "judge")]]
            first, second, third, fourth = self.results(
                text,
                node.invocation(1, "odd/a", *calls, scale),
                node.invocation(2, "odd/b", calls[0]),
                imported,
                node.invocation(4, "odd/d", event),
            )
            self.assertEqual([good, bad, good, bad], first)
            self.assertEqual([[good], [refused]], [second, third])
            self.assertIn(fourth[0][0], ("refused", "failed"))

    def test_a_caller_with_such_a_claim(self):
        first = [*self.node.request("put", v=1), {"name": "a", "claims": {"n": "?"}}]
        calls = first, [*self.node.request("put", v=1), 0], self.node.request("put", v=1)
        (results,) = self.results(DIGITS, self.node.invocation(1, "odd/a", *calls))
        self.assertEqual(["refused", "refused", "durable"], [result[0] for result in results])

    def test_an_answer_with_such_a_number(self):
        for text in (DIGITS, "1e999"):
            self.node.send({"do": [self.node.invocation(1, "odd/a", self.node.request("relay"))]})
            self.send({"answer": [[self.node.receive("call")[0][0], "OK", "?"]]}, text)
            result = self.node.receive("done")[0][1][0]
            self.assertEqual(["refused", "INVALID_ARGUMENT"], result[:2])

    def test_no_exception_ends_the_worker_or_overfills_a_frame(self):
        for method in ("fail", "fail_later"):
            for how in ("refusal", "long", "text", "base"):
                (result,) = self.node.run("odd/a", self.node.request(method, how=how))
                self.assertEqual("refused" if how == "refusal" else "failed", result[0])
                self.assertLess(len(str([result, self.node.logs])), 1 << 20)

    def test_large_questions(self):
        (result,) = self.node.run("odd/a", self.node.request("flood", each=16 << 20))
        self.assertEqual(["refused", "RESOURCE_EXHAUSTED"], result[:2])
        self.assertIn("the limit is", result[2])
        flood = self.node.request("flood", each=9 << 20)
        self.node.send({"do": [self.node.invocation(1, "odd/a", flood)]})
        self.assertEqual([1, 1], [len(self.node.receive("call")) for _ in range(2)])

    def test_a_reply_that_loses_its_type_leaves_with_one_warning(self):
        for _ in range(2):
            self.assertEqual([1, 2], self.node.call("odd/a", "pair"))
        (line,) = self.node.logs
        self.assertIn("return value of Odd.pair: (1, 2) would come back as a list", line[2])

    def test_such_a_reply_fails_if_it_is_too_deep_for_a_node(self):
        (result,) = self.node.run("odd/a", self.node.request("tower"))
        self.assertEqual(["refused", "RESOURCE_EXHAUSTED"], result[:2])
        self.assertIn("nested more than 100 levels", str(result))

    def test_the_next_call_of_an_invocation_does_not_change_an_assigned_constant(self):
        results = self.node.run("odd/a", *map(self.node.request, ("clear", "add", "add")))
        self.assertEqual([None, 0, 0], [result[1] for result in results])
        self.assertEqual(["x", "x"], self.node.states["odd/a"]["items"])


SCALARS = st.sampled_from(
    [
        *(
            DIGITS,
            f"-{DIGITS}",
            f"{DIGITS}.5",
            f"0.{DIGITS}",
            f"1e{DIGITS}",
            "1e999",
            "-0",
            "1E-999",
        ),
        *(str(2**64), "null", "true", f'"{DIGITS}"', f'"P{DIGITS}D"', '"1e99999999999999999999"'),
        *(r'"\u0000"', r'"\ud83d"', r'"\ud83d\ude00"', '"\u2028"', '"9999-12-31T23:59:59Z[Japan]"'),
        *(
            '"]"',
            '"[]"',
            '"2030-01-01T00:00[]"',
            '"2030-01-01T00:00[Europe]"',
            r'"0001-01-01[\u0000]"',
        ),
        "[" * 63 + "]" * 63,
        '{"below":[{"leaf":' * 20 + "5" + "}]}" * 20,
    ]
) | st.one_of(st.text(), st.integers(), st.floats(allow_nan=False)).map(json.dumps)
NAMES = st.sampled_from(["a", "below", "leaf", "7", DIGITS, "", "__class__", r"\u0000"])
TEXTS = st.recursive(
    SCALARS,
    lambda inner: (
        st.lists(inner, max_size=3).map(lambda items: f"[\n{' , '.join(items)}]")
        | st.lists(st.tuples(NAMES, inner), max_size=3).map(
            lambda members: "{" + ",".join(f'"{name}":\t{v}' for name, v in members) + "}"
        )
    ),
    max_leaves=4,
)


@needs_nodes
class ThroughANode(unittest.TestCase):
    def test_each_request_is_served_or_refused_as_invalid(self):
        address = free_address()
        options = "--worker", f"{sys.executable} -m troupe {ODD}", "--http-listen", address

        def call(method, body):
            link = http.client.HTTPConnection(address, timeout=30)
            path = f"/v1/call/odd/a/{method}?timeout_ms=30000"
            headers = {"Content-Type": "application/json"}
            link.request("POST", path, body.encode(), headers)
            with link.getresponse() as response:
                answer = response.status, response.read()
            link.close()
            return answer

        @seed(int(os.environ.get("TEST_SEED", "1")))
        @settings(
            max_examples=int(os.environ.get("TEST_EXAMPLES", "100")),
            database=None,
            deadline=None,
            suppress_health_check=list(HealthCheck),
        )
        @given(TEXTS)
        @example(DIGITS)
        def check(text):
            for method, body in (
                ("put", text),
                *((m, f'{{"v":{text}}}') for m in ("put", "typed")),
            ):
                status, reply = call(method, body)
                self.assertIn(status, (200, 400), reply)

        with Cluster(1, *options, "--worker-copies", "1"):
            pid = call("pid", "{}")
            check()
            self.assertEqual(pid, call("pid", "{}"))
