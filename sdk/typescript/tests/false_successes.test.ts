/** Deleted entities stay deleted, a failed view fails alone, and World reports the node's errors. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { Entity, failedPrecondition, table, task } from "../src/index.ts";
import { World } from "../src/test/index.ts";

const DAY = 86_400_000;
const IDLE = ["ignore", "glance", "tidy"] as const;

class Project extends Entity {
  static override calls = {
    rename: "durable",
    erase: "durable",
    ignore: "durable",
    glance: "volatile",
    tidy: "durable",
    note: "durable",
    plan: "durable",
  } as const;
  name = "";
  code: string = randomUUID();
  notes = table<number>();
  rename() {
    this.name = "Eng";
  }
  erase() {
    this.delete();
  }
  ignore() {}
  glance() {}
  tidy() {
    this.notes.delete("a");
    this.forget(this.ignore);
    this.publish("tidied");
    this.send(Issue, "told").count();
  }
  note() {
    this.notes.set("a", 1);
  }
  plan() {
    this.remind(this.ignore, { after: DAY });
  }
  override view() {
    return this.name;
  }
}

class Issue extends Entity {
  static override calls = { count: "durable", tell: "durable", include: "durable", lock: "durable" } as const;
  n = 0;
  count() {
    this.n++;
  }
  tell({ method }: { method: (typeof IDLE)[number] }) {
    this.send(Project, "1")[method]();
  }
  include() {
    this.also(Project, "1").ignore();
  }
  lock() {
    throw failedPrecondition("the issue is locked");
  }
}

const think = task({}, async () => 1);

class Page extends Entity {
  static override calls = { resize: "durable", start: "durable", plan: "durable" } as const;
  size = 0;
  resize({ size }: { size: number }) {
    this.size = size;
  }
  start() {
    this.startTask(think, {}, { done: this.thought });
  }
  thought() {
    this.also(Issue, "1").lock();
  }
  plan() {
    this.remind(this.shout, { after: 1000 });
  }
  shout() {
    this.publish("x".repeat(70_000));
  }
  override view() {
    return "x".repeat(this.size);
  }
}

test("what changes nothing leaves an entity deleted", async () => {
  await using world = new World(Project, Issue);
  const [project, issue] = [world.get(Project, "1"), world.get(Issue, "1")];
  await project.rename();
  await project.erase();
  for (const method of IDLE) {
    await issue.tell({ method });
    await project[method]();
    assert.equal(await world.exists(project), false, method);
    await world.move();
  }
  await issue.include();
  assert.equal(await world.exists(project), false);
  assert.equal((await world.state(world.get(Issue, "told"))).n, 2);

  for (const method of ["rename", "note", "plan"] as const) {
    await issue.tell({ method: "ignore" });
    await project[method]();
    await world.move();
    assert.equal(await world.exists(project), true, method);
    await project.erase();
  }
});

test("only a call creates a new entity without a change", async () => {
  await using world = new World(Project, Issue);
  const project = world.get(Project, "1");
  await world.get(Issue, "1").tell({ method: "ignore" });
  assert.equal(await world.exists(project), false);
  await project.ignore();
  assert.equal(await world.exists(project), true);
});

test("a failed view is reported, and keeps the change", async () => {
  await using world = new World({ tasks: { think } }, Page, Issue);
  const page = world.get(Page, "1");
  for (const [size, why] of [
    [70_000, "70002 bytes"],
    [-1, "Invalid count"],
  ] as const) {
    await assert.rejects(page.resize({ size }), new RegExp(`page/1 view: .*${why}`));
    assert.equal((await world.state(page)).size, size);
    await assert.rejects(world.view(page), new RegExp(`the view of page/1 failed: .*${why}`));
    await page.resize({ size: 1 });
    assert.equal(await world.view(page), "x");
  }
});

for (const [method, why] of [
  ["start", /issue\/1 refused the transaction: the issue is locked/],
  ["plan", /the result of a handler was rejected .*the event has 70002 bytes/],
] as const) {
  test(`the error that the node logs after ${method} is reported`, async () => {
    await using world = new World({ tasks: { think } }, Page, Issue);
    const page = world.get(Page, "1");
    await assert.rejects(
      page[method]().then(() => world.advance(2000)),
      why,
    );
  });
}
