/** States that come from outside: imported, or read anew from tables. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { type Calls, Entity, Refused } from "troupe";
import { World } from "troupe/test";
import { z } from "zod";
import { needs } from "./node.ts";

class Hall extends Entity {
  static override calls = { clear: "durable" } satisfies Calls<Hall>;
  name = "";
  guests: string[] = [];
  place = { rows: 0 };
  built = new Date(0);
  takenAt = 0;

  clear() {
    this.guests = [];
  }

  override view() {
    return this.guests.length;
  }

  override onTaken() {
    if (this.name === "closed") throw new Refused("FAILED_PRECONDITION", "the hall is closed");
    if (this.name === "loud") this.publish("here");
    this.takenAt = this.now;
    if (this.guests.length > 0) this.remind(this.clear, { after: 3_600_000 });
  }

  override onReread(before: Hall) {
    for (const guest of this.guests) if (!before.guests.includes(guest)) this.publish(guest);
  }
}

class Quota extends Entity {
  static override stateSchema = z.object({ limit: z.number().min(0).nullable() });
  limit: number | null = 10;
}

const ANN = { name: "opera", guests: ["ann"], built: "1875-01-05" };

describe("a state from outside", needs("troupe-world"), () => {
  test("is planned for once, however often it is imported", async () => {
    const world = new World(Hall);
    const hall = world.get(Hall, "a");
    await world.importState(hall, ANN);
    const { takenAt, built } = await world.state(hall);
    assert.equal(built.getUTCFullYear(), 1875);
    await world.advance(50 * 60_000);
    await world.importState(hall, ANN);
    assert.equal((await world.state(hall)).takenAt, takenAt);
    assert.equal(await world.view(hall), 1);
    await world.advance(11 * 60_000);
    assert.deepEqual((await world.state(hall)).guests, []);
  });

  test("changes nothing if it is refused", async () => {
    const world = new World(Hall);
    const hall = world.get(Hall, "a");
    await world.importState(hall, ANN);
    await assert.rejects(world.importState(hall, { nam: "x" }), /no field "nam"; known fields: name/);
    await assert.rejects(world.importState(hall, { place: { rows: "3" } }), /place\.rows: .*got a string/);
    await assert.rejects(world.importState(hall, { built: "5.1.1875" }), /built: .*got a string/);
    await assert.rejects(world.importState(hall, { name: "closed" }), { status: "FAILED_PRECONDITION" });
    await assert.rejects(world.importState(hall, { name: "loud" }), /neither send nor publish/);
    assert.deepEqual((await world.state(hall)).guests, ["ann"]);
    assert.equal((await world.reminders(hall)).length, 1);
  });

  test("is judged by the class's schema, if it has one", async () => {
    const world = new World(Quota);
    const quota = world.get(Quota, "a");
    await world.importState(quota, { limit: null });
    await assert.rejects(world.importState(quota, { limit: -1 }), /limit/);
    await assert.rejects(world.importState(quota, { limit: 1, more: 2 }), /no field "more"/);
    assert.equal((await world.state(quota)).limit, null);
  });

  test("is published as far as it is new, after a reread", async () => {
    const world = new World(Hall);
    const hall = world.get(Hall, "a");
    await world.reread(hall, ANN);
    await world.reread(hall, { guests: ["ann", "bob"] });
    assert.deepEqual(
      (await world.published()).map(({ event }) => event as string),
      ["ann", "bob"],
    );
    assert.equal(await world.view(hall), 2);
    await world.reread(hall, null);
    assert.equal(await world.exists(hall), false);
  });
});
