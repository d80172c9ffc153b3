// The market in production: nodes that `troupe start` runs, a load balancer before them, and links that can be cut.
import { execFile, execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import net from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { freePort } from "../../sdk/typescript/tests/ports.mjs";
import { cleanup } from "../web/harness.mjs";
import { copyMarket, env, launch, startStandIns } from "./project.mjs";

// Forwards connections to a port on loopback. While it is cut, nothing passes, and neither end is told.
class Link {
  #sockets = new Set();
  #isCut = false;

  static async to(port) {
    const link = new Link();
    const server = net.createServer({ noDelay: true }, (near) => {
      const far = net.connect({ port, host: "127.0.0.1", noDelay: true });
      link.#forward(near, far);
      link.#forward(far, near);
    });
    link.port = await freePort();
    await once(server.listen(link.port, "127.0.0.1").unref(), "listening");
    return link;
  }

  #forward(from, to) {
    this.#sockets.add(from);
    from.on("data", (data) => to.write(data));
    from.on("error", () => {});
    from.on("close", () => (this.#sockets.delete(from), to.end()));
    if (this.#isCut) from.pause();
  }

  set isCut(isCut) {
    this.#isCut = isCut;
    for (const socket of this.#sockets) socket[isCut ? "pause" : "resume"]();
  }
}

function family(pid) {
  try {
    const lists = fs.readdirSync(`/proc/${pid}/task`).map((id) => fs.readFileSync(`/proc/${pid}/task/${id}/children`, "utf8"));
    return [pid, ...lists.join(" ").split(" ").filter(Boolean).map(Number).flatMap(family)];
  } catch {
    return []; // the process has ended
  }
}

function killAll(pids) {
  for (const pid of pids) {
    try {
      process.kill(pid, "SIGKILL");
    } catch (error) {
      if (error.code !== "ESRCH") throw error;
    }
  }
}

// One container of the market. Apart from its addresses, it has the defaults of `troupe start`.
class Node {
  isReady = false;

  static async start(name, folder, variables, hasLinks) {
    const node = new Node();
    const [port, probePort, rpc, peer] = await Promise.all([1, 2, 3, 4].map(() => freePort()));
    const database = new URL(variables.DATABASE_URL);
    const link = (port) => (hasLinks ? Link.to(port) : { port });
    const links = [await link(Number(database.port)), await link(peer)];
    database.port = links[0].port;
    Object.assign(node, { name, folder, port, probePort, links, address: `127.0.0.1:${rpc}`, secret: variables.TROUPE_SECRET });
    node.program = launch(name, ["troupe", "start", "app.ts"], {
      cwd: folder,
      variables: {
        ...variables,
        DATABASE_URL: database.href,
        TROUPE_NAME: name,
        TROUPE_HTTP_LISTEN: `127.0.0.1:${port}`,
        TROUPE_PROBE_LISTEN: `127.0.0.1:${probePort}`,
        TROUPE_LISTEN: node.address,
        TROUPE_PEER_LISTEN: `127.0.0.1:${peer}`,
        TROUPE_PEER_ADVERTISE: `127.0.0.1:${links[1].port}`,
        TROUPE_GOSSIP_LISTEN: "127.0.0.1:0",
        TROUPE_WORKER_WAIT: "2m", // the machine may be busy with other tests
      },
    });
    void node.#probe();
    await node.program.until(() => node.isReady, `${name} is ready`);
    return node;
  }

  async #probe() {
    let hasExited = false;
    void this.program.exited.then(() => (hasExited = true));
    for (; !hasExited; await sleep(200)) {
      const reply = fetch(`http://127.0.0.1:${this.port}/readyz`, { signal: AbortSignal.timeout(5000) });
      this.isReady = await reply.then(async (response) => (await response.text(), response.ok), () => false);
    }
    this.isReady = false;
  }

  // Kills all of the node's processes, as when its machine fails.
  async kill() {
    killAll(family(this.program.pid));
    await this.program.exited;
  }

  // The first two processes are the guardian and the node.
  killWorkers() {
    killAll(family(this.program.pid).slice(2));
  }

  // Cuts the node off from the database, and from the calls of other nodes. Gossip and HTTP still pass.
  set isCut(isCut) {
    for (const link of this.links) link.isCut = isCut;
  }

  // Returns the sum of a metric over its labels.
  async metric(name) {
    await sleep(100); // callers poll
    const text = await (await fetch(`http://127.0.0.1:${this.probePort}/metrics`)).text();
    const values = [...text.matchAll(new RegExp(`^${name}(?:{.*})? (.+)$`, "gm"))];
    return values.reduce((sum, [, value]) => sum + Number(value), 0);
  }

  // Runs a command as an operator, and returns its output.
  async troupe(...words) {
    const options = { env: { ...env, TROUPE_SECRET: this.secret, TROUPE_NODE: this.address } };
    return (await promisify(execFile)("troupe", words, options)).stdout;
  }
}

class Deployment {
  nodes = [];
  #started = 0;
  #turn = 0;

  // Starts the load balancer, which sends each request to the next ready node.
  static async open() {
    const deployment = new Deployment();
    const server = http.createServer((request, response) => deployment.#forward(request, response));
    await once(server.listen(await freePort(), "127.0.0.1"), "listening");
    cleanup(() => (server.close(), server.closeAllConnections()));
    deployment.url = `http://127.0.0.1:${server.address().port}`;
    return deployment;
  }

  #nextPort() {
    const ready = this.nodes.filter(({ isReady }) => isReady);
    return ready[this.#turn++ % ready.length]?.port;
  }

  // Returns the address of the next ready node, for more connections than the load balancer can hold.
  anyUrl() {
    return `http://127.0.0.1:${this.#nextPort() ?? this.nodes[0].port}`;
  }

  async ownerOf(entity) {
    const { owner } = JSON.parse(await this.nodes[0].troupe("why", entity, "--json"));
    return this.nodes.find(({ name }) => name === owner);
  }

  #forward(request, response) {
    const port = this.#nextPort();
    if (!port) return void response.destroy();
    const { url: path, method, headers } = request;
    const upstream = http.request({ host: "127.0.0.1", port, path, method, headers }, (reply) => {
      response.writeHead(reply.statusCode, reply.headers).flushHeaders();
      reply.on("error", () => response.destroy()).pipe(response);
    });
    upstream.on("error", () => response.destroy());
    response.on("close", () => response.writableFinished || upstream.destroy());
    request.pipe(upstream);
  }

  async add(folder, variables) {
    const node = await Node.start(`node-${++this.#started}`, folder, variables, this.hasLinks);
    this.nodes.push(node);
    return node;
  }

  remove(node) {
    this.nodes = this.nodes.filter((each) => each !== node);
  }
}

// Builds the market in the folder `release-1`, and starts the stand-ins and three nodes.
// The links run in this process, so a test that keeps it busy has to do without them.
export async function deployMarket({ providerMs, hasLinks = true }) {
  const folder = copyMarket("release-1");
  execFileSync("npm", ["run", "--silent", "build"], { cwd: folder, env });
  const deployment = Object.assign(await Deployment.open(), { hasLinks });
  const variables = {
    ...(await startStandIns(folder, deployment.url, providerMs)),
    DATABASE_URL: process.env.DATABASE_URL,
    TROUPE_SECRET: randomBytes(32).toString("hex"),
  };
  await Promise.all([1, 2, 3].map(() => deployment.add(folder, variables))); // all three find an empty database
  return { deployment, folder, variables };
}
