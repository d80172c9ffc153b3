// Failures, entity lists and history on two nodes with an ACL: what the nodes report, and how the dashboard shows it.
import assert from "node:assert/strict";
import { createHash, randomUUID } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { open, picture } from "./browser.mjs";
import { call, startCluster } from "./cluster.mjs";
import { cleanup, run, test, until } from "./harness.mjs";

const TRACE = "4bf92f3577b34da6a3ce929d0e0e4736";
const HOSTILE = `<img src=x onerror=alert(1)>/?#%&${"w".repeat(120)}`;
const hostileNote = `note/${encodeURIComponent(HOSTILE)}`;
const ids = Array.from({ length: 24 }, (_, i) => `n${i}`);
let nodes;

async function start() {
  const root = fileURLToPath(new URL("../..", import.meta.url));
  const acl = path.join(fs.mkdtempSync(path.join(os.tmpdir(), "troupe-acl-")), "acl");
  cleanup(() => fs.rmSync(path.dirname(acl), { recursive: true }));
  const users = ["operate", "observe", "pattern", "named"].map((role) =>
    `bind ${role} ${role}-user\ntoken ${createHash("sha256").update(role).digest("hex")} ${role}-user\n`);
  fs.writeFileSync(acl, `allow pattern $node *\nallow named $node failures\n${users.join("")}`);
  const worker = `env PYTHONPATH=${root}sdk/python/src python3 -B -m troupe ${root}tests/web/failing_app.py`;
  nodes = await startCluster({ plugins: [], settings: ["--worker", worker, "--worker-copies", "1", "--task-grace", "0",
    "--lease-ttl", "30s", "--worker-timeout", "1m", "--worker-wait", "2m", "--acl", acl,
    "--trace-url", "https://traces.example/{trace_id}?view=all"] });
  await until(async () => {
    const { members } = await ask("members");
    return members.length === 2 && members.every(({ owned, proposed }) => owned > 0 && owned === proposed);
  }, "both nodes have their partitions");
}

// Repeats a call that a slow machine has failed.
async function act(entity, method, request, role = "operate") {
  const headers = { Authorization: `Bearer ${role}`, traceparent: `00-${TRACE}-00f067aa0ba902b7-01` };
  if (!`${entity}${method}`.includes("$")) headers["Idempotency-Key"] = randomUUID();
  const attempt = () => call(nodes[0], entity, method, request, headers).then((reply) => ({ reply }), (error) => {
    if (!/: (UNAVAILABLE|UNKNOWN|DEADLINE_EXCEEDED):/.test(error.message) || method === "poke") throw error;
  });
  return (await until(attempt, `${method} is answered`, 120_000)).reply;
}
const ask = (method, request, role) => act("$node/self", method, request, role);

async function groups(list, method = "failures", role = "operate") {
  const replies = await Promise.all(nodes.map(({ name }) => act(`$node/${name}`, method, {}, role)));
  return replies.flatMap((reply) => reply[list] ?? []);
}

const look = (hash, role, use) => async () => {
  const page = await open(`${nodes[0].url}/${hash}`);
  await page.getByLabel("Your token").fill(role);
  await Promise.all([page.waitForEvent("load"), page.keyboard.press("Enter")]);
  await use(page, (name) => page.getByRole("region", { name, exact: true }));
  assert.deepEqual(page.complaints, []);
  await page.context().close();
};

test("every_sort_of_failure_is_reported", async () => {
  await act("clock/1", "wind");
  await assert.rejects(act("broken/1", "poke"));
  await assert.rejects(act("note/big", "grow"), /RESOURCE_EXHAUSTED/);
  const expected = [
    "broken.start start KeyError",
    "clock.charge task ConnectionError",
    "clock.charged done KeyError",
    "clock.ring reminder FailedPrecondition",
    "clock.tick timer KeyError",
    "clock.transact reminder Failed transaction",
    "note.grow call Rejected result",
    "note.join also KeyError",
    "note.receive send KeyError",
    "note.decline send Parked message",
  ];
  const line = (group) => `${group.kind}.${group.method} ${group.examples[0].via} ${group.error_class}`;
  let found;
  const missing = () => expected.filter((one) => !found.map(line).includes(one));
  await until(async () => ((found = await groups("failures")), missing().length === 0), "all have failed")
    .finally(() => assert.deepEqual(missing(), [], found.map(line).join("\n")));
  const { frame, examples: [example] } = found.find(({ method }) => method === "receive");
  assert.match(frame, /failing_app.py:\d+$/);
  assert.deepEqual([Buffer.from(example.id, "base64").toString(), example.sender, example.trace_id], ["inbox", "clock/1", TRACE]);
  assert.deepEqual((await groups("refusals")).map(line), ["note.decline send FAILED_PRECONDITION"]);
});

test("examples_and_lists_need_a_rule_that_names_them", async () => {
  for (const role of ["observe", "pattern"]) {
    await assert.rejects(ask("failures", {}, role), /PERMISSION_DENIED/);
    await assert.rejects(ask("saved_entities", { kind: "note" }, role), /PERMISSION_DENIED/);
  }
  assert.ok((await groups("failures", "failures", "named"))[0].examples[0].text);
  const counts = await groups("failures", "failure_counts", "observe");
  assert.ok(counts.length > 0 && counts.every((group) => group.count > 0 && group.examples.length === 0 && !group.stack));
  for (const request of [{}, { kind: "a b" }, { kind: "note", rows: 1e9 }])
    await assert.rejects(ask("saved_entities", request), /INVALID_ARGUMENT/);
});

