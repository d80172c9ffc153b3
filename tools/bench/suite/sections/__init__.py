"""The sections, in the order of their tables in docs/performance.md."""

from runner import Section

from sections import (
    backlogs,
    distance,
    entries,
    history,
    indexes,
    market,
    native,
    nodes,
    peers,
    policies,
    tables,
    take,
    tasks,
    transfers,
)

SECTIONS = {
    "distance": Section([*distance.PARTS, market.on_sale], delay_ms=2),
    "peers": Section([peers.node_pg, peers.workerd, peers.redis]),
    "languages": Section(native.LANGUAGES),
    "reload": Section([*native.RELOAD, tasks.hung_method]),
    "collections": Section([entries.long_log]),
    "indexes": Section([indexes.writes, indexes.pages, indexes.live, indexes.backfill]),
    "index-release": Section([indexes.release]),
    "history": Section([history.rates, history.latencies]),
    "transactions": Section([transfers.typescript, *native.TRANSACTIONS]),
    "tasks": Section([tasks.tasks]),
    "backlogs": Section(backlogs.PARTS),
    "node": Section(native.ONE_NODE),
    "memory": Section(native.MEMORY),
    "features": Section(native.FEATURES),
    "recovery": Section(native.RECOVERY),
    "http": Section(native.HTTP),
    "authentication": Section(native.AUTHENTICATION),
    "policies": Section([policies.rates, policies.missing_ids]),
    "tables": Section([tables.import_export, tables.mapped_rows, *take.PARTS]),
    "nodes": Section([*nodes.PARTS]),
}
