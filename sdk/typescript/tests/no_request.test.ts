/** Calls without a request, as a GET without parameters makes them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { Entity } from "../src/index.ts";
import { validateRequest } from "../src/schemas.ts";
import { World } from "../src/test/index.ts";
import { needs } from "./node.ts";

const range = z.object({ before: z.int().optional() });

test("a missing request is {} only if the schema rejects undefined", async () => {
  assert.deepEqual(validateRequest(range, undefined), { value: {} });
  assert.deepEqual(validateRequest(z.object({ n: z.int().default(7) }), undefined), { value: { n: 7 } });
  assert.deepEqual(validateRequest(range.optional(), undefined), { value: undefined });
  assert.deepEqual(validateRequest(range.default({ before: 3 }), undefined), { value: { before: 3 } });
  const later = range.refine(() => Promise.resolve(true));
  assert.deepEqual(await validateRequest(later, undefined), { value: {} });
});

test("the issues describe what the caller left out", async () => {
  const { issues: ofObject } = await validateRequest(z.object({ name: z.string() }), undefined);
  assert.match(ofObject?.[0]?.message ?? "", /expected object, received undefined/);
  const { issues: ofText } = await validateRequest(z.string(), undefined);
  assert.match(ofText?.[0]?.message ?? "", /expected string, received undefined/);
});

class Shelf extends Entity {
  static override calls = { page: ["read", range], find: "read", raw: "read", take: "durable" } as const;
  page(request: { before?: number }) {
    return request;
  }
  find({ name = "all" }: { name?: string }) {
    return name;
  }
  raw(n?: number) {
    return typeof n;
  }
  take({ name }: { name: string }) {
    return name;
  }
}

test("methods are called without a request", needs("troupe-world"), async (t) => {
  const world = new World(Shelf);
  t.after(() => world.close());
  const shelf = world.get(Shelf, "a");
  const none = undefined as never;
  assert.deepEqual(await shelf.page(none), {});
  assert.equal(await shelf.find(none), "all");
  assert.equal(await shelf.raw(), "undefined");
  await assert.rejects(shelf.take(none), { status: "INVALID_ARGUMENT" });
});
