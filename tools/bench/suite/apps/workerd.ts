// The workload on Durable Objects, with one key per item. The output gate holds each reply until its commit.
import { DurableObject } from "cloudflare:workers";
import type { Change, Fill } from "./requests.ts";

export class Counter extends DurableObject {
  n = Number(this.ctx.storage.kv.get("n") ?? 0);

  fill({ first, items }: Fill) {
    items.forEach((item, i) => this.ctx.storage.kv.put(`i${first + i}`, item));
    return 0;
  }

  add({ at, text }: Partial<Change>) {
    if (text !== undefined) this.ctx.storage.kv.put(`i${at}`, text);
    this.ctx.storage.kv.put("n", ++this.n);
    return this.n;
  }

  count() {
    return this.n;
  }
}

interface Bindings {
  COUNTERS: { getByName(name: string): Record<string, (body: unknown) => Promise<number>> };
}

export default {
  async fetch(request: Request, { COUNTERS }: Bindings) {
    const [kind, id, method] = new URL(request.url).pathname.split("/").slice(3);
    return Response.json(await COUNTERS.getByName(`${kind}/${id}`)[method!]!(await request.json()));
  },
};
