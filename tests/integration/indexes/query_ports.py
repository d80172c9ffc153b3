"""Queries and live queries over HTTP and with the CLI.

query_ports.py BUILD
"""

import json
import subprocess
import tempfile
from itertools import islice
from pathlib import Path
from urllib.parse import quote

from children import DEADLINE_S, Child, wait
from query_nodes import BERLIN, BIN, Server, ids, serve

MARCH_MS = 1803859200000  # 2027-03-01T00:00Z
LONGEST = "ä" * 122 + "/?&=%+ ':\"x"
RULES = """version 2
bind app @anybody
allow app * *
allow app $topic *
allow app concert by_city/berlin $query
"""


def troupe(server: Server, *words: str, code: int = 0) -> str:
    command = [str(BIN / "troupe"), "query", "--node", server.rpc, "--timeout=30s", *words]
    done = subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
    assert done.returncode == code, done
    return done.stdout + done.stderr


def http_returns_pages(server: Server) -> None:
    first = server.query("by_city", "eq=berlin&limit=1")
    assert first["rows"] == [{"id": "a", "value": {"title": "Jazz"}}], first
    assert ids(server.query("by_city", f"eq=berlin&after={first['next']}")) == ["b"]
    assert ids(server.query("by_title", "from=%22G%22&reverse=true")) == ["c", "a"]
    assert ids(server.query("by_city", f"eq={quote(LONGEST)}")) == ["c"]
    for options, detail in {
        "": "'eq' is required",
        "eq=a&eq=b": "given twice",
        "eq=a&from=monday": "must be JSON",
        "eq=a&from=%221%22": "the order has a number",
        "eq=a&limit=-1": "1 to 1000",
        "eq=a&sort=title": "'sort' is unknown",
        f"eq=a&after={first['next']}": "another index or group",
    }.items():
        problem = server.query("by_city", options)
        assert problem["status"] == 400 and detail in problem["detail"], problem


def openapi_has_the_type_of_a_row(server: Server) -> None:
    operation = server.get("/v1/openapi.json")["paths"]["/v1/query/concert/by_city"]["get"]
    page = operation["responses"]["200"]["content"]["application/json"]["schema"]
    value = page["properties"]["rows"]["items"]["properties"]["value"]
    assert value["properties"]["title"]["type"] == "string", value


def the_cli_takes_what_people_type(server: Server) -> None:
    for words, expected in (
        (["byCity", "--eq", "berlin", "--from", "2027-03-01"], ["b"]),
        (["by-city", "--eq", "berlin", "--from", "-5", "--to", "2027-03-01T01:00+01:00"], ["a"]),
        (["by_city", "--eq", LONGEST], ["c"]),
        (["byTitle", "--from", "Jazz", "--reverse"], ["c", "a"]),
        (["byTitle", "--to", '["Jazz", 1]'], ["b"]),
    ):
        assert ids(json.loads(troupe(server, "Concert", *words, "--json"))) == expected, words
    table = troupe(server, "concert", "by_city", "--eq=berlin", "--limit=1").split()
    assert table[:4] == ["ID", "title", "a", "Jazz"], table
    assert troupe(server, "concert", "by_city", "--eq=berlin", table[-1]).split()[2:] == ["b", "Folk"]
    assert "not a date" in troupe(server, "concert", "by_title", "--to=2027-02-30", code=2)
    for mode in "--json", "--watch":
        assert "it has by_city, by_title" in troupe(server, "concert", "by_town", mode, code=1)


def the_cli_watches(server: Server, output: Path) -> None:
    command = [str(BIN / "troupe"), "query", "--node", server.rpc, "concert", "by_city", "--eq", LONGEST]
    with output.open("w") as file, Child([*command, "--watch", "--json"], output, stdout=file) as child:
        try:
            wait("the first page", output.read_text)
            server.put("d", LONGEST)
            wait("the second page", lambda: output.read_text().count("\n") > 1)
        finally:
            child.terminate()
        assert child.wait(DEADLINE_S) == 0
    assert ids(json.loads(output.read_text().splitlines()[-1])) == ["c", "d"]


def a_stream_drops_only_a_bad_query(server: Server) -> None:
    bad = BERLIN + "&limit=0"
    with server.watch(bad, f"$query/concert/by_city?eq={quote(LONGEST)}") as stream:
        assert stream.next_event("fault")["topics"] == [bad]
        server.put("c", "rome")
        stream.await_page("d")
    with server.watch(bad) as stream:
        assert [name for name, _ in stream.events()] == ["fault", "error"]


def a_stream_carries_the_largest_pages(server: Server) -> None:
    for n in range(270):
        server.put(str(n), "", note="x" * 4000)
    topics = {f"$query/concert/notes?limit={limit}" for limit in (250, 300, 1000)}
    with server.watch(*topics) as stream:
        while topics:
            event = stream.next_event("view")
            assert len(event["view"]["rows"]) >= 250
            topics.discard(event["topic"])


def wildcards_do_not_allow_queries(server: Server) -> None:
    assert ids(server.query("by_city", "eq=berlin")) == ["a", "b"]
    with server.watch(BERLIN) as stream:
        stream.await_page("a", "b")
    assert server.query("by_city", "eq=rome")["status"] == 401
    with server.watch(BERLIN + "%2Fx") as stream:
        assert stream.response.status == 401


def an_address_has_a_limit(server: Server) -> None:
    topics = [f"{BERLIN}&from={n}" for n in range(300)]

    def is_refused() -> bool:  # an earlier stream can be the refused one
        with server.watch(*topics[:100]), server.watch(*topics[100:200]), server.watch(*topics[200:]) as last:
            return any(name == "fault" and data["problem"]["status"] == 429 for name, data in islice(last.events(), 100))

    wait("the last stream exceeds the limit", is_refused)


def main() -> None:
    with tempfile.TemporaryDirectory() as work:
        with serve(work, "a", "--store=sqlite:store.db") as server:
            server.put("a", "berlin", starts=MARCH_MS - 1, title="Jazz")
            server.put("b", "berlin", starts=MARCH_MS, title="Folk")
            server.put("c", LONGEST, title="Rock")
            http_returns_pages(server)
            openapi_has_the_type_of_a_row(server)
            the_cli_takes_what_people_type(server)
            the_cli_watches(server, Path(work, "pages"))
            a_stream_drops_only_a_bad_query(server)
            a_stream_carries_the_largest_pages(server)
        Path(work, "rules").write_text(RULES)
        with serve(work, "a", "--store=sqlite:store.db", "--acl=rules") as server:
            wildcards_do_not_allow_queries(server)
            an_address_has_a_limit(server)


main()
