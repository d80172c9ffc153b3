/** Never run: the type checker's verdict is the test. */
import { Client, Entity, index, policy, type Task } from "troupe";
import { Client as BrowserClient } from "troupe/browser";
import { useQuery } from "troupe/react";
import { World } from "troupe/test";
import { type Kinds, Show } from "./kinds.ts";

declare function expect<T>(value: T): T;

export class Misspelled extends Entity {
  // @ts-expect-error -- there is no such field
  static a = index(this, { by: "cty" });
  // @ts-expect-error -- the time is not part of the state
  static b = index(this, { order: ["city", "now"] });
  // @ts-expect-error -- there is no such field
  static c = index(this, { fields: ["city", "title"] });
  // @ts-expect-error -- there is no such type
  static e = index(this, { order: "city", types: { city: "text" } });
  // @ts-expect-error -- there is no such index
  static access = policy(this, { queries: { d: "@user" } });
  city = "";
}

export class Festival extends Show {
  static byDays = index(this, { by: "days", where: "loud" });
  static byName = index(this, { order: "loud", types: { loud: "string" } });
  days = 1;
}

export async function queries(troupe: Client<Kinds>, page: BrowserClient<Kinds>, world: World, t: Task) {
  const eq = "berlin";
  const found = [
    await troupe.query(Show, "byCity", { eq, from: new Date(), to: [7, "z"], timeout: 5 }),
    await troupe.query("show", "byCity", { eq, from: [null], after: null }),
    await page.query("show", "byCity", { eq }),
    await world.query(Festival, "byCity", { eq, caller: "ann" }),
    await t.query(Show, "byCity", { eq }),
    (await page.watchQuery("show", "byCity", { eq }).next()).value!,
    (await world.watchQuery(Show, "byCity", { eq })).page!,
    useQuery(page, "show", "byCity", { eq: undefined }),
  ];
  const { value } = found[0]!.rows[0]!;
  expect<{ starts: Date; loud: string }>(value);
  // @ts-expect-error -- the index does not have this field
  expect<string>(value.title);

  await troupe.query(Show, "all");
  await troupe.query(Show, "byFan", { eq: "ann" });
  // @ts-expect-error -- there is no such index
  await troupe.query(Show, "byTown", { eq });
  // @ts-expect-error -- a policy is not an index
  await page.query("show", "access");
  // @ts-expect-error -- `eq` is required
  await troupe.query(Show, "byCity");
  // @ts-expect-error -- `eq` is required
  await page.query("show", "byCity", { eq: undefined });
  // @ts-expect-error -- `eq` is required
  useQuery(page, "show", "byCity", {});
  // @ts-expect-error -- the index has no groups
  await troupe.query(Show, "all", { eq });
  // @ts-expect-error -- the group is a number
  await troupe.query(Festival, "byDays", { eq });
  // @ts-expect-error -- the first order value is a date
  await troupe.query(Show, "byCity", { eq, from: "monday" });
  // @ts-expect-error -- there are two order values
  await troupe.query(Show, "byCity", { eq, from: [1, "a", "b"] });
}

/** Kinds that are unknown, or whose interface lists no indexes, have untyped rows. */
export async function untyped(unknown: BrowserClient, generated: Client<{ gig: { book(): void } }>) {
  expect<string>((await unknown.query("gig", "by_city", { eq: 7, from: [1, 2] })).rows[0]!.value.title);
  expect<string>((await generated.query("gig", "all")).rows[0]!.value.title);
  expect<string>(useQuery(unknown, "gig", "mine", { eq: null }).rows[0]!.value.title);
}

// The subclasses below predate the methods that they override.
export class OldClient extends Client {
  override query(sql: string, values: unknown[], retries: number): number {
    return sql.length + values.length + retries;
  }
  override watchQuery(): void {}
}

export class OldBrowserClient extends BrowserClient<Kinds> {
  override query({ text }: { text: string }): Promise<string> {
    return Promise.resolve(text);
  }
}

export class OldWorld extends World {
  override query(n: number): number {
    return n;
  }
  override watchQuery(): void {}
}

export const inHook = (old: OldBrowserClient) => useQuery(old, "show", "all");
