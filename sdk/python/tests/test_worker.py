"""A worker process, by the protocol of docs/reference/worker-protocol.md."""

import json
import signal
import time
import unittest
from contextlib import closing
from pathlib import Path
from typing import Any

from children import wait
from node import PATIENCE, Node, Refused

from troupe.declining import Starts

TROUBLE = Path(__file__).parent / "trouble.py"


class Calls(unittest.TestCase):
    """Calls, and what they leave to the calls after them."""

    def setUp(self) -> None:
        self.node = Node(TROUBLE)
        self.addCleanup(self.node.close)
        self.request = self.node.request
        self.node.call("box/a", "put", name="pen", n=3)
        self.state = {
            "items": [{"name": "pen", "n": 3}],
            "count": 3,
            "by_number": {"3": ["pen"]},
            "waiting": [],
        }

    def test_a_change_is_kept(self) -> None:
        self.assertEqual(self.state, self.node.states["box/a"])
        self.assertEqual("durable", self.node.keep)
        self.assertEqual(4, self.node.call("box/a", "put", name="ink"))
        self.assertEqual({"3": ["pen"], "1": ["ink"]}, self.node.states["box/a"]["by_number"])

    def test_what_does_not_end_well_changes_nothing(self) -> None:
        ends = {
            "refuse": ["refused", "ABORTED", "no", {}],
            "raise": "ValueError: this is spoilt (",
            "file": r"FileNotFoundError: no \udc80.txt (",
            "exit": "SystemExit: 3 (",
            "type": "TypeError: Box.count = 'many' is not of type int (",
            "field": "TypeError: Box has no field colour: declare it in the class",
            "inside": "TypeError: Box.items[0].name = None is not of type str",
            "half": r"TypeError: Box.items: a string with the unpaired surrogate '\ud83c'",
            "number": "TypeError: Box.items[19].n = nan is not of type int",
            "object": "TypeError: Box.by_number[0][0] = <object ",
        }
        for how, end in ends.items():
            with self.subTest(how):
                before, spoilt, after = self.node.run(
                    "box/a",
                    self.request("put", name="ink"),
                    self.request("spoil", how=how),
                    self.request("put", name="cap"),
                )
                if isinstance(end, list):
                    self.assertEqual(end, spoilt)
                else:
                    self.assertEqual("failed", spoilt[0])
                    self.assertIn(end, spoilt[1])
                    self.assertRegex(spoilt[1], r"\(\S*trouble\.py:\d+\)$")
                self.assertEqual(before[1] + 1, after[1])
                names = [item["name"] for item in after[2]["items"]]
                self.assertEqual(["ink", "cap"], names[-2:])
                self.assertNotIn("spoilt", str(after[2]))
        self.assertTrue(all(text.encode() for _, _, text, *_ in self.node.logs))  # is UTF-8

    def test_a_failure_is_logged_with_the_authors_frames_only(self) -> None:
        with self.assertRaises(Refused):
            self.node.call("box/a", "spoil", how="raise")
        ((invocation, level, text, _),) = self.node.logs
        self.assertEqual((1, "error"), (invocation, level))
        self.assertIn("Box.spoil failed", text)
        self.assertIn('raise ValueError("this is\\nspoilt")', text)
        self.assertEqual(1, text.count('File "'))

    def test_a_reader_that_changes_something_fails(self) -> None:
        results = self.node.run("box/a", *[self.request("peek")] * 2, self.request("put", name="x"))
        for verdict, text in results[:2]:
            self.assertEqual("failed", verdict)
            self.assertRegex(text, r"Box\.peek is @read but changed `count`, `items`.*trouble\.py")
        self.assertEqual(4, results[2][1])
        self.assertEqual(2, len(results[2][2]["items"]))

    def test_an_unchanged_state_is_not_sent_again(self) -> None:
        once, again = self.node.run("plain/a", *[self.request("add")] * 2)
        self.assertEqual([{"n": 1}, {"n": 2}], [once[2], again[2]])

    def test_the_end_of_an_entity(self) -> None:
        results = self.node.run("box/a", self.request("end"), self.request("put", name="new"))
        self.assertEqual(["delete", None, None, []], results[0])
        self.assertEqual(1, results[1][1])

    def test_fields_that_the_class_does_not_know_are_kept(self) -> None:
        state = self.node.states["box/a"]
        state["colour"] = "red"
        state["items"][0]["weight"] = 7
        self.node.call("box/a", "put", name="ink")
        state = self.node.states["box/a"]
        self.assertEqual("red", state["colour"])
        self.assertEqual({"name": "pen", "n": 3, "weight": 7}, state["items"][0])

    def test_a_state_of_another_class(self) -> None:
        self.node.states["box/a"]["items"] = ["pen"]
        with self.assertRaisesRegex(Refused, r"items\[0\]: \"pen\" is not an object.*`upgrade`"):
            self.node.call("box/a", "put", name="ink")

    def test_requests_are_checked(self) -> None:
        requests: dict[tuple[tuple[str, Any], ...], str] = {
            (("name", 7),): "name: 7 is not a string",
            (): "name: is missing; expected a string",
            (("nmae", "x"),): 'name: is missing; expected a string. There is no field "nmae"',
            (("name", "x"), ("nn", 1)): 'there is no field "nn"; did you mean n?',
            (("name", "x"), ("n", "1")): 'n: "1" is not an integer',
        }
        for request, text in requests.items():
            with self.subTest(request):
                result = self.node.run("box/a", self.request("put", **dict(request)))
                self.assertEqual([["unfit", text]], result)
        for other in ("[]", '"pen"', "0", "false"):
            wanted = f'{other} is not an object such as {{"name":"name","n":1}}'
            with self.subTest(other):
                call: list[Any] = ["call", "put", json.loads(other), self.node.now_ms, 1, {}]
                result = self.node.run("box/a", call)
                self.assertEqual([["unfit", wanted]], result)
        with self.assertRaisesRegex(Refused, "UNIMPLEMENTED.*Box.due has no decorator"):
            self.node.call("box/a", "due", why="x")

    def test_replies_are_checked(self) -> None:
        with self.assertRaisesRegex(Refused, "Box.lie returns 'text', which is not of type int"):
            self.node.call("box/a", "lie")
        self.assertNotIn(
            'File "', self.node.logs[-1][2]
        )  # the code that checks is not the author's


