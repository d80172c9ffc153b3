"""Limits of what an entity can do, told where it is done: the node's refusal cannot name the author's line."""

from __future__ import annotations

import re

from .errors import BadValue, TooLarge
from .values.jsontext import code, is_whole

NAME = re.compile(r"[a-z][a-z0-9_]{0,62}")  # of a kind or method
ID_BYTES_MAX = 255
MESSAGE_BYTES_MAX = 256 << 10  # of one `send`
QUESTION_BYTES_MAX = 15 << 20  # of `ask`; it has to fit into a frame
PLAN_BYTES_MAX = 4096  # the arguments of a reminder or a timer
PLAN_LABEL_BYTES_MAX = 255
EVENT_BYTES_MAX = 64 << 10
VIEW_BYTES_MAX = 64 << 10
TOPIC_BYTES_MAX = 255
TASK_INPUT_BYTES_MAX = 256 << 10
TASK_LABEL_BYTES_MAX = 255
TRANSACTION_ENTITIES_MAX = 16
PERIOD_MS_MIN = 1000
COLLECTIONS_MAX = 16
COLLECTION_NAME_BYTES_MAX = 63
ENTRY_KEY_BYTES_MAX = 512
ENTRY_VALUE_BYTES_MAX = 1 << 20
ENTRIES_READ_MAX = 1000
ENTRIES_READ_BYTES_MAX = 4 << 20
ENTRIES_WRITE_BYTES_MAX = 8 << 20
ENTRY_OVERHEAD_BYTES = 64  # counted for each write, besides its key and value
ENTRY_SEQ_BYTES = 8  # counted for a log's key
INDEXES_MAX = 8
INDEX_ORDER_MAX = 3
INDEX_GROUP_BYTES_MAX = 255
PAGE_ROWS_MAX = 1000
QUERY_BYTES_MAX = (
    64 << 10
)  # bounds the frame; the node enforces the limits of keys, which are lower


def check_size(
    text: str, most: int, *what: object, error: type[Exception] = TooLarge, advice: str = ""
) -> None:
    """Raise ``error`` if a text has too many bytes. ``what`` are words for it."""
    if 4 * len(text) <= most:
        return
    size = len(text.encode("utf-8", "surrogatepass"))
    if size > most:
        raise error(f"{' '.join(map(str, what))} has {size:,} bytes; the limit is {most:,}{advice}")


def check_name(name: str, most: int, what: str) -> None:
    """Raise BadValue if a label or a topic is too long, or is not valid Unicode."""
    if not is_whole(name):
        raise BadValue(f"{what} {code(name)} has an unpaired surrogate")
    if 4 * len(name) > most:
        check_size(name, most, what, code(name), error=BadValue)
