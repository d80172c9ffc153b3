/** Tests the values that entities store and share. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, test } from "node:test";
import { type Calls, Entity } from "troupe";
import { World } from "troupe/test";
import { needs } from "../node.ts";

const DEFAULTS = { cards: [] as string[], byName: new Map([["a", [0]]]) };
let running: (user: User) => unknown = () => {};

class User extends Entity {
  static override calls = { run: "durable" } satisfies Calls<User>;
  static readonly none = Object.freeze([]);
  profile = { ...DEFAULTS };
  index = { tags: Object.create(null) as Record<string, object> };
  photo = new Uint8Array();
  note: unknown = null;

  run() {
    return running(this);
  }
}

function start() {
  const world = new World(User);
  const run = (id: string, action: (user: User) => unknown) => {
    running = action;
    return world.get(User, id).run();
  };
  return { world, run };
}

describe("states", needs("troupe-world"), () => {
  test("each entity has its own copy of a first value, also of a field that its state lacks", async () => {
    const { world, run } = start();
    await world.put(world.get(User, "old"), { note: 1 });
    for (const id of ["new", "old"]) {
      await run(id, ({ profile }) => profile.cards.push("card") + profile.byName.get("a")!.push(1));
    }
    assert.deepEqual(DEFAULTS, { cards: [], byName: new Map([["a", [0]]]) });
    assert.deepEqual((await world.state(world.get(User, "old"))).profile.cards, ["card"]);
  });

  test("a field without a prototype has none in a state that an earlier release has saved", async () => {
    const { world, run } = start();
    await world.put(world.get(User, "a"), { index: { tags: { a: {} } } });
    await run("a", ({ index }) => Object.assign((index.tags["__proto__"] ??= {}), { admin: true }));
    assert.equal(Reflect.get({}, "admin"), undefined);
    assert.deepEqual(await run("a", ({ index }) => Object.keys(index.tags)), ["a", "__proto__"]);
  });

  test("nor has an object inside such a field", async () => {
    const bare = (members = {}): any => Object.setPrototypeOf(members, null);
    class Nested extends Entity {
      index = bare({ tags: bare() });
    }
    const world = new World(Nested);
    await world.put(world.get(Nested, "a"), { index: { tags: {} } });
    assert.equal(Object.getPrototypeOf((await world.state(world.get(Nested, "a"))).index.tags), null);
  });

  test("the next call does not change a constant in a field that began as undefined", async () => {
    const none: number[] = [];
    class Late extends Entity {
      static override calls = { add: "durable" } satisfies Calls<Late>;
      items: number[] | undefined = undefined;
      override onStart() {
        this.items ??= none;
      }
      add() {
        this.items!.push(1);
      }
    }
    await new World(Late).get(Late, "a").add();
    assert.deepEqual(none, []);
  });

  test("bytes can be imported as base64", async () => {
    const { world } = start();
    const user = world.get(User, "a");
    await world.importState(user, { photo: "AQI=" });
    assert.deepEqual((await world.state(user)).photo, Uint8Array.of(1, 2));
    await assert.rejects(world.importState(user, { photo: "!" }), /photo: .*got a string/);
  });

  test("what would be lost is refused by its place", async () => {
    const { run } = start();
    const cases: [(user: User) => unknown, RegExp][] = [
      [(user) => Reflect.deleteProperty(user, "note"), /User\.note is undefined/],
      [(user) => void (user.note = /(a)/.exec("a")), /User\.note\.index would not be the same/],
      [(user) => void (user.note = new Set([{ [Symbol("id")]: 1 }])), /User\.note\.0\.Symbol\(id\) would not/],
      [(user) => void (user.note = new Map([["a", /a/.exec("a")]])), /User\.note\.0\.1\.index would not/],
      [(user) => void (user.note = Buffer.from("a")), /User\.note is an instance of Buffer: use new Uint8Array/],
    ];
    for (const [action, why] of cases) await assert.rejects(run("a", action), why);
  });
});

describe("a class can have its own `caller`, `onTaken` and `onReread`", needs("troupe-world"), () => {
  for (const name of ["onTaken", "onReread"]) {
    test(`a method ${name} that can be called`, async () => {
      class Old extends Entity {
        static override calls = { [name]: "durable" } as const;
        n = 0;
      }
      Object.defineProperty(Old.prototype, name, {
        value(this: Old) {
          return ++this.n;
        },
      });
      const world = new World(Old);
      const old: any = world.get(Old, "a");
      await world.importState(old, { n: 1 });
      await world.reread(old, { n: 5 });
      assert.equal(await old[name](), 6);
    });

    test(`but no field ${name}`, () => {
      class Old extends Entity {
        constructor() {
          super();
          Object.defineProperty(this, name, { value: 0, enumerable: true, writable: true });
        }
      }
      assert.throws(() => new World(Old), /reserved by Entity/);
    });
  }

  test("a field caller", async () => {
    class Old extends Entity {
      constructor() {
        super();
        Object.defineProperty(this, "caller", { value: 0, enumerable: true, writable: true });
      }
    }
    const world = new World(Old);
    await world.importState(world.get(Old, "a"), { caller: 5 });
    assert.equal(Reflect.get(await world.state(world.get(Old, "a")), "caller"), 5);
  });

  test("but no method caller that can be called", () => {
    class Old extends Entity {
      static override calls = { caller: "read" } as const;
    }
    Object.defineProperty(Old.prototype, "caller", { value: () => 1 });
    assert.throws(() => new World(Old), /reserved by Entity/);
  });

  test("an async helper", async () => {
    class Old extends Entity {
      seat = 0;
    }
    Object.defineProperty(Old.prototype, "onTaken", { value: async () => Promise.reject(new Error("called")) });
    const warned = once(process, "warning");
    const world = new World(Old);
    await world.importState(world.get(Old, "a"), { seat: 5 });
    assert.match(String((await warned)[0]), /Old\.onTaken is not called by Troupe: as a hook it cannot be async/);
  });

  test("a stateSchema of another sort is refused", () => {
    class Old extends Entity {
      static override stateSchema: any = { type: "object" };
    }
    assert.throws(() => new World(Old), /invalid `stateSchema`/);
  });

  test("a helper with other parameters", async () => {
    class Old extends Entity {
      seat = 0;
      override onTaken(seat: number) {
        this.seat = seat + 1;
      }
    }
    const warned = once(process, "warning");
    const world = new World(Old);
    assert.match(String((await warned)[0]), /Old\.onTaken is not called by Troupe/);
    await world.importState(world.get(Old, "a"), { seat: 5 });
    assert.equal((await world.state(world.get(Old, "a"))).seat, 5);
  });
});
