/** A node as a worker sees it, for tests: it speaks docs/reference/worker-protocol.md to a real worker process, and keeps the states. */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { need, release, soon } from "./children.ts";
import { compiled } from "./support/compiled.ts";

const MAIN = fileURLToPath(new URL("../dist/worker/main.js", import.meta.url));

export type Result = [keep: string, reply: any, state: any, effects: any[][]];
type Call = [type: string, name: string, request: unknown, now: number, random: number, extra: object];

/** Returns the options of tests that need one of Troupe's programs: without it they are skipped. */
export function needs(program: string): { skip: string | false } {
  return { skip: spawnSync(program, ["--version"]).status === 0 ? false : `${program} is not on the PATH` };
}

/** Returns the path of the compiled form of a file in kinds/. */
export function kinds(file: string): string {
  return compiled(new URL(`kinds/${file}`, import.meta.url));
}

/** Returns the path of a file in kinds/. A worker loads it with tsx, which is slow. */
export function kindsSource(file: string): string {
  return fileURLToPath(new URL(`kinds/${file}`, import.meta.url));
}

/** Starts a worker for some files, and is its node. */
export class Node {
  readonly folder = mkdtempSync(join(tmpdir(), "troupe-"));
  readonly states: Record<string, any> = {};
  readonly versions: Record<string, number> = {};
  /** The text of the last message of each name: for what `JSON.parse` would change. */
  readonly texts: Record<string, string> = {};
  logs: [invocation: number, level: string, text: string][] = [];
  hello: any;
  now = 1_800_000_000_000;
  random = 0;
  /** All that the worker has printed. */
  printed = "";
  process!: ChildProcess;
  address = "";
  readonly #door: Server = createServer();
  #link: Socket | undefined;
  #rest = Buffer.alloc(0);
  #messages: Record<string, any>[] = [];
  #news = () => {};
  #outputRead: Promise<unknown> = Promise.resolve();

  /** Starts a worker with these files and options, and takes its hello. */
  static async start(...words: string[]): Promise<Node> {
    const node = new Node();
    await node.listen();
    node.launch(words);
    try {
      await node.accept();
    } catch (error) {
      node.process.kill("SIGKILL");
      await node.close(); // an open server would keep the test program running
      throw error;
    }
    return node;
  }

