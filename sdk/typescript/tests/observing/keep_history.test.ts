/** The declaration of a history. The compiler also checks that the new names are free for authors. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Calls, Entity, keepHistory, table } from "../../src/index.ts";
import { World } from "../../src/test/index.ts";
import type { EntityClass } from "../../src/worker/entity.ts";
import { describe } from "../../src/worker/hello.ts";
import { kindOf } from "../../src/worker/kinds.ts";

const declared = (cls: EntityClass) => JSON.parse(JSON.stringify(describe(kindOf(cls)))).history;

class Own extends Entity {
  static override calls = { middleware: "durable" } satisfies Calls<Own>;
  static history = { days: 7 };
  static middleware = { around: () => assert.fail() };
  history: number[] = [];
  middleware(): number[] {
    this.history.push(Own.history.days);
    return this.history;
  }
}

class Audited extends Own {
  static audit = keepHistory({ changes: 5, redact: ["card"], afterDelete: true });
}

test("an author's own history and middleware keep their meaning", async () => {
  assert.equal(declared(Own), undefined);
  const world = new World({ tasks: { middleware: Own.middleware } }, Own, Audited);
  assert.deepEqual(await world.get(Own, "1").middleware(), [7]);
  assert.deepEqual(await world.get(Audited, "1").middleware(), [7]);
  await world.close();
});

test("the nearest declaration counts, under any name", () => {
  class Heir extends Audited {}
  class Other extends Audited {
    static kept = keepHistory();
  }
  assert.deepEqual(declared(Heir), { changes: 5, redact: ["card"], after_delete: true });
  assert.deepEqual(declared(Other), {});
});

test("a renamed field is also redacted under its stored name", () => {
  class Renamed extends Audited {
    static override renamed = { card: "pan" };
    card = "";
  }
  assert.deepEqual(declared(Renamed).redact, ["card", "pan"]);
});

test("a renamed collection is also redacted under its stored name, in any spelling", () => {
  class Wallet extends Entity {
    static override renamed = { savedCards: "pans" };
    static history = keepHistory({ redact: ["saved_cards"] });
    savedCards = table<number>();
  }
  assert.deepEqual(declared(Wallet).redact, ["saved_cards", "pans"]);
});

test("invalid declarations are refused", () => {
  for (const options of [
    { changes: 0 },
    { days: 1.5 },
    { days: 3651 },
    { redact: "card" },
    { redact: [""] },
    { afterDelete: 1 },
    { redacted: [] },
    7,
  ])
    assert.throws(() => keepHistory(options as object), /keepHistory/);
  assert.throws(() => keepHistory({ redact: ["a,b"] }), /without commas/);
  class Field extends Entity {
    history = keepHistory();
  }
  class Twice extends Entity {
    static a = keepHistory();
    static b = keepHistory();
  }
  assert.throws(() => declared(Field), /add `static`/);
  assert.throws(() => declared(Twice), /twice/);
});
