import assert from "node:assert/strict";
import { test } from "node:test";
import { Client, newKey, Refused, Unanswered } from "../../src/browser/index.ts";
import { insist } from "../../src/browser/call.ts";
import { installSteadyClock } from "../support/steady_clock.ts";
import { MockNode, refuse, reply } from "./mock_node.ts";

const clock = installSteadyClock();

interface Kinds {
  venue: { bookSeat(request: { seat: number }): { number: string }; free(): number[] };
}

const NOT_STARTED = { reason: "NODE", execution: "NOT_STARTED" };
const ID_RANGE = { reason: "REQUEST_ID_RANGE", execution: "NOT_STARTED" };

test("a call is a method of its entity", async (t) => {
  const node = await MockNode.start(t);
  node.answer = ({ response, path }) => reply(response, path.includes("free") ? [1, 2] : { number: "7" });
  const opera = new Client<Kinds>(node.url, { token: "secret" }).get("venue", "café 7/8");
  assert.deepEqual(await opera.bookSeat({ seat: 7 }), { number: "7" });
  assert.deepEqual(await opera.free(), [1, 2]);
  assert.equal(await Promise.resolve(opera), opera); // no promise, though it has all methods
  const [first, second] = node.asked;
  assert.equal(first?.path, "/v1/call/venue/caf%C3%A9%207%2F8/book_seat?attempt=1");
  assert.equal(first.body, '{"seat":7}');
  assert.equal(first.token, "secret");
  assert.equal(second?.body, "");
  assert.notEqual(first.key, second.key);
});

test("a refusal has its status and its text, and is no reason to try again", async (t) => {
  const node = await MockNode.start(t);
  node.answer = ({ response }) => refuse(response, 409, "ALREADY_EXISTS", "seat 7 is taken");
  const called = new Client(node.url).call("venue/opera", "book", { seat: 7 });
  await assert.rejects(called, new Refused("ALREADY_EXISTS", "seat 7 is taken"));
  assert.equal(node.asked.length, 1);
});

test("a call whose answer is lost is sent again with its key", async (t) => {
  const node = await MockNode.start(t);
  const done = new Set<string>();
  const told: string[] = [];
  node.answer = ({ key, response }) => {
    done.add(key);
    if (node.asked.length < 3) response.destroy();
    else reply(response, { done: done.size });
  };
  const options = { retrying: (why: string) => told.push(why), durable: true };
  assert.deepEqual(await new Client(node.url).call("venue/opera", "book", {}, options), { done: 1 });
  assert.deepEqual(told, ["no connection", "no connection"]);
  assert.equal(node.asked[2]?.path, "/v1/call/venue/opera/book?ack=durable");
});

test("a state is read at the level that is asked for, and a view claims none", async (t) => {
  const node = await MockNode.start(t);
  const told: string[] = [];
  node.answer = ({ response }) => {
    reply(response, {});
  };
  const client = new Client(node.url);
  await client.state("venue/opera", { ack: "replica", onAck: (ack) => told.push(ack) });
  await client.view("venue/opera", { durable: true, onAck: (ack) => told.push(ack) });
  assert.equal(node.asked[0]?.path, "/v1/call/venue/opera/$get?ack=replica");
  assert.deepEqual(told, ["replica", "memory"]);
});

test("a level is asked for, and the one that was reached is told", async (t) => {
  const node = await MockNode.start(t);
  const told: string[] = [];
  node.answer = ({ response }) => {
    if (node.asked.length === 1) response.setHeader("Troupe-Ack", "durable"); // a proxy may drop it
    reply(response, {});
  };
  const opera = new Client(node.url).get("venue", "opera", { ack: "replica", onAck: (ack) => told.push(ack) });
  await opera.book({});
  await opera.book({});
  assert.equal(node.asked[0]?.path, "/v1/call/venue/opera/book?ack=replica&attempt=1");
  assert.deepEqual(told, ["durable", "replica"]);
  await assert.rejects(opera.book({}, { ack: "Replica" as "replica" }), /expected memory, replica or durable/);
});

test("a node that wants to be left in peace is", async (t) => {
  const node = await MockNode.start(t);
  const at: number[] = [];
  node.answer = ({ response }) => {
    at.push(Date.now());
    if (at.length > 1) reply(response, "there");
    else refuse(response, 503, "UNAVAILABLE", "not executed: the node starts", NOT_STARTED);
  };
  assert.equal(await new Client(node.url).call("venue/opera", "free"), "there");
  assert.ok((at[1] ?? 0) - (at[0] ?? 0) >= 990, `it came back after ${String(at)}`);
});

test("another node is asked when one dies in the middle of a call", async (t) => {
  const [first, second] = [await MockNode.start(t), await MockNode.start(t)];
  first.answer = () => first.die();
  second.answer = ({ response }) => reply(response, "done");
  const troupe = new Client(`${first.url}, ${second.url}/`);
  assert.equal(await troupe.call("venue/opera", "book"), "done");
  assert.equal(first.asked[0]?.key, second.asked[0]?.key);
  assert.equal(await troupe.call("venue/opera", "book"), "done");
  assert.equal(first.asked.length, 1);
});

