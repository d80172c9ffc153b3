// Debian's Chromium, driven by playwright-core: pages, pictures of them, and what axe-core finds.
import fs from "node:fs";
import path from "node:path";
import { createRequire } from "node:module";
import { chromium } from "playwright-core";
import { cleanup } from "./harness.mjs";

const axe = fs.readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

// Where pictures are kept, as output of the build.
export const pictures = path.resolve(process.env.TROUPE_PICTURES ?? "build/pictures");

let running;

async function browser() {
  if (!running) {
    const args = ["--disable-gpu"]; // drawing in software is cheaper than emulating a GPU
    running = await chromium.launch({ executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium", args });
    cleanup(() => running.close());
  }
  return running;
}

// A browser of its own: nothing shared with the others (cookies, local storage). Errors of the page and
// requests that leave the machine are collected in page.complaints, to be looked at at the end.
//     options: those of playwright's newContext: colorScheme, viewport, timezoneId, …
export async function open(url, options = {}) {
  const context = await (await browser()).newContext({
    viewport: { width: 1280, height: 800 }, locale: "en-GB", timezoneId: "Europe/Berlin", ...options,
  });
  const page = await context.newPage();
  page.setDefaultTimeout(30000);
  page.complaints = [];
  page.on("pageerror", (error) => page.complaints.push(String(error)));
  page.on("requestfailed", (request) => {
    if (request.failure().errorText === "net::ERR_NETWORK_CHANGED")
      console.log(`Chromium dropped ${request.url()}, because another program changed the network interfaces`);
  });
  page.on("request", (request) => {
    const { protocol, hostname } = new URL(request.url());
    if (/^http/.test(protocol) && hostname !== "127.0.0.1") page.complaints.push(`asks ${request.url()}`);
  });
  if (url) await page.goto(url);
  return page;
}

// WCAG 2.2 AA and axe's own best practices. Throws with a line for each violation.
export async function checkAccessible(page) {
  // A page's policy forbids scripts from elsewhere, this one too, so the debugger brings it.
  await page.evaluate(axe);
  const { violations } = await page.evaluate(() => window.axe.run(document, { resultTypes: ["violations"] }));
  if (violations.length === 0) return;
  const lines = violations.flatMap((v) => v.nodes.map((n) => `${v.id}: ${v.help}\n  ${n.html}\n  ${n.failureSummary}`));
  throw new Error(`axe-core finds:\n${lines.join("\n")}`);
}

export const looks = [
  { look: "light", colorScheme: "light", viewport: { width: 1280, height: 800 } },
  { look: "dark", colorScheme: "dark", viewport: { width: 1280, height: 800 } },
  { look: "phone", colorScheme: "light", viewport: { width: 390, height: 844 } },
];

// Pictures of a page in all looks, as NAME-light.png and so on. With `accessible` each is checked, too.
// No page may be wider than its window.
export async function picture(page, name, { accessible = true, fullPage = true } = {}) {
  fs.mkdirSync(pictures, { recursive: true });
  const before = page.viewportSize();
  for (const { look, colorScheme, viewport } of looks) {
    await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
    await page.setViewportSize(viewport);
    await page.screenshot({ path: path.join(pictures, `${name}-${look}.png`), fullPage });
    const wide = await page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
    if (wide > 0) throw new Error(`${name}: ${wide} px wider than the window (${look})`);
    if (accessible) await checkAccessible(page);
  }
  await page.emulateMedia({ colorScheme: null, reducedMotion: null });
  await page.setViewportSize(before);
}

// A folder: the manual's pictures are made anew.
export const docs = process.env.TROUPE_DOCS_PICTURES;

// A small picture for people who read about the dashboard.
export async function forDocs(page, name, height = 800) {
  if (!docs) return;
  const devtools = await page.context().newCDPSession(page);
  const clip = { x: 0, y: 0, width: 1280, height, scale: 0.75 };
  const { data } = await devtools.send("Page.captureScreenshot", {
    format: "webp",
    quality: 80,
    clip,
    captureBeyondViewport: true,
  });
  fs.mkdirSync(docs, { recursive: true });
  fs.writeFileSync(path.join(docs, `${name}.webp`), Buffer.from(data, "base64"));
}
