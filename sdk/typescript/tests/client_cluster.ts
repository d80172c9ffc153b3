/** A cluster of real nodes on this machine, of the Troupe that is on the PATH. */
import { execFileSync, spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { Client } from "../src/client/index.ts";
import { need, release, until } from "./children.ts";
import { freePort } from "./ports.mjs";

/** Says why there can be no real node; false: there can. */
export const lacksNodes = (process.env["PATH"] ?? "")
  .split(delimiter)
  .some((folder) => existsSync(join(folder, "troupe-node")))
  ? false
  : "troupe-node is not on the PATH";

/** Reserves a port, and returns it as HOST:PORT. */
export const freeAddress = async () => `127.0.0.1:${await freePort()}`;

/** Returns a new folder for nodes and their files. */
export const newFolder = () => mkdtempSync(join(tmpdir(), "troupe-"));

/** Runs the command in a folder, and returns what it prints. */
export function troupe(words: string, folder: string): string {
  return execFileSync("troupe", words.split(" "), { cwd: folder, encoding: "utf8" });
}

/** Nodes with one store. */
export class Cluster {
  readonly folder: string;
  #options: string[];
  #addresses: string[] = [];
  #nodes: (ChildProcess | undefined)[] = [];

  private constructor(folder: string, options: string) {
    this.folder = folder;
    this.#options = options ? options.split(" ") : [];
  }

  /** Starts so many nodes, which all have these options. */
  static async start(size: number, options = "", folder = newFolder()): Promise<Cluster> {
    const cluster = new Cluster(folder, options);
    for (let i = 0; i < size; i++) cluster.#addresses.push(await freeAddress());
    try {
      for (let i = 0; i < size; i++) await cluster.start(i);
      if (size > 1) await cluster.#waitShared();
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  /** All addresses, as a client takes them. */
  get address(): string {
    return this.#addresses.join();
  }

  async start(i: number): Promise<void> {
    const name = `n${i + 1}`;
    const ready = join(this.folder, `${name}.ready`);
    rmSync(ready, { force: true });
    const words =
      `--name ${name} --listen ${this.#addresses[i]} --ready-file ${ready} --peer-listen 127.0.0.1:0 ` +
      "--gossip-listen 127.0.0.1:0 --guardian off --store sqlite:store.db --log-level error";
    const kinds = this.#options.includes("--kinds") ? [] : ["--kinds", "counter.so,chat.so"];
    const log = openSync(join(this.folder, "log"), "a");
    const node = spawn("troupe-node", [...words.split(" "), ...kinds, ...this.#options], {
      cwd: this.folder,
      stdio: ["ignore", log, log],
    });
    closeSync(log);
    this.#nodes[i] = node;
    need(node, () => readFileSync(join(this.folder, "log"), "utf8"));
    await until(() => existsSync(ready), `the start of ${name}`);
  }

  /** Ends a node without a warning. */
  async kill(i: number): Promise<void> {
    const node = this.#nodes[i];
    this.#nodes[i] = undefined;
    if (node) release(node);
    if (!node || node.exitCode !== null || node.signalCode !== null) return;
    const over = once(node, "exit");
    node.kill("SIGKILL");
    await over;
  }

  async stop(): Promise<void> {
    for (let i = 0; i < this.#nodes.length; i++) await this.kill(i);
    rmSync(this.folder, { recursive: true });
  }

  /** Waits until each node has partitions. */
  async #waitShared(): Promise<void> {
    const owns = async (address: string) => {
      await using client = new Client(address, { direct: false });
      const status = await client.call("$node/self", "status").catch(() => undefined);
      const owned = Number(status?.partitions_owned);
      return owned > 0 && owned < 4096;
    };
    await until(
      async () => (await Promise.all(this.#addresses.map(owns))).every(Boolean),
      "that nodes share partitions",
    );
  }
}
