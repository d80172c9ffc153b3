"""A PostgreSQL server that accepts only TLS and has the roles of docs/operations/postgresql.md."""
import contextlib
import os
import re
import sys

from manifests import ROOT, page, run

sys.path.insert(0, os.path.join(ROOT, "tests/integration/fixtures"))
from doc_cluster import Database  # noqa: E402


def statements(role):
    return re.search(r"^```sql %s\n(.*?)^```$" % role, page("postgresql.md"), re.M | re.S).group(1)


@contextlib.contextmanager
def database_with_tls(work):
    """Yields a server whose certificate, db-ca.pem, is for localhost. other-ca.pem has not signed it."""
    database = Database(work)
    data = database.folder + "/data"
    for name in ("other-ca", "db-ca"):
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=localhost",
            "-keyout", data + "/server.key", "-out", "%s/%s.pem" % (work, name))
    os.chown(data + "/server.key", os.stat(data).st_uid, -1)
    os.chmod(work + "/db-ca.pem", 0o644)
    with open(data + "/postgresql.conf", "a", encoding="utf-8") as file:
        file.write("ssl = on\nssl_cert_file = '%s/db-ca.pem'\nfsync = off\n" % work)
    with open(data + "/pg_hba.conf", "w", encoding="utf-8") as file:
        file.write("hostssl all all 127.0.0.1/32 scram-sha-256\n")
    try:
        database.start()
        database.sql(statements("administrator"))
        database.sql(statements("owner"), "troupe_owner", "owner-secret", "troupe")
        yield database
    finally:
        database.stop()
