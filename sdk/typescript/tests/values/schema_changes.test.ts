/** Tests declared renames, and the answers to `troupe reload --check`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { Entity, type EntityClass } from "../../src/worker/entity.ts";
import { Invocations } from "../../src/worker/invocations.ts";
import type { State } from "../../src/worker/fields.ts";
import { kindOf } from "../../src/worker/kinds.ts";
import { type CallFrame, decodeInvocation } from "../../src/worker/protocol/messages.ts";
import { NOBODY } from "../../src/worker/surroundings.ts";

/** Returns the result of the last call. */
function run(cls: EntityClass, state: State | null, ...calls: CallFrame[]): any[] {
  const invocations = new Invocations(new Map([["k", kindOf(cls)]]), NOBODY);
  return JSON.parse(invocations.run(decodeInvocation([1, "k", "a", state, 0, false, calls]), () => {})!)[1].at(-1);
}

const ADD: CallFrame = ["call", "add", null, 0, 1, {}];
const JUDGE: CallFrame = ["judge", "", null, 0, 1, {}];

class Account extends Entity {
  static override calls = { add: "durable" } as const;
  static override renamed: Record<string, string> = { funds: "cents" };
  funds = 0;
  add() {
    this.funds++;
  }
}

test("the state keeps the old name", () => {
  assert.deepEqual(run(Account, null, ADD, ADD)[2], { cents: 2 });
  assert.deepEqual(run(Account, { cents: 5 }, ADD, ADD)[2], { cents: 7 });
  assert.deepEqual(run(Account, { funds: 5 }, ADD)[2], { cents: 6 });
  assert.deepEqual(run(Account, { cents: 5, funds: 1, x: 1 }, ADD)[2], { cents: 6, funds: 1, x: 1 });
  assert.deepEqual(run(Account, { cents: 5 }, JUDGE)[2], { cents: 5 });
  assert.equal(run(Account, { funds: 5 }, JUDGE)[0], "refused");
});

test("chains, subclasses and a field called renamed", () => {
  class Savings extends Account {
    static override renamed = { c: "b", b: "a" };
    c = new Set<number>();
    renamed = true;
  }
  assert.deepEqual(run(Savings, { a: new Set([3]) }, ADD)[2], { cents: 1, a: { $set: [3] }, renamed: true });
});

function declaring(renamed: any): EntityClass {
  return class Other extends Account {
    static override renamed = renamed;
    a = 0;
  };
}

test("a static member called renamed of another form is refused", () => {
  for (const own of [7, null, ["a"], new Map([["a", "b"]]), () => "a", { a: 1 }])
    assert.throws(() => kindOf(declaring(own)), /has an invalid static member/);
});

test("mistakes", () => {
  assert.throws(() => kindOf(declaring({ old: "a" })), /has no field old/);
  assert.throws(() => kindOf(declaring({ a: "cents" })), /both be stored/);
  assert.throws(() => kindOf(declaring({ a: "x", x: "y", y: "x" })), /cycle/);
  class Checked extends Account {
    static override stateSchema = z.object({ funds: z.number() });
  }
  assert.throws(() => kindOf(Checked), /use the old name, cents/);
});

class Cart extends Entity {
  static override version = 1;
  static override upgrade = (state: any) => ({ owner: state.user });
  owner = "";
  address = { zip: "" };
}

function check(cls: EntityClass, state: State, version = 1): string[] {
  const request = { item: "state", json: JSON.stringify(state), version };
  const findings: string[][] = run(cls, null, ["check", "$check", request, 0, 1, {}])[1];
  return findings.map((finding) => finding.slice(0, 2).join(" "));
}

test("findings about a state with both names", () => {
  assert.deepEqual(check(Account, { cents: 1, funds: 2 }), ["field_shadowed funds"]);
  assert.deepEqual(check(Account, { cents: 1, funds: 0 }), ["empty_field_shadowed funds"]);
  assert.deepEqual(check(Account, { funds: 2 }), []);
});

test("findings about states", () => {
  assert.deepEqual(check(Cart, { user: "ann" }, 0), []);
  assert.deepEqual(check(Cart, { user: "ann", n: [], x: null }), ["field_gone user", "empty_field_gone n"]);
  assert.deepEqual(check(Cart, { owner: 1 }), ["type_changed owner"]);
  assert.deepEqual(check(Cart, { address: { code: "1" } }), ["field_gone address.code"]);
  assert.deepEqual(check(Cart, { owner: null, address: { zip: "1", more: 1 } }), []);
  class Either extends Cart {
    static override stateSchema = z.object({ owner: z.union([z.string(), z.number()]) });
  }
  assert.deepEqual(check(Either, { owner: 1 }), []);
  assert.deepEqual(check(Either, { owner: true }), ["type_changed "]);
});
