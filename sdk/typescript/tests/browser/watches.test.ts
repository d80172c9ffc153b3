import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { Client, type News, Refused } from "../../src/browser/index.ts";
import { sessionOf } from "../../src/browser/client.ts";
import { feedTimes } from "../../src/browser/feed.ts";
import { installSteadyClock } from "../support/steady_clock.ts";
import { MockNode, open, refuse, reply, until } from "./mock_node.ts";

const clock = installSteadyClock();

const brief = ({ topic, event, now, missed }: News) => [topic, now === undefined ? event : { now }, missed];

/** Watches a topic, and keeps what it hears. */
function listen(troupe: Client, topic: string) {
  const heard: unknown[] = [];
  const states: boolean[] = [];
  const watch = troupe.watch(topic, { hear: (news) => heard.push(brief(news)), connected: (is) => states.push(is) });
  return { heard, states, watch };
}

test("a loop gets what the entity shows, and then each event", async (t) => {
  const node = await MockNode.start(t);
  const watch = open(t, node).watch("chat:lobby");
  const heard: unknown[] = [];
  const loop = (async () => {
    for await (const news of watch) if (heard.push(brief(news)) === 5) break;
  })();
  await until(() => node.streams.length, "a stream");
  const { stream } = node;
  assert.deepEqual([stream.topics, stream.after], [["chat:lobby"], ""]);
  stream.tell("view", "a:1", { topic: "chat:lobby", view: { lines: 3 } });
  await watch.begun();
  stream.tell("event", "a:2", { topic: "chat:lobby", event: 0 });
  stream.tell("event", "a:3", { topic: "chat:lobby", text: "hello" });
  stream.tell("event", "a:4", { topic: "chat:lobby", bytes: "AP8=" });
  stream.tell("gap", "a:9", { topic: "chat:lobby", missed: 5 });
  await loop;
  const events = [{ now: { lines: 3 } }, 0, "hello", new Uint8Array([0, 255]), undefined];
  assert.deepEqual(
    heard,
    events.map((event, i) => ["chat:lobby", event, i === 4 ? 5 : 0]),
  );
  await until(() => !stream.isOpen, "the end of the stream that nobody needs");
});

test("after a break the stream goes on, and nothing comes twice", async (t) => {
  const node = await MockNode.start(t);
  const troupe = open(t, node);
  const { heard, states, watch } = listen(troupe, "a:1");
  await until(() => node.streams.length === 1, "a stream");
  node.stream.tell("event", "x:1", { topic: "a:1", event: 1 });
  node.stream.at("x:7");
  await until(() => states.length === 1, "it stands");
  node.stream.write('event: event\nid: x:8\ndata: {"topic":"a:1","ev'); // the node dies here
  await until(() => heard.length === 1, "an event");
  node.stream.break();
  await until(() => node.streams.length === 2, "another stream");
  assert.equal(node.stream.after, "x:7");
  node.stream.tell("event", "x:8", { topic: "a:1", event: 8 });
  await until(() => heard.length === 2, "the event that was cut");
  assert.deepEqual(heard, [
    ["a:1", 1, 0],
    ["a:1", 8, 0],
  ]);
  assert.deepEqual(states, [true, false, true]);
  watch.close();
});

test("news without an id move their own topic, so that nothing comes twice", async (t) => {
  const node = await MockNode.start(t);
  const troupe = open(t, node);
  const [first, second] = [listen(troupe, "a:1"), listen(troupe, "b:2")];
  const tell = (topic: string, at: string) =>
    node.stream.write(`event: event\ndata: ${JSON.stringify({ topic, event: 1, at })}\n\n`);
  await until(() => node.streams.length === 1, "a stream");
  assert.ok(node.stream.isSparse);
  tell("a:1", "x:1");
  tell("b:2", "y:5");
  await until(() => second.states.length === 1, "it stands");
  node.stream.at("x:1,y:6");
  tell("a:1", "x:2");
  await until(() => first.heard.length === 2, "the events");
  node.stream.break();
  await until(() => node.streams.length === 2, "another stream");
  assert.deepEqual(node.stream.after.split(",").sort(), ["x:2", "y:6"]);
});

