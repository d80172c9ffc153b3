/** Helpers for the compiler's syntax trees and paths. */
import { fileURLToPath } from "node:url";
import type { Node } from "typescript/ast";

const OWN = ["../../dist/", "../../src/"].map((folder) =>
  fileURLToPath(new URL(folder, import.meta.url)).toLowerCase(),
);

/** Returns whether a file belongs to this package. The compiler lowercases paths where the file system ignores case. */
export function isOwn(path: string): boolean {
  return OWN.some((folder) => path.toLowerCase().startsWith(folder));
}

export function isJavaScript(path: string): boolean {
  return /\.[cm]?jsx?$/.test(path);
}

/** Returns a node and all nodes inside it, in the order of the text. */
export function descendants(node: Node, found: Node[] = []): Node[] {
  found.push(node);
  node.forEachChild((child) => void descendants(child, found));
  return found;
}
