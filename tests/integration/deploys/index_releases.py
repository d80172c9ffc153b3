"""An index through releases, a copy, a restore and an import, with the operator's commands.

index_releases.py BUILD
"""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from children import DEADLINE_S, wait
from node_launcher import Node
from postgres_launcher import Postgres, find_programs

BIN = Path(sys.argv[1]).absolute() / "bin"
SDK = Path(__file__).absolute().parents[3] / "sdk/python/src"
WORKER = f"--worker={sys.executable} -B -m troupe app.py"
GIGS = 600
APP = """
from troupe import Entity, Index, durable

class Gig(Entity, indexes={INDEX}):
    city: str = ""

    @property
    def initial(self) -> str:
        return GETTER

    @durable
    def place(self, city: str) -> None:
        self.city = city
"""
INDEX, GETTER = '"by_initial": Index(by="initial")', "self.city[:1]"


def write_app(index: str = INDEX, getter: str = GETTER) -> None:
    Path("app.py").write_text(APP.replace("INDEX", index).replace("GETTER", getter))


def run(*command: object, code: int | None = 0) -> str:
    words = list(map(str, command))
    done = subprocess.run(words, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
    assert code in (None, done.returncode), done
    return done.stdout or done.stderr


def troupe(node: str, *words: str, code: int | None = 0) -> str:
    return run(BIN / "troupe", "--node", node, "--timeout", "30s", *words, code=code)


def serving(store: str) -> contextlib.AbstractContextManager[str]:
    return Node(BIN / "troupe-node", f"--store={store}", "--partitions=256", WORKER).serving()


def ids(node: str, initial: str) -> list[str]:
    page = json.loads(troupe(node, "call", f"gig/by_initial/{initial}", "$query", '{"limit": 1000}'))
    return [row["id"] for row in page["rows"]]


def place(node: str, gig: str, city: str) -> None:
    troupe(node, "call", f"gig/{gig}", "place", json.dumps({"city": city}))


def await_states(node: str, *states: str) -> None:
    def listed() -> tuple[str, ...]:
        return tuple(index["state"] for index in json.loads(troupe(node, "indexes", "--json"))["indexes"])

    wait(f"the indexes are {states}", lambda: listed() == states)


def release(node: str, state: str, index: str = INDEX, getter: str = GETTER) -> None:
    write_app(index, getter)
    troupe(node, "reload")
    await_states(node, state)


def problems(node: str, index: str = INDEX, getter: str = GETTER) -> list[str]:
    write_app(index, getter)
    report = json.loads(troupe(node, "reload", "--check", WORKER, "--json", code=None))
    return [finding["problem"] for finding in report["findings"]]


def a_failing_entity_is_predicted_and_listed(node: str) -> None:
    place(node, "nowhere", "")
    assert problems(node, getter="self.city[0]") == ["index_invalid"]
    release(node, "failing", getter="self.city[0]")
    assert len(ids(node, "b")) == GIGS
    assert "gig/nowhere" in troupe(node, "indexes")
    wait("the status names the entity", lambda: "gig/nowhere" in troupe(node, "status", code=None))
    release(node, "ready")
    assert len(ids(node, "b")) == GIGS


def a_changed_getter_and_its_rollback_refresh_the_rows(node: str) -> None:
    release(node, "ready", getter="self.city[:2]")
    assert (ids(node, "b"), len(ids(node, "be"))) == ([], GIGS)
    release(node, "ready")
    assert (ids(node, "be"), len(ids(node, "b"))) == ([], GIGS)


def changes_are_predicted(node: str) -> None:
    assert problems(node) == []
    assert problems(node, getter="self.city[:2]") == []
    assert problems(node, INDEX.replace(")", ", version=1)"), "self.city[:2]") == ["index_refreshed"]
    assert problems(node, INDEX.replace(")", ', fields=["city"])')) == ["index_refreshed"]
    assert problems(node, INDEX.replace(")", ', order="city")')) == ["index_replaced"]
    assert problems(node, "") == ["index_gone"]


def a_restore_reverts_entities_and_their_rows(node: str, url: str) -> None:
    run(f"{find_programs()}/pg_dump", "--format=custom", "--schema=troupe", "--file=dump", url)
    place(node, "2", "rome")
    run(f"{find_programs()}/pg_restore", "--clean", "--single-transaction", f"--dbname={url}", "dump")
    wait("the status names the lost entity", lambda: "gig/2" in troupe(node, "status", code=None))
    assert (ids(node, "r"), len(ids(node, "b"))) == ([], GIGS - 1)
    place(node, "2", "rome")  # the entity must not take its lost row for stored
    assert (ids(node, "r"), len(ids(node, "b"))) == (["2"], GIGS - 2)


def write_protected_app(rule: str, version: int) -> None:
    write_app(INDEX + ', "unlisted": Index()')
    options = f'Entity, version={version}, access=Policy(queries={{"by_initial": "{rule}"}}), '
    app = Path("app.py").read_text().replace("(Entity, ", f"({options}")
    upgrade = "    @classmethod\n    def upgrade(cls, state, version):\n        return state\n"
    Path("app.py").write_text(f"from troupe import Policy\n{app}{upgrade}")


def rules_protect_rows() -> None:
    Path("acl").write_text("bind operate @anybody\ndeny operate gig vip-* *\nallow operate gig @policy\n")
    write_protected_app("@anybody", 1)
    with Node(BIN / "troupe-node", "--store=sqlite:rules.db", "--acl=acl", WORKER).serving() as node:
        place(node, "1", "bern")
        assert ids(node, "b") == ["1"]
        assert "no policy lets" in troupe(node, "query", "gig", "unlisted", code=None)
        await_states(node, "ready", "ready")
        for rule, version, pauses in ("@user", 1, True), ("@anybody", 2, False):
            write_protected_app(rule, version)
            assert ("index_paused" in troupe(node, "reload", "--check", WORKER, "--json")) == pauses


def main() -> None:
    os.environ["PYTHONPATH"] = str(SDK)
    with tempfile.TemporaryDirectory() as work, Postgres(work) as database:
        os.chdir(work)
        rules_protect_rows()
        write_app("")
        Path("gigs").write_text("".join(json.dumps({"kind": "gig", "id": str(n), "state": {"city": "berlin"}}) + "\n" for n in range(GIGS)))
        with serving("sqlite:first.db") as node:
            troupe(node, "import", "gigs")
            a_failing_entity_is_predicted_and_listed(node)
            a_changed_getter_and_its_rollback_refresh_the_rows(node)
            changes_are_predicted(node)
            release(node, "unused", "")
            place(node, "1", "oslo")
        run(BIN / "troupe-node", "copy", "--from", "sqlite:first.db", "--to", database.url())
        write_app()
        with serving(database.url()) as node:
            assert (ids(node, "o"), len(ids(node, "b"))) == (["1"], GIGS - 1)
            a_restore_reverts_entities_and_their_rows(node, database.url())
            troupe(node, "import", "--replace", "gigs")
            assert (ids(node, "o"), len(ids(node, "b"))) == ([], GIGS)
            assert "still declares" in troupe(node, "indexes", "drop", "gig", "by_initial", code=1)
            release(node, "unused", "")
            troupe(node, "indexes", "drop", "Gig", "byInitial")
            await_states(node)
        assert database.sql("SELECT count(*) FROM troupe.index_row").strip() == "0"


main()