class Effects(unittest.TestCase):
    def setUp(self) -> None:
        self.node = Node(TROUBLE)
        self.addCleanup(self.node.close)

    def test_all(self) -> None:
        key = self.node.call("box/a", "everything")
        self.assertEqual(32, len(key))
        now_ms = self.node.now_ms
        self.assertEqual(
            [
                ["send", "box", "b", "put", {"name": "x", "n": 2}, 1500],
                ["cast", "box", "c", "touch", {}],
                ["remind", "due", now_ms + 60_000, 3_600_000, "each", {"why": "rent"}],
                ["remind", "due once", now_ms + 1000, 0, "once", {"why": "x"}],
                ["forget", "due other"],
                ["timer", "due", 250, {"why": "tea"}],
                ["timer", "due other", None, None],
                ["publish", None, {"name": "news", "n": 1}],
                ["publish", "elsewhere", {"any": "thing"}],
                ["subscribe", "weather"],
                ["unsubscribe", "traffic"],
                ["answer", 5, {"name": "late", "n": 1}],
                ["refuse", 6, "NOT_FOUND", "gone", {}],
                ["stop"],
                ["view", 0],
            ],
            self.node.effects,
        )
        self.node.advance(3600)
        names = [item["name"] for item in self.node.states["box/a"]["items"]]
        self.assertEqual(["tea", "x", "rent"], names)

    def test_mistakes_are_told_where_they_are_made(self) -> None:
        for how, text in {
            "argument": "Box.put: name=7 is not of type str",
            "method": "Box.due has no decorator",
            "ask": "only an async method can wait",
            "event": "5 is not of type",
        }.items():
            text += r".*\(\S*trouble\.py:\d+\)$"
            with self.subTest(how), self.assertRaisesRegex(Refused, text):
                self.node.call("box/a", "wrong", how=how)

    def test_values_that_a_caller_may_have_given_are_refused(self) -> None:
        invalid, large = "INVALID_ARGUMENT", "RESOURCE_EXHAUSTED"
        for how, status, text in (
            ("id", invalid, "an id must be a str of 1 to 255 bytes, not .*"),
            ("message", large, "the message to box/b has 300,011 bytes; the limit is 262,144"),
            ("plan", large, "the request to Box.due has 4,106 bytes; the limit is 4,096"),
            (
                "label",
                invalid,
                "the label 'x+…? has 256 bytes; the limit is 255",
            ),
            ("often", invalid, "every=0.5 is too short: the minimum is 1 second"),
            ("news", large, "the event has 65,537 bytes; the limit is 65,536"),
            ("topic", invalid, "the topic 'x+…? has 256 bytes; the limit is 255"),
        ):
            (result,) = self.node.run("box/a", self.node.request("wrong", how=how))
            self.assertEqual(["refused", status], result[:2])
            self.assertRegex(result[2], f"^{text}$")

    def test_a_view_that_is_too_large(self) -> None:
        self.node.call("sign/a", "write", text="x" * 65_534)
        self.node.call("sign/a", "write", text="x" * 65_535)
        ((name, text),) = self.node.effects
        self.assertEqual("view_failed", name)
        self.assertIn("the return value of Sign.view has 65,537 bytes; the limit is 65,536", text)

    def test_an_answer_that_comes_later(self) -> None:
        (result,) = self.node.run("box/a", self.node.request("wait"))
        self.assertEqual([self.node.random], result[2]["waiting"])
        self.assertIn(["later"], result[3])

    def test_calls_that_nobody_makes(self) -> None:
        request = self.node.request
        start, event, sent, reminder, again = self.node.run(
            "box/a",
            request("", "start"),
            request("weather", "event", {"missed": None}, name="rain", n=3),
            request("put", "sent", {"kind": "box", "id": "b", "status": "NOT_FOUND", "text": "-"}),
            request("due 7", "reminder", {"due_ms": 1, "missed": 2}, why="rent"),
            request("refuses", "reminder", {"due_ms": 1, "missed": 0}),
        )
        self.assertEqual(["read", None, None, [["subscribe", "weather"], ["view", 0]]], start)
        self.assertEqual("soon", event[0])
        self.assertEqual(["durable", "durable"], [sent[0], reminder[0]])
        self.assertEqual(
            [
                {"name": "weather: rain", "n": 3},
                {"name": "box/b put NOT_FOUND -", "n": 1},
                {"name": "rent", "n": 2},
            ],
            reminder[2]["items"],
        )
        self.assertEqual("failed", again[0])
        self.assertIn("nobody hears this", again[1])

    def test_a_state_of_an_older_version(self) -> None:
        self.node.states["box/a"] = {"total": 5}
        self.node.versions["box"] = 1
        upgrade, touch = self.node.run(
            "box/a", self.node.request("", "upgrade"), self.node.request("touch")
        )
        self.assertEqual(["volatile", None, {"count": 5}, []], upgrade)
        self.assertEqual(6, touch[2]["count"])


