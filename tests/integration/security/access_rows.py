"""The rows of access_table.py: every way to reach an entity, and who may use it."""

from __future__ import annotations

import base64
import enum
import re
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import NamedTuple

from access_clients import Answer, Client, Http, Rpc, WebSocket
from troupe.client import rpc

SOURCE = Path(__file__).absolute().parents[3]


class Open(enum.Enum):
    MEMBERS = "members get the secret, and all others a denial"
    NOBODY = "every user gets a denial"
    INVALID = "every user gets an error, because the transport does not offer it"
    HARMLESS = "it may succeed, but shows no secret"


class Row(NamedTuple):
    name: str
    open_to: Open
    attempt: Callable[[], Answer]


def names_in(path: str, pattern: str) -> set[str]:
    names = set(re.findall(pattern, (SOURCE / path).read_text()))
    assert names, f"{path} no longer matches {pattern}"
    return names


def required_rows() -> set[str]:
    """Return the names in the tables by which a node dispatches requests."""
    return (
        names_in("common/base/built_in.c", r'"(\$\w+)"')
        | names_in("node/gateway/routes.c", r'"(/(?:v1/[\w.]+|[a-z]+(?=")))')
        | names_in("node/gateway/socket_message.c", r"struct shape (\w+) =")
        | names_in("node/gateway/socket_message.c", r'\{"(\w+)", is_(?:topics|object)')
        | names_in("node/topics/topics.c", r'\{"(\w+)", &troupe__rpc')
    )


def topic_of(entity: str) -> str:
    return entity.replace("/", ":")


def common_rows(c: Client, doc: str, uuid: str) -> Iterator[Row]:
    for method in "show", "edit", "$view", "$output":
        yield Row(method, Open.MEMBERS, partial(c.call, doc, method))
    for method in "$get", "$plans", "$import", "$purge", "$keeper", "$entries", "$history", "$clear_history":
        yield Row(method, Open.NOBODY, partial(c.call, doc, method))
    for method in "$later", "$task", "$roles", "$index":
        yield Row(method, Open.INVALID, partial(c.call, doc, method))
    yield Row("unlisted method", Open.NOBODY, partial(c.call, doc, "create", {"org": "other", "text": ""}))
    yield Row("copied view", Open.MEMBERS, partial(c.call, doc, "$view", {"max_age_ms": 60000}))
    for method in "show", "sign":
        yield Row("$transaction", Open.MEMBERS, partial(c.transact, doc, method))
    for method in "edit", "$get":
        yield Row(f"{method} in a transaction", Open.NOBODY, partial(c.transact, doc, method))
    for key in "order-17", uuid:
        yield Row("a member's key", Open.MEMBERS, partial(c.call, doc, "edit", key=key))
        yield Row("a member's transaction key", Open.MEMBERS, partial(c.transact, doc, "sign", key))
    for views in False, True:
        yield Row("poll", Open.MEMBERS, partial(c.watch, topic_of(doc), views))
    publish = partial(c.call, f"$topic/{topic_of(doc)}", "publish", {"json": "1"})
    yield Row("publish", Open.NOBODY if isinstance(c, Rpc) else Open.INVALID, publish)


def rpc_rows(c: Rpc, doc: str) -> Iterator[Row]:
    peer_fields = {
        "hops": rpc.put_number(4, 1),
        "letters": rpc.put_number(7, 1),
        "chain": rpc.put_fixed64(11, 1),
        "from_entity": rpc.put_number(19, 1),
        "caller": rpc.put_bytes(8, b"@secret") + rpc.put_bytes(16, b"operate"),
    }
    for name, field in peer_fields.items():
        yield Row(f"the peers' field {name}", Open.INVALID, partial(c.call, doc, "$get", extra=field))


