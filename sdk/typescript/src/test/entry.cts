/** The entry point of `require("troupe/test")`. See ../entry.cts. */
// eslint-disable-next-line @typescript-eslint/no-require-imports -- this file is CommonJS
module.exports = (globalThis as any)[Symbol.for("troupe.shared")]?.test ?? require("./entry.js");
