// The JavaScript version of gated_app.py, without its special releases.
import { spawn } from "node:child_process";
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { Entity, task } from "troupe";

const RELEASE = Number(readFileSync("release", "utf8"));

const FLAW = process.env.TROUPE_WORKER_ROLE === "tasks" && process.env.FLAW; // of a task process

// A task process sends its first report when it has loaded.
function hasLoaded() {
  const { send } = process;
  return new Promise((resolve) => {
    process.send = (...report) => {
      resolve();
      return send.apply(process, report);
    };
  });
}

async function failLater() {
  await hasLoaded();
  await setTimeout(100);
  while (FLAW === "connected" && !existsSync("fail")) await setTimeout(20);
  if (FLAW === "killed") process.kill(process.pid, "SIGKILL");
  throw new Error("the port is taken");
}

if (FLAW) {
  appendFileSync("starts", `${Date.now() / 1000}\n`);
  const isFirst = readFileSync("starts", "utf8").split("\n").length === 2;
  if (FLAW === "loading" || (FLAW === "once" && isFirst)) throw new Error("the port is taken");
  if (FLAW === "hanging") await setTimeout(600_000);
  if (FLAW !== "once") void failLater();
}

if (existsSync("hang")) {
  rmSync("hang"); // only once
  await setTimeout(600_000);
}

if (process.env.EDIT) appendFileSync("app.mjs", "//\n"); // so that the next process loads other code

export const gated = task({ timeout: 600_000, attempts: 2 }, async ({ name }, t) => {
  if (!t.resumed) {
    t.emit("first");
    await t.checkpoint("saved");
  }
  if (["blocking-again", "starting"].includes(name)) {
    const program = spawn("sleep", ["60"], { stdio: "ignore" });
    program.unref();
    writeFileSync(`${name}-program.${t.attempt}`, String(program.pid));
  }
  writeFileSync(`${name}.${t.attempt}`, String(process.pid));
  if (name === "deadly") process.kill(process.pid, "SIGKILL");
  if (name === "uncaught") void Promise.reject(new Error("not awaited"));
  while (name.startsWith("blocking") && t.attempt === 1);
  while (!existsSync(`${name}.end`)) await setTimeout(20, null, { signal: t.signal });
  t.emit("last");
  return [RELEASE, t.resumed ?? null];
});

export class Job extends Entity {
  static calls = { begin: "durable", results: "read" };
  outcomes = [];
  begin({ name }) {
    this.startTask(gated, { name }, { done: this.ended });
  }
  ended({ attempt, result, output }) {
    this.outcomes.push([attempt, result ?? null, output]);
  }
  results() {
    return this.outcomes;
  }
}
