// Fails a test file that calls process.exit(0): node:test would report the tests until then, and drop the rest.
if (/\.test\.[a-z]+$/.test(process.argv[1] ?? "") && !process.execArgv.includes("--test")) {
  let isDone = false;
  process.once("beforeExit", () => (isDone = true));
  process.once("exit", (code) => {
    if (isDone || code !== 0) return;
    console.error("the test file has exited before its tests were done");
    process.exitCode = 1;
  });
}
