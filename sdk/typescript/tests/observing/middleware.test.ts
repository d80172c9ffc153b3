/** Middleware and `currentCall`, without a tracer provider. tests/integration/observability has the spans. */
import assert from "node:assert/strict";
import { AsyncLocalStorage, createHook } from "node:async_hooks";
import { test, type TestContext } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import {
  type CallInfo,
  type Calls,
  currentCall,
  Entity,
  middleware,
  type MiddlewareOptions,
  notFound,
  policy,
  task,
} from "../../src/index.ts";
import { layersOf } from "../../src/middleware/api.ts";
import { World } from "../../src/test/index.ts";
import { Invocations } from "../../src/worker/invocations.ts";
import { kindOf } from "../../src/worker/kinds.ts";
import { type CallFrame, decodeInvocation } from "../../src/worker/protocol/messages.ts";
import { NOBODY } from "../../src/worker/surroundings.ts";
import { Turn } from "../../src/worker/turn.ts";
import { until } from "../children.ts";

const TRACE = `00-${"a".repeat(32)}-${"b".repeat(16)}-01`;
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const job = task({ attempts: 1, timeout: 1000 }, async (how: string) => {
  await sleep(how === "hang" ? 2000 : 1);
  assert.equal(currentCall()?.method, "job");
  if (how === "throw") throw new RangeError("bug");
});

class Box extends Entity {
  static override calls = {
    add: "durable",
    wait: { keep: "durable", timeout: 1000 },
    spread: "durable",
    work: "durable",
  } satisfies Calls<Box>;
  n = 0;
  add(how?: string) {
    this.n++;
    if (how === "throw") throw new RangeError("bug");
    if (how === "refuse") throw notFound("no");
    return how === "unwritable" ? new WeakMap() : how === "trace" ? currentCall()?.trace : this.n;
  }
  async wait(how?: string) {
    await sleep(how === "hang" ? 2000 : 1);
    return this.add(how);
  }
  async spread() {
    await this.ask(Box, "a").add();
    this.cast(Box, "b").add();
    this.send(Box, "c").add();
    this.startTimer(this.ring, { after: 10 });
    this.remind(this.ring, { after: 20 });
    this.work("ok");
  }
  work(how: string) {
    this.startTask(job, how, { done: this.finish });
  }
  ring() {
    if (this.call.due !== undefined) this.also(Box, "d").add();
  }
  finish() {}
}

class Hooked extends Box {
  static override version = 1;
  static override upgrade(state: any) {
    return state;
  }
  override onStart() {
    this.subscribe("news");
  }
  override onEvent() {}
  override onTaken() {}
  override onWatch() {}
}

class Guarded extends Box {
  static access = policy(this, { roles: (_, caller) => caller.name, calls: { add: "ann" } });
}

function open(t: TestContext, ...layers: MiddlewareOptions[]) {
  const world = new World({ tasks: { job, anyName: middleware(...layers) } }, Box, Hooked, Guarded);
  t.after(() => world.close());
  return { world, box: world.get(Box, "1", { caller: "ann", traceparent: TRACE }) };
}

const recording = (seen: CallInfo[]): MiddlewareOptions => ({ around: (call, next) => (seen.push(call), next()) });
const awaiting: MiddlewareOptions = {
  around: async (_, next) => {
    await next();
  },
};

test("every way of calling is surrounded, and the context passes through", async (t) => {
  const seen: CallInfo[] = [];
  const { world, box } = open(t, recording(seen));
  await box.spread();
  await world.advance(1000);
  assert.deepEqual(seen.map(({ via, entity, method, sender = "-" }) => `${via} ${entity} ${method} ${sender}`).sort(), [
    "also box/d add box/1",
    "ask box/a add box/1",
    "call box/1 spread -",
    "cast box/b add box/1",
    "done box/1 finish -",
    "reminder box/1 ring -",
    "send box/c add box/1",
    "task box/1 job -",
    "timer box/1 ring -",
  ]);
  assert.deepEqual(new Set(seen.map(({ trace }) => trace)), new Set([TRACE]));
  const { caller, request, again } = seen.find(({ via }) => via === "task")!;
  assert.deepEqual([caller.name, request, again], ["ann", "ok", false]);
});

test("hooks are surrounded, also by an async layer", async (t) => {
  const seen: CallInfo[] = [];
  const { world } = open(t, awaiting, recording(seen));
  const hooked = world.get(Hooked, "1");
  await world.put(hooked, { n: 4 }, { version: 0 });
  assert.equal(await hooked.add(), 5);
  await world.publish("news", 1);
  await world.watch(hooked, "ann");
  await world.importState(hooked, { n: 1 });
  assert.deepEqual(
    [...new Set(seen.map(({ method }) => method))],
    ["upgrade", "on_start", "add", "on_event", "on_watch", "on_taken"],
  );
});

test("currentCall needs no middleware", async (t) => {
  const { box } = open(t);
  assert.deepEqual([await box.add("trace"), await box.wait("trace"), currentCall()], [TRACE, TRACE, undefined]);
});

test("an async call creates its observation only on demand", async (t) => {
  const { mock } = t.mock.getter(Turn.prototype, "observation");
  const { box } = open(t);
  await box.wait();
  assert.equal(mock.callCount(), 0);
  await box.wait("trace");
  assert.equal(mock.callCount(), 1);
});

