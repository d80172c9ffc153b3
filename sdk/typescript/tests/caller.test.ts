/** Callers in a world, whose node is a real one. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type Caller, type Calls, Entity, type GivenUp, Refused } from "troupe";
import { World } from "troupe/test";
import { needs } from "./node.ts";

const NOBODY: Caller = { name: "", proof: "none", claims: {}, through: "", onBehalf: false };
const ANN: Caller = { ...NOBODY, name: "ann", proof: "jwt" };

/** Notes because of whom its methods run. */
class Desk extends Entity {
  static override calls = {
    who: "read",
    hold: "durable",
    relay: "durable",
    take: "durable",
    plan: "durable",
  } satisfies Calls<Desk>;
  seen: string[] = [];

  note({ what }: { what: string }): void {
    this.seen.push(`${what} ${this.caller.name}${this.caller.onBehalf ? "+" : ""}`);
  }

  who(): Caller {
    assert.deepEqual(this.call.caller, this.caller);
    Object.assign(this.caller.claims, { spoilt: true }); // no call must see this
    return this.caller;
  }

  async hold(): Promise<void> {
    await sleep(1000); // of the world's time
  }

  async relay(): Promise<Caller> {
    return await this.ask(Desk, "other").who();
  }

  take({ what }: { what: string }): void {
    if (what === "wrong") throw new Refused("PERMISSION_DENIED", "no");
    this.note({ what });
  }

  plan(): void {
    this.cast(Desk, this.id).take({ what: "cast" });
    this.send(Desk, this.id, { after: 2000 }).take({ what: "send" });
    this.send(Desk, this.id, { after: 3000 }).take({ what: "wrong" });
    this.remind(this.due, { after: 60_000 });
  }

  async due(): Promise<void> {
    this.note({ what: "reminder" });
    this.seen.push((await this.relay()).name);
  }

  override onGivenUp({ status }: GivenUp): void {
    this.note({ what: status });
  }
}

/** Was written when entities had no `caller`. */
class Phone extends Entity {
  static override calls = { ring: "durable" } as const;
  // @ts-expect-error -- the compiler asks for another name, but what is built runs
  override caller = "";

  ring({ number }: { number: string }): string[] {
    const before = this.caller;
    this.caller = number;
    return [before, this.call.caller.name];
  }
}

describe("callers", needs("troupe-world"), () => {
  test("the test says who calls", async () => {
    const world = new World(Desk);
    assert.deepEqual(await world.get(Desk, "a", { caller: "ann" }).who(), ANN);
    assert.deepEqual(await world.get(Desk, "a").who(), NOBODY);
    const caller: Caller = { name: 'ä"|n', proof: "token", claims: { shops: [7] }, through: "web", onBehalf: true };
    assert.deepEqual(await world.get(Desk, "a", { caller }).who(), caller);
    await assert.rejects(async () => await world.get(Desk, "a", { caller: "a".repeat(256) }).who(), /255 bytes/);
  });

  test("calls of one invocation have their own callers", async () => {
    const world = new World(Desk);
    const ann = { ...ANN, claims: { shop: 7 } };
    const callers = [ann, ann, NOBODY, ann, ANN, { ...ANN, name: "bob" }, NOBODY];
    const held = world.get(Desk, "a").hold(); // the others gather behind it
    const desks = callers.map((caller) => world.get(Desk, "a", { caller }));
    const begun = desks.map((desk) => [desk.who(), desk.relay()] as const);
    await held;
    for (const [i, caller] of callers.entries()) {
      assert.deepEqual(await begun[i]![0], caller);
      assert.deepEqual(await begun[i]![1], { ...caller, onBehalf: caller !== NOBODY });
    }
  });

  test("what a call causes is on behalf of its caller", async () => {
    const world = new World(Desk);
    const desk = world.get(Desk, "a", { caller: "ann" });
    await desk.plan();
    await world.advance(10_000);
    assert.deepEqual(new Set((await world.sent()).map((message) => message.onBehalfOf)), new Set(["ann"]));
    await world.crash();
    assert.equal((await world.reminders(desk))[0]?.onBehalfOf, "ann");
    await world.advance(120_000);
    const { seen } = await world.state(desk);
    assert.deepEqual(seen, ["cast ann+", "send ann+", "PERMISSION_DENIED ann+", "reminder ann+", "ann"]);
  });

  test("a field named caller stays a field", async () => {
    const kind = Phone as never; // the types ask for another name
    const phone = new World(kind).get(Phone, "a", { caller: "ann" });
    assert.deepEqual(await phone.ring({ number: "555" }), ["", "ann"]);
    assert.deepEqual(await phone.ring({ number: "556" }), ["555", "ann"]);
  });
});
