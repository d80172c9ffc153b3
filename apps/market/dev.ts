/** `npm run dev`: runs Vite, the stand-ins and `troupe dev` together. Arguments go to `troupe dev`. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import net from "node:net";
import { createServer } from "vite";
import { startStandIns } from "./stand-ins/server.ts";

async function freePort() {
  const server = net.createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as net.AddressInfo;
  await once(server.close(), "close");
  return String(port);
}

// Vite passes calls on to the node, so pages, calls and webhooks share one address, as in production.
const port = await freePort();
const proxy = { "/v1": { target: `http://127.0.0.1:${port}`, ws: true } };
const vite = await (await createServer({ clearScreen: false, server: { proxy } })).listen();
const market = new URL(vite.resolvedUrls!.local[0]!).origin;
const { url, services } = await startStandIns({ market });
console.log(`Open the market: ${market}\nRead its mail:   ${url}/mail\n`);

// A second signal would make `troupe dev` stop without saving, so only this script sends it one.
const args = ["dev", "app.ts", "--http-port", port, ...process.argv.slice(2)];
const troupe = spawn("troupe", args, { stdio: "inherit", detached: true, env: { ...process.env, ...services } });
troupe.on("error", (error) => {
  console.error(`Cannot run troupe: ${error.message}. Check that it is on the PATH.`);
  process.exit(1);
});
troupe.on("exit", (code) => process.exit(code ?? 1));
for (const event of ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "exit"]) {
  process.on(event, () => troupe.killed || troupe.kill("SIGINT"));
}
