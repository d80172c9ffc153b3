// Real nodes on loopback, with HTTP, and a store that they share. All are stopped at the end.
import { spawn } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { freePort } from "../../sdk/typescript/tests/ports.mjs";
import { abort, cleanup, inherited, until } from "./harness.mjs";

const build = path.resolve(process.env.TROUPE_BUILD ?? "build/release");
const env = {
  ...inherited,
  TROUPE_SLOW_CALL: "0", // on a machine that does much else, a cluster is slow without being ill
  TROUPE_SLOW_COMMIT: "0",
  TROUPE_WORKER_WAIT: "1m",
};

// Threads have children of their own.
function childrenOf(pid) {
  const threads = fs.readdirSync(`/proc/${pid}/task`);
  const texts = threads.map((thread) => fs.readFileSync(`/proc/${pid}/task/${thread}/children`, "utf8"));
  return texts.join(" ").split(" ").filter(Boolean).map(Number);
}

// A troupe-node. The process that is started is the guardian; it starts the node proper again if that dies.
class Node {
  constructor(name, folder, port, options) {
    this.name = name;
    this.url = `http://127.0.0.1:${port}`;
    this.log = path.join(folder, `${name}.log`);
    this.readyFile = path.join(folder, `${name}.ready`);
    this.options = ["--name", name, "--http-listen", `127.0.0.1:${port}`, "--ready-file", this.readyFile, ...options];
  }

  start() {
    const log = fs.openSync(this.log, "a");
    // However this process ends, the guardian does not outlive it, nor the node the guardian.
    const command = ["--pdeathsig", "KILL", path.join(build, "bin", "troupe-node"), ...this.options];
    this.process = spawn("setpriv", command, { stdio: ["ignore", log, log], env });
    fs.closeSync(log);
    this.process.once("exit", (code, signal) => {
      if (!this.process.killed) abort(`${this.name} exited with ${signal ?? code}:\n${fs.readFileSync(this.log, "utf8")}`);
    });
    return this.ready();
  }

  async ready() {
    await until(() => fs.existsSync(this.readyFile), `${this.name} serves`, 60000);
  }

  // kill -9 of the node proper.
  crash() {
    fs.rmSync(this.readyFile);
    process.kill(childrenOf(this.process.pid)[0], "SIGKILL");
  }

  // The ids of its workers' processes.
  workers() {
    return childrenOf(this.process.pid).flatMap(childrenOf);
  }

  async stop() {
    const ended = new Promise((resolve) => this.process.once("exit", resolve));
    if (this.process.exitCode !== null || this.process.signalCode !== null) return;
    this.process.kill("SIGTERM");
    await ended;
  }
}

// plugins: names of build/…/lib/NAME.so; web: the folder of /app/; settings: further options of the nodes;
// name: what theirs begin with; isCalled: programs call the nodes, so their ports for clients outlast a crash.
export async function startCluster({ nodes: count = 2, plugins = ["gigbook"], web, settings = [], name = "web", isCalled = false }) {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "troupe-web-"));
  cleanup(() => fs.rmSync(folder, { recursive: true }));
  const nodes = [];
  for (let i = 1; i <= count; i++) {
    nodes.push(new Node(`${name}-${i}`, folder, await freePort(), [
      "--kinds", plugins.map((plugin) => path.join(build, "lib", `${plugin}.so`)).join(","),
      "--store", `sqlite:${path.join(folder, "troupe.db")}`, "--listen", `127.0.0.1:${isCalled ? await freePort() : 0}`,
      "--peer-listen", "127.0.0.1:0", "--gossip-listen", "127.0.0.1:0", "--stop-linger", "0",
      ...(web ? ["--web", web] : []), ...settings,
    ]));
  }
  cleanup(() => Promise.all(nodes.map((node) => node.stop())));
  await Promise.all(nodes.map((node) => node.start()));
  return nodes;
}

// The reply, when it is safe from a crash; else throws what the node says.
export async function call(node, entity, method, request = {}, headers = {}) {
  const response = await fetch(`${node.url}/v1/call/${entity}/${method}?ack=durable`, {
    method: "POST", headers: { "Content-Type": "application/json", ...headers }, body: JSON.stringify(request),
  });
  const reply = await response.json();
  if (!response.ok) throw new Error(`${entity} ${method}: ${reply.title}: ${reply.detail}`);
  return reply;
}
