"""A PostgreSQL primary with a standby that can lag behind it and take over."""

import contextlib
import tempfile
from collections.abc import Iterator

from children import wait
from postgres_launcher import Postgres


@contextlib.contextmanager
def servers() -> Iterator[tuple[Postgres, Postgres]]:
    with (
        tempfile.TemporaryDirectory() as first, Postgres(first) as primary,
        tempfile.TemporaryDirectory() as second, Postgres(second, primary=primary) as standby,
    ):
        yield primary, standby


def store_of(*databases: Postgres) -> str:
    """Return the value of --store that names all of these servers."""
    hosts = ",".join(f"127.0.0.1:{one.port}" for one in databases)
    return f"postgres://postgres:admin@{hosts}/postgres"


def stop_replication(primary: Postgres, standby: Postgres) -> None:
    """Let the standby catch up, and then receive nothing more."""
    lsn = primary.sql("SELECT pg_current_wal_flush_lsn()").strip()
    wait("replay", lambda: standby.sql(f"SELECT pg_last_wal_replay_lsn() >= '{lsn}'") == "t\n")
    standby.sql("ALTER SYSTEM SET primary_conninfo = ''; SELECT pg_reload_conf()")
    wait("the receiver stops", lambda: not standby.sql("SELECT pid FROM pg_stat_wal_receiver"))


def fail_over(primary: Postgres, standby: Postgres) -> None:
    primary.stop()
    standby.sql("SELECT pg_promote()")
