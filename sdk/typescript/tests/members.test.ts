/** Entity gains no member or hook name, because an application's class may already use it. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Entity } from "../src/index.ts";
import { describe } from "../src/worker/hello.ts";
import { kindOf } from "../src/worker/kinds.ts";

const HOOKS = "onEvent onGivenUp onReread onStart onTaken onUnwatch onWatch view".split(" ");
const MEMBERS = [
  ...HOOKS,
  ..."again also answer ask call caller cancelTask cast delete forget id key later now publish refuse".split(" "),
  ..."remind send startTask startTimer stop stopTimer subscribe unsubscribe".split(" "),
].sort();
const STATICS = [
  ..."calls events idle kind mailboxMax persistInterval renamed requestIdsMax requestWindow".split(" "),
  ..."stateSchema upgrade upgradeEntry version".split(" "),
];
const OF_EVERY_CLASS = ["constructor", "length", "name", "prototype"];

function sorted(keys: Iterable<PropertyKey>): string[] {
  return [...new Set(keys)]
    .map(String)
    .filter((name) => !OF_EVERY_CLASS.includes(name))
    .sort();
}

test("the members at run time", () => {
  assert.equal(Object.getPrototypeOf(Entity.prototype), Object.prototype);
  assert.deepEqual(sorted([...Reflect.ownKeys(Entity.prototype), ...Reflect.ownKeys(new Entity())]), MEMBERS);
  assert.deepEqual(sorted(Reflect.ownKeys(Entity)), STATICS);
});

test("the declared members", () => {
  const file = readFileSync(new URL("../dist/worker/entity.d.ts", import.meta.url), "utf8");
  assert.doesNotMatch(file, /interface Entity\b/);
  const body = /^export declare class Entity \{\n(.*?)^\}/ms.exec(file)![1]!;
  const members = [...body.matchAll(/^ {4}((?:\w+ )*)([\w$]+|\[.*?\])\??[(<:;]/gm)];
  const names = (areStatic: boolean) =>
    sorted(members.filter(([, words]) => words!.includes("static") === areStatic).map(([, , name]) => name!));
  assert.deepEqual(names(false), MEMBERS);
  assert.deepEqual(names(true), STATICS);
});

test("the names that the SDK looks for in a class", () => {
  const sought = new Set<PropertyKey>();
  const spy: ProxyHandler<object> = {
    get: (target, name, self) => (sought.add(name), Reflect.get(target, name, self)),
    has: (target, name) => (sought.add(name), Reflect.has(target, name)),
  };
  class Probe extends Entity {}
  Object.setPrototypeOf(Probe.prototype, new Proxy(Object.create(Entity.prototype), spy));
  describe(kindOf(Probe));
  assert.deepEqual(sorted(sought), sorted([...HOOKS, "toJSON", "Symbol(troupe.onWatch)", "Symbol(troupe.onUnwatch)"]));
});
