// Makes calls and watches for deno_bun.test.ts. Arguments: the module, a node's address, an unused address, options.
import assert from "node:assert/strict";
import console from "node:console";
import process from "node:process";

const [from, address, absent, json] = process.argv.slice(2);
const { Client, Unanswered } = await import(from);
const options = JSON.parse(json);
const troupe = new Client(address, options);

const counter = troupe.get("counter", "a");
assert.deepEqual(await counter.incr({ by: 3 }), { value: "3" });
await Promise.all(Array.from({ length: 50 }, () => counter.incr({}))); // troupe/browser opens a WebSocket for these
assert.equal((await troupe.state("counter/a")).value, "53");
await assert.rejects(counter.decr(), { status: "UNIMPLEMENTED" });

const watch = await troupe.watch("chat:lobby").begun();
await troupe.get("chat", "lobby").say({ name: "ann", text: "hello" });
for await (const { event } of watch) if (event?.text === "hello") break;
await troupe.close();

await assert.rejects(new Client(absent, options).call("counter/a", "read", {}, { timeout: 200 }), Unanswered);
console.log(counter);
