// The part of workerd's API that workerd.ts uses.
declare module "cloudflare:workers" {
  export class DurableObject {
    protected ctx: { storage: { kv: { get(key: string): unknown; put(key: string, value: unknown): void } } };
  }
}
