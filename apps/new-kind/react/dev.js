/** `npm run dev`: runs `troupe dev` and Vite together. Arguments go to `troupe dev`. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import net from "node:net";
import { parseArgs } from "node:util";
import { createServer } from "vite";

async function freePort() {
  const server = net.createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  await once(server.close(), "close");
  return String(port);
}

const args = process.argv.slice(2);
let port = parseArgs({ strict: false, options: { "http-port": { type: "string" } } }).values["http-port"];
if (!port) {
  port = await freePort();
  args.push("--http-port", port);
}

process.env.VITE_TROUPE_URL = `http://127.0.0.1:${port}`;
const vite = await createServer({ clearScreen: false });
await vite.listen();
console.log(`Open the application: ${vite.resolvedUrls.local[0]}\n`);

// A second signal would make `troupe dev` stop without saving, so only this script sends it one.
const troupe = spawn("troupe", ["dev", "app.ts", ...args], { stdio: "inherit", detached: true });
troupe.on("error", (error) => {
  console.error(`Cannot run troupe: ${error.message}. Check that it is on the PATH.`);
  process.exit(1);
});
troupe.on("exit", (code) => process.exit(code ?? 1));
for (const event of ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "exit"]) {
  process.on(event, () => troupe.killed || troupe.kill("SIGINT"));
}
