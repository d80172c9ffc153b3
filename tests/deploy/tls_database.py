"""A PostgreSQL server that accepts only TLS and has the roles of docs/operations/postgresql.md."""
import contextlib
import os
import re

from manifests import page, run
from postgres_launcher import Postgres


def statements(role):
    return re.search(rf"^```sql {role}\n(.*?)^```$", page("postgresql.md"), re.MULTILINE | re.DOTALL).group(1)


@contextlib.contextmanager
def database_with_tls(work):
    """Yields a server whose certificate, db-ca.pem, is for localhost. other-ca.pem has not signed it."""
    database = Postgres(work)
    data = str(database.data)
    for name in ("other-ca", "db-ca"):
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=localhost",
            "-keyout", data + "/server.key", "-out", f"{work}/{name}.pem")
    os.chown(data + "/server.key", os.stat(data).st_uid, -1)
    os.chmod(work + "/db-ca.pem", 0o644)
    database.configure("postgresql.conf", f"ssl = on\nssl_cert_file = '{work}/db-ca.pem'\nfsync = off")
    with open(data + "/pg_hba.conf", "w", encoding="utf-8") as file:
        file.write("hostssl all all 127.0.0.1/32 scram-sha-256\n")
    with database:
        database.sql(statements("administrator"))
        database.sql(statements("owner"), "troupe_owner", "owner-secret", "troupe")
        yield database
