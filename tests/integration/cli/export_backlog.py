"""An export shows no trace of the entries in which a backlog is stored: export_backlog.py BUILD"""

import json
import os
import sys
from pathlib import Path

from tables_fixture import expect, read, tables, wait, write

APP = """
from troupe import Entity, durable

class Box(Entity):
    @durable
    def fill(self) -> None:
        for n in range(500):
            self.remind(self.fill, after=3600, label=str(n))
"""

os.environ.update(PYTHONPATH=str(Path(__file__).resolve().parents[3] / "sdk/python/src"), PYTHONDONTWRITEBYTECODE="1")
with tables(sys.argv[1], "sqlite") as t:
    t.node("n1", "--worker", f"{sys.executable} -m troupe {write('app.py', APP)}", kinds=None)
    wait("the kind is there", lambda: "box" in t.troupe("kinds", codes=(0, 1, 3)))
    t.troupe("call", "box/a", "fill", "--timeout", "60s")
    said = t.troupe("export", "--all", "all", codes=(1,))
    expect(f"pending work fails the export: {said}", "box/a has pending" in said and "troupe-node copy" in said)
    expect("nothing is left that could be imported", os.listdir("all") == [])
    t.troupe("export", "--all", "--drop-pending", "all")
    line = json.loads(read("all/box.jsonl"))
    expect(f"the line has only the state: {line}", line["id"] == "a" and not {"collections", "entries"} & line.keys())
    expect("the format is that of an export without entries", json.loads(read("all/manifest.json"))["format"] == 1)
