// A value as a tree that folds. A leaf that changes lights up once.
import { useRef, useState } from "preact/hooks";
import { count } from "../format";

const ITEMS_MAX = 200;

function Leaf({ value }: { value: unknown }) {
  const text = JSON.stringify(value);
  const first = useRef(text);
  const changed = first.current !== text;
  return (
    <span key={text} class={`json-${value === null ? "null" : typeof value}${changed ? " flash" : ""}`}>
      {text}
    </span>
  );
}

const sizeOf = (value: object) => {
  const size = Object.keys(value).length;
  return Array.isArray(value)
    ? `${count(size)} ${size === 1 ? "item" : "items"}`
    : `${count(size)} ${size === 1 ? "field" : "fields"}`;
};

function Branch({ name, value, open }: { name: string; value: object; open: boolean }) {
  const [shown, setShown] = useState(open);
  const entries = shown ? Object.entries(value) : [];
  return (
    <details
      open={shown}
      onToggle={(event) => {
        event.stopPropagation();
        setShown(event.currentTarget.open);
      }}
    >
      <summary>
        <span class="json-name">{name}</span> <span class="soft">{sizeOf(value)}</span>
      </summary>
      <Entries entries={entries} depth={2} />
    </details>
  );
}

function Entries({ entries, depth }: { entries: [string, unknown][]; depth: number }) {
  return (
    <ul class="json">
      {entries.slice(0, ITEMS_MAX).map(([name, value]) => (
        <li key={name}>
          {value !== null && typeof value === "object" && Object.keys(value).length > 0 ? (
            <Branch name={name} value={value} open={depth < 2 && Object.keys(value).length <= 12} />
          ) : (
            <>
              <span class="json-name">{name}</span> <Leaf value={value} />
            </>
          )}
        </li>
      ))}
      {entries.length > ITEMS_MAX && (
        <li class="soft">
          and {count(entries.length - ITEMS_MAX)} more; <code>troupe get</code> shows all
        </li>
      )}
    </ul>
  );
}

export function Json({ value }: { value: unknown }) {
  return value !== null && typeof value === "object" && Object.keys(value).length > 0 ? (
    <Entries entries={Object.entries(value)} depth={1} />
  ) : (
    <Leaf value={value} />
  );
}
