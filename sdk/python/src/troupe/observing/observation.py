"""One run of a method, hook or task, inside its span and the middleware.

The span is the built-in, outermost layer. It stays open until the result is written, because that
can fail too.
"""

from __future__ import annotations

from asyncio import CancelledError
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from contextvars import Context, copy_context

from ..errors import Refused
from ..faults import TookTooLong, log_fault
from .api import CallInfo, Layer
from .tracing import Span, is_tracing

_AWAITED = ("call", "ask", "also")


class Observation:
    """A context manager for the author's function. Call ``end`` or ``fail`` after it."""

    def __init__(
        self,
        info: CallInfo,
        layers: Sequence[Layer],
        is_cancelled: Callable[[], bool],
        link: str | None = None,
    ) -> None:
        """Start the span, if there is a provider. ``link`` is the cause of a new trace.

        ``is_cancelled`` tells whether the worker has cancelled the run. If not, a CancelledError is
        a failure like any other.
        """
        self.info = info
        self.span: str | None = None  # the traceparent for effects, unless the incoming one serves
        self.is_alone = True  # no other run contributes to the call's result
        self.is_late = False  # the coroutine is cancelled for its timeout
        self._layers = layers
        self._is_cancelled = is_cancelled
        self._entered: list[AbstractContextManager[object]] = []
        self._context: Context | None = None  # inside the layers
        self._has_reported = self._is_over = False
        self._span = self._start_span(link) if is_tracing() else None

    def _start_span(self, link: str | None) -> Span:
        info = self.info
        is_awaited = info.via in _AWAITED or (info.via == "task" and info.sender)
        name, attributes = (
            f"{info.kind}.{info.method}",
            {"troupe.id": info.id, "troupe.via": info.via},
        )
        span = Span(name, "SERVER" if is_awaited else "CONSUMER", attributes, info.trace, link)
        if own := span.traceparent:
            is_unsampled = info.trace and own[-1] in "02" and info.trace[-1] in "02"
            self.span, info.trace = None if is_unsampled else own, own
        return span

    def __enter__(self) -> None:
        """Enter the layers. If one raises, leave those around it."""
        try:
            if self._span is not None:
                self._span.__enter__()
                self._entered.append(self._span)
            for layer in self._layers:
                if layer.around is not None:
                    manager = layer.around(self.info)
                    if not hasattr(manager, "__exit__"):
                        raise TypeError("a middleware's `around` must return a context manager")
                    manager.__enter__()
                    self._entered.append(manager)
        except BaseException as why:
            self.__exit__(type(why), why)
            raise
        self._context = copy_context()

    def __exit__(self, _type: object, raised: BaseException | None, *_: object) -> None:
        """Leave the layers. Each can replace an exception, but none can suppress it."""
        error = raised
        if self.is_late and isinstance(raised, CancelledError):
            error = TookTooLong()
            error.__cause__ = raised
        if error is not None:
            self._context = None  # the function may have set further variables
            self.report(error)
        while self._entered:
            manager = self._entered.pop()
            try:
                if error is None:
                    manager.__exit__(None, None, None)
                else:
                    manager.__exit__(type(error), error, error.__traceback__)
            except BaseException as why:  # noqa: BLE001
                error = why
        if error is not None and error is not raised:
            raise error

    def _is_cancellation(self, error: BaseException) -> bool:
        """Tell whether an exception only results from the worker's cancelling the run."""
        return isinstance(error, CancelledError) and self._is_cancelled()

    def report(self, error: BaseException) -> None:
        """Pass the run's first exception to the ``failed`` functions, the innermost first."""
        if (
            self._has_reported
            or self._is_over
            or isinstance(error, (Refused, GeneratorExit))
            or self._is_cancellation(error)
        ):
            return
        self._has_reported = True
        for layer in reversed(self._layers):
            try:
                if layer.failed is not None:
                    (self._context or copy_context()).run(layer.failed, error, self.info)
            except Exception as why:  # noqa: BLE001
                log_fault(why, "middleware failed", troupe_hook=(self.info.entity, "middleware"))

    def fail(self, error: BaseException) -> None:
        """End a run that has failed or timed out."""
        self.report(error)
        if self._is_cancellation(error):
            self.end("CANCELLED")
        else:
            self.end(None, error)

    def end(self, status: str | None = None, error: BaseException | None = None) -> None:
        """End the run, once. ``status`` is that of a refusal or a cancellation."""
        if self._span is not None and not self._is_over:
            self._span.end(status, error)
        self._is_over = True
