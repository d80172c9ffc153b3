/** The worker's side of docs/reference/worker-protocol.md#indexes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runInThisContext } from "node:vm";
import { Entity, index, log, policy } from "../../src/index.ts";
import { Invocations } from "../../src/worker/invocations.ts";
import type { State } from "../../src/worker/fields.ts";
import { describe } from "../../src/worker/hello.ts";
import type { Kind } from "../../src/worker/kind.ts";
import { kindOf } from "../../src/worker/kinds.ts";
import { parentWarnings } from "../../src/worker/policy/parents.ts";
import { type CallFrame, decodeInvocation } from "../../src/worker/protocol/messages.ts";
import { NOBODY } from "../../src/worker/surroundings.ts";

/** Returns the kind of a class with this body, which no compiler has changed. `base` is added to its base class. */
function declared(body: string, base = ""): Kind {
  const source = `({ Entity, index, log, policy }) => class Gig extends (class extends Entity {
    static calls = { set: { keep: "durable", repeatable: true }, look: "read", tell: "read" };
    g = "x"; o = null; v = null; open = true;
    set(to) { for (const name in to) this[name] = to[name]; }
    look() {}
    tell() { this.send("other", "1").hear(); }
    ${base}
  }) { ${body} }`;
  return kindOf(runInThisContext(source)({ Entity, index, log, policy }));
}

const LIST = 'static list = index(this, { by: "g", order: "o", where: "open", fields: ["v"] });';
const hook = (type: string): CallFrame => [type, "", null, 0, 1, {}];
const call = (name: string, request: unknown = null, extra = {}): CallFrame => ["call", name, request, 0, 1, extra];
const set = (to: object) => call("set", to);
const indexesOf = (kind: Kind): any[] => JSON.parse(JSON.stringify(describe(kind))).indexes;
const only = (group: string) => [[[group], [null], { v: null }]];
const groups = (n: number) => Array.from({ length: n }, (_, i) => String(i));

function invoke(kind: Kind, state: State | null, ...calls: CallFrame[]): any[][] {
  const invocations = new Invocations(new Map([["k", kind]]), { ...NOBODY, failed() {} });
  return JSON.parse(invocations.run(decodeInvocation([1, "k", "7", state, 0, false, calls]), () => {})!)[1];
}

const rowsOf = (...all: Parameters<typeof invoke>) => invoke(...all).map((result) => result[4]);

test("hello has the indexes and their rules", () => {
  const kind = declared(`
    static renamed = { g: "old" };
    static byOrg = index(this, { by: "g", order: ["o", "id"], where: "open", fields: ["g", "v"], version: 2 });
    static all = index(this);
    static access = policy(this, { queries: { byOrg: { of: "org", roles: ["owner", "staff"] } } });`);
  const value = { type: "object", properties: { g: { type: "string" }, v: {} } };
  const rule = { roles: "owner staff", roles_of: "org" };
  assert.deepEqual(indexesOf(kind), [
    {
      name: "by_org",
      by: "old",
      order: "o id",
      order_types: "any string",
      where: "open",
      fields: "g v",
      version: 2,
      value,
      ...rule,
    },
    { name: "all", order: "", fields: "", version: 0, value: { type: "object" } },
  ]);
  assert.match(parentWarnings(new Map([["gig", kind]]))[0]!.message, /from org, which is not among/);
  assert.equal(indexesOf(declared("")), undefined);
});

test("`where` is false for an empty collection, and true for an instance without visible members", () => {
  const rowsWhere = (value: string) =>
    rowsOf(declared(`${LIST.replace("open", "shown")} get shown() { return ${value}; }`), {}, set({ g: "y" }));
  for (const value of ["{}", "Object.create(null)", "new Map()", "new Set()", "new Uint8Array(0)"])
    assert.deepEqual(rowsWhere(value), [[null]], value);
  for (const value of ["new (class { #cents = 1; })()", "new Date(0)", "{ a: 0 }", "new Set([0])", "[0]"])
    assert.deepEqual(rowsWhere(value), [only("y")], value);
});

test("indexes do not make a class pay for sealing", () => {
  const source = `(Entity, index) => class Gig extends Entity { static a = index(this); static b = index(this, {}); }`;
  assert.equal(kindOf(runInThisContext(source)(Entity, index)).mayOutliveCall, false);
});

