/**
 * A connection to a node: the greeting, and then frames with ids both ways.
 *
 * The framing is SP's, as nng's REQ sockets speak it (docs/reference/wire-protocol.md, "Transport"). Requests go out in one piece
 * when `flush` is called, so that many share a system call. No connection keeps the process alive.
 */
import { connect, type Socket } from "node:net";
import { connect as connectTls, TLSSocket, type ConnectionOptions } from "node:tls";
import { textOf, type Address } from "./address.ts";
import type { Call } from "./call.ts";
import { Queue } from "./queue.ts";
import { checkPeer, explain } from "./peer.ts";
import { FRAME_BYTES_MAX } from "./rpc.ts";
import { times } from "./times.ts";

const HELLO = Buffer.from("0053500000300000", "hex");
const HELLO_OF_NODES = Buffer.from("0053500000310000", "hex");
const TLS_ALERT = 0x15;
const OUT_BYTES_MAX = 1 << 20;
const FLUSH_BYTES = 64 << 10;
const ID_BIT = 0x8000_0000;

/** There is no connection; the message says why. */
export class LinkError extends Error {}

/** Calls that travel as one message, and are answered as one; or a question of the client's own. */
export interface Request {
  readonly calls: readonly Call[];
  /** When it was sent. */
  readonly sent: number;
  /** Takes the reply. */
  onReply(body: Buffer): void;
  /** Is told that there will be no reply. */
  onLost(why: string): void;
}

/** A connection. */
export class Link {
  readonly address: Address;
  /** Which node it leads to, as that has said itself. */
  node = "";
  /** Calls that are to go by it next. */
  readonly queue = new Queue<Call>();
  /** Requests without an answer, oldest first. */
  readonly flight = new Map<number, Request>();
  /** When it was heard last. */
  heard = 0;
  /** Enough waits to be sent. */
  full = false;
  /** Why it is over; empty: it is not. */
  why = "";
  #onChange: (link: Link) => void;
  #socket: Socket | undefined;
  #greeting: { promise: Promise<void>; end: () => void };
  #greeted = false;
  #prefix: Buffer;
  #rest: Buffer[] = [];
  #restBytes = 0;
  #need = HELLO.length;
  #out: Buffer[] = [];
  #outBytes = 0;
  #lastId = 0;

  /** Prepares a connection, which `dial` makes. `onChange` is called when it is over, and when it has room again. */
  constructor(address: Address, onChange: (link: Link) => void) {
    this.address = address;
    this.#onChange = onChange;
    this.#prefix = Buffer.from("path" in address ? [1] : []);
    let end = () => {};
    this.#greeting = { promise: new Promise<void>((resolve) => (end = resolve)), end };
  }

  /** Returns the address as people write it. */
  toString(): string {
    return textOf(this.address);
  }

  /** Connects, and greets. Throws a `LinkError`. */
  async dial(tls: ConnectionOptions | undefined): Promise<void> {
    const late = setTimeout(() => this.end("the node did not respond in time"), 2 * times.connect).unref();
    this.#connect("path" in this.address ? undefined : tls);
    await this.#greeting.promise;
    clearTimeout(late);
    if (this.why) throw new LinkError(this.why);
  }

