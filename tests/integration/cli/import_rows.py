"""`troupe import` and `troupe load` lose, invent and change no row without a report.

import_rows.py BUILD [PART]...
"""

import json
import os
import random
import subprocess
import sys
from pathlib import Path

from tables_fixture import Tables, expect, read, tables, write

SDK = Path(__file__).resolve().parents[3] / "sdk" / "python" / "src"
APP = """
from troupe import Entity, durable

class Item(Entity):
    name: str | None = None
    count: int = 0

    @durable
    def rename(self, name: str) -> None:
        self.name = name
"""
NUMBERS = ("--id", "1", "--set", "name=2")
MARK = "\ufeff"
WIDE = ("utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be")
# How a file is saved, its byte-order mark, --encoding, and a part of the refusal if there is one.
ENCODINGS = [
    ("utf-8", "", "", ""),
    ("utf-8", MARK, "", ""),
    ("utf-8", MARK, "utf8", ""),
    ("cp1252", "", "windows-1252", ""),
    *((wide, MARK, wide[:6], "") for wide in WIDE),
    *((wide, mark, wide[:6] + wide[7:], "") for wide in WIDE for mark in ("", MARK)),
    *((wide, mark, "", "pass --encoding") for wide in WIDE for mark in ("", MARK)),
    *((wide, mark, "windows-1252", "another --encoding") for wide in WIDE for mark in ("", MARK)),
    *(("utf-8", MARK, name, "omit --encoding") for name in ("windows-1252", "utf-16")),
    *(("utf-16-le", mark, "utf-16be", "--encoding utf-16le") for mark in ("", MARK)),
    *(("utf-16-be", mark, "utf-16le", "--encoding utf-16be") for mark in ("", MARK)),
    ("utf-16-be", "", "utf-16", "--encoding utf-16be"),
    ("utf-16-le", MARK, "utf-32", "another --encoding"),
    ("utf-32-le", MARK, "utf-16", "another --encoding"),
    ("utf-32-le", MARK, "utf-32be", "another --encoding"),
    ("utf-32-be", "", "utf-32", "another --encoding"),
    ("utf-8", "", "klingon", "--encoding klingon is unknown"),
]


def names(t: Tables) -> dict[str, str | None]:
    lines = [json.loads(x) for x in t.troupe("export", "item").split("\n") if x.startswith("{")]
    return {line["id"]: line["state"]["name"] for line in lines}


def says(t: Tables, text: str | bytes, code: int, part: str, *options: str) -> str:
    out: str = t.troupe("import", "item", write("in", text), "--replace", *options, codes=(code,))
    expect(f"{part!r} in {out!r}, for {text[:80]!r}", part in out)
    return out


def gives(t: Tables, text: str | bytes, wanted: dict[str, str | None], *options: str) -> str:
    out = says(t, text, 0, f"{len(wanted):,} state", *options)
    got = names(t)
    for key, name in wanted.items():
        expect(f"{key} is {name!r:.80}, not {got.get(key)!r:.80}", got[key] == name)
    return out


def headers(t: Tables) -> None:
    for value in ("Bob", "2", "name", "count", "id"):
        for title, mark in (("", ","), ("Our items, 2026\n\n", ";")):
            text = title + f"no,title\n5,Ann\n1,{value}\n7,Cy\n".replace(",", mark)
            out = gives(t, text, {"5": "Ann", "1": value, "7": "Cy"}, *NUMBERS)
            expect(out, "The header is line" in out and title.strip() in out)
    for text in ("5,Ann\n1,Bob\n", "a,Ann\nb,Bob\n", "5,name\n1,Bob\n", "a1,Ann\n"):
        says(t, text, 2, "--no-header", *NUMBERS)
    gives(t, "a\tA, n\nb\tB, o\n", {"a": "A, n", "b": "B, o"}, *NUMBERS, "--no-header")
    gives(t, "code,title\nb,Bo\n", {"b": "Bo"}, *NUMBERS, "--header", "1")
    says(t, "1,Ann\nid,name\nx,Bob\n", 2, "line 1 above it looks like a row")
    gives(t, "1,Ann\nid,name\nx,Bob\n", {"x": "Bob"}, "--header", "2")
    says(t, "id,name\n", 2, "does not exist", "--header", "2")
    says(t, "8,a\n9,b,c\n", 1, "1 rejected", *NUMBERS, "--no-header", "--errors", "errors")
    gives(t, read("errors").replace("b,c", "bc"), {"9": "bc"}, *NUMBERS, "--no-header")