test("watches share a stream, and who comes later knows what the others know", async (t) => {
  const node = await MockNode.start(t);
  const troupe = open(t, node);
  const [first, other] = [listen(troupe, "a:1"), listen(troupe, "b:2")];
  await until(() => node.streams.length === 1, "a stream");
  assert.deepEqual(node.stream.topics, ["a:1", "b:2"]);
  node.stream.tell("view", "a:1", { topic: "a:1", view: "v" });
  node.stream.tell("event", "a:2,b:1", { topic: "a:1", event: "e" });
  await until(() => first.heard.length === 2, "both");
  assert.deepEqual(other.states, [true]);
  const late = listen(troupe, "a:1");
  await until(() => late.states.length, "it stands");
  assert.deepEqual(late.heard, first.heard);
  assert.equal(node.streams.length, 1);
  for (const { watch } of [first, other, late]) watch.close();
});

test("topics come and go, and the others miss nothing", async (t) => {
  const node = await MockNode.start(t);
  const troupe = open(t, node);
  const first = listen(troupe, "a:1");
  await until(() => node.streams.length === 1, "a stream");
  node.stream.tell("view", "a:1", { topic: "a:1", view: 1 });
  await until(() => first.heard.length === 1, "a view");

  const second = listen(troupe, "b:2");
  await until(() => node.streams.length === 2, "a stream for both");
  assert.deepEqual([node.stream.topics, node.stream.after], [["a:1", "b:2"], "a:1"]);
  assert.equal(node.streams[0]?.isOpen, false);
  node.stream.tell("view", "a:1,b:1", { topic: "b:2", view: 1 });
  await until(() => second.heard.length === 1, "its view");

  first.watch.close();
  await until(() => node.streams.length === 3, "a stream without it");
  assert.deepEqual([node.stream.topics, node.stream.after], [["b:2"], "a:1,b:1"]);

  const again = listen(troupe, "a:1"); // before the stream's id is without it
  await until(() => node.streams.length === 4, "a stream with it");
  node.stream.tell("event", "a:2,b:1", { topic: "a:1", event: 2 });
  node.stream.tell("event", "a:3,b:1", { topic: "a:1", event: 3 });
  await until(() => again.heard.length === 3, "all that has ever been");
  assert.deepEqual(again.heard, [
    ["a:1", { now: 1 }, 0],
    ["a:1", 2, 0],
    ["a:1", 3, 0],
  ]);
  assert.equal(first.heard.length, 1);
  troupe.close();
});

test("other topics are no reason to ask another node", async (t) => {
  const [first, second] = [await MockNode.start(t), await MockNode.start(t)];
  const troupe = new Client(`${first.url},${second.url}`);
  t.after(() => troupe.close());
  troupe.watch("a:1");
  await until(() => first.streams.length === 1, "a stream");
  troupe.watch("b:2");
  await until(() => first.streams.length === 2, "a stream for both, of the same node");
  first.die();
  await until(() => second.streams.length === 1, "a stream of the other one");
});

test("a signal ends watches, and keeps none that is over", async (t) => {
  const troupe = open(t, await MockNode.start(t));
  const ending = new AbortController();
  const { signal } = ending;
  troupe.watch("a:1", { signal }).close();
  assert.equal(getEventListeners(signal, "abort").length, 0);
  const watch = troupe.watch("a:1", { signal });
  ending.abort();
  assert.equal((await watch.next()).done, true);
  assert.equal((await troupe.watch("a:1", { signal }).next()).done, true);
});

test("a topic that cannot be written is refused, and costs the others nothing", async (t) => {
  const node = await MockNode.start(t);
  const troupe = open(t, node);
  assert.throws(() => troupe.watch("chat:\ud83c"), /^TypeError: the topic contains an unpaired surrogate/);
  troupe.watch("a:1");
  await until(() => node.streams.length === 1, "a stream");
});