  #connect(tls: ConnectionOptions | undefined): void {
    const { address } = this;
    const options = { ...address, ...tls };
    const socket = (this.#socket = tls ? connectTls(options as ConnectionOptions) : connect({ ...address }));
    socket.unref();
    socket.setNoDelay(true);
    const late = setTimeout(() => this.end("the node did not respond in time"), times.connect).unref();
    socket.once(tls ? "secureConnect" : "connect", () => {
      clearTimeout(late);
      this.heard = performance.now();
      const wrong = socket instanceof TLSSocket ? checkPeer(socket) : "";
      if (wrong) this.end(wrong);
      else socket.write(HELLO);
    });
    socket.on("data", (data: Buffer) => this.#take(data));
    socket.on("drain", () => this.#makeRoom());
    socket.on("error", (error) => this.end(explain(error)));
    socket.on("close", () => {
      clearTimeout(late);
      this.end("the node closed the connection");
    });
  }

  // ---- out ----

  /** Puts a request into what the next `flush` sends. If that is much, it goes at once. */
  send(body: Buffer, request: Request): void {
    do this.#lastId = (this.#lastId % (ID_BIT - 1)) + 1;
    while (this.flight.has(this.#lastId));
    this.flight.set(this.#lastId, request);
    const head = Buffer.allocUnsafe(this.#prefix.length + 12);
    const at = this.#prefix.copy(head);
    head.writeUInt32BE(0, at);
    head.writeUInt32BE(body.length + 4, at + 4);
    head.writeUInt32BE(this.#lastId + ID_BIT, at + 8);
    this.#out.push(head, body);
    this.#outBytes += body.length;
    if (this.#outBytes > FLUSH_BYTES) this.flush();
  }

  /** Sends what has been put. */
  flush(): void {
    if (this.#out.length === 0 || !this.#socket || this.why) return;
    this.#socket.write(this.#out.length === 1 ? this.#out[0]! : Buffer.concat(this.#out));
    this.#out = [];
    this.#outBytes = 0;
    this.full = this.#socket.writableLength > OUT_BYTES_MAX;
  }

  #makeRoom(): void {
    if (!this.full) return;
    this.full = false;
    this.#onChange(this);
  }

  /** Ends the connection. Who waits for replies is told, after `onChange`. */
  end(why: string): void {
    if (this.why) return;
    this.why = why;
    this.#socket?.destroy();
    this.#greeting.end();
    const lost = [...this.flight.values()];
    this.flight.clear();
    this.#onChange(this);
    for (const request of lost) request.onLost(why);
  }

  // ---- in ----

  /** Hands over whole frames; a part of one stays for the next time. */
  #take(data: Buffer): void {
    this.heard = performance.now();
    this.#rest.push(data);
    this.#restBytes += data.length;
    if (this.#greeted ? this.#restBytes < this.#need : !this.#takeGreeting()) return;
    const all = this.#rest.length === 1 ? this.#rest[0]! : Buffer.concat(this.#rest);
    const at = this.#takeFrames(all);
    this.#rest = at < all.length ? [all.subarray(at)] : [];
    this.#restBytes = all.length - at;
  }

  /** Says whether a node has greeted. */
  #takeGreeting(): boolean {
    const all = Buffer.concat(this.#rest);
    const said = all.subarray(0, HELLO.length);
    if (!said.equals(HELLO_OF_NODES.subarray(0, said.length))) {
      this.end(
        said[0] === TLS_ALERT
          ? "the node requires TLS: provide a CA and a certificate, or the cluster secret"
          : "the server does not speak Troupe's RPC protocol; check the port",
      );
      return false;
    }
    if (said.length < HELLO.length) return false;
    this.#rest = [all.subarray(HELLO.length)];
    this.#greeted = true;
    this.#greeting.end();
    return true;
  }

  /** Returns up to where there were whole frames. */
  #takeFrames(data: Buffer): number {
    const prefix = this.#prefix.length;
    let at = 0;
    while (!this.why) {
      const body = at + prefix + 8;
      this.#need = prefix + 8;
      if (body > data.length) break;
      const length = data.readUInt32BE(body - 8) * 2 ** 32 + data.readUInt32BE(body - 4);
      if (length < 4 || length > FRAME_BYTES_MAX + 4 || (prefix > 0 && data[at] !== 1)) {
        this.end("the node sent a malformed or oversized frame");
        break;
      }
      this.#need += length;
      if (body + length > data.length) break;
      const id = data.readUInt32BE(body) % ID_BIT;
      at = body + length;
      const request = this.flight.get(id);
      this.flight.delete(id);
      request?.onReply(data.subarray(body + 4, at));
    }
    return at;
  }
}