def options_override_special_names(t: Tables) -> None:
    for option in ("state", "1"):
        gives(t, "State,name\nNorth,Ann\n", {"North": "Ann"}, "--id", option)
    gives(t, "state\nEast\n", {"East": None}, "--id", "state")
    gives(t, "id,state\ns1,Ohio\n", {"s1": "Ohio"}, "--set", "name=state")
    gives(t, "id,state,name\ns2,Ohio,Bo\n", {"s2": "Bo"}, "--skip-unknown")
    gives(t, "id,state,title\ns3,Ohio,Cy\n", {"s3": "Cy"}, "--set", "name=title", "--skip-unknown")
    says(t, "id,state,name\ns2,Ohio,Bo\n", 2, "column 2 (state) matches no field")
    gives(t, 'id,state\ns4,"{""name"":""Di""}"\n', {"s4": "Di"})
    gives(t, "name,count\nEd,1\n", {"Ed": "Ed"}, "--id", "name")
    gives(t, "name,title\ns5,Flo\n", {"s5": "Flo"}, "--id", "name", "--set", "name=title")
    gives(t, "id,code\nGil,s6\n", {"s6": "Gil"}, "--id", "code", "--set", "name=id")
    gives(t, "#error,id\nE42,s7\n", {"s7": "E42"}, "--set", "name=#error")


def stray_lines(t: Tables) -> None:
    for again in ("id,name", "ID,Name", '\ufeff"id","name"'):
        out = gives(t, f"id,name\n1,a\n{again}\n2,b\n", {"1": "a", "2": "b"})
        expect(out, "Line 3 is skipped" in out)
    says(t, "id,name\n1,a\nname,id\nb,2\n", 2, "line 3 looks like a header")
    for line in ("Total,7", "# checked, twice", "Exported by Ann,", "---,---", "id,other"):
        says(t, f"id,name\n1,a\n{line}\n", 1, "quote the id")
    for line in ("id", "(1 row)"):
        says(t, f"id\n1\n{line}\n", 1, "quote the id")
    gives(t, 'id,name\nid,Java\nsum,b\n"Total",c\n', {"id": "Java", "sum": "b", "Total": "c"})


def copy_text(t: Tables) -> None:
    gives(t, "id\tname\n1\t\\N\n2\ta\\nb\\\\\n3\t\n\\.\n", {"1": None, "2": "a\nb\\", "3": ""})
    for rows in ("1\tC:\\new", '1\t"a\n2\t5"', '1\t\\N\n2\t"a"', "1\t\\N\n2\t\\101"):
        says(t, f"id\tname\n{rows}\n", 2, "--format copy")
    says(t, "id,name\n1,\\N\n2,a\\nb\n", 2, "--format copy")
    says(t, "id\tname\n1\ta\n\\.\n2\tb\n", 2, "end marker")
    gives(t, "id\tname\n1\tC:\\Users\\new\n", {"1": "C:\\Users\\new"})
    gives(t, "id\tname\n1\tC:\\new\n", {"1": "C:\\new"}, "--format", "csv")
    gives(t, 'id\tname\n1\t"a\n2\t5"\n', {"1": '"a', "2": '5"'}, "--format", "plain")
    says(t, 'id,name\n1,"a\n\n2,5"\n', 0, "line 2 spans lines that look like rows")
    copy = ("--format", "copy")
    gives(t, "id\tname\n1\t\\1011\\xc3\\xA9\\q\\\n\\xz\n", {"1": "A1éq\nxz"}, *copy)
    for escape in ("\\0", "\\xff"):
        says(t, f"id\tname\n1\t{escape}\n", 2, "line 2, column 2", *copy)
    says(t, "id\tname\tcount\n1\ta\\tb\tten\n2\t\\N\t1\n", 1, "with --format", "--errors", "errors")
    gives(t, read("errors").replace("\tten", "\t10"), {"1": "a\tb"}, *copy)


