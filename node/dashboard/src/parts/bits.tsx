// Small things that all pages are made of.
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { Refused, Unanswered } from "troupe/browser";
import { useCluster, hueOf } from "../cluster";
import { clock } from "../format";
import type { Polled } from "../poll";
import { href } from "../route";

export type Tone = "" | "ok" | "warn" | "bad" | "accent";

export const Tag = ({ tone = "", children }: { tone?: Tone; children: ComponentChildren }) => (
  <span class={`tag ${tone}`}>{children}</span>
);

export function Figure({
  name,
  value,
  unit,
  tone = "",
  title,
}: {
  name: string;
  value: ComponentChildren;
  unit?: string;
  tone?: Tone;
  title?: string;
}) {
  return (
    <div title={title}>
      <dt>{name}</dt>
      <dd class={tone && `tone-${tone}`}>
        {value}
        {unit && <small> {unit}</small>}
      </dd>
    </div>
  );
}

export const Empty = ({ children }: { children: ComponentChildren }) => <p class="empty">{children}</p>;

const isStranger = (error: Error) => error instanceof Refused && error.status === "UNAUTHENTICATED";

/** Who is not known is asked for a token, and that the node is away stands at the foot of the page: neither is said twice. */
export function LoadError({ error, at }: { error: Error | undefined; at?: number | undefined }) {
  if (!error || isStranger(error) || error instanceof Unanswered) return null;
  return (
    <p class="notice bad" role="alert">
      {error.message}
      {at && <> Last updated at {clock(at)}.</>}
    </p>
  );
}

/** At the foot, so that nothing moves. */
export function Away({ error, at }: { error: Error | undefined; at: number | undefined }) {
  if (!(error instanceof Unanswered)) return null;
  return (
    <p class="notice bad away" role="alert">
      {location.host} cannot be reached: {error.message}. Check that the node is running, or open another node's
      dashboard. This page keeps retrying.{at && <> Last updated at {clock(at)}.</>}
    </p>
  );
}

/** What is polled, or why it is not there. Room for it is kept by the card around. */
export function Loaded<T>({ from, children }: { from: Polled<T>; children: (data: T) => ComponentChildren }) {
  return (
    <>
      <LoadError error={from.error} at={from.at} />
      {from.data !== undefined ? children(from.data) : !from.error && <p class="empty waiting">Loading…</p>}
    </>
  );
}

export function NodeName({ name }: { name: string | undefined }) {
  const { members } = useCluster();
  if (!name) return <span class="soft">none</span>;
  return (
    <a class="node" href={href("", [], name)}>
      <i style={{ background: `var(--hue-${hueOf(members, name)})` }} />
      {name}
    </a>
  );
}

export const EntityName = ({ kind, id, text }: { kind: string; id: string; text: string }) => (
  <a class="mono" href={href("entity", [kind, id])}>
    {text}
  </a>
);

/** A part of a whole, behind a figure. */
export const Share = ({ part }: { part: number }) => (
  <span class="share" aria-hidden="true">
    <i style={{ width: `${Math.min(100, Math.max(0, part * 100))}%` }} />
  </span>
);

export function Choice<T extends string>({
  label,
  options,
  value,
  onChange,
}: {
  label: string;
  options: readonly (readonly [T, string])[];
  value: T;
  onChange: (value: T) => void;
}) {
  return (
    <div class="choice" role="group" aria-label={label}>
      {options.map(([key, words]) => (
        <button key={key} type="button" aria-pressed={key === value} onClick={() => onChange(key)}>
          {words}
        </button>
      ))}
    </div>
  );
}

/** So long a dialog shows that it went well, in ms. */
export const SAID_MS = 1500;

/** A button that asks once more, in a dialog that says what will happen. */
export function Act({
  name,
  danger,
  question,
  children,
  act,
}: {
  name: string;
  danger?: boolean;
  question: string;
  children: ComponentChildren;
  act: () => Promise<string>;
}) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [said, setSaid] = useState<{ tone: Tone; text: string }>();
  const [busy, setBusy] = useState(false);
  useEffect(() => {
    if (said?.tone !== "ok") return;
    const timer = setTimeout(() => dialog.current?.close(), SAID_MS);
    return () => clearTimeout(timer);
  }, [said]);

  const confirmed = async () => {
    setBusy(true);
    try {
      setSaid({ tone: "ok", text: await act() });
    } catch (error) {
      setSaid({ tone: "bad", text: (error as Error).message });
    }
    setBusy(false);
  };
  return (
    <>
      <button
        type="button"
        class={danger ? "danger" : ""}
        onClick={() => {
          setSaid(undefined);
          dialog.current?.showModal();
        }}
      >
        {name}
      </button>
      <dialog ref={dialog} aria-label={question}>
        <div class="stack">
          <h2>{question}</h2>
          <div>{children}</div>
          {said && (
            <p class={`notice ${said.tone}`} role="status">
              {said.text}
            </p>
          )}
          <div class="row">
            <button
              type="button"
              class={danger ? "danger" : "primary"}
              disabled={busy || said?.tone === "ok"}
              onClick={confirmed}
            >
              {name}
            </button>
            <button type="button" onClick={() => dialog.current?.close()}>
              {said ? "Close" : "Cancel"}
            </button>
          </div>
        </div>
      </dialog>
    </>
  );
}

/** Says that a part of the page leaves out nodes, if it does. */
export function SomeNodes({ subject }: { subject: string }) {
  const { shown, detailed } = useCluster();
  if (detailed.length === shown.length) return null;
  return (
    <p class="notice">
      {subject} {detailed.length} of {shown.length} nodes, {detailed[0]} to {detailed.at(-1)}. To see another node,
      select it at the top right.
    </p>
  );
}
