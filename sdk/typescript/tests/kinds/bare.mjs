/** A worker without the package: it reads invocations, and answers with the states as they were. */
import { connect } from "node:net";

const link = connect(process.env.TROUPE_WORKER_SOCKET);
let rest = Buffer.alloc(0);

function send(message) {
  const body = Buffer.from(JSON.stringify(message));
  const head = Buffer.alloc(4);
  head.writeUInt32BE(body.length);
  link.write(Buffer.concat([head, body]));
}

send({ hello: {} });
link.on("data", (data) => {
  rest = rest.length === 0 ? data : Buffer.concat([rest, data]);
  while (rest.length >= 4 && rest.length >= 4 + rest.readUInt32BE()) {
    const end = 4 + rest.readUInt32BE();
    const { do: invocations = [] } = JSON.parse(rest.toString("utf8", 4, end));
    rest = rest.subarray(end);
    send({ done: invocations.map((invocation) => [invocation[0], invocation[6].map(() => ["volatile", 0, invocation[3], []])]) });
  }
});
