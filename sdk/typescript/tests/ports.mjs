// TCP ports for tests that run at the same time. A test owns a TCP port while it has the UDP port of the same
// number bound: see tests/support/ports.h. This is JavaScript because the browser tests import it, too.
import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";

const [FIRST, LAST, ATTEMPTS_MAX] = [10_000, 32_000, 1000];

export async function freePort() {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const port = randomInt(FIRST, LAST);
    const reservation = createSocket("udp4").unref();
    try {
      await once(reservation.bind(port, "127.0.0.1"), "listening");
      const probe = createServer();
      await once(probe.listen(port, "127.0.0.1"), "listening");
      await once(probe.close(), "close");
      return port;
    } catch {
      reservation.close();
    }
  }
  throw new Error(`no free port between ${FIRST} and ${LAST}`);
}
