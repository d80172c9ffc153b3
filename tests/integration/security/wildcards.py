"""Tests what an ACL's wildcards allow, with and without the line `version 2`.

wildcards.py BUILD
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
from pathlib import Path

from children import DEADLINE_S
from node_launcher import Node
from ports import free_address

BIN = Path(sys.argv[1]).absolute() / "bin"
SDK = Path(__file__).absolute().parents[3] / "sdk/python/src"
SOLUTION = "hidden answer"
APP = f"""from troupe import Entity, durable
class Quiz(Entity):
    solution: str = "{SOLUTION}"
    tries: int
    @durable
    def guess(self, text: str) -> bool:
        self.tries += 1
        return text == self.solution
"""
RULES = "bind player @anybody\nallow player quiz *\n"


def start(rules: str, *options: str) -> Node:
    Path("acl").write_text(rules)
    worker = f"--worker={sys.executable} -m troupe app.py"
    return Node(BIN / "troupe-node", worker, "--store=memory:", "--acl=acl", *options)


def troupe(*words: str, code: int = 0) -> str:
    done = subprocess.run(
        [BIN / "troupe", *words], capture_output=True, text=True, timeout=DEADLINE_S, check=False
    )
    assert done.returncode == code, done
    return done.stdout + done.stderr


def fetch(url: str) -> str:
    try:
        with urllib.request.urlopen(url, timeout=DEADLINE_S) as reply:
            return str(reply.read().decode())
    except urllib.error.HTTPError as error:
        with error:
            return error.read().decode()


def only_a_rule_that_names_get_shows_the_state() -> None:
    for rules in RULES, "version 2\n" + RULES, RULES + "allow player quiz $get\n":
        web, is_named = free_address(), "$get" in rules
        with start(rules, f"--http-listen={web}").serving() as address:
            assert "false" in troupe("call", "quiz/1", "guess", '{"text": "x"}', "--node", address)
            for said in (
                troupe("get", "quiz/1", "--node", address, code=0 if is_named else 1),
                fetch(f"http://{web}/v1/state/quiz/1"),
            ):
                assert (SOLUTION in said) == is_named, (rules, said)
                assert is_named or "allow player quiz $get" in said, said


def version_1_is_refused() -> None:
    advice = "version 1 is not supported: remove this line, and allow $get"
    with start("version 1\n" + RULES) as node:
        assert node.wait(DEADLINE_S) == 2 and advice in node.read_log(), node.read_log()
    assert advice in troupe("acl", "check", "--acl", "acl", code=1)


def a_reload_needs_last_reload_for_its_outcome() -> None:
    rules = RULES + "allow player $node reload\n"
    with start(rules).serving() as address:
        assert "must allow `$node last_reload`" in troupe("reload", "--node", address)
        Path("acl").write_text(rules + "allow player $node last_reload\n")
        assert "reloaded its files and workers" in troupe("reload", "--node", address)


def main() -> None:
    os.environ["PYTHONPATH"] = str(SDK)
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        Path("app.py").write_text(APP)
        only_a_rule_that_names_get_shows_the_state()
        version_1_is_refused()
        a_reload_needs_last_reload_for_its_outcome()


main()
