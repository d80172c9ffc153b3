// Prints results as cmocka does, so that tools/dev/test-report counts the tests.
export default async function* report(events) {
  const lines = [];
  for await (const { type, data } of events) {
    if (type === "test:stdout" || type === "test:stderr") yield data.message;
    // An exception after a test's end arrives only as a diagnostic. The others are counts, such as "pass 3".
    if (type === "test:diagnostic" && !/^\w+ [\d.]+$/.test(data.message)) yield `${data.message}\n`;
    if (type !== "test:pass" && type !== "test:fail") continue;
    const { error } = data.details;
    const isSkipped = !error && [data.skip, data.todo].some((mark) => mark !== undefined && mark !== false);
    // A suite counts only if it is skipped or fails by itself: then it reports none of its tests.
    if (data.details.type === "suite" && !isSkipped && (!error || error.failureType === "subtestsFailed")) continue;
    if (error) lines.push(String(error.cause?.stack ?? error.cause ?? error));
    if (isSkipped) lines.push(`skipped: ${data.skip || "the test is not written yet"}`);
    lines.push(`${error ? "[  FAILED  ]" : isSkipped ? "[  SKIPPED ]" : "[       OK ]"} ${data.name.replace(/\W+/g, "_")}`);
  }
  const count = lines.filter((line) => /^\[ /.test(line)).length;
  yield `[==========] Running ${count} test(s).\n${lines.join("\n")}\n[==========] ${count} test(s) run.\n`;
}
