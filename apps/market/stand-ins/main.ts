/** `npm run stand-ins`: runs the stand-ins, and writes the market's environment variables to a file. */
import { renameSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { startStandIns } from "./server.ts";

const { values } = parseArgs({
  options: {
    market: { type: "string", default: "http://127.0.0.1:8080" }, // where browsers and webhooks reach the market
    host: { type: "string", default: "127.0.0.1" },
    port: { type: "string", default: "8090" },
    url: { type: "string" }, // where others reach the stand-ins, if not at the host and port
    "delay-ms": { type: "string", default: "0" }, // how long the payment provider takes to answer
    out: { type: "string", default: "stand-ins.env" },
  },
});

const { url, services, login } = await startStandIns({
  market: new URL(values.market).origin,
  host: values.host,
  port: Number(values.port),
  url: values.url && new URL(values.url).origin,
  delayMs: Number(values["delay-ms"]),
});

const lines = Object.entries({ ...services, ...login }).map(([name, value]) => `${name}=${value}\n`);
writeFileSync(`${values.out}.new`, lines.join(""), { mode: 0o600 });
renameSync(`${values.out}.new`, values.out);
console.log(`The stand-ins run at ${url}, and show mail at ${url}/mail. The market's variables are in ${values.out}.`);
