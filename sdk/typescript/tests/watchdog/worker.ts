/** Starts a worker whose methods block. */
import { execFileSync, spawn } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { kinds, Node } from "../node.ts";

const MAIN = fileURLToPath(new URL("../../dist/worker/main.js", import.meta.url));

/** Runs a test against a worker that `command` starts. */
export async function withWorker(command: string[], run: (node: Node) => Promise<void>): Promise<void> {
  const node = new Node();
  await node.listen();
  const env = { ...process.env, TROUPE_WORKER_SOCKET: node.address, FIFO: join(node.folder, "fifo") };
  execFileSync("mkfifo", [env.FIFO]);
  const words = [...command, MAIN, kinds("blocking.ts")];
  node.process = spawn("sh", ["-c", 'ulimit -c 0; exec "$@"', "sh", ...words], { env });
  node.process.stderr!.on("data", (data) => (node.printed += String(data)));
  try {
    await node.accept();
    await run(node);
  } finally {
    node.process.stdin!.destroy();
    node.process.kill("SIGKILL");
    await node.close();
  }
}

export function start(node: Node, method: string): void {
  node.send({ do: [node.invocation(1, "blocker/a", node.request(method))] });
}
