// Combines the nodes' tasks with those that only the store has.
import { num } from "./format";
import type { PlannedTask, SavedTasks, TaskStats, Tasks } from "./types";

const COUNTS = ["workers", "running", "queued", "succeeded", "failed", "cancelled", "errors", "losses"] as const;
const PAGES_MAX = 20;
export const TASKS_MAX = 200;

export function sumByName(nodes: Tasks[]): TaskStats[] {
  const sums = new Map<string, TaskStats>();
  for (const stats of nodes.flatMap((node) => node.names ?? [])) {
    const sum = sums.get(stats.name) ?? { name: stats.name };
    for (const field of COUNTS) sum[field] = num(sum[field]) + num(stats[field]);
    sum.oldest_wait_ms = Math.max(num(sum.oldest_wait_ms), num(stats.oldest_wait_ms));
    sums.set(stats.name, sum);
  }
  return [...sums.values()];
}

/** Reads the first pages of the store's tasks. `next` is set if there are more. */
export async function readSaved(ask: (request: object) => Promise<SavedTasks>): Promise<SavedTasks> {
  const tasks: PlannedTask[] = [];
  let next: object | undefined = {};
  for (let pages = 0; next && pages < PAGES_MAX && tasks.length < TASKS_MAX; pages++) {
    const page: SavedTasks = await ask(next);
    tasks.push(...(page.tasks ?? []));
    next = page.next;
  }
  return { tasks, next };
}

/** The store's list is older, so it adds only tasks whose entities may have left memory. */
export function mergeTasks(nodes: Tasks[], saved: PlannedTask[]): PlannedTask[] {
  const resting = saved.filter((task) => ["parked", "queued"].includes(task.phase) || num(task.not_before_ms) > 0);
  const all = [...resting, ...nodes.flatMap((node) => node.tasks ?? [])];
  return [...new Map(all.map((task) => [task.key, task])).values()];
}
