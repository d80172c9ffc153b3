// Runs tests one after the other and prints what cmocka prints, so that tools/dev/test-report counts them.
//
//     import { test, run } from './harness.mjs'
//     test('two_browsers_see_the_same', async () => { … })   // throws: failed
//     await run()
import { performance } from "node:perf_hooks";

// The environment for programs that tests start. A node refuses TROUPE_BUILD and other variables that are no settings.
export const inherited = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("TROUPE_")));

const tests = [];
const cleanups = [];

// name: words with underscores. Its promise has to settle within the time.
export function test(name, body, { timeoutMs = 180000 } = {}) {
  tests.push({ name, body, timeoutMs });
}

// Something to be undone at the end, however it comes: the last first.
export function cleanup(undo) {
  cleanups.push(undo);
}

// Ends the whole run as failed: a process that all tests need has died.
export function abort(why) {
  console.log(why);
  void undo().finally(() => process.exit(1));
}

async function within(ms, promise, what) {
  let timer;
  const late = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`${what} has not ended within ${ms / 1000} s`)), ms);
  });
  try {
    return await Promise.race([promise, late]);
  } finally {
    clearTimeout(timer);
  }
}

async function undo() {
  while (cleanups.length > 0) {
    try {
      await within(30000, Promise.resolve(cleanups.pop()()), "a clean-up");
    } catch (error) {
      console.error(error);
      process.exitCode = 1;
    }
  }
}

// Waits until the condition returns something true, and returns that. Never for a mere time.
export async function until(condition, what, timeoutMs = 60000) {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const value = await condition();
    if (value) return value;
    if (performance.now() > deadline) throw new Error(`not within ${timeoutMs / 1000} s: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

// `node FILE.mjs REGEX` runs only the tests whose name matches. before: makes what all of them need.
export async function run({ before = async () => {} } = {}) {
  const only = new RegExp(process.argv[2] ?? "");
  const chosen = tests.filter((t) => only.test(t.name));
  const failed = [];
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.on(signal, () => undo().finally(() => process.exit(1)));
  }
  try {
    await before();
  } catch (error) {
    console.log(error.stack ?? error);
    await undo();
    process.exit(1);
  }
  console.log(`[==========] Running ${chosen.length} test(s).`);
  for (const { name, body, timeoutMs } of chosen) {
    console.log(`[ RUN      ] ${name}`);
    const began = performance.now();
    try {
      await within(timeoutMs, body(), name);
      console.log(`[       OK ] ${name} (${Math.round(performance.now() - began)} ms)`);
    } catch (error) {
      console.log(error.stack ?? error);
      console.log(`[  FAILED  ] ${name}`);
      failed.push(name);
    }
  }
  console.log(`[==========] ${chosen.length} test(s) run.`);
  await undo();
  process.exit(failed.length > 0 || chosen.length === 0 ? 1 : process.exitCode ?? 0);
}
