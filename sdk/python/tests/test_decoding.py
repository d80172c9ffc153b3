"""Frames with fewer or more elements decode to the same named values."""

import json
import unittest
from typing import Any

from troupe import Caller, NotFound, frames

ANN = {"name": "ann", "proof": "jwt"}
NEWER = ["a", {"newer": "element"}]


def decode(name: str, body: object) -> Any:
    return frames.decode(json.dumps({name: body}))


class Decoding(unittest.TestCase):
    def test_an_invocation_without_its_optional_elements(self) -> None:
        call = ["call", "add", {"by": 2}, 1000, 81, {}]
        (e,) = decode("do", [[7, "counter", "a", {"n": 1}, 3, True, [call]]]).invocations
        self.assertEqual(
            (7, "counter", "a", {"n": 1}, 3, True, None),
            (e.number, e.kind, e.id, e.state, e.state_version, e.again, e.logs),
        )
        (c,) = e.calls
        self.assertEqual(call[:5], [c.type, c.name, c.request, c.now_ms, c.random])
        self.assertEqual((Caller(), False, False, None), (c.caller, c.again, c.joins, c.left_ms))

    def test_an_invocation_with_further_elements(self) -> None:
        extra = {"again": True, "left_ms": 5, "newer": 1}
        calls = [["call", "add", None, 0, 1, extra, who, *NEWER] for who in (ANN, 0, None)]
        logs = {"lines": [2, 9, *NEWER]}
        (e,) = decode("do", [[7, "counter", "a", None, 0, False, calls, logs, *NEWER]]).invocations
        self.assertEqual({"lines": frames.Bounds(first=2, next=9)}, e.logs)
        self.assertEqual(["ann", "ann", ""], [call.caller.name for call in e.calls])
        self.assertIs(e.calls[0].origin, e.calls[1].origin)
        self.assertEqual((True, 5), (e.calls[0].again, e.calls[0].left_ms))

    def test_answers_and_pages_with_further_elements(self) -> None:
        page = {"entries": [["k", 5, 1, *NEWER]], "newer": 1}
        given = [[1, "OK", page, None, *NEWER], [2, "NOT_FOUND", "no", None, *NEWER]]
        good, bad = decode("answer", given).answers
        self.assertEqual(frames.Page([frames.Row("k", 5, 1)], False), frames.page_of(good.reply))
        self.assertEqual((2, NotFound, "no"), (bad.number, type(bad.error), bad.error.text))

    def test_attempts(self) -> None:
        task = {"name": "t", "label": "", "key": "k", "attempt": 2, "input": {}}
        task |= {"kind": "chat", "id": "7"}
        old, new = decode("run", [[1, task], [2, {**task, "resumed": None}, ANN, *NEWER]]).runs
        self.assertEqual(("chat/7", False, ""), (old.entity, old.has_checkpoint, old.caller.name))
        self.assertEqual((True, "ann"), (new.has_checkpoint, new.caller.name))

    def test_the_exception_of_a_task_is_a_fault(self) -> None:
        outcome = {"status": "failed", "input": None, "name": "t", "label": "", "key": "k"}
        for status, is_fault in (("INTERNAL", True), ("NOT_FOUND", False)):
            error = {"status": status, "message": "KeyError (app.py:12)"}
            end = frames.task_end_of({**outcome, "output": [], "attempt": 1, "error": error})
            self.assertEqual(is_fault, end.error is not None and end.error.reason == "FAULT")

    def test_control_messages(self) -> None:
        self.assertEqual(frozenset(), decode("welcome", {"node": "old"}).features)
        self.assertEqual(500, decode("reload", [500, *NEWER]).timeout_ms)
        self.assertIsInstance(frames.decode('{"newer":1,"ping":[]}'), frames.Ping)
        self.assertIsInstance(decode("newer", []), frames.Other)
        for text in ("", "x", '{"do":'):
            self.assertRaises(ValueError, frames.decode, text)
