/** Presence, added names, `again` and the signal, one invocation at a time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Call, type Calls, Entity, onUnwatch, onWatch, type When } from "../../src/index.ts";
import type { EntityClass } from "../../src/worker/entity.ts";
import { Invocations } from "../../src/worker/invocations.ts";
import type { State } from "../../src/worker/fields.ts";
import { kindOf } from "../../src/worker/kinds.ts";
import { type CallFrame, decodeInvocation } from "../../src/worker/protocol/messages.ts";
import { NOBODY } from "../../src/worker/surroundings.ts";

function worker(cls: EntityClass) {
  const timeouts: (() => void)[] = [];
  const after = (_: number, expire: () => void) => (timeouts.push(expire), () => {});
  const invocations = new Invocations(new Map([["a", kindOf(cls)]]), { ...NOBODY, after });
  const run = (state: State | null, type: string, name = "", request: unknown = null, extra = {}) =>
    new Promise<any[]>((resolve) => {
      const done = (_: number, text?: string) => text && resolve(JSON.parse(text)[1][0]);
      done(
        1,
        invocations.run(
          decodeInvocation([1, "a", "1", structuredClone(state), 0, false, [[type, name, request, 0, 1, extra]]]),
          done,
        ),
      );
    });
  return { run, invocations, timeouts };
}

class Room extends Entity {
  log = "";
  override async onWatch(user: string) {
    this.log += `+${await Promise.resolve(user)}`;
    this.publish(user);
    if (user === "bad") throw new Error(user);
  }
  override onUnwatch(user: string) {
    this.log += `-${user}`;
  }
  static override upgrade({ log }: State) {
    return { log };
  }
}

const ANN = { log: "", $watchers: ["ann"] };

test("a long list moves to a table, where only changes are written", async () => {
  const { run } = worker(Room);
  const inTable = { log: "", $watchers: true };
  const changes = async (state: Record<string, unknown>, users: string[], table?: string[]) => {
    const [, , after, effects] = await run(state, "watchers", "", { users, partial: false, table });
    return [after, ...effects.filter(([name]: string[]) => name !== "remind" && name !== "publish")];
  };
  assert.deepEqual(await changes(ANN, ["ann"], []), [inTable, ["put", "$watchers", "ann", true]]);
  assert.deepEqual(await changes(inTable, ["ann"], ["ann"]), [null]);
  assert.deepEqual(await changes(inTable, ["bob", "cy"], ["ann", "bob"]), [
    { log: "-ann+cy", $watchers: true },
    ["remove", "$watchers", "ann"],
    ["put", "$watchers", "cy", true],
  ]);
  const cleared = [
    ["clear", "$watchers"],
    ["forget", "$watchers"],
  ];
  assert.deepEqual(await changes(inTable, [], ["ann"]), [{ log: "-ann" }, ...cleared]);
  const plain = worker(class Plain extends Entity {});
  assert.deepEqual((await plain.run(inTable, "reminder", "$watchers")).slice(2), [{ log: "" }, cleared]);
  assert.deepEqual((await plain.run(null, "check", "$check", { item: "entry", name: "$watchers" }))[1], []);
});

test("a failing hook loses only its own changes, and a partial list removes nobody", async () => {
  const { run } = worker(Room);
  const [, , state, effects] = await run(ANN, "watchers", "", { users: ["bad", "bob"], partial: false });
  assert.deepEqual(state, { log: "-ann+bob", $watchers: ["bad", "bob"] });
  assert.deepEqual(effects.slice(1), [["publish", null, "bob"]]);
  assert.deepEqual(await run(ANN, "watchers", "", { users: [], partial: true }), ["read", null, null, []]);
  assert.deepEqual(await run(ANN, "watchers", "", { users: [] }), [
    "durable",
    null,
    { log: "-ann" },
    [["forget", "$watchers"]],
  ]);
});

test("each user's hook has its own key, which a repetition keeps", async () => {
  class Paid extends Entity {
    keys: string[] = [];
    override onWatch() {
      this.keys.push(this.key);
    }
  }
  const keys = async (...users: string[]) => (await worker(Paid).run(null, "watchers", "", { users }))[2].keys;
  const [ann, bob] = await keys("ann", "bob");
  assert.notEqual(ann, bob);
  assert.deepEqual(await keys("bob"), [bob]);
});

test("code that a call has left running does not act as the next call", async () => {
  let seen = Promise.resolve("");
  class Hasty extends Entity {
    static override calls = { leave: "durable", hold: "durable" } satisfies Calls<Hasty>;
    leave() {
      seen = seen.then(() => this.caller.name).catch(String);
    }
    async hold() {
      await seen;
    }
  }
  const by = (name: string, method: string): CallFrame => ["call", method, null, 0, 1, {}, { name, proof: "jwt" }];
  worker(Hasty).invocations.run(
    decodeInvocation([1, "a", "1", null, 0, false, [by("ann", "leave"), by("bob", "hold")]]),
    () => {},
  );
  assert.match(await seen, /Hasty was used after its call finished/);
});

for (const [when, second, earlier, extra] of [
  ["for the first time", "bob", [false], {}],
  ["for the first time, in a batch", "bob", [false], { joins: true }],
  ["again, for the same caller", 0, [true, false], {}],
] as const) {
  test(`code left running does not act as a call whose method returns a promise ${when}`, async () => {
    let seen = Promise.resolve("");
    class Hasty extends Entity {
      static override calls = { leave: "durable", hold: "durable" } satisfies Calls<Hasty>;
      log: string[] = [];
      leave() {
        this.log.push("left");
        seen = seen.then(() => this.key).catch(String);
      }
      hold(waits: boolean) {
        this.log.push(this.caller.name);
        return waits ? seen.then(() => {}) : undefined;
      }
    }
    const { run, invocations } = worker(Hasty);
    for (const waits of earlier) await run(null, "call", "hold", waits);
    const calls: CallFrame[] = [
      ["call", "leave", null, 0, 1, {}, { name: "ann", proof: "jwt" }],
      ["call", "hold", true, 0, 2, extra, second === 0 ? 0 : { name: second, proof: "jwt" }],
    ];
    const answer = await new Promise<string>((resolve) => {
      invocations.run(decodeInvocation([1, "a", "1", { log: [] }, 0, false, calls]), (_, text) => resolve(text));
    });
    assert.match(await seen, /Hasty was used after its call finished/);
    assert.deepEqual(JSON.parse(answer)[1][1][2], { log: ["left", second || "ann"] });
  });
}

test("the list of watchers passes upgrades, imports and checks, and goes with the hooks", async () => {
  const { run } = worker(Room);
  for (const type of ["upgrade", "judge"]) assert.deepEqual((await run(ANN, type))[2], ANN);
  for (const item of ["state", "reminder"])
    assert.deepEqual(
      (await run(null, "check", "$check", { item, name: "$watchers", json: JSON.stringify(ANN) }))[1],
      [],
    );
  const result = await worker(class Plain extends Entity {}).run(ANN, "reminder", "$watchers");
  assert.deepEqual(result.slice(2), [{ log: "" }, [["forget", "$watchers"]]]);
});

for (const name of ["startTask", "cancelTask", "onWatch", "onUnwatch", "also"]) {
  test(`an author's field, getter or callable method ${name} wins`, async () => {
    class Undeclared extends Entity {
      static override calls = { get: "read" } satisfies Calls<Undeclared>;
      get(): unknown {
        return Reflect.get(this, name);
      }
    }
    class Field extends Undeclared {
      constructor() {
        super();
        Reflect.set(this, name, 1);
      }
    }
    class Getter extends Undeclared {}
    Object.defineProperty(Getter.prototype, name, { get: () => 7 });
    class Callable extends Entity {
      static override calls = { [name]: "read" } as const;
    }
    Reflect.set(Callable.prototype, name, () => 7);
    for (const cls of [Undeclared, Field, Getter, Callable]) {
      const [method] = kindOf(cls).methods.keys();
      assert.equal((await worker(cls).run({ [name]: 7 }, "call", method))[1], 7);
      assert.equal(kindOf(cls).hasPresence, false);
    }
  });
}

test("the features stay reachable in a class that uses their names", async () => {
  class Todo extends Entity {
    static override calls = { startTask: "durable", cancelTask: "durable", onWatch: "read" } satisfies Calls<Todo>;
    log = "";
    override startTask({ id }: { id: number }) {
      this.call.startTask("mail", id);
    }
    override cancelTask({ id }: { id: number }) {
      this.call.cancelTask("mail", { label: String(id) });
    }
    override onWatch() {}
    [onWatch](user: string) {
      this.log += `+${user}`;
    }
    [onUnwatch](user: string) {
      this.log += `-${user}`;
    }
  }
  const { run } = worker(Todo);
  assert.deepEqual((await run(null, "call", "start_task", { id: 1 }))[3], [["task", "mail", "", 1, null]]);
  assert.deepEqual((await run(null, "call", "cancel_task", { id: 1 }))[3], [["cancel_task", "mail", "1"]]);
  assert.equal((await run(ANN, "watchers", "", { users: ["bob"] }))[2].log, "-ann+bob");
});

/** Never runs: the type checker is the test. */
export class OwnSignatures extends Entity {
  override startTask(id: string, hours: number, urgent: boolean, due: Date) {
    return [id, hours, urgent, due];
  }
  override cancelTask(id: number, reason: string, notify: boolean) {
    // @ts-expect-error -- the label belongs in the options
    this.call.cancelTask("mail", reason);
    return [id, notify];
  }
}

