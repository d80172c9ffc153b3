/** A module with only tasks. */
import { once } from "node:events";
import { failedPrecondition, task } from "troupe";

export const echo = task({ timeout: 5000, attempts: 2, concurrency: 3 }, async (input: unknown, t) => {
  t.emit(input);
  await t.checkpoint(input);
  console.warn("saved", 1);
  const reply: unknown = await t.ask("desk", "1").note(t.resumed);
  return [reply, t.key, t.attempt, t.label, t.entity, t.caller.name];
});

export const wait = task({ name: "wait.v2" }, async (_, t) => {
  t.emit("waiting");
  await once(t.signal, "abort");
  t.emit("late");
  t.log("aborted");
});

export const fail = task(async (how: string, t) => {
  const crash = () => {
    throw new Error(how);
  };
  if (how === "refuse") throw failedPrecondition(how);
  if (how === "throw") crash();
  if (how === "reject") void Promise.resolve().then(crash);
  if (how === "timer") setTimeout(crash);
  while (how === "flood") t.emit("x".repeat(1000));
  if (how === "NaN") return NaN;
  if (how === "large") t.emit("x".repeat(17 << 20));
  t.signal.addEventListener("abort", crash);
  return new Promise(() => {});
});
