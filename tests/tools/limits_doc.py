#!/usr/bin/env python3
"""Compares the values in docs/reference/limits.md with the constants and default settings in the source.

limits_doc.py SOURCE
"""

import re
import sys
from pathlib import Path

SOURCE = Path(sys.argv[1])
DIRECTORIES = [
    "cluster",
    "common",
    "include",
    "node",
    "proto",
    "storage",
    "sdk/c",
    "sdk/python/src",
    "sdk/typescript/src",
]
UNITS = {
    "": 1,
    "KiB": 1 << 10,
    "MiB": 1 << 20,
    "GiB": 1 << 30,
    "s": 1000,
    "m": 60_000,
    "min": 60_000,
    "h": 3_600_000,
}
QUANTITY = re.compile(r"(\d[\d,_]*)(?: << (\d+))? ?(?:([KMG]iB|min|[smh])\b)?")
DEFINITIONS = [
    re.compile(r"\b(\w+) =\s+(?:or_default\(c->\w+, )?(\d[\d_]*(?: << \d+)?)"),
    re.compile(r'\{"([a-z-]+)", CONFIG_\w+, AT\([\w.]+\),\s+"(\d\w*)"'),
]

# For each row, the names of the numbers in its value. DIRECTORY:NAME selects one of several definitions.
ROWS = {
    "Kind name": "NAME_KIND_BYTES_MAX",
    "Entity ID": "NAME_ID_BYTES_MAX",
    "Topic name": "TOPIC_BYTES_MAX",
    "Reminder or timer name": "PLAN_NAME_BYTES_MAX",
    "Node or cluster name": "STORE_NAME_BYTES_MAX",
    "Zone name": "CONFIG_ZONE_BYTES_MAX",
    "User name": "RPC_CALLER_BYTES_MAX",
    "State": "state_bytes_max",
    "Indexes per kind": "common:INDEXES_MAX",
    "Indexes per cluster": "REGISTRY_MAX",
    "Index rows per entity": "INDEX_ROWS_MAX INDEX_ROWS_BYTES_MAX",
    "Group": "INDEX_GROUP_BYTES_MAX",
    "Group and order values": "INDEX_KEY_BYTES_MAX",
    "Fields of a row": "INDEX_VALUE_BYTES_MAX",
    "Page": "STORE_PAGE_ROWS_MAX",
    "Waiting queries per node": "node/indexes:CALLS_MAX",
    "Distinct live queries per node": "LIVE_QUERIES_MAX",
    "Live queries per end user and node": "LIVE_USER_QUERIES_MAX",
    "Collections per entity": "COLLECTIONS_MAX",
    "Collection name": "COLLECTION_NAME_BYTES_MAX",
    "Key of an entry": "ENTRY_KEY_BYTES_MAX",
    "Value of an entry": "ENTRY_VALUE_BYTES_MAX",
    "Entries per read": "ENTRIES_READ_MAX",
    "Values per read": "ENTRIES_READ_BYTES_MAX",
    "Entries written by one call or `upgrade`": "STAGED_BYTES_MAX",
    "Unsaved entries per entity": "PENDING_BYTES_MAX",
    "Reads in progress per node": "ENTRY_READS_MAX",
    "Cached entries per node": "NODE_CACHE_BYTES_DEFAULT",
    "Cached entries per table": "TABLE_CACHE_BYTES_MAX",
    "Cached entries per log": "LOG_CACHE_BYTES_MAX",
    "Kinds per node": "KINDS_MAX",
    "Methods per kind": "METHODS_MAX",
    "Queued calls per entity": "mailbox_max",
    "Deferred replies per entity": "DEFERRED_MAX",
    "Idle time before unloading": "node/kinds:idle_timeout_ms",
    "Time before a `soon` change is saved": "node/kinds:persist_interval_ms",
    "Restarts before quarantine": "node/kinds:max_restarts node/kinds:restart_window_ms",
    "Default deadline": "RPC_TIMEOUT_MS_DEFAULT",
    "Longest deadline": "RPC_TIMEOUT_MS_MAX",
    "RPC request or reply": "RPC_FRAME_BYTES_MAX",
    "Calls per batch": "RPC_CALLS_MAX",
    "Calls to `$node` per batch": "NODE_CALLS_MAX",
    "An application's error code": "TROUPE_CODE_BYTES_MAX",
    "An application's error data": "TROUPE_DATA_BYTES_MAX",
    "An application's error message": "REFUSAL_TEXT_BYTES_MAX",
    "Errors of rejected messages that a recipient keeps for their senders": "REJECTIONS_BYTES_MAX",
    "Idempotency key": "IDEMPOTENCY_KEY_BYTES_MAX",
    "Retention of request IDs and keys": "DEDUP_WINDOW_MS",
    "Retention on a busy entity": "DEDUP_KEEP_MS DEDUP_BUDGET_BYTES",
    "Remembered keys, IDs and replies per entity": "DEDUP_ARCHIVE_BYTES_MAX",
    "Remembered reply": "DEDUP_REPLY_BYTES_MAX",
    "Message nesting for a C kind": "JSON_DEPTH_MAX UNPACK_DEPTH_MAX",
    "JSON values in a request to a C kind": "JSON_VALUES_MAX",
    "Backlog per entity": "backlog-max",
    "Backlog per entity while backlogs fill the node": "BACKLOG_SMALL_BYTES",
    "Added to the backlog by one call": "BACKLOG_CALL_BYTES_MAX",
    "Deliverable messages and queued tasks before an entity is slowed": "slowed_above",
    "Size of a `send` message": "SEND_BYTES_MAX",
    "`send` messages in flight": "node/runtime:window flights_max flight_bytes_max",
    "Attempts of a `send` whose method is gone": "SEND_MISSES_MAX",
    "Worker programs per node": "WORKER_PROGRAMS_MAX",
    "Declarations of earlier code": "WORKER_DECLARATIONS_BYTES_MAX",
    "Senders tracked per recipient": "RECEIPTS_MAX",
    "Retention of an unconfirmed `send` receipt": "RECEIPT_S",
    "Other messages and events per call": "SENDS_MAX",
    "Queued messages per kind and node": "LETTERS_BYTES_MAX",
    "Reminder payload": "PLAN_PAYLOAD_BYTES_MAX",
    "Shortest reminder period": "PLAN_PERIOD_MS_MIN",
    "Missed periods replayed with catch-up `each`": "PLAN_TURNS_MAX",
    "Handler failures per `send` or reminder": "PLAN_ATTEMPTS_MAX",
    "Backoff between attempts": "PLAN_PAUSE_MS_MAX",
    "Label of a reminder or timer": "PLAN_LABEL_BYTES_MAX",
    "Timers per entity": "TIMERS_MAX",
    "Timer payload": "TIMER_PAYLOAD_BYTES_MAX",
    "Cron schedule": "CRON_BYTES_MAX",
    "Task name": "TASK_NAME_BYTES_MAX",
    "Task label": "TASK_LABEL_BYTES_MAX",
    "Input, checkpoint or result": "TASK_VALUE_BYTES_MAX",
    "Output item": "TASK_ITEM_BYTES_MAX",
    "Input, output and checkpoint of one task together": "TASK_DATA_BYTES_MAX",
    "Error message of a task": "TASK_ERROR_BYTES_MAX",
    "Run time of an attempt": "node/workers:TASK_TIMEOUT_MS node/workers:TASK_TIMEOUT_MS_MAX",
    "Lost attempts": "TASK_LOSSES_MAX",
    "Attempts per task process": "WORKER_TASK_SLOTS",
    "Task names": "WORKER_TASKS_MAX TASK_NAMES_MAX",
    "Wait for tasks at shutdown": "task-grace",
    "Burst per topic": "TOPIC_BURST_EVENTS_MAX TOPIC_BURST_BYTES",
    "Bursts per node": "TOPICS_BURST_BYTES_MAX",
    "Presence": "PRESENCE_USERS_MAX PRESENCE_ENTRIES_MAX",
    "Event": "TROUPE_EVENT_BYTES_MAX",
    "View": "TROUPE_VIEW_BYTES_MAX",
    "Buffer per topic": "TOPIC_EVENTS_MAX TOPIC_RING_BYTES",
    "Buffered events per node": "TOPICS_RING_BYTES_MAX",
    "Cached views per node": "TOPICS_VIEW_BYTES_MAX",
    "Subscriptions per entity": "TROUPE_SUBSCRIPTIONS_MAX",
    "Watched topics per node": "node/topics:TOPICS_MAX",
    "Topics per RPC poll": "POLL_TOPICS_MAX",
    "Waiting RPC polls per node": "node/topics:POLLS_MAX",
    "Run time of a method": "WORKER_TIMEOUT_MS",
    "Unresponsive worker": "worker-timeout",
    "Worker startup": "worker-wait",
    "Concurrent invocations per worker": "WORKER_SLOTS",
    "Worker commands per node": "POOL_COMMANDS_MAX",
    "Worker processes started by a node": "POOL_CHILDREN_MAX",
    "Worker frame": "WORKER_FRAME_BYTES_MAX WORKER_DONE_BYTES_MAX",
    "Batching": "INVOCATION_CALLS_MAX FRAME_INVOCATIONS_MAX",
    "`ask` request in Python": "QUESTION_BYTES_MAX",
    "JSON nesting": "JSON_CALLER_DEPTH_MAX sdk/python:DEPTH_MAX JSON_SCAN_DEPTH_MAX",
    "Digits of an integer": "sdk/typescript:DIGITS_MAX _KEY_DIGITS_MAX",
    "Request body": "GATEWAY_BODY_BYTES_MAX",
    "Request headers": "HTTP_FIELDS_MAX HTTP_HEAD_BYTES_MAX",
    "Incoming WebSocket message": "GATEWAY_SOCKET_BYTES_MAX",
    "Calls in flight per WebSocket": "WEB_SOCKET_CALLS_MAX",
    "Topics per stream": "GATEWAY_TOPICS_MAX",
    "Event streams and WebSockets per node": "node/shell:STREAMS_MIN node/shell:STREAMS_MAX",
    "Further HTTP connections": "node/shell:CALLERS_MIN node/shell:CALLERS_MAX",
    "Idle HTTP connection": "http-idle",
    "Requests in flight per node": "rpc-inflight-max",
    "Client connections per node": "node/shell:CLIENTS_MIN node/shell:CLIENTS_MAX",
    "Connections per address": "PER_ADDRESS_MIN",
    "Idle RPC connection": "rpc-idle",
    "Calls in flight per user": "SHARES_CALLS_DEFAULT",
    "Connections per user": "SHARES_CONNECTIONS_DEFAULT",
    "Addresses per client": "sdk/python:ADDRESSES_MAX",
    "Requests in flight per client": "CLIENT_IN_FLIGHT_DEFAULT",
    "Queued batches in the C client": "CLIENT_QUEUE_DEFAULT",
    "Token or JWT": "JWT_TOKEN_BYTES_MAX",
    "JWT claims passed to handlers": "JWT_CLAIMS_BYTES_MAX",
    "Role names from a JWT": "RPC_ROLES_BYTES_MAX",
    "JWKS file": "JWT_KEYS_MAX JWT_KEYS_FILE_BYTES_MAX",
    "ACL file": "ACL_ROLES_MAX ACL_FILE_BYTES_MAX",
    "Cluster secrets": "TLS_SECRETS_MAX",
    "Members that a node can track": "MEMBERS_MAX_DEFAULT",
    "Partitions": "PARTITIONS_DEFAULT",
    "Node weight": "RING_WEIGHT_MAX",
    "Entries in `join`": "DISCOVER_ENTRIES_MAX",
    "Queued calls per node": "calls_waiting_max",
    "Replies waiting for a commit per node": "calls_gated_max",
    "Deferred replies awaited from other nodes": "LONES_MAX",
    "Queue to each other node": "PEERS_QUEUE_MAX PEERS_QUEUE_BYTES_MAX",
    "Memory for large requests and unread replies": "rpc-memory-max",
    "Trail": "trail-max",
    "Serving without the database": "outage-grace",
    "Shutdown": "stop-timeout",
    "Ownership changes recorded per partition": "STORE_HISTORY_MAX",
}


