/** Lets a worker deliver its last spans and error reports before it exits. */
import { registeredProvider } from "../tracing/api.ts";

const FLUSH_MS = 4000; // a node kills a worker 5 s after its connection has ended

const pending = new Set<Promise<unknown>>();
let flushing: Promise<void> | undefined;

/** Has `flushReports` wait for a promise, which must not reject. */
export function awaitAtExit(work: Promise<unknown>): void {
  pending.add(work);
  void work.finally(() => pending.delete(work));
}

/** Exports the finished spans and waits for the pending reports, within a time limit. Never rejects. */
export function flushReports(): Promise<void> {
  return (flushing ??= flush().finally(() => (flushing = undefined)));
}

async function flush(): Promise<void> {
  awaitAtExit(exportSpans());
  await Promise.race([drain(), new Promise((resolve) => setTimeout(resolve, FLUSH_MS))]);
}

async function drain(): Promise<void> {
  for (const work of pending) await work; // also visits those that are added meanwhile
}

async function exportSpans(): Promise<void> {
  type Provider = { getDelegate?(): Provider; forceFlush?(): Promise<void> } | undefined;
  const provider: Provider = registeredProvider();
  try {
    await (provider?.getDelegate?.() ?? provider)?.forceFlush?.();
  } catch (error) {
    process.stderr.write(`troupe: cannot export the last spans: ${String(error)}\n`);
  }
}

/** Ends the process: at once, unless there are spans or reports to deliver. */
export function exitAfterFlush(code: number): void {
  if (registeredProvider() === undefined && pending.size === 0) process.exit(code);
  void flushReports().then(() => process.exit(code));
}
