/** Gives Node.js 18 the global `crypto`, which the browser client needs and every browser has. */
import { webcrypto } from "node:crypto";

if (!("crypto" in globalThis)) Object.assign(globalThis, { crypto: webcrypto });
