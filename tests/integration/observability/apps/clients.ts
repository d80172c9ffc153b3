/** Starts the route, and makes traced calls with each client. */
import assert from "node:assert/strict";
import { trace } from "@opentelemetry/api";
import { Client } from "troupe";
import { Client as PageClient } from "troupe/browser";

const [address, route, traceparent, http] = process.argv.slice(2);
const rpc = new Client(address, { timeout: 30_000 });
const page = new PageClient(`http://${http}`, { timeout: 30_000 });
let sockets = 0;
Object.assign(globalThis, {
  WebSocket: new Proxy(WebSocket, { construct: (Socket, [url]) => (sockets++, new Socket(url)) }),
});

function cases(client: Client | PageClient, name: string): (() => Promise<unknown>)[] {
  const probe = (id: string) => client.call(`hop/${name}-${id}`, "probe", undefined, { traceparent });
  return [
    () => probe("ok"),
    () => assert.rejects(probe("bug"), { status: "INTERNAL" }),
    () => assert.rejects(probe("refusal"), { status: "NOT_FOUND" }),
    () =>
      client.transaction((t) => ["first", "second"].map((id) => t("hop", `${name}-${id}`).probe()), { traceparent }),
    () => client.call("hop/invalid", "probe", undefined, { traceparent: "in\nvalid" }),
  ];
}

await rpc.call("hop/no-provider", "probe", undefined, { traceparent });
const { provider } = await import("./tracing.js");
for (const run of [...cases(rpc, "rpc"), ...cases(page, "http")]) await run();
assert.equal(sockets, 0);
const crowd = [1, 2, 3].map(() => page.call("hop/crowd", "where"));
await Promise.all([...crowd, ...cases(page, "socket").map((run) => run())]);
assert.ok(sockets > 0);
page.close();

await trace.getTracer("test").startActiveSpan("request", async (span) => {
  await rpc.call("hop/start", "go", { route: JSON.parse(route!) });
  span.end();
});
await provider.shutdown();
