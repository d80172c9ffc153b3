/**
 * How many calls a second the client makes, and what one costs it.
 *
 *     PATH=$PWD/build/release/bin:$PATH node sdk/typescript/tests/client_bench.ts [SECONDS]
 *
 * Client and node share the machine. The calls are `incr` of 100 counters on one node.
 */
import { Client } from "../src/client/index.ts";
import { Cluster } from "./client_cluster.ts";

const MS = 1000 * Number(process.argv[2] ?? 3);

/** Keeps so many calls under way for some time, and returns how long each took. */
async function run(troupe: Client, many: number, ms: number): Promise<number[]> {
  const times: number[] = [];
  const end = performance.now() + ms;
  const repeat = async (i: number) => {
    const counter = troupe.get("counter", `c${i % 100}`);
    for (let began = performance.now(); began < end; began = performance.now()) {
      await counter.incr({ by: 1 });
      times.push(performance.now() - began);
    }
  };
  await Promise.all(Array.from({ length: many }, (_, i) => repeat(i)));
  return times;
}

const cluster = await Cluster.start(1, "--kinds counter.so");
const troupe = new Client(cluster.address);
for (const many of [1, 64, 4096]) {
  await run(troupe, many, MS / 10);
  const before = process.cpuUsage();
  const times = (await run(troupe, many, MS)).sort((a, b) => a - b);
  const { user, system } = process.cpuUsage(before);
  const at = (part: number) => times[Math.floor(times.length * part)]!.toFixed(2);
  const cost = ((user + system) / times.length).toFixed(1);
  const speed = Math.round((times.length * 1000) / MS).toLocaleString("en");
  console.log(
    `${many} in flight: ${speed} calls/s, ${cost} µs of processor time each; median ${at(0.5)} ms, 99 % ${at(0.99)} ms`,
  );
}
await troupe.close();
await cluster.stop();
