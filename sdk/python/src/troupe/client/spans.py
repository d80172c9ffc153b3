"""The span of a client's call, which covers all its attempts."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager

from ..errors import Refused
from ..observing.tracing import Span, is_tracing, valid_trace
from . import rpc

__tracebackhide__ = True  # pytest shows tracebacks without this file


@contextmanager
def traced(body: bytes, traceparent: str | None) -> Generator[bytes]:
    """Yield a call's body with its trace context. The block makes the call."""
    parent = valid_trace(traceparent)
    if not is_tracing():
        yield rpc.with_trace(body, parent)
        return
    kind, id, method = rpc.read_call_head(body)
    span = Span(
        f"{kind}.{method}", "CLIENT", {} if method == "$query" else {"troupe.id": id}, parent
    )
    try:
        yield rpc.with_trace(body, span.traceparent or parent)
    except Refused as why:
        span.end(why.status, None if why.__troupe_cause__.reason == "APPLICATION" else why)
        raise
    except BaseException as why:
        span.end(None, why)
        raise
    span.end()
