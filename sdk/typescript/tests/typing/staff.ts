/** Functions that the policies of typed_loading.test.ts call. Some forget an `await`. */
/* eslint-disable @typescript-eslint/no-misused-promises -- these mistakes are under test */
import { type Caller, type Policy, policy } from "../../src/index.ts";

export const cache = new Map<string, Promise<boolean>>();
let all: Promise<boolean> | undefined;

export function isStaff(name: string): Promise<boolean> {
  return Promise.resolve(name === "ann");
}

export const later = (name: string): Promise<string | undefined> => Promise.resolve(name);
export const maybe = (name: string): boolean | Promise<boolean> => name !== "" && isStaff(name);

export function cached(name: string): Promise<boolean> {
  const known = cache.get(name);
  if (known) return known;
  if (!cache.get(name)) cache.set(name, isStaff(name));
  return cache.get(name)!;
}

export function assigned(name: string): Promise<boolean> {
  if (!all) all = isStaff(name);
  return all;
}

export const helpers = {
  right: (name: string) => isStaff(name),
  wrong(name: string) {
    const allowed = isStaff(name);
    if (!allowed) return false;
    return "staff";
  },
};

export function viaHelper(_: unknown, { name }: Caller): string | false {
  return helpers.wrong(name);
}

export function sharedPolicy(owner: { readonly prototype: object }): Policy {
  return policy(owner, { roles: viaHelper });
}
