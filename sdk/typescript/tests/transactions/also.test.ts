/** The worker's side of `also`, one invocation at a time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Calls, Entity, notFound } from "../../src/index.ts";
import type { EntityClass } from "../../src/worker/entity.ts";
import { Invocations } from "../../src/worker/invocations.ts";
import { describe } from "../../src/worker/hello.ts";
import { kindOf } from "../../src/worker/kinds.ts";
import { type CallFrame, decodeInvocation } from "../../src/worker/protocol/messages.ts";
import { NOBODY } from "../../src/worker/surroundings.ts";

let handler: (self: Shop) => unknown;

class Shop extends Entity {
  static override calls = {
    run: "soon",
    look: "read",
    add: "durable",
    declared: "transaction",
    options: { keep: "transaction", timeout: 500 },
  } satisfies Calls<Shop>;
  n = 0;
  run(): unknown {
    this.n++;
    return handler(this);
  }
  look(): unknown {
    return handler(this);
  }
  add(_?: { by: number }) {
    return ++this.n;
  }
  declared() {}
  options() {}
  override onStart() {
    handler(this);
  }
  override onEvent() {
    handler(this);
  }
  override onWatch() {
    handler(this);
  }
}

const call = (name: string, extra = {}, type = "call"): CallFrame => [type, name, null, 0, 1, extra];
const ALSO = ["also", "shop", "2", "add", null];
const also = (self: Shop): unknown => self.also(Shop, "2").add();

/** Returns a function that runs an invocation of the entity with the ID 1, and returns its results. */
function worker(cls: EntityClass = Shop) {
  const asked: string[] = [];
  const faults: unknown[] = [];
  const invocations = new Invocations(new Map([["a", kindOf(cls)]]), {
    ...NOBODY,
    ask: (_, to) => Promise.resolve(asked.push(to)),
    failed: (_, thrown) => faults.push(thrown),
  });
  const run = (...calls: CallFrame[]) =>
    new Promise<any[][]>((resolve) => {
      const done = (_: number, text?: string) => text && resolve(JSON.parse(text)[1]);
      done(1, invocations.run(decodeInvocation([1, "a", "1", null, 0, false, calls]), done));
    });
  return { run, asked, faults };
}

async function resultOf(run: typeof handler, frame = call("run")): Promise<any[]> {
  handler = run;
  return (await worker().run(frame))[0]!;
}

test("also comes first among the effects, and makes the call durable", async () => {
  const run = (self: Shop) => {
    self.publish(1);
    also(self);
    self.also("counter", "a/b").addMany({ by: 2 });
  };
  const effects = [ALSO, ["also", "counter", "a/b", "add_many", { by: 2 }], ["publish", null, 1]];
  for (const type of ["call", "reminder"])
    assert.deepEqual(await resultOf(run, call("run", {}, type)), ["durable", null, { n: 1 }, effects]);
  const end = (self: Shop) => {
    also(self);
    self.delete();
  };
  assert.deepEqual(await resultOf(end), ["delete", null, null, [ALSO]]);
});

test("also ends the invocation, and the next one sees nothing of it", async () => {
  const { run } = worker();
  for (handler of [also, async (self: Shop) => also(await Promise.resolve(self))]) {
    assert.deepEqual(await run(call("add"), call("run"), call("add")), [
      ["durable", 1, { n: 1 }, []],
      ["durable", null, { n: 2 }, [ALSO]],
    ]);
    assert.deepEqual(await run(call("add")), [["durable", 1, { n: 1 }, []]]);
  }
});

test("a call with also is never batched", async () => {
  const { run } = worker();
  const calls = [call("add"), call("run", { joins: true }), call("add", { joins: true })];
  const keeps = async () => (await run(...calls)).map(([keep]) => keep);
  handler = () => {};
  await keeps();
  assert.deepEqual(await keeps(), ["batched", "batched", "durable"]);
  handler = also;
  assert.deepEqual(await keeps(), ["batched", "durable"]);
  assert.deepEqual(await keeps(), ["durable", "durable"]);
});

test("a handler that fails after also leaves no participant behind", async () => {
  handler = (self) => {
    also(self);
    throw notFound("no");
  };
  assert.deepEqual(await worker().run(call("run"), call("add")), [
    ["refused", "NOT_FOUND", "no", {}],
    ["durable", 1, { n: 1 }, []],
  ]);
});