def quantities(text):
    """Returns the numbers in the text, with sizes in bytes and times in milliseconds."""
    return [
        (int(digits.replace(",", "")) << int(shift or 0)) * UNITS[unit]
        for digits, shift, unit in QUANTITY.findall(text)
    ]


def definitions():
    """Yields the path, name and value of each constant and default setting."""
    for directory in DIRECTORIES:
        for path in (SOURCE / directory).rglob("*"):
            if path.suffix not in (".c", ".h", ".py", ".ts"):
                continue
            text = path.read_text(encoding="utf-8")
            for name, value in (
                match for pattern in DEFINITIONS for match in pattern.findall(text)
            ):
                scale = UNITS["s"] if name.endswith("_S") else 1
                yield str(path.relative_to(SOURCE)), name, quantities(value)[0] * scale


def values_of(reference, defined):
    directory, _, wanted = reference.rpartition(":")
    return {value for path, name, value in defined if name == wanted and path.startswith(directory)}


def main():
    page = (SOURCE / "docs/reference/limits.md").read_text(encoding="utf-8")
    cells = dict(re.findall(r"^\| (.+?) \| (.+?) \|", page, re.MULTILINE))
    defined = list(definitions())
    errors = []
    for row, references in ROWS.items():
        actual = [values_of(reference, defined) for reference in references.split()]
        if actual != [{value} for value in quantities(cells.get(row, ""))]:
            errors.append(
                f"{row}: the page has {cells.get(row)!r}, but the source has {references} = {actual}"
            )
    if errors:
        sys.exit("\n".join(errors))
    print(f"limits_doc: {len(ROWS)} rows match the source")


if __name__ == "__main__":
    main()
