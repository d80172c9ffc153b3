/** Handles, clients, watches and worlds when other code prints, compares or wraps them. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { inspect } from "node:util";
import { Client as PageClient } from "../../src/browser/index.ts";
import { type Calls, Client, Entity } from "../../src/index.ts";
import { World } from "../../src/test/index.ts";
import { MockNode as HttpNode, open, until } from "../browser/mock_node.ts";
import { DEADLINE_MS } from "../children.ts";
import { MockNode } from "../client_mock.ts";
import { needs } from "../node.ts";

const TOKEN = "a-secret-token";
const PROBES = (
  "then asymmetricMatch jasmineToString $$typeof __v_raw __v_isRef " +
  "__esModule _isMockFunction @@__IMMUTABLE_ITERABLE__@@"
).split(" ");

/** Wraps an object and everything that is read from it, as Vue's `reactive` does. */
function deepProxy<T extends object>(value: T): T {
  return new Proxy(value, {
    get(target, key, receiver) {
      const member: unknown = Reflect.get(target, key, receiver);
      return typeof member === "object" && member !== null ? deepProxy(member) : member;
    },
  });
}

const wrap = <T extends object>(value: T): T => deepProxy(new Proxy(value, {}));

/** Looks at an object as loggers, matchers and frameworks do, directly and through proxies. */
function examine(object: any, label: string): void {
  for (const value of [object, wrap(object)]) {
    assert.equal(JSON.stringify({ value }), JSON.stringify({ value: label }));
    for (const text of [inspect(value), String(value), "" + value, value.toLocaleString()]) assert.equal(text, label);
    for (const name of PROBES) assert.equal(value[name], undefined, name);
    assert.ok(!value.hasAttribute?.("is"));
    assert.equal(typeof value.constructor.name, "string");
    assert.equal(value.valueOf(), value);
    assert.deepEqual(Object.values(value), [label]);
    for (const key of Reflect.ownKeys(value)) assert.notEqual(value[key], undefined);
    assert.deepEqual(value, object);
    assert.throws(() => assert.deepEqual(value, { other: 1 }), assert.AssertionError);
    assert.ok(!inspect(value, { customInspect: false, showHidden: true, depth: null }).includes(TOKEN));
  }
  // Vitest prints a copy, which has no private members.
  assert.equal(String(Object.create(Object.getPrototypeOf(object), Object.getOwnPropertyDescriptors(object))), label);
}

class Tally extends Entity {
  static override calls = { add: "durable", hasAttribute: "read", relay: "durable" } satisfies Calls<Tally>;
  count = 0;
  add() {
    return ++this.count;
  }
  hasAttribute() {
    return true;
  }
  async relay() {
    for (const way of ["send", "cast", "ask"] as const) {
      for (const kind of [Plain, "plain"]) {
        const handle = (this as any)[way](kind, "b");
        examine(handle, "Handle(plain/b)");
        await wrap(await handle).add();
      }
    }
  }
}

class Plain extends Entity {
  static override calls = { add: "durable" } satisfies Calls<Plain>;
  count = 0;
  add() {
    return ++this.count;
  }
}

async function connect(t: TestContext) {
  const node = await new MockNode(({ kind }) => (kind.startsWith("$") ? undefined : { value: 1 })).start();
  const troupe = new Client(node.address, { token: TOKEN, timeout: DEADLINE_MS });
  t.after(() => troupe.close().then(() => node.kill()));
  return { node, troupe, methods: () => node.asked.map(({ method }) => method) };
}

test("the client, its handles and its watches", async (t) => {
  const { node, troupe, methods } = await connect(t);
  examine(troupe, `Client(${node.address})`);
  examine(troupe.asUser("ann"), `Client(${node.address} as ann)`);
  for (const client of [troupe, wrap(troupe), wrap(wrap(troupe).asUser("ann"))]) {
    for (const handle of [client.get("plain", "a"), client.get(Plain, "a")]) {
      examine(await handle, "Handle(plain/a)");
      assert.equal(await wrap(handle).add(), 1);
    }
  }
  assert.deepEqual(methods(), Array(6).fill("add"));
  assert.equal(node.asked.at(-1)?.user, "ann");
  assert.notDeepEqual(troupe.get("plain", "a"), troupe.get("plain", "b"));

  const watch = wrap(wrap(troupe).watch("plain:a"));
  examine(watch, "Watch(plain:a)");
  const next = watch.next();
  await wrap(troupe).close();
  assert.equal((await next).done, true);
});

test("methods with the names of probes can be called", async (t) => {
  const { troupe, methods } = await connect(t);
  for (const name of ["to_json", "to_string", "Then", "nodeType", "inspect", "$get"])
    await troupe.get("tally", "a")[name]();
  const { hasAttribute } = troupe.get(Tally, "a");
  await hasAttribute();
  assert.deepEqual(methods(), ["to_json", "to_string", "then", "node_type", "inspect", "$get", "has_attribute"]);
});

test("the client for pages, its handles and its watches", async (t) => {
  const node = await HttpNode.start(t);
  const troupe = wrap(open(t, node, { token: TOKEN, timeout: DEADLINE_MS }));
  examine(troupe, `Client(${node.url})`);
  examine(new PageClient(`https://ann:${TOKEN}@n1.example`), "Client(https://n1.example)");
  examine(await troupe.get("plain", "a"), "Handle(plain/a)");
  troupe.token = "another";
  assert.equal(troupe.token, "another");
  await wrap(troupe.get("plain", "a")).add();
  assert.equal(node.asked.length, 1);

  const watch = wrap(troupe.watch("plain:a"));
  examine(watch, "Watch(plain:a)");
  await until(() => node.streams.length > 0, "a stream", DEADLINE_MS);
  node.stream.tell("event", "1:1", { topic: "plain:a", event: 7 });
  for await (const { event } of watch) {
    assert.equal(event, 7);
    break;
  }
});

test("a world, its handles, and those of send, cast and ask", needs("troupe-world"), async () => {
  await using world = wrap(new World(Tally, Plain));
  examine(world, "World(tally,plain)");
  const plain = wrap(world.get(Plain, "b"));
  examine(await Promise.resolve(plain), "Handle(plain/b)");
  assert.equal(await plain.add(), 1);
  await world.get(Tally, "a").relay();
  assert.equal((await world.state(plain)).count, 7);
  assert.equal(await world.get(Tally, "a").hasAttribute(), true);
});
