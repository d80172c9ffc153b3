"""Starts the route, and makes traced calls with each client."""

import asyncio
import importlib
import json
import sys
from contextlib import suppress

from opentelemetry import trace
from troupe import AsyncClient, Client, Internal, NotFound


async def main(address: str, route: str, given: str) -> None:
    sync, aio = Client(address, timeout=30), AsyncClient(address, timeout=30)
    sync.call("hop/no-provider", "probe", traceparent=given)
    importlib.import_module("tracing")
    sync.call("hop/invalid", "probe", traceparent="in\nvalid")
    for case in ("ok", "bug", "refusal"):
        with suppress(Internal, NotFound):
            sync.call(f"hop/sync-{case}", "probe", traceparent=given)
        with suppress(Internal, NotFound):
            await aio.call(f"hop/async-{case}", "probe", traceparent=given)
    with sync.transaction(traceparent=given) as t:
        t.call("hop/sync-first", "probe")
        t.call("hop/sync-second", "probe")
    async with aio.transaction(traceparent=given) as u:
        u.call("hop/async-first", "probe")
        u.call("hop/async-second", "probe")
    with trace.get_tracer("test").start_as_current_span("request"):
        sync.call("hop/start", "go", {"route": json.loads(route)})


asyncio.run(main(*sys.argv[1:4]))
