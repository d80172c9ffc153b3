// Links that lead from an effect to its cause.
import { askNode } from "../ask";
import { traceHref } from "../failures";
import { usePoll } from "../poll";
import { href } from "../route";

/** Opens an entity with its state and history, even if that loads it. `name` is "kind/id". */
export function EntityLink({ name, params }: { name: string; params?: Record<string, string> }) {
  const [kind = "", ...id] = name.split("/");
  return (
    <a class="mono" dir="ltr" href={href("entity", [kind, id.join("/")], "", { read: "1", ...params })}>
      {name}
    </a>
  );
}

const CLOCK_SKEW_MS = 1000;

interface Message {
  from: string;
  to: string;
  method: string | undefined;
  via: string | undefined;
  atMs: number;
  trace: string | undefined;
}

/** Opens a sender's history at the time and trace of its message, and marks the records that sent such a message. */
export function SenderLink({ from, to, method = "", via, atMs, trace = "" }: Message) {
  // An entity that asks gets its record only when its own method ends, which can be much later.
  const until = trace || via === "ask" ? "" : String(atMs + CLOCK_SKEW_MS);
  return <EntityLink name={from} params={{ until, trace, sent: `${method} ${to}` }} />;
}

export function useTraceUrl(): string {
  return usePoll("trace-url", 0, () => askNode<{ trace_url?: string }>("", "settings")).data?.trace_url ?? "";
}

export function TraceLink({ url, id }: { url: string; id: string }) {
  const target = traceHref(url, id);
  return target ? (
    <a href={target} target="_blank" rel="noreferrer" title={id}>
      trace {id.slice(0, 8)}
    </a>
  ) : (
    <span title="Set trace-url to get a link">
      trace <code>{id}</code>
    </span>
  );
}
