// The seats of a show, the example of the TypeScript package, as people take them while workers and nodes die.
import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { open, picture, pictures } from "./browser.mjs";
import { call, startCluster } from "./cluster.mjs";
import { cleanup, run, test, until } from "./harness.mjs";

const root = fileURLToPath(new URL("../..", import.meta.url));
const sdk = path.resolve(process.env.TROUPE_BUILD ?? "build/release", "share/troupe/typescript");
let nodes;

// A folder as an author has it, with the seats and what docs/get-started.md shows.
function makeApplications() {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "troupe-seats-"));
  cleanup(() => fs.rmSync(folder, { recursive: true }));
  fs.mkdirSync(path.join(folder, "node_modules"));
  fs.symlinkSync(sdk, path.join(folder, "node_modules/troupe"));
  fs.symlinkSync(path.join(root, "sdk/typescript/node_modules/tsx"), path.join(folder, "node_modules/tsx"));
  fs.writeFileSync(path.join(folder, "package.json"), '{"type":"module"}');
  fs.cpSync(path.join(root, "sdk/typescript/examples/seats"), path.join(folder, "seats"), { recursive: true, dereference: true });
  const manual = fs.readFileSync(path.join(root, "docs/get-started.md"), "utf8");
  for (const [, file, text] of manual.matchAll(/^```\w+ (app\.ts|page\/\S+)\n(.*?)^```$/gms)) {
    fs.mkdirSync(path.dirname(path.join(folder, "manual", file)), { recursive: true });
    fs.writeFileSync(path.join(folder, "manual", file), text);
  }
  return folder;
}

// Makes of an application's pages what a bundler does.
async function bundle(application, out) {
  const pages = path.join(application, "page");
  fs.cpSync(pages, out, { recursive: true });
  await build({ entryPoints: [path.join(pages, "page.ts")], outdir: out, bundle: true, format: "esm", logLevel: "warning" });
  const html = path.join(out, "index.html");
  fs.writeFileSync(html, fs.readFileSync(html, "utf8").replace("page.ts", "page.js"));
}

async function visit(node, show, guest, options) {
  const page = await open(undefined, options);
  await page.addInitScript((name) => window.sessionStorage.setItem("me", name), guest);
  await page.goto(`${node.url}/app/?show=${show}`);
  await page.getByText("live", { exact: true }).waitFor();
  return page;
}

// The button of a seat, once it is in that state: "free", "held (Ann)", "sold (you)".
const seat = (page, name, state) => page.getByRole("button", { name: `${name}: ${state}`, exact: true });

async function hold(page, name) {
  await seat(page, name, "free").click();
  await seat(page, name, "held (you)").waitFor({ timeout: 60_000 });
}

function assertQuiet(...pages) {
  for (const page of pages) assert.deepEqual(page.complaints, []);
}

test("what_one_takes_the_other_sees", async () => {
  const [ann, ben] = await Promise.all([visit(nodes[0], "macbeth", "Ann"), visit(nodes[1], "macbeth", "Ben")]);
  await hold(ann, "C6");
  await hold(ann, "C7");
  await seat(ben, "C7", "held (Ann)").waitFor();
  await ann.getByRole("button", { name: "Buy 2 seats" }).click();
  await seat(ben, "C6", "sold (Ann)").waitFor();
  await hold(ben, "D6");
  await seat(ann, "D6", "held (Ben)").waitFor();
  await seat(ben, "D6", "held (you)").click(); // a second click sets it free
  await seat(ann, "D6", "free").waitFor();
  await ben.getByText("94 of 96 seats are free").waitFor();
  assertQuiet(ann, ben);
});

test("who_comes_second_is_told", async () => {
  const [ann, ben] = await Promise.all([visit(nodes[0], "othello", "Ann"), visit(nodes[1], "othello", "Ben")]);
  // Ben's click is on its way when Ann gets the seat.
  let isTaken;
  const taken = new Promise((resolve) => (isTaken = resolve));
  await ben.route("**/hold*", async (route) => {
    await taken;
    await route.continue();
  });
  await seat(ben, "A1", "free").click();
  await hold(ann, "A1");
  isTaken();
  await ben.getByText("A1: Ann was faster.").waitFor();
  await picture(ben, "seats-second");
  assertQuiet(ann, ben);
});

test("keys_are_enough", async () => {
  const page = await visit(nodes[0], "hamlet", "Ann");
  await page.getByLabel("You are").focus();
  for (const key of ["Tab", "ArrowDown", "ArrowRight", "ArrowRight", "ArrowUp", "ArrowUp", "Enter"]) await page.keyboard.press(key);
  await seat(page, "A3", "held (you)").waitFor();
  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  await seat(page, "A3", "sold (you)").waitFor();
  assertQuiet(page);
});