test("who gets no answer knows whether anything may have happened", async (t) => {
  const node = await MockNode.start(t);
  const troupe = new Client(node.url, { timeout: 300 });
  node.answer = ({ response }) => refuse(response, 503, "UNAVAILABLE", "not executed: no node owns it", NOT_STARTED);
  await assert.rejects(troupe.call("venue/opera", "book"), { name: "Refused", status: "UNAVAILABLE" });
  node.answer = () => {}; // for ever
  await assert.rejects(troupe.call("venue/opera", "book"), new Unanswered("timed out waiting for a reply"));
  const ending = new AbortController();
  node.answer = () => ending.abort();
  const given = troupe.call("venue/opera", "book", {}, { signal: ending.signal, timeout: 60_000 });
  await assert.rejects(given, Unanswered);
});

test("a call is tried until its time is over", async (t) => {
  const node = await MockNode.start(t);
  const began = performance.now();
  t.mock.method(Math, "random", () => 0.99); // the longest pauses
  node.answer = ({ response }) =>
    performance.now() - began > 2500 ? reply(response, "there again") : response.destroy();
  assert.equal(await new Client(node.url, { timeout: 4000 }).call("venue/opera", "free"), "there again");
});

test("an answer counts that has come while the machine slept", async (t) => {
  const node = await MockNode.start(t);
  node.answer = ({ response }) => {
    reply(response, "done");
    setImmediate(() => clock.jump(400));
  };
  assert.equal(await new Client(node.url, { timeout: 200 }).call("venue/opera", "book"), "done");
  assert.equal(node.asked.length, 1);
});

test("a call has its time also if the clock is set meanwhile", async (t) => {
  const node = await MockNode.start(t);
  const now = Date.now.bind(Date);
  node.answer = ({ response }) => {
    t.mock.restoreAll();
    if (node.asked.length > 1) reply(response, "done");
    else response.destroy();
    if (node.asked.length === 1) t.mock.method(Date, "now", () => now() + 3_600_000);
  };
  assert.equal(await new Client(node.url).call("venue/opera", "free"), "done");
});

test("a proxy's refusals are understood, too", async (t) => {
  const node = await MockNode.start(t);
  node.answer = ({ response }) => response.writeHead(node.asked.length === 1 ? 502 : 403).end("<h1>no</h1>");
  await assert.rejects(new Client(node.url).call("venue/opera", "book"), {
    name: "Refused",
    status: "PERMISSION_DENIED",
  });
  assert.equal(node.asked.length, 2);
});

test("a page whose clock is wrong learns the time", async (t) => {
  const node = await MockNode.start(t);
  const now = Date.now.bind(Date);
  const timeOf = (key: string) => parseInt(key.replace("-", "").slice(0, 12), 16);
  t.mock.method(Date, "now", () => now() - 3_600_000);
  node.answer = ({ key, response }) =>
    Math.abs(timeOf(key) - now()) < 30_000
      ? reply(response, "done")
      : refuse(
          response,
          400,
          "OUT_OF_RANGE",
          "this request id is older than the entity's deduplication window",
          ID_RANGE,
        );
  assert.equal(await new Client(node.url).call("venue/opera", "book"), "done");
  assert.equal(node.asked.length, 2);
  t.mock.restoreAll();
  await new Client(node.url).call("venue/opera", "book"); // the clock is right again
});

test("a call that may have been done is never made with another key", async (t) => {
  const node = await MockNode.start(t);
  node.answer = ({ response }) => {
    if (node.asked.length === 1) response.destroy();
    else
      refuse(
        response,
        400,
        "OUT_OF_RANGE",
        "this request id is older than the entity's deduplication window",
        ID_RANGE,
      );
  };
  await assert.rejects(new Client(node.url).call("venue/opera", "book"), Unanswered);
  assert.equal(node.asked.length, 2);
  node.answer = ({ response }) => refuse(response, 400, "OUT_OF_RANGE", "this request id is of the future", ID_RANGE);
  const own = new Client(node.url).call("venue/opera", "book", {}, { key: "order 7" });
  await assert.rejects(own, { name: "Refused", status: "OUT_OF_RANGE" });
  assert.equal(node.asked.length, 3);
});

test("a call that takes long gets more time with each attempt", async () => {
  const asked: (number | undefined)[] = [];
  const attempt = (_: string, ms: number | undefined) => {
    asked.push(ms);
    return Promise.resolve(
      asked.length < 3 ? { lost: "timed out waiting for a reply", late: true } : { reply: "done" },
    );
  };
  assert.equal(await insist(attempt, 60_000, {}), "done");
  assert.deepEqual(asked, [undefined, 20_000, 40_000]);
});

test("a key is a UUID with the time in it", () => {
  assert.match(newKey(), /^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
  assert.notEqual(newKey(), newKey());
});

test("names that no node would take are refused at once", async () => {
  assert.throws(() => new Client("n1:7700"), /expected https:\/\/host:port/);
  await assert.rejects(new Client().call("opera", "book"), /kind\/id/);
});

// The last one, for the page keeps to it.
test("where nobody tells the time, keys have none", async (t) => {
  const node = await MockNode.start(t);
  node.answer = ({ key, response }) => {
    response.sendDate = false; // as a browser has it from another origin
    if (key[14] === "4") reply(response, "done");
    else
      refuse(
        response,
        400,
        "OUT_OF_RANGE",
        "this request id is older than the entity's deduplication window",
        ID_RANGE,
      );
  };
  assert.equal(await new Client(node.url).call("venue/opera", "book"), "done");
});