def copy_null(t: Tables) -> None:
    gives(t, "id\tname\n1\tnil\n2\t\n", {"1": None, "2": ""}, "--format", "copy", "--null", "nil")


def skipped_count(t: Tables) -> None:
    says(t, "1,Ann\n\n2,Cy\nid,name\nx,Bob\n", 0, "Skipped 2 title", "--header", "4")


def unquoted_errors(t: Tables) -> None:
    """A reason that contains the separator stays in one cell."""
    for options in (("--format", "plain"), ("--format", "copy")):
        says(t, "id,name\n9,b,c\n", 1, "3 cells, but", *options)
        says(t, "id,name\n9,b,c\n", 1, "1 rejected", *options, "--errors", "errors")
        gives(t, read("errors").replace("b,c", "bc"), {"9": "bc"}, *options)


def against_postgres(t: Tables) -> None:
    rng = random.Random(1)
    letters = 'Nn. ,|""\\\\\t\n\r\b\f\vé'
    values = [None, "", "NULL", "\\N", "\\.", '"a"']
    values += ["".join(rng.choices(letters, k=rng.randrange(6))) for _ in range(200)]
    for i, mark in enumerate("\t|,"):
        wanted = {f"p{i}-{n}": value for n, value in enumerate(values)}
        rows = f"SELECT * FROM json_each_text($${json.dumps(wanted)}$$)"
        text = t.sql(f"COPY ({rows}) TO STDOUT (DELIMITER '{mark}')")
        gives(t, text, wanted, *NUMBERS, "--no-header", "--format", "copy")


def json_lines(t: Tables) -> None:
    def call(name: str) -> str:
        line = {"entity": "item/j", "method": "rename", "payload": {"name": name}}
        return json.dumps(line, ensure_ascii=False) + "\r\n"

    says(t, json.dumps({"id": "j", "state": {"name": "a\\nb"}}), 0, "doubled, first in line 1")
    for name, warns in (("a\\nb", True), ("a\\nb\n", False), ("C:\\Users", False)):
        expect(name, ("doubled" in t.troupe("load", "-", stdin=call(name))) == warns)
    for encoding in ("utf-16", "utf-16-be"):
        name = encoding + "😀€" * 40000
        file = write("in", (call("a") + call(name)).encode(encoding))
        t.troupe("load", file, "--encoding", encoding.replace("-be", "be"))
        expect(encoding, t.get("item/j")["name"] == name)
    for text, encoding, error, summary in (
        ((call("a") * 2).encode("utf-16")[:-5], "utf-16", "is not utf-16", "after line 1"),
        ((call("é") + call("b")).encode("cp1252"), "utf-8", "not UTF-8: pass --encoding", "1 OK"),
        ((call("c") + call("é")).encode("cp1252"), "utf-8", "not UTF-8: pass --encoding", "1 OK"),
    ):
        before = t.get("item/j")
        out = t.troupe("load", write("in", text), "--encoding", encoding, codes=(2,))
        expect(f"a file is refused whole: {out}", error in out and t.get("item/j") == before)
        with subprocess.Popen(["cat", "in"], stdout=subprocess.PIPE) as cat:
            pipe = f"/proc/{os.getpid()}/fd/{cat.stdout.fileno()}"
            out = t.troupe("load", pipe, "--encoding", encoding, codes=(1,))
        expect(f"a pipe is streamed: {out}", error in out and summary in out)


