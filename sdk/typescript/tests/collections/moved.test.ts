/** The format of items that `upgrade` moves into a collection. tests/integration/workers has sequences of releases. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { Entity, entriesOfVersion, log, table } from "../../src/index.ts";
import { read } from "../../src/values.ts";
import { Writes } from "../../src/worker/collections/writes.ts";
import { kindOf } from "../../src/worker/kinds.ts";

interface Release {
  old?: object;
  from?: number;
  version?: number;
  upgrade?: (state: any) => unknown;
  entry: (value: any, version: number, name: string) => unknown;
  schema?: z.ZodType;
}

/** Returns the entries that the release makes of the list [12]. */
function moved({
  old = { paid: [12], prices: {} },
  from = 0,
  version = 2,
  upgrade = (state) => state,
  entry,
  schema,
}: Release): unknown[] {
  class Wallet extends Entity {
    static override version = version;
    static override upgrade = upgrade;
    static override upgradeEntry = (name: string, value: unknown, of: number) => entry(value, of, name);
    paid = log(schema);
    prices = table();
  }
  const values: unknown[] = [];
  kindOf(Wallet).upgrade({ ...old }, from, new Writes(new Map(), (effect) => values.push(read(effect)[3])));
  return values;
}

const cents = (value: number, version: number) => (version < 2 ? value * 100 : value);
const ofPaid =
  (entry: (value: any, version: number) => unknown): Release["entry"] =>
  (value, version, name) =>
    name === "paid" ? entry(value, version) : value;
const wrapped = ({ paid }: any) => ({ paid: paid.map((n: number) => ({ n })), prices: {} });

test("items that `upgrade` leaves alone get every conversion", () => {
  assert.deepEqual(moved({ entry: ofPaid(cents) }), [1200]);
  assert.deepEqual(moved({ from: 1, entry: cents }), [1200]);
  assert.deepEqual(moved({ entry: (n, _, name) => (["paid", "prices"].includes(name) ? n * 100 : n) }), [1200]);
  assert.deepEqual(moved({ version: 4, entry: ofPaid((n, version) => (version === 3 ? n * 100 : n)) }), [1200]);
  assert.deepEqual(
    moved({ entry: ofPaid((n, version) => (version === 1 ? n * 100 : assert.fail("unknown"))) }),
    [1200],
  );
  assert.deepEqual(moved({ from: 1, entry: (n, _, name) => (name === "paid" ? n * 100 : n) }), [1200]);
  assert.throws(() => moved({ entry: () => assert.fail("a bug") }), /a bug/);
});

test("so do items that it selects, sorts or takes from another field", () => {
  const old = { list: { all: [12, 0, 7] }, kept: [3] };
  const paid = (of: (state: any) => unknown) => (state: any) => ({ kept: state.kept, paid: of(state), prices: {} });
  for (const from of [0, 1]) {
    const upgrade = paid(({ list }) => list.all.filter(Boolean).reverse());
    assert.deepEqual(moved({ old, from, upgrade, entry: ofPaid(cents) }), [700, 1200]);
    assert.deepEqual(moved({ old, from, upgrade: paid(({ kept }) => kept), entry: ofPaid(cents) }), [300]);
  }
});

test("a conversion from version 0 is refused until the author names the format", () => {
  const entry = (n: number, version: number) => (version < 1 ? n * 100 : n);
  const named = (of: number) => (state: any) => ({ paid: entriesOfVersion(of, state.paid) });
  for (const version of [1, 2]) {
    assert.throws(() => moved({ version, entry }), /cannot tell/);
    assert.deepEqual(moved({ version, entry, upgrade: named(0) }), [1200]);
    assert.deepEqual(moved({ version, entry, upgrade: named(1) }), [12]);
  }
  assert.throws(() => moved({ version: 1, entry: (n) => n * 100 }), /cannot tell/);
  assert.deepEqual(moved({ version: 1, entry: (n) => n }), [12]);
  assert.deepEqual(moved({ from: 1, entry }), [12]);
});

test("items that `upgrade` builds are converted if only that makes sense", () => {
  assert.deepEqual(moved({ upgrade: wrapped, entry: (item) => ({ ...item, likes: 0 }) }), [{ n: 12, likes: 0 }]);
  const renamed = { upgrade: wrapped, entry: ({ n }: any) => ({ m: n }), schema: z.object({ m: z.number() }) };
  assert.deepEqual(moved(renamed), [{ m: 12 }]);
  assert.deepEqual(moved({ upgrade: wrapped, entry: (n) => ({ n }), schema: z.object({ n: z.number() }) }), [
    { n: 12 },
  ]);
  assert.deepEqual(moved({ version: 1, upgrade: wrapped, entry: (n) => ({ n }) }), [{ n: 12 }]);
});

test("two possible formats are refused until the author names one", () => {
  const inPlace = (state: any) => ((state.paid[0] *= 100), state);
  assert.throws(() => moved({ upgrade: inPlace, entry: cents }), /Wallet.paid: .* entriesOfVersion.* cannot tell/);
  assert.throws(
    () => moved({ old: { paid: [12] }, from: 1, entry: cents }),
    /cannot tell/,
    "may be meant for `prices`",
  );
  assert.throws(() => moved({ old: { paid: [12] }, version: 3, entry: cents }), /cannot tell/);
  assert.throws(() => moved({ entry: cents }), /cannot tell/, "version 1 may have moved only `prices`");
  assert.throws(() => moved({ from: 1, version: 3, entry: (n) => n * 100 }), /cannot tell/);
  const byChance = { old: { paid: [1], refunds: [100], prices: {} }, upgrade: inPlace, entry: cents };
  assert.throws(() => moved(byChance), /cannot tell/);
  const besideKept = { old: { kept: [100, 3] }, upgrade: ({ kept }: any) => ({ kept, paid: [100], prices: {} }) };
  assert.throws(() => moved({ ...besideKept, entry: cents }), /cannot tell/);
  assert.throws(() => moved({ old: { paid: [12] }, upgrade: inPlace, entry: cents }), /cannot tell/);
  assert.throws(() => moved({ from: 1, upgrade: inPlace, entry: cents }), /cannot tell/);
  assert.deepEqual(moved({ old: { paid: [12] }, from: 1, upgrade: inPlace, entry: cents }), [1200]);
  assert.deepEqual(moved({ upgrade: () => ({ paid: entriesOfVersion(2, [1200]) }), entry: cents }), [1200]);
  assert.deepEqual(moved({ upgrade: () => ({ paid: entriesOfVersion(1, [13]) }), entry: cents }), [1300]);
  assert.deepEqual(moved({ upgrade: () => ({ paid: entriesOfVersion(1, undefined) }), entry: cents }), []);
});
