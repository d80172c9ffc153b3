// Watches two topics as a user, and closes the first watch when a line arrives on stdin.
// presence_leaving.mjs PACKAGE browser|node ADDRESS TOKEN
import { pathToFileURL } from "node:url";

const [folder, client, address, token] = process.argv.slice(2);
const { Client } = await import(pathToFileURL(`${folder}/dist/${client === "browser" ? "browser/" : ""}index.js`));
const troupe = new Client(address, { token });
const [closed] = ["room:closed", "room:kept"].map((topic) => troupe.watch(topic));
process.stdin.on("data", () => closed.close()).on("end", () => process.exit());