def http_rows(c: Http, doc: str) -> Iterator[Row]:
    yield Row("/v1/call", Open.MEMBERS, partial(c.fetch, f"/v1/call/{doc}/show"))
    yield Row("/v1/transaction", Open.MEMBERS, partial(c.transact, doc, "show"))
    yield Row("/v1/state", Open.NOBODY, partial(c.fetch, f"/v1/state/{doc}"))
    for query in "", "?max_age_ms=60000":
        yield Row("/v1/view", Open.MEMBERS, partial(c.fetch, f"/v1/view/{doc}{query}"))
    yield Row("/v1/topic", Open.NOBODY, partial(c.fetch, f"/v1/topic/{topic_of(doc)}", {}))
    yield Row("/v1/watch", Open.MEMBERS, partial(c.fetch, f"/v1/watch?topic={topic_of(doc)}&last_event_id=x"))
    yield Row("/v1/cluster", Open.NOBODY, partial(c.fetch, "/v1/cluster/list?kind=doc"))
    yield Row("/v1/nodes", Open.NOBODY, partial(c.fetch, "/v1/nodes/b/tasks"))
    for path in "/v1", "/v1/whoami", "/v1/openapi.json", "/metrics", "/livez", "/readyz", "/startupz":
        yield Row(path, Open.HARMLESS, partial(c.fetch, path))


def socket_rows(c: WebSocket, doc: str) -> Iterator[Row]:
    yield Row("/v1/socket", Open.MEMBERS, partial(c.watch, topic_of(doc)))
    yield Row("call, beside_call, within_call", Open.MEMBERS, partial(c.call, doc, "show"))
    yield Row("within_transaction", Open.MEMBERS, partial(c.transact, doc, "show"))
    both = {"watch": [topic_of(doc)], "unwatch": ["doc:none"]}
    yield Row("watch, unwatch, of_topics", Open.MEMBERS, partial(c.say, both))


def query_rows(c: Client) -> Iterator[Row]:
    yield Row("$query", Open.MEMBERS, partial(c.call, "doc/by_org/acme", "$query"))
    yield Row("live query", Open.MEMBERS, partial(c.watch, "$query/doc/by_org?eq=acme"))
    yield Row("unlisted index", Open.NOBODY, partial(c.call, "doc/all", "$query"))
    yield Row("unlisted live index", Open.NOBODY, partial(c.watch, "$query/doc/all"))
    yield Row("second group", Open.INVALID, partial(c.call, "doc/by_org/other", "$query", {"eq": "acme"}))
    yield Row("second live group", Open.INVALID, partial(c.watch, "$query/doc/by_org?eq=other&eq=acme"))
    yield Row("$query in a transaction", Open.INVALID, partial(c.transact, "doc/by_org/acme", "$query"))
    if isinstance(c, Http):
        yield Row("/v1/query", Open.MEMBERS, partial(c.fetch, "/v1/query/doc/by_org?eq=acme"))


def node_rows(c: Client, doc: str) -> Iterator[Row]:
    """Yield a row for each method of $node. test_auth checks that the gateway lists them all."""
    entity = {"kind": "doc", "id": base64.b64encode(doc.removeprefix("doc/").encode()).decode()}
    requests = {"inspect": entity, "list": {"kind": "doc"}, "export": {"kind": "doc"}}
    for method in sorted(names_in("node/gateway/cluster.c", r'\{"(\w+)", (?:true|false)\}')):
        open_to = Open.HARMLESS if method == "status" else Open.INVALID if isinstance(c, WebSocket) else Open.NOBODY
        if isinstance(c, Http):
            yield Row(f"$node {method}", open_to, partial(c.fetch, f"/v1/cluster/{method}", requests.get(method, {})))
        else:
            yield Row(f"$node {method}", open_to, partial(c.call, "$node/self", method, requests.get(method)))


def rows(c: Client, doc: str, uuid: str, at_owner: bool) -> Iterator[Row]:
    yield from common_rows(c, doc, uuid)
    if isinstance(c, Rpc):
        yield from rpc_rows(c, doc)
    elif isinstance(c, Http):
        yield from http_rows(c, doc)
    else:
        yield from socket_rows(c, doc)
    if at_owner:
        yield from node_rows(c, doc)
        yield from query_rows(c)
