import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { World } from "troupe/test";
import { Chat, reply } from "./app.ts";

test("a lost attempt starts over", async () => {
  const world = new World({ tasks: { reply } }, Chat);
  world.stubTask(reply, async (_, t) => {
    t.emit(`attempt ${t.attempt}`);
    await sleep(10_000); // virtual time
  });
  const chat = world.get(Chat, "ann", { caller: "ann" });
  await chat.say({ text: "Hello" });
  await world.loseAttempt(chat, reply);
  await world.advance(60_000);
  assert.equal((await chat.page({}))[1]?.value.content, "attempt 2");
});

test("a chat that was saved as an array keeps its messages", async () => {
  const world = new World({ tasks: { reply } }, Chat);
  const chat = world.get(Chat, "ann", { caller: "ann" });
  const value = { role: "user", content: "Hello" };
  await world.put(chat, { messages: [value] }, { version: 0 });
  assert.deepEqual(await chat.page({}), [{ seq: 1, value }]);
});
