import { useEffect, useEffectEvent, useState, useTransition } from "react";
import { Refused, Unanswered } from "troupe/browser";
import { useSession } from "./session.ts";

const RETRY_MS = 3000;
export const NO_ACCESS = "You do not have access to this.";

/** Returns whether a policy has denied a request, or ended a watch. */
export function isDenied(error: unknown): boolean {
  return error instanceof Refused && error.status === "PERMISSION_DENIED" && error.reason !== "APPLICATION";
}

/** Returns a sentence for the user. */
export function explain(error: unknown): string {
  if (error instanceof Unanswered) return "The market did not answer. Check whether it worked before you try again.";
  if (isDenied(error)) return NO_ACCESS;
  if (error instanceof Refused) return String(error.applicationMessage ?? error.message);
  return error instanceof Error ? error.message : String(error);
}

/**
 * Keeps the reply of a `read` method current: it reads again whenever the view of `topic` changes.
 * A new `key` starts afresh. For an entity's view, use Troupe's `useEntity` instead.
 */
export function useRead<T>(key: unknown, read: () => Promise<T>, topic: string) {
  const { troupe } = useSession();
  const [result, setResult] = useState<{ key: unknown; value?: T; problem?: string }>();
  const [round, setRound] = useState(0);
  const readNow = useEffectEvent(read);

  useEffect(() => {
    let [isStale, isReading, isOver] = [false, false, false];
    let timer: ReturnType<typeof setTimeout>;

    function retryLater() {
      clearTimeout(timer);
      timer = setTimeout(() => setRound((n) => n + 1), RETRY_MS);
    }

    async function refresh() {
      isStale = true;
      if (isReading || isOver) return;
      [isStale, isReading] = [false, true];
      const next = await readNow().then(
        (value) => ({ value, problem: undefined }),
        (error: unknown) => ({ problem: error instanceof Unanswered ? "Reconnecting…" : explain(error) }),
      );
      isReading = false;
      if (isOver) return;
      setResult({ key, ...next });
      if (isStale) void refresh();
      else if (next.problem) retryLater();
    }

    void refresh();
    const watch = troupe.watch(topic, { views: true, connected: () => void refresh() });
    async function follow() {
      for await (const update of watch) if (!update.event) void refresh();
    }
    follow().catch((error: unknown) => {
      if (isOver) return;
      isOver = true; // a read in progress must not bring the data back
      setResult({ key, problem: explain(error) });
      retryLater();
    });
    return () => {
      isOver = true;
      clearTimeout(timer);
      watch.close();
    };
  }, [troupe, key, topic, round]);

  const { value, problem } = (result?.key === key && result) || {};
  return { value, problem };
}

/** Runs what a button or form does, and tells whether it is pending and why it failed. */
export function useAction() {
  const [problem, setProblem] = useState<string>();
  const [isPending, startTransition] = useTransition();

  function run(action: () => unknown) {
    setProblem(undefined);
    startTransition(async () => {
      try {
        await action();
      } catch (error) {
        setProblem(explain(error));
      }
    });
  }

  return { run, isPending, problem };
}
