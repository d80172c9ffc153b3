"""The sections, in the order of their tables in docs/performance.md."""

from runner import Section

from sections import distance, market, peers, transfers

SECTIONS = {
    "distance": Section([*distance.PARTS, market.on_sale], delay_ms=2),
    "peers": Section([peers.node_pg, peers.workerd, peers.redis]),
    "transactions": Section([transfers.typescript]),
}
