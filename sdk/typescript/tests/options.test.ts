/** Every options object refuses keys that are meant as an option, and warns once of others. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as browser from "../src/browser/index.ts";
import { Client, Entity, log, notFound, table, task } from "../src/index.ts";
import { checkOptions, type OptionRules } from "../src/options/check.ts";
import * as clients from "../src/options/clients.ts";
import * as entities from "../src/options/entities.ts";
import { World } from "../src/test/index.ts";
import { kindOf } from "../src/worker/kinds.ts";

class User extends Entity {
  static override calls = { run: "durable", page: "read" } as const;
  logins = table<number>();
  lines = log<string>();
  run(_?: unknown) {}
  page(request: any) {
    return this.logins.first(request.limit + 1, request);
  }
}

const mail = task({ name: "mail" }, () => {});
const user: any = new User();
const nobody = "127.0.0.1:1";
const [node, page]: any[] = [new Client(nobody), new browser.Client(`http://${nobody}`)];
const ALL = Object.values({ ...clients, ...entities }).filter((one) => typeof one === "object") as OptionRules[];

test("a misspelled or misplaced option is refused with the right name", async () => {
  const uses: [() => unknown, RegExp][] = [
    [() => user.remind(user.run, { cron: "@daily", timezone: "Asia/Tokyo" }), /`timezone`: use `zone`/],
    [() => user.remind(user.run, { every: 1000, catch_up: "each" }), /use `catchUp`/],
    [() => user.remind(user.run, { after: 1, lable: "a" }), /use `label`/],
    [() => user.remind(user.run, { after: 1, request: {} }), /third argument/],
    [() => user.forget(user.run, { label: "a" }), /label must be a string/],
    [() => user.startTimer(user.run, { after: 1, every: 1 }), /use `remind`/],
    [() => user.send(User, "a", { delay: 1 }), /use `after`/],
    [() => user.send(User, "a", 5000), /expected an options object, not a number/],
    [() => user.send(User, "a").run({}, { after: 1 }), /after the entity's id/],
    [() => user.send("user", "a").run({}, { after: 1 }), /after the entity's id/],
    [() => user.cast(User, "a", { after: 1 }), /only `send`/],
    [() => user.also(User, "a", { after: 1 }), /only `send`/],
    [() => user.ask(User, "a", { timeoutMs: 1 }), /use `timeout`/],
    [() => user.startTask(mail, {}, { attempts: 1 }), /pass it to `task`/],
    [() => user.startTask(mail, {}, { onDone: user.run }), /use `done`/],
    [() => user.startTask(mail, {}, user.run), /not a function/],
    [() => user.cancelTask(mail, { id: "a" }), /use `label`/],
    [() => task({ retries: 1 } as never, () => {}), /use `attempts`/],
    [() => task({ colour: 1 } as never, () => {}), /unknown task option `colour`/],
    [() => user.logins.first(9, { startAfter: "a" }), /use `after`/],
    [() => user.logins.first(9, { reverse: true }), /`last`/],
    [() => user.lines.last(9, { lt: 3 }), /use `before`/],
    [() => user.lines.last(9, { prefix: "a" }), /only a table/],
    [() => user.logins.clear({ prefix: "a" }), /deletes all entries/],
    [() => user.logins.set("a", 1, { ttl: 60 }), /do not expire/],
    [() => notFound("", { details: 1 } as never), /use `data`/],
    [() => new Client(nobody, { tokn: "a" } as never), /use `token`/],
    [() => new Client({ token: "a" } as never), /first argument/],
    [() => new browser.Client("", { ack: "durable" } as never), /to a call/],
    [() => page.watch("a", { onMessage() {} }), /use `hear`/],
    [() => node.watch("a", { hear() {} }), /for await/],
    [() => browser.follow({} as never, () => Promise.resolve([]), { max: 1 } as never), /use `limit`/],
    [() => new World({ task: {} } as never, User), /use `tasks`/],
  ];
  for (const client of [node, page]) {
    uses.push(
      [() => client.get("user", "a").run({}, { idempotencyKey: "k" }), /use `key`/],
      [() => client.get("user", "a", { durabel: true }).run(), /use `durable`/],
      [() => client.state("user/a", { token: "a" }), /identity/],
      [() => client.transaction((t: any) => [t("user", "a").run()], { idempotency_key: "k" }), /use `key`/],
      [() => client.transaction((t: any) => [t("user", "a").run({}, { key: "k" })]), /pass it to `transaction`/],
      [() => client.watch("a", { since: "1" }), /use `after`/],
    );
  }
  for (const [use, expected] of uses) await assert.rejects(Promise.resolve().then(use), expected, String(use));
});

test("the terms of a method are checked when the class loads", () => {
  class Bank extends Entity {
    static override calls = { mint: { keep: "durable", private: true } } as never;
    mint() {}
  }
  assert.throws(() => kindOf(Bank), /Bank\.mint has an unknown method option `private`: use `internal`/);
});

test("other keys cause one warning, and the call goes through", (t) => {
  const warn = t.mock.method(console, "warn", () => {});
  for (let i = 0; i < 3; i++) user.remind(user.run, { after: 1, note: "a", timezone: undefined });
  user.remind(user.run, { cron: "@daily", zone: "UTC", tz: "UTC" });
  assert.equal(["a"].map(notFound as never).length, 1);
  const texts = warn.mock.calls.map(({ arguments: [text] }) => String(text));
  assert.equal(texts.length, 2);
  assert.match(texts[0]!, /unknown remind option `note` is ignored\. The options are at, after/);
  assert.match(texts[1]!, /`tz` is ignored/);
});

test("each option is recognized in another case and with two letters swapped", () => {
  assert.ok(ALL.length > 20);
  for (const rules of ALL) {
    for (const name of Object.keys(rules.known)) {
      checkOptions(rules, { [name]: 1 });
      for (const typo of [name.toUpperCase(), name.slice(0, -2) + name.at(-1) + name.at(-2)].filter((t) => t !== name))
        assert.throws(() => checkOptions(rules, { [typo]: 1 }), new RegExp(`use \`${name}\``));
    }
  }
});

test("a method's whole request still serves as a range", async (t) => {
  const warn = t.mock.method(console, "warn", () => {});
  const world = new World(User);
  const ann = world.get(User, "ann");
  assert.deepEqual(await ann.page({ limit: 5, from: "bob", query: "a", after: "a", end: null }), []);
  await assert.rejects(ann.page({ limit: 5, startAfter: "a" }), { status: "INVALID_ARGUMENT", message: /`after`/ });
  assert.throws(() => world.get(User, "ann", { user: "bob" } as never).run(), /use `caller`/);
  assert.equal(warn.mock.callCount(), 1, "only `from` looks like a bound");
  assert.deepEqual(await user.page({ limit: 5 }), [], "without a node, too");
  await world.close();
});