test("who closes a watch and opens it again knows the past", async (t) => {
  const { linger } = feedTimes;
  t.after(() => (feedTimes.linger = linger));
  feedTimes.linger = 30_000;
  const node = await MockNode.start(t);
  const troupe = open(t, node);
  const [first, other] = [listen(troupe, "a:1"), listen(troupe, "b:2")];
  await until(() => node.streams.length === 1, "a stream");
  node.stream.tell("view", "a:1", { topic: "a:1", view: 1 });
  await until(() => first.heard.length === 1, "a view");
  assert.deepEqual(other.states, []); // nobody knows yet where it begins
  first.watch.close();
  node.stream.at("a:1,b:1");
  await until(() => other.states.length === 1, "it stands");
  assert.deepEqual(first.states, []);
  const again = listen(troupe, "a:1");
  await until(() => again.states.length === 1, "it stands at once");
  assert.deepEqual(again.heard, first.heard);
  assert.equal(node.streams.length, 1);
});

test("attempts to watch become rare while no stream lasts", async (t) => {
  const node = await MockNode.start(t);
  node.refuses = (_, response) => {
    setTimeout(() => response.destroy(), 5);
    return false;
  };
  open(t, node).watch("a:1");
  await until(() => node.streams.length === 1, "a stream");
  await new Promise((resolve) => setTimeout(resolve, 400));
  assert.ok(node.streams.length <= 7, `${node.streams.length} streams`); // after 20 ms, 40 ms, …, or half of that
});

test("one may go on behind earlier news", async (t) => {
  const node = await MockNode.start(t);
  const troupe = open(t, node);
  const watch = troupe.watch("a:1");
  await until(() => node.streams.length === 1, "a stream");
  node.stream.tell("event", "a:5", { topic: "a:1", event: 5 });
  const { value } = await watch.next();
  const again = troupe.watch("a:1", { after: value?.token ?? "" });
  await until(() => node.streams.length === 2, "a stream of its own");
  assert.equal(node.stream.after, "a:5");
  await again.begun(); // though there is no news
  again.close();
  watch.close();
  assert.equal((await watch.next()).done, true);
});

test("streams leave some of a browser's connections to calls", async (t) => {
  const node = await MockNode.start(t);
  const troupe = open(t, node);
  const watches = Array.from({ length: 401 }, (_, i) => troupe.watch(`a:${i}`));
  await assert.rejects(watches.pop()!.begun(), { status: "RESOURCE_EXHAUSTED" });
  await until(() => node.streams.length === 4, "four streams");
  assert.equal(new Set(node.streams.flatMap((stream) => stream.topics)).size, 400);
});

test("a topic that may not be watched costs the others nothing", async (t) => {
  const node = await MockNode.start(t);
  node.refuses = (topics, response) => {
    if (topics.includes("secret")) refuse(response, 403, "PERMISSION_DENIED", "not for you");
    return topics.includes("secret");
  };
  const troupe = open(t, node);
  const others = ["a", "b", "c"].map((topic) => listen(troupe, topic));
  const secret = troupe.watch("secret");
  await assert.rejects(secret.begun(), new Refused("PERMISSION_DENIED", "not for you"));
  await assert.rejects(secret.next(), { status: "PERMISSION_DENIED" });
  await until(() => node.streams.flatMap((stream) => stream.topics).length === 3, "the others");
  for (const stream of node.streams) stream.at(stream.topics.map((topic) => `${topic}:1`).join());
  await until(() => others.every(({ states }) => states[0]), "they stand");
  troupe.close();
});

test("who comes after topics have parted begins anew, and not in the middle", async (t) => {
  const node = await MockNode.start(t);
  let isSecret = false;
  node.refuses = (topics, response) => {
    const refuses = isSecret && topics.includes("a");
    if (refuses) refuse(response, 403, "PERMISSION_DENIED", "not for you");
    return refuses;
  };
  const troupe = open(t, node);
  const [first, second] = [troupe.watch("a"), troupe.watch("b")];
  await until(() => node.streams.length === 1, "a stream");
  node.stream.at("a:1,b:1");
  await Promise.all([first.begun(), second.begun()]);
  isSecret = true;
  troupe.watch("c");
  await assert.rejects(first.next(), { status: "PERMISSION_DENIED" });
  await until(() => node.stream.topics.includes("c"), "a stream of the others");
  isSecret = false;
  troupe.watch("a");
  await until(() => node.stream.topics.includes("a"), "a stream with it");
  assert.deepEqual([node.stream.topics, node.stream.after], [["a"], ""]);
});

