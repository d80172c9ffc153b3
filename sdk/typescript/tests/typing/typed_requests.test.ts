/** The checks that are derived from TypeScript's types. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Entity } from "../../src/index.ts";
import { conform } from "../../src/shapes/conform.ts";
import { parseDate } from "../../src/shapes/dates.ts";
import { predicateOf } from "../../src/shapes/predicate.ts";
import type { Shape } from "../../src/shapes/shape.ts";
import { World } from "../../src/test/index.ts";
import { read, write } from "../../src/values.ts";
import type { EntityClass } from "../../src/worker/entity.ts";
import { Invocations } from "../../src/worker/invocations.ts";
import type { State } from "../../src/worker/fields.ts";
import { describe as hello } from "../../src/worker/hello.ts";
import { kindOf } from "../../src/worker/kinds.ts";
import { decodeInvocation } from "../../src/worker/protocol/messages.ts";
import { NOBODY } from "../../src/worker/surroundings.ts";
import { applyTypes } from "../../src/worker/typing/typing.ts";
import { needs } from "../node.ts";
import { Echo, parse, Planner, render } from "./kinds.ts";

applyTypes([kindOf(Echo), kindOf(Planner)], [parse, render]);

/** Runs one call, and returns its result. */
async function run(cls: EntityClass, type: string, name: string, request: unknown, state: State | null = null) {
  const invocations = new Invocations(new Map([["k", kindOf(cls)]]), {
    ...NOBODY,
    after: () => () => {},
    failed: () => {},
  });
  const invocation = decodeInvocation([1, "k", "7", state, 0, false, [[type, name, request ?? null, 0, 1, {}]]]);
  const answer = await new Promise<string>((resolve) => {
    const atOnce = invocations.run(invocation, (_, later) => resolve(later));
    if (atOnce !== undefined) resolve(atOnce);
  });
  return read(answer)[1][0] as any[];
}

const SAME = Symbol("the method gets the request as it is");
const EVE = new Date("2030-12-24T18:00:00Z");
const OSLO = { city: "Oslo" };
const BOOKING = { seat: 7, guest: "ann" };