def encodings(t: Tables) -> None:
    """Both commands read a file correctly, or refuse it before they write anything."""
    for row, (saved_as, mark, encoding, refusal) in enumerate(ENCODINGS):
        name, options = f"é€ {row}", ("--encoding", encoding) if encoding else ()
        call = {"entity": "item/e", "method": "rename", "payload": {"name": f"load {name}"}}
        for command, text in (
            (("import", "item", "--replace"), f"id,name\r\ne,import {name}\r\n"),
            (("load",), json.dumps(call, ensure_ascii=False) + "\r\n"),
        ):
            before = t.get("item/e")["name"] if refusal else None
            file = write("in", (mark + text).encode(saved_as))
            out = t.troupe(*command, file, *options, codes=(2 if refusal else 0,))
            wanted = before if refusal else f"{command[0]} {name}"
            expect(f"{name}: {out}", refusal in out and t.get("item/e")["name"] == wanted)
    gives(t, "id,name\ne,א".encode("cp1255"), {"e": "א"}, "--encoding", "cp1255")
    for text in ("id,name\ne,é,x\n", '{"id": "e", "stat": {"name": "é"}}\n'):
        says(t, text.encode("cp1252"), 1, "1 rejected", "--encoding", "cp1252", "--errors", "errors")
        says(t, read("errors"), 2, "omit --encoding", "--encoding", "cp1252")


def streaming(t: Tables) -> None:
    """Each byte of a row is at the end of the first buffer once."""
    row = '2,"😀""\r\n€" ,\r\n'
    gives(t, "id,name,x\r\n1,a,\r\n" + row, {"1": "a", "2": '😀"\r\n€'}, "--skip", "x")
    for cut in range(len(row.encode()) + 1):
        text = "id,name,x\r\n1,a,".ljust((256 << 10) - cut - 2, "x") + "\r\n" + row + "3\r\n"
        expect("the line number", "line 5" in says(t, text, 1, "2 unchanged", "--skip", "x"))
    name = "😀€" * 90000
    wide = f'id,name\n1,"{name}"\n2,b'.encode("utf-16")
    gives(t, wide, {"1": name, "2": "b"}, "--encoding", "utf-16")
    gives(t, f'\n{{"id": 2, "state": {{"name": "{name}"}}}}', {"2": name})


def memory(t: Tables) -> None:
    """A file that is 40 MB larger does not take that much more memory."""
    environment = t.environment()
    environment["ASAN_OPTIONS"] = environment.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=1"

    def peak_kb(rows: int) -> int:
        with Path("large").open("w", encoding="utf-8") as file:
            file.write("id,x\n")
            file.writelines(f'm{i},"{"x" * 10000}"\n' for i in range(rows))
        command = [f"{t.build}/bin/troupe", "import", "item", "large", "--skip", "x", "--dry-run"]
        with subprocess.Popen(command, env=environment) as process:
            _, status, usage = os.wait4(process.pid, 0)
        expect("the import succeeds", status == 0)
        return usage.ru_maxrss

    small, large = peak_kb(4000), peak_kb(8000)
    expect(f"{small} KB, then {large} KB", large - small < 25000)
    program = Path(t.build, "bin", "troupe")
    if b"san_init" not in program.read_bytes():  # sanitizers reserve terabytes of address space
        script = 'ulimit -v 75000 && exec "$0" import item large --skip x --dry-run'
        subprocess.run(["sh", "-c", script, program], env=t.environment(), check=True)


def main() -> None:
    parts = [headers, options_override_special_names, stray_lines, copy_text, copy_null, skipped_count, unquoted_errors]
    parts += [against_postgres, json_lines, encodings, streaming, memory]
    with tables(sys.argv[1], "postgres") as t:
        app = Path(write("app.py", APP)).resolve()
        worker = f"PYTHONPATH={SDK} exec {sys.executable} -B -m troupe {app}"
        t.node("n1", "--worker", worker, kinds=None)
        for part in parts:
            if not sys.argv[2:] or part.__name__ in sys.argv[2:]:
                part(t)


main()
