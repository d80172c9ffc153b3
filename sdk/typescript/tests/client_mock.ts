/** A node that is none: it speaks the RPC, and answers as a test says. */
import { createServer, type Server, type Socket } from "node:net";
import { setImmediate as turn } from "node:timers/promises";
import { Reader, Writer } from "../src/client/wire.ts";
import { freePort } from "./ports.mjs";

const HELLO = Buffer.from("0053500000310000", "hex");

/** A call as it has arrived. */
export interface Asked {
  kind: string;
  id: string;
  method: string;
  payload: Buffer;
  client: bigint;
  sequence: bigint;
  request: any;
  token?: string;
  user?: string;
}

/** An answer. */
export interface Told {
  value?: unknown;
  code?: number;
  message?: string;
  sequenceFrom?: bigint;
  /** An encoded `Cause`. */
  cause?: Buffer;
  payload?: Buffer;
  /** The entity's owner. Mocks are of the cluster "uid". */
  owner?: { node: string; address: string; uid?: string; epoch?: number };
}

/** A message as it has arrived. */
export interface Message {
  timeoutMs: number;
  client: bigint;
  acked: bigint;
  token: string;
  user: string;
  calls: Asked[];
  /** Set if a call is marked as resent. */
  again?: number;
}

/** Decodes a request, or the payload of a transaction. */
export function readMessage(body: Buffer): Message {
  const message: Message = { timeoutMs: 0, client: 0n, acked: 0n, token: "", user: "", calls: [] };
  for (const of = new Reader(body); of.next();) {
    if (of.field === 1) message.timeoutMs = of.number();
    else if (of.field === 2) message.client = of.fixed64();
    else if (of.field === 3 || of.field === 17) message.calls.push(readCall(of.bytes(), message));
    else if (of.field === 6) message.acked = of.fixed64();
    else if (of.field === 9) message.token = of.text();
    else if (of.field === 12) message.user = of.text();
  }
  for (const call of message.calls)
    Object.assign(call, { client: message.client, token: message.token, user: message.user });
  return message;
}

function readCall(body: Buffer, message: Message): Asked {
  const call = {
    kind: "",
    id: "",
    method: "",
    payload: Buffer.alloc(0),
    client: 0n,
    sequence: 0n,
    request: undefined,
  };
  let json = false;
  for (const of = new Reader(body); of.next();) {
    if (of.field === 1) call.kind = of.text();
    else if (of.field === 2) call.id = of.text();
    else if (of.field === 3) call.method = of.text();
    else if (of.field === 4) call.payload = Buffer.from(of.bytes());
    else if (of.field === 5) call.sequence = of.fixed64();
    else if (of.field === 7) json = of.number() === 1;
    else if (of.field === 9) message.again = of.number();
  }
  if (json && call.payload.length > 0) call.request = JSON.parse(call.payload.toString());
  return call;
}

function pack({ value = null, code = 0, message = "", sequenceFrom = 0n, payload, owner, cause }: Told): Buffer {
  const told = new Writer()
    .number(1, code)
    .bytes(2, payload ?? Buffer.from(JSON.stringify(value)))
    .text(3, message);
  if (owner) {
    const { node, address, uid = "uid", epoch = 1 } = owner;
    told.bytes(6, new Writer().text(1, node).text(2, address).number(3, epoch).number(4, 256).text(5, uid).finish());
  }
  if (cause) told.bytes(8, cause);
  return told.fixed64(7, sequenceFrom).finish();
}

/**
 * Listens on a free port of the loopback interface, or on a unix socket if a test sets its `path`. `answer` may return
 * undefined: no answer.
 */
export class MockNode {
  readonly messages: Message[] = [];
  state = "serving";
  isSilent = false;
  askedForStatus = 0;
  port = 0;
  path = "";
  readonly sockets = new Set<Socket>();
  readonly name: string;
  #answer: (call: Asked) => Promise<Told | undefined> | Told | undefined;
  #server: Server | undefined;

  constructor(answer: (call: Asked) => Promise<Told | undefined> | Told | undefined, name = "mock") {
    this.#answer = answer;
    this.name = name;
  }

  get address(): string {
    return this.path ? `ipc://${this.path}` : `127.0.0.1:${this.port}`;
  }

  /** All calls that have arrived. */
  get asked(): Asked[] {
    return this.messages.flatMap((message) => message.calls);
  }

  async start(): Promise<this> {
    if (!this.path) this.port ||= await freePort(); // stays reserved while the mock is down
    const server = (this.#server = createServer((socket) => this.#serve(socket)));
    const place = this.path ? { path: this.path } : { port: this.port, host: "127.0.0.1" };
    await new Promise<void>((resolve) => server.listen(place, resolve));
    return this;
  }

  async kill(): Promise<void> {
    this.#server?.close();
    this.hangUp();
    while (this.sockets.size > 0) await turn();
  }

  hangUp(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  #serve(socket: Socket): void {
    this.sockets.add(socket);
    socket.on("error", () => {});
    socket.on("close", () => this.sockets.delete(socket));
    socket.write(HELLO);
    const prefix = this.path ? 1 : 0;
    let rest = Buffer.alloc(0);
    let at = 8; // behind the client's greeting
    socket.on("data", (data: Buffer) => {
      rest = Buffer.concat([rest, data]);
      for (let body = at + prefix + 8; rest.length >= body; body = at + prefix + 8) {
        const end = body + Number(rest.readBigUInt64BE(body - 8));
        if (rest.length < end) break;
        void this.#reply(socket, rest.subarray(body, body + 4), readMessage(rest.subarray(body + 4, end)));
        at = end;
      }
    });
  }

  async #reply(socket: Socket, id: Buffer, message: Message): Promise<void> {
    if (this.isSilent) return;
    let told: (Told | undefined)[];
    if (message.calls[0]?.kind === "$node") {
      this.askedForStatus++;
      const status = new Writer().text(1, this.name).text(4, "uid").text(6, this.state).finish();
      told = [{ payload: status }];
    } else {
      this.messages.push(message);
      told = await Promise.all(message.calls.map(async (call) => this.#answer(call)));
    }
    if (told.includes(undefined)) return;
    const reply = new Writer().raw(id);
    for (const one of told) reply.bytes(1, pack(one!));
    const body = reply.finish();
    const length = Buffer.alloc(8);
    length.writeBigUInt64BE(BigInt(body.length));
    if (!socket.destroyed) socket.write(Buffer.concat([Buffer.from(this.path ? [1] : []), length, body]));
  }
}

/** Waits until something is so. */
export async function until(condition: () => unknown, what = "this"): Promise<void> {
  const end = performance.now() + 30_000;
  while (!condition()) {
    if (performance.now() > end) throw new Error(`${what} has not come true in time`);
    await turn();
  }
}
