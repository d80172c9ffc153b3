"""A live query across a failover to a lagging PostgreSQL standby.

live_failover.py BUILD
"""

import tempfile

from query_nodes import BERLIN, ids, serve
from standby import servers, stop_replication, store_of


def main() -> None:
    with tempfile.TemporaryDirectory() as work, servers() as (primary, standby):
        store = "--store=" + store_of(primary, standby)
        with serve(work, "a", store) as server:
            server.put("kept", "berlin")
            assert ids(server.query("by_city", "eq=berlin")) == ["kept"]
            stop_replication(primary, standby)
            server.put("lost", "berlin")
            server.put("unlogged", "rome")
        with (
            serve(work, "a", store, "--warm-entities=0") as server,  # has none of those entities in memory
            server.watch(BERLIN) as berlin,
            server.watch("$query/concert/by_city?eq=rome") as rome,
        ):
            server.put("loaded", "berlin")
            berlin.await_page("kept", "loaded", "lost")
            rome.await_page("unlogged")
            primary.stop()
            assert "store" in berlin.next_event("waiting")["detail"]
            standby.sql("SELECT pg_promote()")
            berlin.await_page("kept")
            rome.await_page()  # the new server has no change to announce
            server.put("new", "rome")
            rome.await_page("new")


main()
