/** How a class declares its policy, and which declarations stop the worker. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runInThisContext } from "node:vm";
import { type Calls, Entity, policy, table } from "../../src/index.ts";
import { shared } from "../../src/shared.ts";
import { kindOf } from "../../src/worker/kinds.ts";
import { Booking, Org } from "./kinds.ts";

class Base extends Entity {
  static override calls = { openUp: "durable", tidy: { keep: "durable", internal: true } } satisfies Calls<Base>;
  up = "";
  tags = ["a"];
  members = table<string>();
  openUp() {}
  tidy() {}
}

/** Returns the kind of a subclass with this body, which no compiler has changed. */
function declared(body: string, make = policy) {
  return kindOf(
    runInThisContext(`(Base, policy) => class Folder extends Base { ${body} }`)(class extends Base {}, make),
  );
}

test("hello has the rules under their external names", () => {
  assert.deepEqual(kindOf(Org).policy!.describe(), {
    calls: { found: "@user", set_role: "owner", add_gig: "owner staff" },
    view: "owner staff",
    output: "",
    parent: undefined,
  });
  assert.equal(Reflect.get(kindOf(Booking).policy!.describe(), "parent"), "org");
});

test("the nearest class wins, under any name", () => {
  class Folder extends Base {
    static rules = policy(this, { parent: [Folder, "up"], view: "a" });
  }
  class Heir extends Folder {}
  class Other extends Heir {
    static access = policy(this, { parent: ["org", "up"], view: "b" });
  }
  assert.deepEqual(kindOf(Heir).policy!.describe(), { calls: {}, view: "a", output: "", parent: "folder" });
  assert.deepEqual(kindOf(Other).policy!.describe(), { calls: {}, view: "b", output: "", parent: "org" });
  assert.equal(kindOf(Base).policy, undefined);
});

test("the compiler knows the methods and fields", () => {
  class Wrong extends Base {
    // @ts-expect-error: no such method
    static a = policy(this, { calls: { close: "owner" } });
    // @ts-expect-error: no such field
    static b = policy(this, { parent: [Org, "down"] });
    // @ts-expect-error: `true` is not a role
    static c = policy(this, { roles: (wrong, caller) => wrong.up === caller.name });
  }
  assert.throws(() => kindOf(Wrong), /two policies/);
});

test("invalid options are errors", () => {
  for (const [options, error] of [
    ["", /without options/],
    ["{ entries: {} }", /unknown policy option `entries`/],
    ["{ roles: 'owner' }", /must be a function/],
    ["{ calls: ['openUp'] }", /must be an object/],
    ["{ calls: { close: 'a' } }", /close has a rule, but is not a method/],
    ["{ calls: { tidy: 'a' } }", /is internal/],
    ["{ calls: { openUp: true } }", /must be a role or an array/],
    ["{ view: '@users' }", /built-in roles are/],
    ["{ view: 'a b' }", /without spaces/],
    ["{ view: '*' }", /without spaces/],
    ["{ output: 'é'.repeat(32) }", /1 to 63 bytes/],
    ["{ view: Array.from({ length: 33 }, (_, i) => 'r' + i) }", /32 roles at most/],
    ["{ parent: [undefined, 'up'] }", /a kind and a field/],
    ["{ parent: ['Org', 'up'] }", /a kind and a field/],
    ["{ parent: ['org', 'down'] }", /not a field/],
    ["{ parent: ['org', 'members'] }", /not a field/],
    ["{ parent: ['org', 'tags'] }", /a string or a number/],
  ] as const)
    assert.throws(() => declared(`static access = policy(this, ${options})`), error, options);
});

test("a policy that would be ignored is an error", () => {
  for (const body of [
    "access = policy(this, {})",
    "access = policy(Folder, {})",
    "static access = policy({})",
    "static access = policy(Base, {})",
    "static #access = policy(this, {})",
    "static { policy(this, {}) }",
    "static get access() { return policy(this, {}) }",
    "static access = { calls: { openUp: 'owner' } }",
    "static rules = { view: '@user' }",
    "access = { calls: { openUp: 'owner' } }",
  ])
    assert.throws(() => declared(body), /write `static access = policy\(this/, body);
});

test("a program's own members are no policies", () => {
  for (const body of ["static access = 'public'", "static access = { roles: ['a'] }", "policy = { view: 'grid' }"]) {
    const kind = declared(body);
    assert.deepEqual([kind.policy, kind.warnings], [undefined, []]);
  }
});

test("a policy does not add the cost of sealing", () => {
  const sealed = (more: string) => {
    const source = `class Note extends Entity { static a = policy(this, { roles: (note) => note.id }); ${more} }`;
    return kindOf(runInThisContext(`(Entity, policy) => ${source}`)(Entity, policy)).mayOutliveCall;
  };
  assert.deepEqual([sealed(""), sealed("wait() { setTimeout(() => this.n++); }")], [false, true]);
});

test("another copy's policy counts, and refuses an older worker", async (t) => {
  const copy = await import(new URL("../../dist/worker/policy/api.js?copy", import.meta.url).href);
  assert.notEqual(declared("static access = policy(this, {})", copy.policy).policy, undefined);
  shared.main = { Entity } as never;
  t.after(() => delete shared.main);
  await assert.rejects(import(new URL("../../dist/entry.js?copy", import.meta.url).href), /too old for this bundle/);
});
