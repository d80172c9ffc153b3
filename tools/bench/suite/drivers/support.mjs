// Time, statistics and the protocol of the drivers, which send the load that needs an SDK's client.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

export const now = () => Number(process.hrtime.bigint()) / 1e6;
export const quantile = (values, q) => [...values].sort((a, b) => a - b)[Math.round(q * (values.length - 1))];
export const inParallel = (count, body) => Promise.all(Array.from({ length: count }, (_, i) => body(i)));

export async function perSecond(callers, seconds, call) {
  const began = now();
  let calls = 0;
  await inParallel(callers, async () => {
    for (; now() < began + 1000 * seconds; calls++) await call();
  });
  return (1000 * calls) / (now() - began);
}

export async function until(what, condition) {
  const deadline = now() + 180_000;
  while (!(await condition())) {
    if (now() > deadline) throw new Error(`timed out waiting until ${what}`);
    await sleep(20);
  }
}

// Each line of input names a case and its options. The case's result is a line of output.
export async function serve(client, cases) {
  for await (const line of createInterface({ input: process.stdin })) {
    const [name, options] = JSON.parse(line);
    console.log(JSON.stringify((await cases[name](client, options)) ?? null));
  }
}
