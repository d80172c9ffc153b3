/**
 * The entry point of `require("troupe")`. It prefers the module that is already loaded (shared.ts), because tsx would
 * load a second copy.
 */
// eslint-disable-next-line @typescript-eslint/no-require-imports -- this file is CommonJS
module.exports = (globalThis as any)[Symbol.for("troupe.shared")]?.main ?? require("./entry.js");
