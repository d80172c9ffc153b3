/** A method's rule holds for the calls that entities and tasks make for a client. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Entity, type GivenUp, index, policy, Refused, table, task } from "../../src/index.ts";
import { type CallTerms, World } from "../../src/test/index.ts";

const DENIED = { status: "PERMISSION_DENIED" };
const WAYS = ["byAsk", "byAlso", "bySend", "byCast", "byReminder", "byReminderAndAlso", "byTask", "byHelper"] as const;

const edit = task({ attempts: 1 }, (page: string, t) => t.ask(Page, page).edit());
const list = task({ attempts: 1 }, async (name: "ofTeam" | "hidden", t) => {
  await t.query(Page, name, { eq: "core" });
  await t.ask(Page, "1").count();
});

/** Calls `edit` of a page in each way. */
abstract class Relay extends Entity {
  static ways = Object.fromEntries(WAYS.map((way) => [way, "durable"])) as Record<(typeof WAYS)[number], "durable">;

  async byAsk() {
    await this.ask(Page, "1").edit();
  }
  byAlso() {
    this.also(Page, "1").edit();
  }
  bySend() {
    this.send(Page, "1").edit();
  }
  byCast() {
    this.cast(Page, "1").edit();
  }
  byReminder() {
    this.remind(this.tryAsk, { after: 100 });
  }
  byReminderAndAlso() {
    this.remind(this.byAlso, { after: 100 });
  }
  byTask() {
    this.startTask(edit, "1");
  }
  async byHelper() {
    await this.ask(Helper, "next").byAsk();
  }
  override onGivenUp({ status }: GivenUp) {
    assert.equal(status, DENIED.status);
  }
  async tryAsk() {
    await this.byAsk().catch(() => {});
  }
}

const FOR_ANYBODY = Object.fromEntries(WAYS.map((way) => [way, "@anybody"]));

class Helper extends Relay {
  static override calls = { ...Relay.ways, list: "durable" } as const;

  list({ name }: { name: "ofTeam" | "hidden" }) {
    this.startTask(list, name);
  }
}

class Company extends Relay {
  static override calls = { ...Relay.ways, hire: "durable" } as const;
  static access = policy(this, {
    roles: async (company, caller) => (await company.staff.has(caller.name)) && "editor",
    calls: FOR_ANYBODY,
  });
  staff = table<boolean>();

  hire({ user }: { user: string }) {
    this.staff.set(user, true);
  }
}

class Team extends Relay {
  static override calls = Relay.ways;
  static access = policy(this, {
    roles: (team, caller) => caller.name === team.lead && "editor",
    parent: [Company, "company"],
    calls: FOR_ANYBODY,
  });
  company = "acme";
  lead = "lea";
}

class Page extends Entity {
  static override calls = { edit: "durable", count: "durable", editLater: "durable" } as const;
  static ofTeam = index(this, { by: "team" });
  static hidden = index(this, { by: "team" });
  static access = policy(this, {
    roles: (_page, caller) => caller.name === "ann" && "editor",
    parent: [Team, "team"],
    calls: { edit: "editor", editLater: "@anybody" },
    queries: { ofTeam: { of: Team, roles: "editor" } },
  });
  team = "core";
  edits = 0;

  edit() {
    this.count();
  }
  count() {
    this.edits++;
  }
  editLater() {
    this.send(Page, this.id).edit();
    this.cast(Page, this.id).edit();
    this.remind(this.edit, { after: 100 });
    this.startTask(edit, this.id);
  }
}

/** Returns a world, and a function that tells how many edits a call causes. */
async function setUp(t: TestContext) {
  const world = new World({ tasks: { edit, list } }, Helper, Company, Team, Page);
  t.after(() => world.close());
  const page = world.get(Page, "1", { trusted: true });
  await world.get(Company, "acme", { trusted: true }).hire({ user: "cy" });
  await page.count();
  const editsOf = async (call: () => Promise<unknown>) => {
    const before = (await world.state(page)).edits;
    await call().catch((error: unknown) =>
      assert.deepEqual(error instanceof Refused && { status: error.status }, DENIED),
    );
    await world.advance(6000); // the cached roles expire too
    return (await world.state(page)).edits - before;
  };
  return { world, editsOf };
}

const CALLERS: [CallTerms, number][] = [
  [{ caller: "ann" }, 1],
  [{ caller: "lea" }, 1],
  [{ caller: "cy" }, 1],
  [{ trusted: true }, 1],
  [{ caller: "eve" }, 0],
  [{}, 0],
];

for (const [kind, id] of [
  [Helper, "1"],
  [Team, "core"],
  [Company, "acme"],
] as const)
  test(`a rule holds for the calls of a ${kind.name}`, async (t) => {
    const { world, editsOf } = await setUp(t);
    for (const [terms, edits] of CALLERS)
      for (const way of WAYS) {
        if (way === "byReminderAndAlso" && edits === 0) continue; // a denied reminder is repeated
        const relay = world.get(kind as typeof Team, id, terms);
        assert.equal(await editsOf(() => relay[way]()), edits, `${way} ${JSON.stringify(terms)}`);
      }
  });

test("a parent's transaction does not wait for its own roles", async (t) => {
  const { world } = await setUp(t);
  const before = await world.now();
  await world.get(Team, "core", { caller: "lea" }).byAlso();
  const took = (await world.now()) - before;
  assert.ok(took < 50, `it began again, and took ${took} ms of virtual time`);
});

test("a denial says to call an internal method", async (t) => {
  const { world } = await setUp(t);
  await assert.rejects(world.get(Helper, "1", { caller: "eve" }).byAsk(), { ...DENIED, message: /internal method/ });
});

test("an entity's calls to itself are not checked", async (t) => {
  const { world, editsOf } = await setUp(t);
  assert.equal(await editsOf(() => world.get(Page, "1", { caller: "eve" }).editLater()), 4);
});

test("the rule of an index holds for a task", async (t) => {
  const { world, editsOf } = await setUp(t);
  const cases = [
    ["lea", "ofTeam", 1],
    ["eve", "ofTeam", 0],
    ["", "ofTeam", 0],
    ["eve", "hidden", 1],
  ] as const;
  for (const [caller, name, runs] of cases)
    assert.equal(await editsOf(() => world.get(Helper, "1", { caller }).list({ name })), runs, `${caller} ${name}`);
});