test("a stream may end with a refusal", async (t) => {
  const node = await MockNode.start(t);
  const why: Refused[] = [];
  open(t, node).watch("a", { hear: () => {}, refused: (refused) => why.push(refused) });
  await until(() => node.streams.length, "a stream");
  node.stream.write('event: error\ndata: {"problem":{"title":"UNAUTHENTICATED","detail":"the token is old"}}\n\n');
  await until(() => why.length, "a refusal");
  assert.deepEqual(why, [new Refused("UNAUTHENTICATED", "the token is old")]);
});

test("who reads too slowly is told what he has missed", async (t) => {
  const node = await MockNode.start(t);
  const watch = open(t, node).watch("a");
  await until(() => node.streams.length, "a stream");
  for (let i = 1; i <= 1010; i++) node.stream.tell("event", `a:${i}`, { topic: "a", event: i });
  node.stream.at("a:2000");
  await watch.begun();
  await until(() => node.stream.isOpen, "it is open");
  const { value } = await watch.next();
  assert.ok(value && value.event === value.missed + 1, JSON.stringify(value));
  watch.close();
});

test("short connections that bring updates do not lengthen the pause", async (t) => {
  const node = await MockNode.start(t);
  const { heard, states } = listen(open(t, node), "a:1");
  for (let i = 1; i <= 6; i++) {
    await until(() => node.streams.length === i, "a stream", 2000);
    node.stream.write("retry: 5000\n\n");
    node.stream.tell("event", `a:${i}`, { topic: "a:1", event: i });
    await until(() => heard.length === i, "the event");
    node.stream.break();
    await until(() => states.length === 2 * i, "the pause");
    clock.jump(5000);
  }
});

test("an unreadable event is a gap in every topic, and the stream goes on", async (t) => {
  const node = await MockNode.start(t);
  const troupe = open(t, node);
  const [first, second] = [listen(troupe, "a:1"), listen(troupe, "b:2")];
  await until(() => node.streams.length, "a stream");
  const unreadable = [
    'event: event\ndata: {"topic":"a:1","ev',
    "event: event\ndata:",
    "event: event\ndata: null",
    'event: event\ndata: {"topic":"a:1"}',
    'event: view\ndata: {"view":1}',
    'event: event\ndata: {"topic":"a:1","bytes":"%"}',
    'data: {"topic":"a:1","event":1}',
  ];
  for (const block of unreadable) node.stream.write(`${block}\n\n`);
  node.stream.tell("event", "a:9,b:1", { topic: "a:1", event: "next" });
  await until(() => first.heard.length > unreadable.length, "the next event");
  assert.deepEqual(first.heard, [...unreadable.map(() => ["a:1", undefined, -1]), ["a:1", "next", 0]]);
  assert.deepEqual(
    second.heard,
    unreadable.map(() => ["b:2", undefined, -1]),
  );
  assert.equal(node.streams.length, 1);
  listen(troupe, "b:2");
  await until(() => node.streams.length === 2, "a stream from the start, for a later watcher's view");
  assert.deepEqual([node.stream.topics, node.stream.after], [["b:2"], ""]);
});

test("a callback that throws costs other watchers nothing", async (t) => {
  const node = await MockNode.start(t);
  const troupe = open(t, node);
  const reported = t.mock.method(console, "error", () => {});
  troupe.watch("a:1", { hear: () => assert.fail("a bug in the page") });
  const { heard } = listen(troupe, "a:1");
  await until(() => node.streams.length, "a stream");
  node.stream.tell("event", "a:1", { topic: "a:1", event: 1 });
  await until(() => heard.length, "the event");
  assert.deepEqual([reported.mock.callCount(), node.streams.length], [1, 1]);
});

