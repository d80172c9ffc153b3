"""The spans of clients and workers.

An application with a provider has already imported the OpenTelemetry API, so this module never does.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import suppress
from sys import modules
from threading import Thread
from typing import Any

API = "opentelemetry.trace"
_TRACEPARENT = re.compile(
    r"(?!ff)[0-9a-f]{2}-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}"
)
_FLUSH_S = 4  # a node kills a worker 5 s after its connection has ended

_tracer: Any = None  # a process cannot replace its provider


def is_tracing() -> bool:
    """Tell whether the application has registered a provider."""
    global _tracer
    # Another thread may still be importing the API.
    if _tracer is None and API in modules and hasattr(api := modules[API], "get_tracer_provider"):
        provider = api.get_tracer_provider()
        if type(provider) not in (api.ProxyTracerProvider, api.NoOpTracerProvider):
            _tracer = provider.get_tracer("troupe")
    return _tracer is not None


def valid_trace(text: object) -> str | None:
    """Return a valid traceparent. The standard says to ignore an invalid one."""
    return text if isinstance(text, str) and _TRACEPARENT.fullmatch(text) else None


def flush_spans() -> None:
    """Export the finished spans, within a time limit that providers do not keep themselves."""
    if is_tracing() and (flush := getattr(modules[API].get_tracer_provider(), "force_flush", None)):
        thread = Thread(target=flush, name="troupe-spans", daemon=True)
        thread.start()
        thread.join(_FLUSH_S)


def _parse(trace: str) -> Any:
    api = modules[API]
    flags = api.TraceFlags(int(trace[53:55], 16))
    return api.SpanContext(int(trace[3:35], 16), int(trace[36:52], 16), True, flags)


class Span:
    """An open span, which is the current one inside ``with``. Needs ``is_tracing``."""

    def __init__(
        self,
        name: str,
        kind: str,
        attributes: Mapping[str, str],
        parent: str | None,
        link: str | None = None,
    ) -> None:
        """Start a span. Without a parent, a client's is below the current span, and others are roots."""
        api, outer = modules[API], None
        if parent or kind != "CLIENT":
            above = api.NonRecordingSpan(_parse(parent)) if parent else api.INVALID_SPAN
            outer = api.set_span_in_context(above)
        links = [api.Link(_parse(link))] if link else []
        self._span = _tracer.start_span(name, outer, api.SpanKind[kind], attributes, links)
        own = self._span.get_span_context()
        text = f"00-{own.trace_id:032x}-{own.span_id:016x}-{own.trace_flags:02x}"
        self.traceparent = text if own.is_valid else None

    def __enter__(self) -> None:
        """Make the span the current one."""
        context = modules[API].set_span_in_context(self._span)
        self._token = modules["opentelemetry.context"].attach(context)

    def __exit__(self, *_: object) -> None:
        """Restore the previous span."""
        modules["opentelemetry.context"].detach(self._token)

    def end(self, status: str | None = None, error: BaseException | None = None) -> None:
        """End the span. A status other than OK need not be an error."""
        if status is not None:
            self._span.set_attribute("troupe.status", status)
        if error is not None:
            api = modules[API]
            self._span.set_status(api.Status(api.StatusCode.ERROR, type(error).__name__))
            with suppress(Exception):  # the author's __str__ may fail
                self._span.record_exception(error)
        self._span.end()