test("layers nest in order, stay synchronous, and follow the policy", async (t) => {
  const steps: unknown[] = [];
  const layer = (name: string): MiddlewareOptions => ({
    around: (_, next) => (steps.push(name), steps.push(next(), name)),
  });
  const [a, b] = [layer("a"), layer("b")];
  const { world } = open(t, a, b);
  await assert.rejects(world.get(Guarded, "1", { caller: "bob" }).add(), { status: "PERMISSION_DENIED" });
  assert.equal(await world.get(Guarded, "1", { caller: "ann" }).add(), 1);
  assert.deepEqual(steps, ["a", "b", 1, "b", 1, "a"]);
  assert.deepEqual(layersOf([middleware(b), middleware(a)]), [a, b]);
  assert.deepEqual(layersOf([middleware(a), middleware(b, middleware(a))]), [b, a]);
});

test("around can refuse, but cannot swallow, skip or repeat", async (t) => {
  const cases: [NonNullable<MiddlewareOptions["around"]>, string, RegExp][] = [
    [
      () => {
        throw notFound("early");
      },
      "",
      /early/,
    ],
    [
      async (_, next) => {
        await next();
        throw notFound("late");
      },
      "",
      /late/,
    ],
    [
      (_, next) => {
        try {
          return next();
        } catch {
          return 7;
        }
      },
      "throw",
      /bug/,
    ],
    [
      (_, next) =>
        sleep(1)
          .then(next)
          .catch(() => 7),
      "throw",
      /bug/,
    ],
    [() => 7, "", /must call `next`/],
    [(_, next) => [next(), next()], "", /only once/],
    [(_, next) => sleep(11_000).then(next), "", /timed out/],
  ];
  for (const [around, how, error] of cases) {
    const { world } = open(t, { around });
    const box = world.get(Box, "1", { timeout: 20_000 });
    await assert.rejects(box.add(how), error);
    await assert.rejects(box.wait(how), error);
    await world.advance(20_000);
    assert.equal(await world.exists(box), false);
  }
});

test("failed gets exceptions and timeouts once, inside around's context, and no refusals", async (t) => {
  const scope = new AsyncLocalStorage<string>();
  const failures: string[] = [];
  let depth = 0;
  const { world, box } = open(t, {
    async around(call, next) {
      depth++;
      try {
        await scope.run(call.method, next);
      } finally {
        depth--;
      }
    },
    failed: (error) => failures.push(`${scope.getStore()} ${(error as Error).name}`),
  });
  for (const how of ["throw", "refuse", "unwritable"]) await assert.rejects(box.add(how));
  for (const how of ["throw", "refuse", "hang"]) await assert.rejects(box.wait(how));
  assert.equal(depth, 0);
  for (const how of ["throw", "hang"]) {
    await box.work(how);
    await world.advance(5000);
  }
  assert.deepEqual(failures, [
    "add RangeError",
    "add TypeError",
    "wait RangeError",
    "wait TookTooLong",
    "job RangeError",
    "job TookTooLong",
  ]);
});

test("an error in failed is only logged", async (t) => {
  const logged = t.mock.method(console, "error", () => {});
  await assert.rejects(open(t, { failed: () => assert.fail("reporter") }).box.add("throw"), /bug/);
  assert.match(logged.mock.calls[0]!.arguments[0], /middleware failed\n.*reporter/);
});

test("the async resources of a call are destroyed", async (t) => {
  const alive = new Set<number>();
  const hook = createHook({
    init: (id, type) => type === "troupe" && alive.add(id),
    destroy: (id) => void alive.delete(id),
  }).enable();
  t.after(() => hook.disable());
  const around = { ...NOBODY, layers: [recording([])] };
  const invocation = decodeInvocation([1, "box", "1", null, 0, false, [["call", "add", "", 0, 1, {}]]]);
  new Invocations(new Map([["box", kindOf(Box)]]), around).run(invocation, () => {});
  assert.notEqual(alive.size, 0);
  setFlagsFromString("--expose-gc");
  await until(() => (runInNewContext("gc()"), alive.size === 0), "the destroy hooks");
});

test("an async around's late error in a synchronous hook is logged", async (t) => {
  const logged = t.mock.method(console, "error", () => {});
  const { world } = open(t, {
    async around(call, next) {
      await next();
      if (call.method === "on_start") throw new Error("late");
    },
  });
  assert.equal(await world.get(Hooked, "1").add(), 1);
  assert.match(logged.mock.calls[0]?.arguments[0] ?? "", /middleware failed\n.*late/);
});

test("batches remain, and a failure gets a note", () => {
  const calls = ["", "", "", "throw"].map((how, i): CallFrame => ["call", "add", how, 0, 1, { joins: i === 2 }]);
  const seen: CallInfo[] = [];
  const invocations = new Invocations(new Map([["box", kindOf(Box)]]), { ...NOBODY, layers: [recording(seen)] });
  const done = invocations.run(decodeInvocation([1, "box", "1", null, 0, false, calls]), () => {})!;
  const [, results, [[index, { error }]]] = JSON.parse(done);
  assert.deepEqual(
    results.map(([verdict]: string[]) => verdict),
    ["durable", "batched", "durable", "failed"],
  );
  assert.deepEqual([seen.length, index, error.class], [4, 3, "RangeError"]);
  assert.match(error.frame, /middleware\.test\.ts:\d+$/);
});

test("invalid middleware is refused", () => {
  for (const layer of [{}, null, () => {}, { around: 1 }, { onError() {} }])
    assert.throws(() => middleware(layer as object), /middleware/);
});
