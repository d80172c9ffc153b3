/** Code that is refused when it loads: types that cannot be checked, and promises that a policy tests. */
/* eslint-disable @typescript-eslint/no-misused-promises -- these mistakes are under test */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Caller, Entity, index, policy, table, task } from "../../src/index.ts";
import type { EntityClass } from "../../src/worker/entity.ts";
import { kindOf } from "../../src/worker/kinds.ts";
import { applyTypes } from "../../src/worker/typing/typing.ts";
import * as staff from "./staff.ts";
import { isStaff } from "./staff.ts";

const load = (cls: EntityClass) => () => applyTypes([kindOf(cls)], []);

test("a type that cannot be converted asks for a schema", () => {
  class Linked extends Entity {
    static override calls = { add: "durable" } as const;
    add(_: { links: { to: URL }[] }) {}
  }
  assert.throws(load(Linked), /test\.ts:\d+: Linked\.add .* URL in `links\[\]\.to` .* `add: \["durable", schema\]`/);

  class Reminded extends Entity {
    plan() {
      this.remind(this.due, { after: 1 }, () => {});
    }
    due(_: () => void) {}
  }
  assert.throws(load(Reminded), /Reminded\.due .* \(\) => void .* internal: true, request: schema/);

  class Stored extends Entity {
    patterns = table<RegExp>();
  }
  assert.throws(load(Stored), /Stored has entries in patterns .* RegExp .* `table\(schema\)`/);

  const wait = task((_: Promise<number>) => {});
  assert.throws(() => applyTypes([], [wait]), /Promise<number> .* `task\({ input: schema }/);

  class Helped extends Entity {
    format(_: Intl.Collator) {}
  }
  assert.doesNotThrow(load(Helped));
});

test("the type of `by` limits an index's groups", () => {
  class Ticket extends Entity {
    state: "open" | "done" | null = null;
    tags: ("red" | "blue")[] = [];
    title = "";
    flags: 1 | 2 = 1;
    static byFlags = index(this, { by: "flags" });
    static byState = index(this, { by: "state" });
    static byTag = index(this, { by: "tags" });
    static byTitle = index(this, { by: "title" });
    static byDone = index(this, { by: "isDone" });
    static bySize = index(this, { by: "size" });
    static byText = index(this, { by: "size", types: { size: "string" } });
    get isDone() {
      return this.state === "done";
    }
    get size() {
      return this.title.length;
    }
  }
  load(Ticket)();
  const all = kindOf(Ticket).indexes!.map((each) => each.describe() as { by_values?: string[]; by_type?: string });
  assert.deepEqual(
    all.map((about) => about.by_values?.sort() ?? about.by_type),
    ["integer", ["done", "open"], ["blue", "red"], undefined, ["false", "true"], "integer", undefined],
  );
});

const { maybe, later, cache, helpers, cached, assigned } = staff;

test("a promise that `roles` tests for truth is refused", () => {
  class Parent extends Entity {
    static access = policy(this, { roles: (entity, caller) => entity.admits(caller) });
    admits(_: Caller): string | false {
      return false;
    }
  }
  // @ts-expect-error The compiler knows some of these mistakes, but a project need not run it.
  const options = { roles: (_: unknown, { name }: Caller) => (isStaff(name) ? "staff" : null) };
  const kinds = [
    class extends Entity {
      // @ts-expect-error The compiler knows this one too.
      static access = policy(this, { roles: (_, { name }) => isStaff(name) && "staff" });
    },
    class extends Entity {
      static access = policy(this, options);
    },
    class extends Entity {
      static access = staff.sharedPolicy(this);
    },
    class extends Entity {
      static access = policy(this, { roles: staff.viaHelper });
    },
    class extends Entity {
      static access = policy(this, { roles: (_, { name }) => helpers.wrong(name) });
    },
    class extends Entity {
      static access = policy(this, { roles: (_, { name }) => cache.get(name) && "staff" });
    },
    class extends Entity {
      // @ts-expect-error The compiler knows this one too.
      static access = policy(this, { roles: (_, { name }) => (cache.get(name) ?? isStaff(name)) && "staff" });
    },
    class extends Entity {
      static access = policy(this, { roles: (_, { name }) => !!maybe(name) && "staff" });
    },
    class extends Entity {
      static access = policy(this, { roles: (_, { name }) => [name].some(isStaff) && "staff" });
    },
    class extends Entity {
      static access = policy(this, { roles: (_, { name }) => later(name) !== undefined && "staff" });
    },
    class extends Parent {
      override admits({ name }: Caller) {
        return Boolean(isStaff(name)) && "staff";
      }
    },
  ];
  for (const [i, cls] of kinds.entries()) {
    Object.defineProperty(cls, "kind", { value: "desk" });
    assert.throws(load(cls), /\.ts:\d+: .*\.roles tests the promise `.+`.*`await` it/, `kind ${i}`);
  }
});

test("awaited promises and caches of promises are accepted", () => {
  class Desk extends Entity {
    static access = policy(this, {
      roles: async (_, { name }) => {
        const answers = [await isStaff(name), await cached(name), await assigned(name), await helpers.right(name)];
        return (answers.some(Boolean) || (await (cache.get(name) || isStaff(name)))) && "staff";
      },
    });
    unrelated() {
      return staff.viaHelper(this, this.caller);
    }
  }
  assert.doesNotThrow(load(Desk));
});
