/** How a watch merges `$task` events with replies of `$output`, in each order. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { Refused, Unanswered } from "../../src/errors.ts";
import type { WatchOptions } from "../../src/news.ts";
import { Outputs, type Update } from "../../src/outputs.ts";
import { until } from "../children.ts";

function update(attempt: number, from: number, items: string, more: Partial<Update> = {}): Update {
  return { name: "reply", label: "", key: "k", attempt, from, items: [...items], ...more };
}

function start(options: WatchOptions = { tasks: true }) {
  const seen: string[] = [];
  const reads: ((reply: Update[] | Error) => void)[] = [];
  const outputs = new Outputs("chat:7", options, {
    read: (_, { keys }) =>
      new Promise((resolve, reject) =>
        reads.push((tasks) => {
          if (tasks instanceof Error) reject(tasks);
          else resolve({ tasks: tasks.filter(({ key, ended }) => !ended || keys.includes(key)) });
        }),
      ),
    deliver: ({ task, event, missed }) =>
      seen.push([event, task?.output.join(""), task?.ended, missed].filter(Boolean).join(" ")),
    fail: (why) => seen.push(why.status),
  });
  const hear = (event: unknown, missed = 0) => outputs.hear({ topic: "chat:7", token: "", event, missed });
  const send = (...all: Update[]) => all.forEach(($task) => hear({ $task }));
  const reply = (tasks: Update[] | Error) => {
    reads.shift()!(tasks);
    return turn();
  };
  outputs.refresh();
  return { outputs, seen, reads, hear, send, reply };
}

test("overlaps never shrink the output, and a retry cuts it to the checkpoint", async () => {
  const { seen, reads, send, reply } = start();
  send(update(1, 2, "c"));
  await reply([update(1, 0, "ab")]);
  send(update(1, 0, "a"), update(1, 2, "cd"), update(2, 1, ""), update(1, 4, "e"), update(2, 1, "X"));
  assert.equal(reads.length, 0);
  send(update(4, 2, "z"));
  await reply([update(4, 0, "ayz")]);
  assert.deepEqual(seen, ["ab", "abc", "abcd", "a", "aX", "ayz"]);
});

test("an attempt whose start was missed keeps no earlier items", async () => {
  const { seen, send, reply } = start();
  await reply([update(1, 0, "a")]);
  send(update(2, 1, "Y"));
  await reply([update(2, 0, "XY")]);
  send(update(3, 1, "", { ended: "ok" }));
  await reply([]);
  assert.deepEqual(seen, ["a", "XY", "ok -1"]);
});

test("a task that was retried and ended during a gap has its whole output", async () => {
  const { seen, hear, send, reply } = start();
  await reply([update(1, 0, "abX")]);
  send(update(2, 2, ""));
  hear("event", 100);
  await reply([update(2, 0, "abcd", { ended: "ok" })]);
  assert.deepEqual(seen, ["abX", "ab", "event 100", "abcd ok"]);
});

test("a watch that begins just before the end has the whole output", async () => {
  const { seen, send, reply } = start();
  const whole = update(1, 0, "abc", { ended: "ok" });
  send(update(1, 2, "c"), update(1, 3, "", { ended: "ok" }));
  await reply([whole]);
  await reply([whole]);
  assert.deepEqual(seen, ["abc ok"]);
});

test("without a gap, a reply that overtakes the last events does not end the task", async () => {
  const { outputs, seen, send, reply } = start();
  await reply([update(1, 0, "a")]);
  outputs.refresh(); // as after a reconnection
  await reply([]);
  send(update(1, 1, "b"), update(1, 2, "", { ended: "ok" }));
  assert.deepEqual(seen, ["a", "ab", "ab ok"]);
});

test("an old reply neither revives an ended task nor ends a new one", async () => {
  const { seen, send, reply } = start();
  send(update(1, 0, "a"), update(1, 1, "", { ended: "failed" }), update(1, 0, "n", { key: "new" }));
  await reply([update(1, 0, "a")]);
  send(update(2, 0, "b"));
  assert.deepEqual(seen, ["a", "a failed", "n", "b"]);
});

test("a task that is not listed after a gap has ended", async () => {
  const { seen, reads, hear, reply } = start();
  hear("event", 3);
  await reply([update(1, 0, "a")]);
  await reply(new Unanswered());
  await until(() => reads.length > 0, "the retry");
  await reply([]);
  assert.deepEqual(seen, ["event 3", "a", "a unknown -1"]);
});

test("a refused read ends the watch only if items are missing", async () => {
  const { seen, send, reply } = start();
  await reply(new Refused("UNIMPLEMENTED"));
  send(update(1, 5, "a"));
  await reply(new Refused("PERMISSION_DENIED"));
  assert.deepEqual(seen, ["PERMISSION_DENIED"]);
});

test("other watches hide the output, but not its gaps", () => {
  for (const latest of [false, true]) {
    const { seen, reads, hear } = start({ latest });
    hear({ $task: update(1, 3, "a") }, 2);
    hear("event");
    assert.deepEqual([seen, reads], [latest ? ["event 2"] : ["2", "event"], []]);
  }
});

test("an event with further members is the application's", () => {
  const { seen, hear } = start({ tasks: false });
  hear({ from: "bob", $task: update(1, 0, "a"), toString: () => "bob's" });
  assert.deepEqual(seen, ["bob's"]);
});