class Waiting(unittest.TestCase):
    """Async methods, and those that never return."""

    def setUp(self) -> None:
        self.node = Node(TROUBLE)
        self.addCleanup(self.node.close)
        self.request = self.node.request

    def test_entities_wait_side_by_side(self) -> None:
        slow = self.node.invocation(1, "slow/a", self.request("step", seconds=0.5))
        invocations = [self.node.invocation(n, f"slow/{n}", self.request("quick")) for n in (2, 3)]
        self.node.send({"do": [slow, *invocations]})
        self.assertEqual(
            [2, 3], sorted(invocation for invocation, _ in self.node.gather("done", 2))
        )
        self.assertEqual([[1, [["durable", 1, {"steps": 1}, []]]]], self.node.receive("done"))

    def test_asking_another_entity(self) -> None:
        self.node.send(
            {"do": [self.node.invocation(8, "slow/a", self.request("count_of", box="b"))]}
        )
        (one, two) = self.node.gather("call", 2)
        key = self.node.random
        self.assertEqual([8, f"{key}.1", "box", "b", "put", {"name": "asked"}, 2000], one[1:])
        self.assertEqual([8, f"{key}.2", "box", "b", "peek", {}, 5000], two[1:])
        self.node.send({"answer": [[two[0], "OK", 40], [one[0], "OK", 2]]})
        self.assertEqual([[8, [["durable", 42, {"steps": 42}, []]]]], self.node.receive("done"))

    def test_a_refusal_of_another_entity(self) -> None:
        self.node.send(
            {"do": [self.node.invocation(8, "slow/a", self.request("count_of", box="b"))]}
        )
        ((n, *_), _) = self.node.gather("call", 2)
        self.node.send({"answer": [[n, "NOT_FOUND", "no box"]]})
        self.assertEqual([[8, [["refused", "NOT_FOUND", "no box", {}]]]], self.node.receive("done"))

    def test_time_limits(self) -> None:
        for entity, method in {
            "slow/a": "too_slow",
            "slow/b": "too_busy",
            "plain/a": "hang",
        }.items():
            with self.subTest(method):
                done, after = self.node.run(entity, self.request(method), self.request("quick"))
                self.assertEqual(["refused", "DEADLINE_EXCEEDED"], done[:2])
                self.assertRegex(done[2], f"{method} timed out after 0.2 s")
                self.assertIn(after[0], ("durable", "refused"))
                self.assertIn(method, self.node.logs[-1][2])

    def test_answers_do_not_wait_for_a_slow_call(self) -> None:
        file = Path(self.node.folder.name, "go on")
        quick = self.node.invocation(1, "plain/a", self.request("add"))
        slow = self.node.invocation(2, "plain/b", self.request("wait_for", file=str(file)))
        self.node.send({"do": [quick, slow]})
        self.assertEqual([1], [invocation for invocation, _ in self.node.receive("done")])
        file.touch()
        self.assertEqual([2], [invocation for invocation, _ in self.node.receive("done")])

    def test_invocations_behind_a_blocking_method_are_declined(self) -> None:
        node = self.node

        def invocation(number: int, entity: str, method: str, **request: Any) -> list[Any]:
            return node.invocation(number, entity, self.request(method, **request))

        def done() -> list[int]:
            return [number for number, _ in node.receive("done")]

        node.welcome("decline")
        for n, entity, method in ((1, "plain/a", "wait_for"), (11, "slow/a", "compute")):
            with self.subTest(method):
                file = Path(node.folder.name, method)
                blocks = invocation(n + 1, entity, method, file=str(file))
                behind = invocation(n + 2, "slow/b", "prompt"), invocation(n + 3, "plain/b", "add")
                node.send({"do": [invocation(n, "slow/w", "prompt"), blocks, *behind]})
                self.assertEqual([n], done())
                self.assertEqual([[n + 1]] * 2, [node.receive("decline") for _ in range(2)])
                unread = [
                    invocation(n + 4, "plain/c", "add"),
                    invocation(n + 5, "slow/c", "prompt"),
                ]
                node.send({"declined": []}, {"do": unread}, {"declined": []})
                file.touch()
                self.assertEqual([n + 1], done())
                while node.receive("busy"):  # the empty report follows the last `decline`
                    pass
                node.send(*({"declined": []} for _ in node.take_all("decline")))
                node.send({"do": [invocation(n + 6, "slow/d", "prompt")]})
                self.assertEqual([n + 6], done())

    def test_a_second_decline_includes_the_invocations_that_were_skipped(self) -> None:
        starts = Starts()
        self.assertTrue(starts.admit(1))
        self.assertEqual(1, starts.decline())
        self.assertFalse(starts.admit(2))
        self.assertEqual(1, starts.decline())

    def test_a_worker_with_a_slow_call_shows_that_it_lives(self) -> None:
        file = Path(self.node.folder.name, "go on")
        call = self.request("wait_for", file=str(file))
        self.node.send({"do": [self.node.invocation(1, "plain/a", call)]}, {"ping": []})
        self.assertEqual([], self.node.receive("pong"))
        file.touch()
        ((_, (result,)),) = self.node.receive("done")
        self.assertEqual("durable", result[0])  # not ended by its timeout before the pong

    def test_a_method_that_awaits_something_cancelled(self) -> None:
        with self.assertRaisesRegex(Refused, r"CancelledError \(.*trouble.py:\d+\)"):
            self.node.call("slow/a", "cancelled")

    def test_generator_exit_fails_only_its_call(self) -> None:
        results = self.node.run("slow/a", self.request("closed"), self.request("quick"))
        self.assertEqual(["failed", "durable"], [result[0] for result in results])

    def test_a_cancelled_invocation_has_no_answer(self) -> None:
        self.node.send(
            {"do": [self.node.invocation(5, "slow/a", self.request("step", seconds=60))]}
        )
        self.node.send({"cancel": [5, 77]})
        self.assertEqual(1, self.node.call("slow/a", "quick"))