  async listen({ tcp = false } = {}): Promise<void> {
    if (tcp) this.#door.listen(0, "127.0.0.1");
    else this.#door.listen(join(this.folder, "socket"));
    await once(this.#door, "listening");
    const at = this.#door.address();
    this.address = typeof at === "string" ? at : `127.0.0.1:${(at as AddressInfo).port}`;
  }

  /** Makes the folder a project with the packages that the test kinds need. */
  makeProject(type = "module"): void {
    mkdirSync(join(this.folder, "node_modules"));
    for (const name of ["troupe", "tsx", "valibot", "zod"]) {
      const url = new URL(name === "troupe" ? ".." : `../node_modules/${name}`, import.meta.url);
      symlinkSync(fileURLToPath(url), join(this.folder, "node_modules", name));
    }
    writeFileSync(join(this.folder, "package.json"), JSON.stringify({ type }));
  }

  /** Starts a worker process, whose output is gathered. */
  launch(words: string[], env: NodeJS.ProcessEnv = {}): ChildProcess {
    const all = { ...process.env, TROUPE_WORKER_SOCKET: this.address, ...env };
    this.process = spawn(process.execPath, [MAIN, ...words], { env: all, stdio: ["ignore", "pipe", "pipe"] });
    for (const stream of [this.process.stdout!, this.process.stderr!])
      stream.on("data", (data) => (this.printed += String(data)));
    this.#outputRead = once(this.process, "close");
    return this.process;
  }

  /** Takes the worker's connection, and its hello. By default, the welcome lists only the required feature. */
  async accept(features = ["history"]): Promise<void> {
    need(this.process, () => this.printed);
    const connection = soon(once(this.#door, "connection"), () => `a connection\n${this.printed}`);
    const [link] = (await connection.finally(() => release(this.process))) as [Socket];
    this.#link = link;
    this.#rest = Buffer.alloc(0);
    link.on("data", (data: Buffer) => this.#take(data));
    link.on("error", () => {});
    link.on("close", () => this.#news());
    this.hello = await this.receive("hello");
    this.send({ welcome: { node: "n1", cluster: "test", ping_ms: 1000, state_max: 4 << 20, features } });
  }

  /** Returns the worker's exit code, or the name of the signal that has ended it. */
  async exit(): Promise<number | string> {
    const { process } = this;
    if (process.exitCode === null && process.signalCode === null)
      await soon(once(process, "exit"), () => `the end\n${this.printed}`);
    await soon(this.#outputRead, () => `the end of the output\n${this.printed}`);
    return process.signalCode ?? process.exitCode!;
  }

  /** Ends the connection, upon which the worker ends. */
  async close(): Promise<void> {
    this.#link?.destroy();
    this.#door.close();
    try {
      await this.exit();
    } finally {
      this.process.kill("SIGKILL");
      rmSync(this.folder, { recursive: true });
    }
  }

  /** Ends the connection alone. */
  hangUp(): void {
    this.#link!.destroy();
  }

  /** Sends a message that crosses the worker's closing of the connection. */
  sendAtEnd(message: object): void {
    this.#link!.prependOnceListener("end", () => this.send(message));
  }

  // ---- messages ----

  #take(data: Buffer): void {
    this.#rest = Buffer.concat([this.#rest, data]);
    while (this.#rest.length >= 4 && this.#rest.length >= 4 + this.#rest.readUInt32BE()) {
      const end = 4 + this.#rest.readUInt32BE();
      const text = this.#rest.toString("utf8", 4, end);
      const message = JSON.parse(text);
      this.#rest = this.#rest.subarray(end);
      this.texts[Object.keys(message)[0]!] = text;
      if (message.log) this.logs.push(...message.log);
      else this.#messages.push(message);
    }
    this.#news();
  }

  /** Sends messages in one write, each in a frame: objects, or texts of JSON. */
  send(...messages: (object | string)[]): void {
    const parts = messages.flatMap((message) => {
      const body = Buffer.from(typeof message === "string" ? message : JSON.stringify(message));
      const head = Buffer.alloc(4);
      head.writeUInt32BE(body.length);
      return [head, body];
    });
    this.#link!.write(Buffer.concat(parts));
  }

  /** Returns the next message of that name. */
  async receive(name: string): Promise<any> {
    for (;;) {
      const at = this.#messages.findIndex((message) => name in message);
      if (at >= 0) return this.#messages.splice(at, 1)[0]![name];
      if (this.#link!.destroyed) throw new Error(`the worker has closed the connection:\n${this.printed}`);
      await soon(new Promise<void>((resolve) => (this.#news = resolve)), () => `${name}\n${this.printed}`);
    }
  }

  /** Returns how many messages of that name have arrived, and have not been received. */
  count(name: string): number {
    return this.#messages.filter((message) => name in message).length;
  }

  // ---- invocations ----

  /** Returns a call. */
  request(method: string, request: unknown = null, type = "call", extra: object = {}): Call {
    return [type, method, request, this.now, ++this.random, extra];
  }

  /** Returns an invocation of an entity: its state, and calls. */
  invocation(number: number, entity: string, ...calls: Call[]): unknown[] {
    const [kind, id] = entity.split("/") as [string, string];
    return [number, kind, id, this.states[entity] ?? null, this.versions[kind] ?? 0, false, calls];
  }

  /** Has some calls run, keeps the states, and returns the results. */
  async run(entity: string, ...calls: Call[]): Promise<any[]> {
    this.send({ do: [this.invocation(1, entity, ...calls)] });
    const [[, results]] = (await this.receive("done")) as [[number, any[]]];
    for (const [keep, , state] of results) {
      if (keep === "delete") delete this.states[entity];
      else if (!["refused", "failed", "unfit"].includes(keep) && state !== null) this.states[entity] = state;
    }
    return results;
  }

  /** Calls an entity, and returns the whole result. */
  async call(entity: string, method: string, request: unknown = null): Promise<any> {
    return (await this.run(entity, this.request(method, request)))[0];
  }
}
