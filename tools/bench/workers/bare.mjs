/**
 * A worker that does nothing but answer: the limit for kinds in TypeScript.
 *
 * It speaks the protocol of docs/reference/worker-protocol.md with the `JSON` of Node.js and no package, and answers each call with the state
 * as it was. New entities get the states that those of kinds.mjs begin with, so that both carry the same bytes.
 */
import { connect } from "node:net";

const STATES = {
  node_bare: { value: 0, at: 0.5, note: "y".repeat(170) },
  node_bare_room: { lines: Array.from({ length: 100 }, (_, number) => ({ number, name: "ann", text: "z".repeat(63) })) },
};
const KEEP = { add: "volatile", save: "durable" };

const link = connect(process.env.TROUPE_WORKER_SOCKET);
let rest = Buffer.alloc(0);

function send(message) {
  const text = JSON.stringify(message);
  const frame = Buffer.allocUnsafe(4 + Buffer.byteLength(text));
  frame.writeUInt32BE(frame.length - 4);
  frame.write(text, 4);
  link.write(frame);
}

function answer([number, kind, , saved, , , calls]) {
  const state = saved ?? STATES[kind];
  return [number, calls.map(([, name]) => [KEEP[name], 0, state, []])];
}

function hear(message) {
  if (message.do) send({ done: message.do.map(answer) });
  else if (message.ping) send({ pong: [] });
  else if (message.leave) link.end();
}

const methods = Object.entries(KEEP).map(([name, keep]) => ({ name, keep }));
send({ hello: { protocol: 1, program: "bare.mjs", kinds: Object.keys(STATES).map((name) => ({ name, methods })) } });
link.on("data", (data) => {
  rest = rest.length === 0 ? data : Buffer.concat([rest, data]);
  while (rest.length >= 4 && rest.length >= 4 + rest.readUInt32BE()) {
    const end = 4 + rest.readUInt32BE();
    hear(JSON.parse(rest.toString("utf8", 4, end)));
    rest = rest.subarray(end);
  }
});