const REQUESTS: [method: string, request: unknown, outcome: unknown][] = [
  ["plain", BOOKING, SAME],
  ["plain", { ...BOOKING, note: null, paid: false }, SAME],
  ["plain", { ...BOOKING, admin: true }, BOOKING],
  ["plain", JSON.parse('{"seat":7,"guest":"ann","__proto__":{"paid":1}}'), BOOKING],
  ["plain", { seat: "7", guest: "ann" }, /^seat: expected a number, got a string$/],
  ["plain", { seat: 7 }, /^guest: missing; expected a string$/],
  ["plain", { ...BOOKING, paid: null }, /^paid: expected a boolean, got null$/],
  ["plain", { ...BOOKING, seat: 9007199254740993n }, /^seat: expected a number/],
  ["plain", undefined, /^seat: missing.*; guest: missing/],
  ["plain", [7, "ann"], /^expected an object, got an array/],
  ["defaults", { to: {} }, { by: 1, city: "Oslo" }],
  ["defaults", { by: "2", to: {} }, /^by: /],
  ["inferred", undefined, { n: 1, tags: [], owner: null }],
  ["inferred", { n: 2, tags: ["a"], owner: "ann" }, SAME],
  ["inferred", { n: "2" }, /^n: /],
  ["nested", { to: [OSLO], pair: [1, "a", true, false] }, SAME],
  ["nested", { to: [OSLO, { ...OSLO, floor: 3 }], pair: [1] }, { to: [OSLO, OSLO], pair: [1] }],
  ["nested", { to: [OSLO, { city: 7 }] }, /^to\.1\.city: /],
  ["nested", { to: [], pair: [] }, /^pair: expected an array of length at least 1/],
  ["nested", { to: [], pair: [1, "a", 0] }, /^pair\.2: expected a boolean/],
  ["literals", { size: "s", level: 2, id: "user-7" }, SAME],
  ["literals", { size: "m" }, /^size: expected "s" or "l", got another string$/],
  ["literals", { level: 3 }, /^level: /],
  ["literals", { id: "user-x" }, /^id: expected a string of the type `user-\${number}`/],
  ["tagged", { is: "square", side: 1, radius: "x" }, { is: "square", side: 1 }],
  ["tagged", { is: "square", radius: 1 }, /^side: missing/],
  ["tagged", { is: "star" }, /^is: expected "circle" or "square"/],
  ["untagged", { b: "x" }, SAME],
  ["untagged", { id: "x", more: 1, other: 1 }, { id: "x", more: 1 }],
  ["untagged", { a: "5" }, /^a: expected a number/],
  ["records", { any: { x: OSLO }, some: { a: 1, b: 2 }, byId: { 7: "x" } }, SAME],
  ["records", { any: { x: { ...OSLO, floor: 3 } }, byId: { x: "x" } }, { any: { x: OSLO }, byId: {} }],
  ["records", { any: { x: 1 } }, /^any\.x: /],
  ["records", { some: { a: 1 } }, /^some\.b: missing/],
  ["built_in", { set: new Set([1]), map: new Map([["a", EVE]]), big: 7n, bytes: new Uint8Array([1]) }, SAME],
  [
    "built_in",
    { set: [1], map: { a: "2030-12-24T18:00:00Z" }, big: 7, bytes: "AQ==" },
    { set: new Set([1]), map: new Map([["a", EVE]]), big: 7n, bytes: new Uint8Array([1]) },
  ],
  ["built_in", { set: new Set(["1"]) }, /^set\.0: /],
  ["built_in", { map: new Map([[1, EVE]]) }, /^map\.0\.0: /],
  ["built_in", { big: 1.5 }, /^big: expected an integer/],
  ["built_in", { bytes: "?" }, /^bytes: /],
  ["date", EVE, SAME],
  ["date", "2030-12-24T19:00:00+01:00", EVE],
  ["date", { $date: "2030-12-24T18:00:00Z" }, EVE],
  ["date", EVE.getTime(), /^expected a Date as RFC 3339 text/],
  ["date_or_text", "2030-12-24T18:00:00Z", SAME],
  ["utility", { items: [{}, { ...OSLO, zip: "1" }], value: 1, children: [] }, { items: [{}, OSLO], value: 1 }],
  ["utility", { items: [] }, /^value: missing/],
  ["generic", { key: "a", value: { x: 1 } }, SAME],
  ["generic", { key: 1 }, /^key: /],
  ["branded", { id: "a", at: EVE, to: OSLO }, SAME],
  ["branded", { id: 1 }, /^id: /],
  ["recursive", { tree: { value: 1, children: [{ value: 2, children: [] }] }, json: [{ a: [null, 1] }] }, SAME],
  ["recursive", { tree: { value: 1, children: [{ value: "2", children: [] }] } }, /^tree\.children\.0\.value: /],
  ["recursive", { json: [{ a: EVE }] }, /^json\.0\.a: /],
  ["zod", { item: "a", x: 1 }, { item: "a" }],
  ["zod", { item: "a", n: "1" }, /^n: /],
  ["open", { a: { x: 1 }, b: null, c: { y: 2 } }, SAME],
  ["open", {}, SAME],
  ["open", { c: 1 }, /^c: /],
  ["anything", [{ x: 1 }], SAME],
  ["prototype_names", {}, SAME],
  ["prototype_names", { toString: "1" }, /^toString: /],
  ["overloaded", "a", SAME],
  ["overloaded", { n: 1 }, SAME],
  ["overloaded", 1, /^expected a string or an object/],
  ["inherited", { value: "1" }, /^value: expected a number/],
  ["mixed", { name: 1 }, /^name: expected a string/],
  ["explicit", { n: "1" }, { n: 1 }],
  ["nothing", { x: 1 }, "ran"],
];

test("a request is checked against the type of its parameter", async () => {
  for (const [method, request, outcome] of REQUESTS) {
    const title = `${method} ${write(request, "request")}`;
    const [verdict, value] = await run(Echo, "call", method, request);
    assert.equal(verdict, outcome instanceof RegExp ? "unfit" : "read", `${title}: ${write(value, "value")}`);
    if (outcome instanceof RegExp) assert.match(value, outcome, title);
    else assert.deepEqual(value, outcome === SAME ? request : outcome, title);
  }
});

test("the generated predicate accepts nothing that would be changed or refused", () => {
  const shapeOf = (cls: EntityClass, method: string): Shape | undefined =>
    kindOf(cls).methods.get(method)!.input?.shape;
  const values = REQUESTS.map(([, request]) => request).filter((request) => request !== undefined);
  for (const method of kindOf(Echo).methods.keys()) {
    const shape = shapeOf(Echo, method)!;
    const fits = predicateOf(shape);
    for (const value of values)
      assert.equal(fits(value), conform(shape, value) === value, `${method} ${write(value, "value")}`);
  }
});

test("times of RFC 3339", () => {
  const texts = {
    "2030-12-24t18:00:00z": "2030-12-24T18:00:00.000Z",
    "2030-12-24 18:00:00.123456789-00:30": "2030-12-24T18:30:00.123Z",
    "1990-12-31T23:59:60Z": "1991-01-01T00:00:00.000Z",
    "0001-01-01T00:00:00.5Z": "0001-01-01T00:00:00.500Z",
    "2028-02-29": "2028-02-29T00:00:00.000Z",
    "2030-02-29T00:00:00Z": undefined,
    "2030-12-24T24:00:00Z": undefined,
    "2030-12-24T18:00:00": undefined,
    "Dec 24, 2030": undefined,
  };
  for (const [text, time] of Object.entries(texts)) assert.equal(parseDate(text)?.toISOString(), time, text);
});