test("a subclass inherits, replaces and removes indexes", () => {
  const base = "static a = index(this); static b = index(this); static c = index(this);";
  const found = indexesOf(declared('static b = index(this, { by: "g" }); static c = undefined;', base));
  assert.equal(found.map(({ name, by = "" }) => `${name}:${by}`).join(), "a:,b:g");
});

test("invalid declarations stop the worker", () => {
  const rule = (text: string) => `${LIST} static all = index(this); static p = policy(this, { queries: ${text} });`;
  const cases: [string, RegExp][] = [
    ['static a = index(this, { by: "cty" })', /Gig has an invalid index a: `by` names cty, which is neither/],
    ['static a = index(this, { order: "now" })', /names now, which is neither/],
    ['static a = index(this, { where: "look" })', /is a method/],
    ["static a = index(this, { where: (gig) => gig.open })", /expects the name/],
    ['l = log(); static a = index(this, { fields: ["l"] })', /is a table or log/],
    ['d = new Date(); static a = index(this, { by: "d" })', /d is of type Date, but a group/],
    ['l = []; static a = index(this, { order: "l" })', /l is of type Array, but an order value/],
    ['static a = index(this, { orderBy: "o" })', /use `order`/],
    ['static a = index(this, { order: ["o", "g", "v", "id"] })', /3 values at most/],
    ['static a = index(this, { order: "o", types: "date" })', /`types` expects an object/],
    ['static a = index(this, { order: "o", types: { v: "date" } })', /names v, which is not in `order`/],
    ['static a = index(this, { order: "o", types: { o: "time" } })', /must be date, number/],
    ['static a = index(this, { order: "g", types: { g: "date" } })', /g is a string, but/],
    ["static a = index(this, { version: -1 })", /`version` must be/],
    ["static byA = index(this); static by_a = index(this)", /external name by_a/],
    ["a = index(this)", /needs its class/],
    ["a = index(Gig)", /instance field a/],
    [groups(9).reduce((all, i) => `${all} static a${i} = index(this);`, ""), /9 indexes/],
    [rule('{ lst: "@user" }'), /names lst, which is not an index/],
    [rule('{ list: "owner" }'), /needs the kind that gives its roles/],
    [rule('{ list: { roles: "owner" } }'), /must have a kind and roles/],
    [rule('{ all: "@self" }'), /has no `by`/],
    [`${LIST} static access = { queries: { list: "@self" } }`, /protects nothing/],
  ];
  for (const [body, message] of cases) assert.throws(() => declared(body), message);
});

test("groups, order values and fields", () => {
  const at = new Date(5);
  const cases: [object, unknown][] = [
    [{ g: 7, o: at, v: at }, [["7"], [5], { v: { $date: at.toISOString() } }]],
    [{ g: ["a", "a", "", null, 0, "0", false], o: -1.5 }, [["a", "0", "false"], [-1.5], { v: null }]],
    [{ g: new Set([3n]), o: 4n }, [["3"], [4], { v: null }]],
    ...[{ g: "" }, { g: null }, { g: [] }, { open: [] }, { open: false, o: [] }].map((to): [object, null] => [
      to,
      null,
    ]),
  ];
  for (const [to, item] of cases) assert.deepEqual(rowsOf(declared(LIST), {}, set(to)), [[item]]);
});

test("a wrong value fails only the index", () => {
  for (const to of [{ g: 1.5 }, { g: new Date() }, { o: [1] }])
    assert.match(invoke(declared(LIST), {}, set(to))[0]!.join(), /^durable,.*but an? \w+( value)? must be/);
});

test("derived values are repaired", () => {
  const rowsFor = (code: string) =>
    rowsOf(declared(`static a = index(this, { order: "p", fields: ["p"] }); get p() { return ${code}; }`), {}, set({}));
  assert.deepEqual(rowsFor('"a🎉".slice(0, 2)'), [[[[""], ["a\uFFFD"], { p: "a\uFFFD" }]]]);
  for (const code of ["0 / 0", 'new Date("x")']) assert.deepEqual(rowsFor(code), [[[[""], [null], { p: null }]]]);
  assert.deepEqual(rowsFor("-1 / 0"), [[[[""], [-Number.MAX_VALUE], { p: null }]]]);
});

