// Combines the failure groups of several nodes.
import type { FailureExample, FailureGroup, Failures } from "./types";

const EXAMPLES_MAX = 5;

export type Example = FailureExample & { node: string };
export type Group = Omit<FailureGroup, "examples"> & { examples: Example[] };

export function mergeGroups(nodes: Map<string, Failures>, list: "failures" | "refusals"): Group[] {
  const groups = new Map<string, Group>();
  for (const [node, reply] of nodes) {
    for (const group of reply[list] ?? []) {
      const sum = groups.get(group.key) ?? { ...group, count: 0, examples: [] };
      const examples = [...sum.examples, ...(group.examples ?? []).map((example) => ({ ...example, node }))];
      groups.set(group.key, {
        ...(group.last_ms > sum.last_ms ? group : sum),
        count: sum.count + group.count,
        first_ms: Math.min(sum.first_ms, group.first_ms),
        examples: examples.sort((a, b) => b.at_ms - a.at_ms).slice(0, EXAMPLES_MAX),
      });
    }
  }
  return [...groups.values()];
}

/** Applies the setting trace-url. Returns undefined if there can be no safe link. */
export function traceHref(template: string, id: string): string | undefined {
  if (!/^https?:\/\//.test(template) || !/^[0-9a-f]{32}$/.test(id)) return undefined;
  return template.includes("{trace_id}") ? template.replaceAll("{trace_id}", id) : template + id;
}