test("hello describes each request, with an example that is accepted", async () => {
  const { methods } = JSON.parse(JSON.stringify(hello(kindOf(Echo)))) as { methods: any[] };
  for (const { name, request } of methods)
    assert.equal((await run(Echo, "call", name, read(JSON.stringify(request?.examples[0] ?? null))))[0], "read", name);
  const { plain, defaults, tagged, nothing } = Object.fromEntries(methods.map((method) => [method.name, method]));
  assert.equal(plain.text, "Books a seat.");
  assert.deepEqual(plain.request.required, ["seat", "guest"]);
  assert.deepEqual(plain.request.properties.note, { anyOf: [{ type: "string" }, { type: "null" }] });
  assert.deepEqual(defaults.request.properties.by, { type: "number", default: 1 });
  assert.equal(defaults.request.properties.to.properties.city.description, "The name of the city.");
  assert.deepEqual(Object.keys(tagged.request.properties), ["is", "radius", "side"]);
  assert.deepEqual([nothing.takes_request, nothing.request], [false, undefined]);
});

test("a stored reminder is checked when it fires", async () => {
  assert.deepEqual((await run(Planner, "reminder", "due", { cents: 1, old: 1 }))[2].seen, [{ cents: 1 }]);
  const [verdict, why] = await run(Planner, "reminder", "due a label", { cents: "1" });
  assert.equal(verdict, "failed");
  assert.match(why, /cents: expected a number/);
});

test("an event must have the type of onEvent's second parameter", async () => {
  class Listener extends Entity {
    cents = 100;
    override onEvent(_topic: string, event: { cents: number }) {
      this.cents += event.cents;
    }
  }
  applyTypes([kindOf(Listener)], []);
  assert.deepEqual((await run(Listener, "event", "sales", { cents: 5 }))[2], { cents: 105 });
  assert.match((await run(Listener, "event", "sales", { cents: "5" }))[1], /does not fit.*cents: expected a number/);
});

test("an imported entry must have its type as it is", async () => {
  const entries: [name: string, json: string, isExported: boolean, problem: RegExp | undefined][] = [
    ["places", '{"city":"Oslo"}', false, undefined],
    ["places", '{"city":7}', true, /places\["a"\]: city: expected a string/],
    ["places", '{"city":"Oslo","floor":3}', false, /floor: unknown member/],
    ["places", '{"city":"Oslo","floor":3}', true, undefined],
    ["times", '{"$date":"2030-12-24T18:00:00.000Z"}', false, undefined],
    ["times", '"2030-12-24T18:00:00Z"', false, /expected a Date such as {"\$date"/],
  ];
  for (const [name, json, isExported, problem] of entries) {
    const result = await run(Planner, "judge", "", { entries: [[name, "a", json, 0, isExported]] }, {});
    assert.equal(result[0], problem ? "refused" : "volatile", json);
    if (problem) assert.match(result[2], problem);
  }
});

test("the check of a release finds stored data of another type", async () => {
  const items: [item: string, name: string, value: unknown, problem: string | undefined][] = [
    ["message", "note", { cents: 1, old: 1 }, undefined],
    ["message", "note", { cents: "1" }, "message_invalid"],
    ["reminder", "due", {}, "reminder_invalid"],
    ["entry", "places", { zip: "1" }, "entry_invalid"],
    ["state", "", { owner: "ann" }, undefined],
    ["state", "", { owner: 7 }, "type_changed"],
  ];
  for (const [item, name, value, problem] of items) {
    const [, findings] = await run(Planner, "check", "$check", { item, name, json: JSON.stringify(value), version: 0 });
    assert.equal(findings[0]?.[0], problem, JSON.stringify(value));
  }
});

describe("in a world", needs("troupe-world"), () => {
  test("calls, reminders and tasks are checked", async () => {
    const world = new World({ tasks: { render, parse } }, Planner);
    const planner = world.get(Planner, "a");
    const refusal = (message: RegExp) => ({ status: "INVALID_ARGUMENT", message });
    await assert.rejects(planner.note({ cents: "5" as never }), refusal(/^cents: /));
    await assert.rejects(planner.plan({ request: { cents: "5" } }), refusal(/Planner\.due: cents: /));
    await assert.rejects(planner.start({ input: { page: "1" } }), refusal(/task render: page: /));
    await planner.start({ input: { page: 1, other: 1 } });
    await planner.start({ name: "render", input: {} });
    await planner.start({ name: "parse", input: "https://example.org/" });
    const { seen } = await world.state(planner);
    assert.deepEqual(seen, [{ page: 1 }, "page: missing; expected a number", "example.org"]);
    await world.close();
  });
});