test("a broken entity ends only its own watch", async (t) => {
  const node = await MockNode.start(t);
  const troupe = open(t, node);
  const [broken, other] = [troupe.watch("a:1"), troupe.watch("b:2")];
  await until(() => node.streams.length, "a stream");
  node.stream.write('event: fault\ndata: {"topics":["a:1"],"problem":{"title":"DATA_LOSS","reason":"FAULT"}}\n\n');
  await assert.rejects(broken.begun(), { status: "DATA_LOSS", reason: "FAULT" });
  await until(() => node.streams.length === 2, "a stream without it");
  assert.deepEqual(node.stream.topics, ["b:2"]);
  node.stream.at("b:1");
  await other.begun();
});

test("denied topics end without a new stream", async (t) => {
  const node = await MockNode.start(t);
  const troupe = open(t, node);
  const topics = Array.from({ length: 60 }, (_, i) => `a:${i}`);
  const ends = topics.map((topic) => assert.rejects(troupe.watch(topic).begun(), { status: "PERMISSION_DENIED" }));
  const other = troupe.watch("b:2");
  await until(() => node.streams.length, "a stream");
  const problem = '"problem":{"title":"PERMISSION_DENIED"}';
  node.stream.write(topics.map((topic) => `event: fault\ndata: {"topics":["${topic}"],${problem}}\n\n`).join(""));
  await Promise.all(ends);
  node.stream.at("b:1");
  await other.begun();
  assert.equal(node.streams.length, 1);
});

test("a stream is renewed without an interruption", async (t) => {
  const node = await MockNode.start(t);
  const { heard, states } = listen(open(t, node), "a:1");
  await until(() => node.streams.length, "a stream");
  node.stream.write("id: a:7\n\nretry: 0\nevent: renew\ndata: {}\n\n");
  await until(() => node.streams.length === 2, "another stream");
  assert.deepEqual([node.stream.after, heard, states], ["a:7", [], [true]]);
});

test("after a change of user, watches use the new token and no old view is replayed", async (t) => {
  const node = await MockNode.start(t);
  const troupe = open(t, node, { token: "ann" });
  const first = listen(troupe, "a:1");
  await until(() => node.streams.length, "a stream");
  node.stream.tell("view", "a:1", { topic: "a:1", view: "for ann" });
  await until(() => first.heard.length, "the view");
  troupe.token = "bob";
  await until(() => node.streams.length === 2, "a stream with the new token");
  assert.deepEqual([node.stream.token, node.stream.after], ["bob", "a:1"]);
  const second = listen(troupe, "a:1");
  await until(() => node.streams.length === 3, "a stream from the start");
  assert.deepEqual([node.stream.token, node.stream.after, second.heard], ["bob", "", []]);
});

test("a renewed token keeps the session, and another user's token ends it", async (t) => {
  const signed = (claims: object) => `e30.${Buffer.from(JSON.stringify(claims)).toString("base64url")}.x`;
  const node = await MockNode.start(t);
  let cookieUser = "ann";
  node.answer = ({ response }) => reply(response, { caller: cookieUser, expires_in_ms: 1000 });
  const withCookie = open(t, node, { token: () => {} });
  const withSetter = open(t, node, { token: signed({ sub: "ann", exp: 1 }) });
  const sessions = [[sessionOf(withCookie), sessionOf(withSetter)]];
  for (const sub of ["ann", "ann", "bob"]) {
    withSetter.token = signed({ sub, exp: sessions.length + 1 });
    cookieUser = sub;
    clock.jump(2000);
    await withCookie.whoami();
    sessions.push([sessionOf(withCookie), sessionOf(withSetter)]);
  }
  assert.deepEqual(
    sessions,
    [0, 0, 0, 1].map((session) => [session, session]),
  );
  for (const [i, iss] of ["a", "b"].entries()) {
    withSetter.token = signed({ iss, sub: "bob" });
    assert.equal(sessionOf(withSetter), 2 + i, "another issuer's bob is another user");
  }
});