let lastCall: Call;

class Job extends Entity {
  static override calls = { plan: "durable", repeated: "read", hang: "read" } satisfies Calls<Job>;
  plan(when: When) {
    this.remind(this.repeated, when);
  }
  repeated() {
    return this.again;
  }
  hang() {
    lastCall = this.call;
    return new Promise(() => {});
  }
}

test("cron defaults to UTC, and excludes other times", async () => {
  const plan = (when: When) => worker(Job).run(null, "call", "plan", when);
  const cron = "0 7 * * *";
  assert.deepEqual((await plan({ cron }))[3], [["schedule", "repeated", cron, "UTC", "once", null]]);
  assert.match((await plan({ cron, every: 1 }))[1], /cannot be combined/);
  assert.match((await plan({ zone: "UTC", every: 1 }))[1], /only to `cron`/);
});

test("again can be set for a single call", async () => {
  assert.equal((await worker(Job).run(null, "call", "repeated"))[1], false);
  assert.equal((await worker(Job).run(null, "call", "repeated", null, { again: true }))[1], true);
});

test("a timeout or cancel aborts the signal, even if it is read later", async () => {
  const { run, invocations, timeouts } = worker(Job);
  const result = run(null, "call", "hang");
  const { signal } = lastCall;
  assert.equal(signal.aborted, false);
  timeouts[0]!();
  assert.deepEqual([(await result)[1], signal.aborted], ["DEADLINE_EXCEEDED", true]);
  void run(null, "call", "hang");
  invocations.cancel(1);
  assert.ok(lastCall.signal.aborted);
});