class Life(unittest.TestCase):
    """How workers begin and end, and what they say meanwhile."""

    def test_hello(self) -> None:
        with closing(Node(TROUBLE)) as node:
            self.assertEqual(1, node.hello["protocol"])
            self.assertEqual(str(TROUBLE), node.hello["program"])
            kinds = {kind["name"]: kind for kind in node.hello["kinds"]}
            self.assertEqual(["box", "sign", "slow", "plain"], list(kinds))
            box = kinds["box"]
            self.assertEqual(2, box["state_version"])
            self.assertEqual(
                ["timer", "reminder", "judge", "start", "view", "upgrade", "event", "sent"],
                box["handles"],
            )
            self.assertEqual(["timer", "reminder", "judge"], kinds["plain"]["handles"])
            put = next(method for method in box["methods"] if method["name"] == "put")
            self.assertEqual(
                {
                    "name": "put",
                    "keep": "durable",
                    "text": "Put something in.",
                    "timeout_ms": 10000,
                    "request": {
                        "type": "object",
                        "properties": {
                            "name": {"type": "string"},
                            "n": {"type": "integer", "default": 1},
                        },
                        "required": ["name"],
                        "additionalProperties": False,
                        "examples": [{"name": "name", "n": 1}],
                    },
                    "reply": {"type": "integer"},
                },
                put,
            )
            self.assertEqual({"type": "integer"}, box["view"])

    def test_what_is_printed_and_logged(self) -> None:
        with closing(Node(TROUBLE)) as node:
            node.call("plain/a", "talk")
            said = [[1, "info", "printed"], [1, "info", "told 0"], [1, "warn", "warned"]]
            self.assertEqual(said, [line[:3] for line in node.logs])
            wait("the output", lambda: "from a thread\n" in node.printed)

    def test_pings_and_messages_of_newer_nodes(self) -> None:
        with closing(Node(TROUBLE)) as node:
            node.send({"news": [1]}, {"ping": []})
            self.assertEqual([], node.receive("pong"))

    def test_large_answers(self) -> None:
        with closing(Node(TROUBLE)) as node:
            calls = [node.request("big", mib=3) for _ in range(3)]
            node.send({"do": [node.invocation(n, f"plain/{n}", *calls) for n in (1, 2)]})
            for n in (1, 2):
                ((invocation, results),) = node.receive("done")
                self.assertEqual(n, invocation)
                self.assertEqual([3 << 20], [len(result[1]) for result in results])
            with self.assertRaisesRegex(Refused, "RESOURCE_EXHAUSTED.*17 MiB"):
                node.call("plain/a", "big", mib=17)

    def test_the_node_sends_it_away(self) -> None:
        with closing(Node(TROUBLE)) as node:
            node.send({"do": [node.invocation(1, "slow/a", node.request("step", seconds=0.1))]})
            node.send({"leave": []})
            self.assertEqual(1, len(node.receive("done")))
            self.assertEqual(0, node.process.wait(PATIENCE))

    def test_it_is_asked_to_end(self) -> None:
        with closing(Node(TROUBLE)) as node:
            node.send({"do": [node.invocation(1, "slow/a", node.request("count_of", box="b"))]})
            calls = node.gather("call", 2)
            self.assertEqual(1, node.call("plain/a", "add"))
            node.process.send_signal(signal.SIGTERM)
            self.assertEqual([], node.receive("leave"))
            time.sleep(0.5)  # a worker that ignored the open invocation would close meanwhile
            node.send({"answer": [[n, "OK", 1] for n, *_ in calls]})
            self.assertEqual(1, len(node.receive("done")))
            self.assertEqual(0, node.process.wait(PATIENCE))

    def test_the_node_goes(self) -> None:
        with closing(Node(TROUBLE)) as node:
            node.link.close()
            node.input.close()
            self.assertEqual(0, node.process.wait(PATIENCE))

    def test_it_is_aborted(self) -> None:
        with closing(Node(TROUBLE)) as node:
            with self.assertRaises(EOFError):
                node.call("plain/a", "abort")
            self.assertEqual(-signal.SIGABRT, node.process.wait(PATIENCE))
            wait("the output", lambda: "in abort" in node.printed)


if __name__ == "__main__":
    unittest.main()
