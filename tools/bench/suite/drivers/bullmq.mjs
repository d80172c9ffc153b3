// The baseline of tasks: empty BullMQ jobs. As with tasks, 256 run at once in a separate process.
// Arguments: the folder with the package bullmq, the port of Redis, and `worker` for that process.
import { createRequire } from "node:module";
import { inParallel, now, serve, until } from "./support.mjs";

const [modules, port, role] = process.argv.slice(2);
const { Queue, Worker } = createRequire(import.meta.url)(`${modules}/bullmq`);
const connection = { host: "127.0.0.1", port: Number(port) };

async function rate(queue, { entities, seconds }) {
  const began = now();
  let count = 0;
  await inParallel(entities, async () => {
    do {
      await queue.add("empty", null, { removeOnComplete: true });
      count++;
    } while (now() - began < seconds * 1000);
  });
  await until("jobs end", async () => (await queue.getJobCountByTypes("wait", "active", "failed")) === 0);
  return (count * 1000) / (now() - began);
}

if (role === "worker") new Worker("bench", async () => {}, { connection, concurrency: 256 });
else await serve(new Queue("bench", { connection }), { rate });
