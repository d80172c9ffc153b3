/** Tests what a state and its entries keep when code with other members loads them. */
import assert from "node:assert/strict";
import { randomInt, randomUUID } from "node:crypto";
import { test } from "node:test";
import { z } from "zod";
import { Entity, index, table } from "troupe";
import { World } from "troupe/test";
import { kindOf } from "../../src/worker/kinds.ts";
import { needs } from "../node.ts";

const WORLD = needs("troupe-world");

test("the defaults that vary are found", () => {
  class Mixed extends Entity {
    code = randomUUID();
    year = new Date().getFullYear();
    day = Math.floor(this.now / 86_400_000);
    rare = Math.random() < 1e-9;
    coin = randomInt(2);
    nested = { tokens: [randomUUID()] };
    creator = this.caller.name;
    epoch = new Date(0);
    name = this.id;
    tags = new Set(["a"]);
    entries = table<number>();
  }
  const [clock, random] = [Date, Math.random];
  assert.deepEqual(kindOf(Mixed).varying, ["code", "year", "day", "rare", "coin", "nested", "creator"]);
  assert.deepEqual([Date, Math.random], [clock, random]);
});

class Team extends Entity {
  static override calls = { show: "read" } as const;
  static byCode = index(this, { by: "code" });
  code: string = randomUUID();
  show() {
    return this.code;
  }
  override view() {
    return this.code;
  }
}

class Club extends Team {
  static override version = 1;
  static override upgrade(state: any) {
    return { ...state, code: randomUUID() };
  }
}

test("a varying default that was shown survives a crash", WORLD, async (t) => {
  const world = new World(Team, Club);
  t.after(() => world.close());
  for (const cls of [Team, Club]) {
    const team = world.get(cls, "a");
    await world.put(team, { later: 1 }, { version: 0 });
    const shown = await team.show();
    await world.crash();
    assert.equal(await world.view(team), shown);
    assert.equal(await team.show(), shown);
    assert.equal((await world.query(cls, "byCode", { eq: shown })).rows.length, 1);
    await world.get(cls, "b").show();
    assert.equal(await world.exists(world.get(cls, "b")), false);
  }
});

const Line = z.object({ n: z.number() });

class Order extends Entity {
  static override calls = { touch: "durable" } as const;
  static override stateSchema = z.object({ lines: z.array(Line) });
  lines: { n: number }[] = [];
  archive = table(Line);
  async touch() {
    const line = this.lines[0]!;
    line.n++;
    this.archive.set("a", line);
    const entry = (await this.archive.get("a"))!;
    this.archive.set("b", { ...entry, n: 0 });
  }
}

test("schemas do not strip unknown members from a state or an entry", WORLD, async (t) => {
  const world = new World(Order);
  t.after(() => world.close());
  const order = world.get(Order, "a");
  await world.put(order, { lines: [{ n: 1, remark: "gift" }] });
  await order.touch();
  await world.crash();
  assert.deepEqual((await world.state(order)).lines, [{ n: 2, remark: "gift" }]);
  assert.match(JSON.stringify((await world.entries(order, "archive"))[1]), /"n":0,"remark":"gift"/);
});
