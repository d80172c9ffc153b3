/** Transactions for the type checker. This file never runs. */
import { type Calls, type Client, Entity } from "troupe";
import type { Client as BrowserClient } from "troupe/browser";
import type { World } from "troupe/test";
import { z } from "zod";

interface Counter {
  incr(request: { by?: string }): { value: string };
}

export class Venue extends Entity {
  static override calls = {
    book: ["transaction", z.object({ seat: z.int().default(1) })],
    free: "read",
    lapse: { keep: "transaction", internal: true },
  } satisfies Calls<Venue>;
  book({ seat }: { seat: number }) {
    this.also(Venue, "annex").lapse();
    this.also(Notes, "ann").also({ text: "booked" });
    this.also("counter", "a").incr({ by: "1" });
    this.also<Counter>("counter", "b").incr({ by: "1" });
    // @ts-expect-error: `by` is a string
    this.also<Counter>("counter", "b").incr({ by: 1 });
    // @ts-expect-error: a seat is a number
    this.call.also(Venue, "annex").book({ seat: "7" });
    // @ts-expect-error: the ID is missing
    this.also(Venue);
    // @ts-expect-error: an ID is a string
    this.also("counter", 7);
    // @ts-expect-error: a participant's reply is dropped
    const _free: () => number[] = this.also(Venue, "annex").free;
    return seat;
  }
  async free() {
    return Promise.resolve([1]);
  }
  lapse() {}
}

export class Notes extends Entity {
  static override calls = { also: "durable" } satisfies Calls<Notes>;
  override also({ text }: { text: string }) {
    return text;
  }
}

export class ManyParameters extends Entity {
  override async also(id: number, urgent: boolean, due: Date) {
    return Promise.resolve([id, urgent, due]);
  }
}

type Kinds = { venue: typeof Venue; counter: Counter };
type IsSame<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;

/** Returns a function that accepts only a promise of exactly this type. */
declare function expect<A>(): <B>(value: Promise<B>, ...mismatch: IsSame<A, B> extends true ? [] : [never]) => void;

export async function typed(troupe: Client<Kinds>, page: BrowserClient<Kinds>, world: World): Promise<void> {
  expect<[number, number[], { value: string }]>()(
    troupe.transaction((t) => [t(Venue, "a").book({}), t("venue", "b").free(), t("counter", "c").incr({})], {
      key: "order 7",
    }),
  );
  expect<[number, { value: string }]>()(
    page.transaction((t) => [t("venue", "a").book({}), t("counter", "c").incr({})]),
  );
  expect<[number, string]>()(world.transaction((t) => [t(Venue, "a").book({}), t(Notes, "b").also({ text: "" })]));
  expect<number[][]>()(troupe.transaction((t) => ["a", "b"].map((id) => t(Venue, id).free())));
  expect<[any, any, string]>()(troupe.transaction((t) => [t.state("a/1"), t.call("a/2", "b"), t.state<string>("a/3")]));
  // @ts-expect-error: a seat is a number
  await troupe.transaction((t) => [t(Venue, "a").book({ seat: "7" })]);
  // @ts-expect-error: the method is internal
  await troupe.transaction((t) => [t(Venue, "a").lapse()]);
  // @ts-expect-error: there is no such kind
  await page.transaction((t) => [t("theatre", "a")]);
  // @ts-expect-error: an ordinary call cannot take part
  await troupe.transaction(() => [troupe.get(Venue, "a").free()]);
  // @ts-expect-error: the function must be synchronous
  await troupe.transaction(async (t) => Promise.resolve([t(Venue, "a").free()]));
}

export function untyped(troupe: Client): void {
  expect<[any, number]>()(troupe.transaction((t) => [t("wallet", "ann").take(), t(Venue, "a").book({})]));
}