// Each guest goes on buying while all that serves him is killed, one after the other.
test("it_goes_on_while_workers_and_nodes_die", async () => {
  const guests = await Promise.all([visit(nodes[0], "lear", "Ann"), visit(nodes[1], "lear", "Ben")]);
  let areDead = false;
  const takeRows = async (page, rows) => {
    const seats = [];
    for (const row of rows) {
      for (let column = 1; column <= 12 && !(areDead && seats.length > 5); column++) {
        await hold(page, row + column);
        await page.getByRole("button", { name: `Buy ${row}${column}` }).click();
        await seat(page, row + column, "sold (you)").waitFor({ timeout: 60_000 });
        seats.push(row + column);
      }
    }
    return seats;
  };
  const kill = async () => {
    for (const node of nodes) {
      const [worker] = node.workers();
      process.kill(worker, "SIGKILL");
      await until(() => node.workers().some((pid) => pid !== worker), `${node.name} has another worker`, 60_000);
      node.crash();
      await node.ready();
    }
    areDead = true;
  };
  const [anns, bens] = await Promise.all([takeRows(guests[0], "ABCD"), takeRows(guests[1], "EFGH"), kill()]);
  console.log(`${anns.length + bens.length} seats were bought meanwhile`);
  const { taken } = await (await fetch(`${nodes[0].url}/v1/state/show/lear`)).json();
  assert.deepEqual(taken, Object.fromEntries([...anns.map((name) => [name, { guest: "Ann" }]), ...bens.map((name) => [name, { guest: "Ben" }])]));
  for (const name of bens) await seat(guests[0], name, "sold (Ben)").waitFor();
  for (const name of anns) await seat(guests[1], name, "sold (Ann)").waitFor();
  assertQuiet(...guests);
}, { timeoutMs: 400_000 });

// ---- the picture of README.md ----

// Two pages side by side, as build/…/pictures/NAME.webp.
async function pictureOfBoth(name, left, right) {
  const shots = [];
  for (const page of [left, right]) {
    await page.mouse.move(0, 0);
    await page.evaluate(() => window.scrollTo(0, 0));
    shots.push((await page.screenshot()).toString("base64"));
  }
  const painter = await open();
  const webp = await painter.evaluate(async (shots) => {
    const canvas = document.createElement("canvas");
    const images = await Promise.all(shots.map(async (shot) => {
      const image = new window.Image();
      image.src = `data:image/png;base64,${shot}`;
      await image.decode();
      return image;
    }));
    const { width, height } = images[0];
    const gap = 20;
    Object.assign(canvas, { width: 2 * width + gap, height });
    const context = canvas.getContext("2d");
    context.roundRect(0, 0, width, height, 16);
    context.roundRect(width + gap, 0, width, height, 16);
    context.clip();
    images.forEach((image, i) => context.drawImage(image, i * (width + gap), 0));
    return canvas.toDataURL("image/webp", 0.8).split(",")[1];
  }, shots);
  fs.mkdirSync(pictures, { recursive: true });
  fs.writeFileSync(path.join(pictures, `${name}.webp`), Buffer.from(webp, "base64"));
}

const sold = { Cleo: "B5 B6 B7 B8", Dan: "D3 D4", Eve: "A6 A7", Finn: "E9 E10 E11", Gwen: "C1 C2", Hugo: "F5 F6 F7", Jon: "C11 C12", Leo: "H8 H9" };
const held = { Iris: "D9 D10", Kim: "G2 G3" };

test("two_guests_at_the_same_moment", async () => {
  for (const [guest, seats] of Object.entries({ ...sold, ...held })) {
    for (const name of seats.split(" ")) await call(nodes[0], "show/tempest", "hold", { guest, seat: name });
    if (guest in sold) await call(nodes[0], "show/tempest", "buy", { guest });
  }
  const looks = { viewport: { width: 620, height: 700 }, reducedMotion: "reduce" };
  const ann = await visit(nodes[0], "tempest", "Ann", { ...looks, colorScheme: "light" });
  const ben = await visit(nodes[1], "tempest", "Ben", { ...looks, colorScheme: "dark" });
  for (const [page, names] of [[ann, ["C6", "C7"]], [ben, ["E5", "E6"]]]) for (const name of names) await hold(page, name);
  await ann.getByRole("button", { name: "Buy 2 seats" }).click();
  await Promise.all([seat(ben, "C7", "sold (Ann)").waitFor(), seat(ann, "E6", "held (Ben)").waitFor()]);
  await pictureOfBoth("seats", ann, ben);
  await picture(ann, "seats");
  assertQuiet(ann, ben);
});

// ---- the page of docs/get-started.md ----

test("what_the_manual_shows_is_live", async () => {
  await call(nodes[0], "venue/opera", "book", { seat: 1, guest: "eve" });
  const [ann, ben] = await Promise.all(nodes.map((node) => open(`${node.url}/app/manual/`)));
  const seven = ben.getByRole("button", { name: "Seat 7", exact: true });
  await seven.waitFor();
  await ann.getByRole("button", { name: "Seat 7", exact: true }).click();
  await seven.waitFor({ state: "detached" });
  assert.equal(await ben.getByRole("button").count(), 18);
  assertQuiet(ann, ben);
});

await run({
  async before() {
    const folder = makeApplications();
    const web = path.join(folder, "web");
    await bundle(path.join(folder, "seats"), web);
    await bundle(path.join(folder, "manual"), path.join(web, "manual"));
    const worker = `node ${sdk}/dist/worker/main.js ${folder}/seats/app.ts ${folder}/manual/app.ts`;
    nodes = await startCluster({ plugins: [], web, settings: ["--worker", worker] });
  },
});
