/** A kind with a method for each sort of type. Each method returns its argument. */
/* eslint-disable @typescript-eslint/no-useless-default-assignment, @typescript-eslint/unified-signatures -- under test */
import { z } from "zod";
import { type Calls, Entity, log, table, task } from "../../src/index.ts";
import type { Address, Branded, Json, Tree } from "./imported.ts";

export const order = z.object({ item: z.string().brand("item"), n: z.number().optional() });
declare enum Size {
  Small = "s",
  Large = "l",
}
type Figure = { is: "circle"; radius: number } | { is: "square"; side: number };
interface Page<T> {
  items: T[];
}

class Base<T> extends Entity {
  inherited(request: { value: T }) {
    return request;
  }
}

function Named<B extends new (...none: any[]) => Entity>(base: B) {
  return class extends base {
    mixed(request: { name: string }) {
      return request;
    }
  };
}

export class Echo extends Named(Base<number>) {
  static override calls = {
    ...Object.fromEntries(
      Object.getOwnPropertyNames(this.prototype).flatMap((name) => (name === "constructor" ? [] : [[name, "read"]])),
    ),
    inherited: "read",
    mixed: "read",
    explicit: ["read", z.object({ n: z.coerce.number() })],
  } as Calls<Echo>;

  /** Books a seat. */
  plain(request: { seat: number; guest: string; note?: string | null; paid?: boolean }) {
    return request;
  }
  defaults({ by = 1, to: { city = "Oslo" } }: { by: number; to: Address }) {
    return { by, city };
  }
  inferred({ n = 1, tags = [], owner = null } = {}) {
    return { n, tags, owner };
  }
  nested(request: { to: Address[]; pair?: [number, string?, ...boolean[]] }) {
    return request;
  }
  literals(request: { size?: Size; level?: 1 | 2; id?: `user-${number}` }) {
    return request;
  }
  tagged(request: Figure) {
    return request;
  }
  untagged(request: { a?: number } | { b?: string } | { id: string; more: number }) {
    return request;
  }
  records(request: { any?: Record<string, Address>; some?: Record<"a" | "b", number>; byId?: Record<number, string> }) {
    return request;
  }
  builtIn(request: { set?: Set<number>; map?: ReadonlyMap<string, Date>; big?: bigint; bytes?: Uint8Array }) {
    return request;
  }
  date(at: Date) {
    return at;
  }
  dateOrText(at: Date | string) {
    return at;
  }
  utility(request: Page<Partial<Pick<Address, "city">>> & Omit<Tree, "children">) {
    return request;
  }
  generic<T extends string, U>(request: { key: T; value: U }) {
    return request;
  }
  branded(request: { id: Branded<string, "id">; at?: Branded<Date, "at">; to?: Branded<Address, "to"> }) {
    return request;
  }
  recursive(request: { tree?: Tree; json?: Json }) {
    return request;
  }
  zod(request: z.infer<typeof order>) {
    return request;
  }
  open(request: { a: unknown; b: any; c?: object }) {
    return request;
  }
  anything(request: unknown) {
    return request;
  }
  prototypeNames(request: { constructor?: string; toString?: number }) {
    return request;
  }
  overloaded(request: string): unknown;
  overloaded(request: { n: number }): unknown;
  overloaded(request: unknown) {
    return request;
  }
  explicit(request: { n: number }) {
    return request;
  }
  nothing() {
    return "ran";
  }
}

export const render = task((input: { page: number }) => input);
export const parse = task({ input: z.string().transform((text) => new URL(text)) }, (url: URL) => url.host);

export class Planner extends Entity {
  static override calls = { plan: "durable", start: "durable", note: "durable" } satisfies Calls<Planner>;
  seen: unknown[] = [];
  owner: string | null = null;
  places = table<Address>();
  times = log<Date>();

  plan({ request }: { request: any }) {
    this.remind(this.due, { after: 1 }, request);
  }
  start({ name, input }: { name?: string; input: any }) {
    if (name === undefined) this.startTask(render, input, { done: this.finished });
    else this.startTask(name, input, { done: this.finished });
  }
  note(request: { cents: number }) {
    this.seen.push(request);
  }
  due(request: { cents: number }) {
    this.seen.push(request);
  }
  finished({ result, error }: { result?: unknown; error?: { message: string } | undefined }) {
    this.seen.push(result ?? error?.message);
  }
}
