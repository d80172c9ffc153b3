// Prints results as cmocka does, so that tools/test-report counts the tests.
export default async function* report(events) {
  const lines = [];
  for await (const { type, data } of events) {
    if (type === "test:stdout" || type === "test:stderr") yield data.message;
    if (type !== "test:pass" && type !== "test:fail") continue;
    // A skipped suite reports none of its tests, and a failed hook fails only the suite.
    if (data.details.type === "suite" && !data.skip && data.details.error?.failureType !== "hookFailed") continue;
    const name = data.name.replace(/\W+/g, "_");
    const { error } = data.details;
    if (error) lines.push(String(error.cause?.stack ?? error.cause ?? error));
    if (data.skip) lines.push(`skipped: ${data.skip}`);
    lines.push(`${data.skip ? "[  SKIPPED ]" : error ? "[  FAILED  ]" : "[       OK ]"} ${name}`);
  }
  const count = lines.filter((line) => /^\[ /.test(line)).length;
  yield `[==========] Running ${count} test(s).\n${lines.join("\n")}\n[==========] ${count} test(s) run.\n`;
}