test("the type of a group is declared and checked", () => {
  const kind = declared(`n = 0;
    static a = index(this, { by: "open" });
    static b = index(this, { by: "n" });
    static c = index(this, { by: "n", types: { n: "string" } });`);
  assert.deepEqual(
    indexesOf(kind).map((about) => about.by_values ?? about.by_type),
    [["true", "false"], "integer", undefined],
  );
  const [, wrong, right] = rowsOf(kind, {}, set({ n: "x" }))[0];
  assert.match(wrong, /the groups have the type number/);
  assert.deepEqual(right[0], ["x"]);
});

test("an order value must be null or have its declared or initial type", () => {
  const kind = declared('n = 0; static a = index(this, { order: ["o", "n", "g"], types: { o: "date" } });');
  assert.equal(indexesOf(kind)[0].order_types, "date number string");
  assert.deepEqual(rowsOf(kind, {}, set({ o: new Date(5), n: null })), [[[[""], [5, null, "x"], {}]]]);
  for (const to of [{ o: "2020-01-01" }, { n: "0" }, { g: true }])
    assert.match(invoke(kind, {}, set(to))[0]!.join(), /^durable,.*but the index sorts it as a/);
});

test("rows accompany every state, and results that could create the entity", () => {
  const kind = declared(`${LIST}
    static upgrade() { return { g: "upgraded" }; }
    onStart() { this.g = "started"; }
    onTaken() { this.g = "taken"; }`);
  assert.deepEqual(
    rowsOf(kind, {}, ...["upgrade", "index", "judge", "start", "taken"].map(hook)),
    ["upgraded", "upgraded", "upgraded", "started", "taken"].map(only),
  );
  assert.deepEqual(invoke(kind, { g: "a" }, hook("index")), [["read", null, null, [], only("a")]]);
  const newer = declared(`${LIST} static version = 1; static upgrade() { return { g: "new" }; }`);
  const check: CallFrame = ["check", "$check", { item: "state", json: "{}", version: 0 }, 0, 1, {}];
  assert.deepEqual(rowsOf(newer, null, check), [JSON.stringify(only("new"))]);
  const reads = [hook("start"), call("look"), call("tell")];
  assert.deepEqual(rowsOf(declared(LIST), null, ...reads), [only("x"), undefined, only("x")]);
  assert.deepEqual(rowsOf(declared(LIST), {}, ...reads), [undefined, undefined, undefined]);
  assert.equal(invoke(declared(""), {}, set({}))[0]!.length, 4);
  const [first, last] = invoke(kind, {}, set({ g: "a" }), call("set", { g: "b" }, { joins: true }));
  assert.deepEqual([first, last![4]], [["batched", null, []], only("b")]);
});

test("a faulty getter fails only its index", () => {
  const cases: [string, RegExp][] = [
    ["throw new Error('broken')", /broken/],
    ["return Promise.reject(new Error())", /must be synchronous/],
    ["return this.now", /can only read the fields/],
    ["this.publish(1)", /can only read the fields/],
    ["this.l.push(1)", /cannot use Gig.l/],
  ];
  for (const [code, message] of cases) {
    const kind = declared(`${LIST} l = log(); static a = index(this, { order: "bad" }); get bad() { ${code} }`);
    for (const [list, why] of rowsOf(kind, {}, hook("upgrade"), hook("index"), set({}))) {
      assert.deepEqual([list], only("x"));
      assert.match(why, message);
    }
  }
});

test("a getter sees only the saved state, and cannot change it", () => {
  const kind = declared(`
    static a = index(this, { order: ["hidden", "least", "id"] });
    set(to) { super.set(to); Object.defineProperty(this, "unsaved", { value: 1, configurable: true }); }
    get hidden() { return this.unsaved ?? 0; }
    get least() { return this.v.sort()[0]; }`);
  const [sorted, unsorted] = invoke(kind, {}, set({ v: [1, 2] }), set({ v: [2, 1] }));
  assert.deepEqual(sorted![4], [[[""], [0, 1, "7"], {}]]);
  assert.match(unsorted![4][0], /cannot change its fields/);
});

test("a view that changes the entity does not change the rows", () => {
  const kind = declared(`${LIST} view() { return this.v.sort(); }`);
  assert.deepEqual(rowsOf(kind, {}, set({ v: [2, 1] })), [[[["x"], [null], { v: [2, 1] }]]]);
});
