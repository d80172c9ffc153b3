/** The entry point of `import "troupe/test"`. Bundles that are loaded after it use this copy's Entity (shared.ts). */
import * as main from "../index.ts";
import { shared } from "../shared.ts";
import * as own from "./index.ts";

shared.main ??= main;
shared.test ??= own;

export * from "./index.ts";
export const World = shared.test.World;
