// Watches a topic with the browser client or the Node.js client, and prints each update as a line of JSON.
// watching_text.mjs PACKAGE browser|node ADDRESS TOPIC
import { pathToFileURL } from "node:url";

const [folder, client, address, topic] = process.argv.slice(2);
const { Client } = await import(pathToFileURL(`${folder}/dist/${client === "browser" ? "browser/" : ""}index.js`));
try {
  for await (const { event, now, task, missed } of new Client(address).watch(topic, { tasks: true }))
    console.log(JSON.stringify({ event, view: now, task, missed }));
} catch ({ status, reason }) {
  console.log(JSON.stringify({ problem: { title: status, reason } }));
}