test("a_set_shows_its_elements", async () => {
  await act("note/n0", "tag", { tags: { $set: ["urgent"] } });
  await look("#/entity/note/n0?read=1", "operate", (_, region) => region("History").getByText(/urgent/).waitFor({ state: "attached" }))();
});

test("a_failure_leads_to_history_and_text_stays_text", look("", "operate", async (page, region) => {
  for (const id of ids) {
    await act(`note/${id}`, "write", { text: id });
    await assert.rejects(act(`note/${id}`, "fail", { text: id }), /INTERNAL/);
    await act(hostileNote, "write", { text: HOSTILE, card: "4242-4242" });
  }
  await assert.rejects(act(hostileNote, "fail", { text: HOSTILE }), /INTERNAL/);
  const parts = (await groups("failures")).filter(({ method }) => method === "fail");
  assert.equal(parts.length, 2, "both nodes have the group");
  const row = region("Failures").getByRole("row", { name: "ValueError in note.fail" });
  await row.getByRole("cell", { name: String(parts[0].count + parts[1].count), exact: true }).waitFor();
  await region("Parked work").getByRole("link", { name: "clock/1" }).waitFor();
  await region("Kinds").getByRole("row", { name: "clock" }).getByText(/^[1-9]\d %$/).waitFor();
  const check = async (name, place) => {
    await place.getByText(HOSTILE).first().waitFor();
    assert.equal(await page.locator("main img").count(), 0);
    await picture(page, `dashboard-${name}`);
  };
  await check("application", row);

  await row.getByRole("link").click();
  await check("failure", region("Examples"));
  assert.equal(await region("Examples").getByRole("listitem").count(), 5);
  const trace = page.getByRole("link", { name: "trace 4bf92f35" }).first();
  assert.equal(await trace.getAttribute("href"), `https://traces.example/${TRACE}?view=all`);

  await page.getByRole("link", { name: `note/${HOSTILE}` }).click();
  const shows = (n) => until(async () => (await region("History").getByRole("heading", { level: 3 }).count()) === n, `${n} records`);
  await shows(20);
  await region("History").getByText(`ValueError: ${HOSTILE}`).waitFor();
  assert.doesNotMatch(await page.content(), /4242-4242/);
  await region("History").getByRole("button", { name: "Older" }).click();
  await shows(5);
  await region("History").locator("summary").first().click();
  await check("history", region("History"));
  await page.getByRole("button", { name: "text", exact: true }).click();
  await shows(1);
  await page.getByRole("button", { name: "Clear filter" }).click();
  await shows(20);
}), { timeoutMs: 400_000 });

test("a_kind_lists_its_entities_in_pages", look("#/kind/note", "operate", async (page, region) => {
  const links = region("Entities").getByRole("link");
  await links.nth(19).waitFor();
  const first = await links.allTextContents();
  await page.getByRole("button", { name: "Next" }).click();
  await links.nth(19).waitFor({ state: "detached" });
  await links.first().waitFor();
  const names = [...first, ...(await links.allTextContents())].filter((name) => /^note\/n\d/.test(name));
  assert.deepEqual(names.sort(), ids.map((id) => `note/${id}`).sort());
  assert.ok(await page.getByRole("button", { name: "Next" }).isDisabled());

  await page.goto(`${nodes[0].url}/#/kind/clock`);
  await region("Methods").getByRole("row", { name: "ring" }).getByText("mostly ").waitFor();
  await links.click();
  await page.getByText("This kind keeps no history").waitFor();
}));

test("a_sender_is_marked_even_if_its_record_omits_the_message", look("", "operate", async (page, region) => {
  await act("note/author", "announce", { count: 101 });
  for (const [to, mark] of [["reader0", "sent hear"], ["reader100", "may have sent hear"]]) {
    await page.goto(`${nodes[0].url}/#/entity/note/author?read=1&sent=${encodeURIComponent(`hear note/${to}`)}`);
    await region("History").getByText(mark, { exact: true }).waitFor();
  }
}));

test("a_node_whose_failures_are_missing_is_named", look("", "operate", async (page) => {
  const json = { title: "UNAVAILABLE", detail: "the node cannot be reached" };
  await page.route(/web-2\/failures/, (route) => route.fulfill({ status: 503, contentType: "application/problem+json", json }));
  await page.getByText("The failures of web-2 are missing").waitFor();
}));

test("an_observer_sees_counts_only", look("", "observe", async (page) => {
  await page.getByRole("link", { name: "ValueError in note.fail" }).waitFor();
  await page.getByText("Examples and error messages need the role operate").waitFor();
  await page.goto(`${nodes[0].url}/#/kind/note`);
  await page.getByText("Listing entities needs the role operate").waitFor();
  await page.goto(`${nodes[0].url}/#/entity/note/n1?read=1`);
  await page.getByText("Reading history needs the role operate").waitFor();
  await act("clock/1", "$get");
  await page.goto(`${nodes[0].url}/#/entity/clock/1`);
  await page.locator("section", { hasText: "Outbox" }).getByText("$plans").waitFor();
}));

test("a_flood_of_refusals_keeps_the_failures", async () => {
  const keys = async () => (await groups("failures")).map(({ key }) => key);
  const before = await keys();
  for (let i = 0; i < 260; i++) await assert.rejects(act(hostileNote, "decline_with", { code: `c${i}` }), /FAILED_PRE/);
  assert.equal((await groups("refusals")).filter(({ method }) => method === "decline_with").length, 256);
  const after = await keys();
  assert.ok(before.every((key) => after.includes(key)));
});

await run({ before: start });