test("also is an error in reads, timers, hooks and views", async () => {
  for (const [frame, text] of [
    [call("look"), /Shop\.look is "read" in `calls` and cannot use `also`/],
    [call("run", {}, "timer"), /Shop\.run runs as a timer and cannot use `also`/],
    [call("topic", {}, "event"), /Shop\.onEvent cannot use `also`: only callable methods and reminders/],
    [call("", {}, "start"), /Shop\.onStart cannot use `also`/],
  ] as const) {
    const [keep, message] = await resultOf(also, frame);
    assert.equal(keep, "failed");
    assert.match(message, text);
  }
  const { run, faults } = worker();
  await run(["watchers", "", { users: ["ann"] }, 0, 1, {}]);
  assert.match(String(faults), /Shop\.onWatch cannot use `also`/);
  class Viewed extends Shop {
    override view() {
      also(this);
    }
  }
  assert.match(String((await worker(Viewed).run(call("add")))[0]![3]), /^view_failed,.*Viewed\.view cannot use `also`/);
});

test("a transaction has at most 16 entities, each once", async () => {
  const many = (count: number) => (self: Shop) => {
    for (let i = 0; i < count; i++) self.also("counter", String(i)).add();
  };
  assert.equal((await resultOf(many(15)))[3].length, 15);
  assert.deepEqual(await resultOf(many(16)), [
    "refused",
    "RESOURCE_EXHAUSTED",
    "Shop.run: a transaction can have at most 16 entities",
    {},
  ]);
  for (const id of ["1", "2"]) {
    assert.deepEqual(await resultOf((self) => (also(self), self.also("shop", id).add())), [
      "refused",
      "INVALID_ARGUMENT",
      `Shop.run: shop/${id} is already in the transaction; an entity can take part only once`,
      {},
    ]);
  }
});

test("ask can come before also, but not after it", async () => {
  const { run, asked } = worker();
  handler = (self) => (also(self), self.ask(Shop, "3").add());
  const [, status, text] = (await run(call("run")))[0]!;
  assert.deepEqual([status, text], ["FAILED_PRECONDITION", "Shop.run cannot use `ask` after `also`: ask first"]);
  assert.deepEqual(asked, []);
  handler = async (self) => (await self.ask(Shop, "3").add(), also(self));
  assert.deepEqual((await run(call("run")))[0]![3], [ALSO]);
});

const forbidden: Record<string, (self: Shop) => unknown> = {
  later: (self) => self.later(),
  answer: (self) => self.answer(1),
  refuse: (self) => self.refuse(1, notFound()),
};
for (const [name, use] of Object.entries(forbidden)) {
  test(`a transaction cannot use ${name}`, async () => {
    const { run } = worker();
    for (const [body, extra] of [
      [use, { transaction: true }],
      [(self: Shop) => (also(self), use(self)), {}],
      [async (self: Shop) => (await use(self), also(self)), {}],
    ] as const) {
      handler = body;
      const [, status, text] = (await run(call("run", extra)))[0]!;
      assert.equal(status, "FAILED_PRECONDITION");
      assert.ok(text.startsWith(`Shop.run cannot use \`${name}\` in a transaction`), text);
    }
    handler = (self) => (self.n === 1 ? use(self) : also(self)); // the rule is per call
    assert.deepEqual((await run(call("run"), call("run")))[1]![3], [ALSO]);
  });
}

test("a declared transaction is durable and not batched", async () => {
  const { methods } = JSON.parse(JSON.stringify(describe(kindOf(Shop))));
  assert.equal(methods[2].transaction, undefined);
  for (const { keep, transaction, batch_bytes } of methods.slice(3))
    assert.deepEqual([keep, transaction, batch_bytes], ["durable", true, undefined]);
  assert.equal((await resultOf(also, call("declared")))[0], "durable");
});

test("an entity created with new ignores also", () => {
  handler = also;
  const shop = new Shop();
  shop.run();
  assert.equal(shop.n, 1);
});

test("a class with its own also uses this.call.also", async () => {
  class Method extends Entity {
    static override calls = { also: "durable" } satisfies Calls<Method>;
    override also(_?: { topic: string }, _more?: number, _last?: Date): number {
      this.call.also(Shop, "2").add();
      return 7;
    }
  }
  class Field extends Entity {
    static override calls = { link: "durable" } satisfies Calls<Field>;
    override also: any = ["tea"];
    link() {
      this.also.push("milk");
      this.call.also(Shop, "2").add();
    }
  }
  assert.deepEqual(await worker(Method).run(call("also")), [["durable", 7, {}, [ALSO]]]);
  assert.deepEqual(await worker(Field).run(call("link")), [["durable", null, { also: ["tea", "milk"] }, [ALSO]]]);
});
