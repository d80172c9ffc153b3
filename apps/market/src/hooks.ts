import { useEffect, useEffectEvent, useState, useTransition } from "react";
import { Refused, Unanswered } from "troupe/browser";
import { useSession } from "./session.ts";

const POLL_MS = 3000;

/** Returns a sentence for the user. */
export function explain(error: unknown): string {
  if (error instanceof Unanswered) return "The market did not answer. Check whether it worked before you try again.";
  if (error instanceof Refused) return String(error.applicationMessage ?? error.message);
  return error instanceof Error ? error.message : String(error);
}

/**
 * Keeps the reply of a `read` method current: after each event of `topic`, or else by polling.
 * A new `key` starts afresh. For an entity's view, use Troupe's `useEntity` instead.
 */
export function useRead<T>(key: unknown, read: () => Promise<T>, topic?: string) {
  const { troupe } = useSession();
  const [result, setResult] = useState<{ key: unknown; value?: T; problem?: string }>();
  const [round, setRound] = useState(0);
  const readNow = useEffectEvent(read);

  useEffect(() => {
    let [isStale, isReading, isOver] = [false, false, false];
    let timer: ReturnType<typeof setTimeout>;

    async function refresh() {
      isStale = true;
      if (isReading || isOver) return;
      [isStale, isReading] = [false, true];
      clearTimeout(timer);
      const next = await readNow().then(
        (value) => ({ value, problem: undefined }),
        (error: unknown) => ({ problem: error instanceof Unanswered ? "Reconnecting…" : explain(error) }),
      );
      isReading = false;
      if (isOver) return;
      setResult({ key, ...next });
      if (isStale) void refresh();
      else if (!topic || next.problem) timer = setTimeout(() => void refresh(), POLL_MS);
    }

    void refresh();
    const watch = topic ? troupe.watch(topic, { hear: () => void refresh(), connected: () => void refresh() }) : null;
    return () => {
      isOver = true;
      clearTimeout(timer);
      watch?.close();
    };
  }, [troupe, key, topic, round]);

  const { value, problem } = (result?.key === key && result) || {};
  return { value, problem, reload: () => setRound((n) => n + 1) };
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
