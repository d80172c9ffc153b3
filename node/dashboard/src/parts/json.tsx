// A value as a tree that folds. A leaf that changes lights up once.
import { useRef, useState } from "preact/hooks";
import { count } from "../format";

const ITEMS_MAX = 200;

/** Makes fields selectable. A path is a JSON Pointer. */
export interface Fields {
  selected: string;
  select: (path: string) => void;
}

interface Place {
  path: string;
  depth: number;
  fields: Fields | undefined;
}

/** Returns the stored form of a value that the client has decoded, since a history's paths refer to that form. */
function stored(value: unknown): unknown {
  if (value instanceof Map) return { $map: [...value] };
  if (value instanceof Set) return { $set: [...value] };
  if (!(value instanceof Uint8Array)) return value;
  return { $uint8array: btoa(Array.from(value, (byte) => String.fromCharCode(byte)).join("")) };
}

export const jsonText = (value: unknown): string =>
  JSON.stringify(value, (_, part: unknown) => (typeof part === "bigint" ? String(part) : stored(part)));

const isBranch = (value: unknown): value is object =>
  value !== null && typeof value === "object" && Object.keys(value).length > 0;

function FieldButton({ path, fields, text }: { path: string; fields: Fields; text: string }) {
  const isSelected = fields.selected === path;
  return (
    <button
      class="inline"
      title={`Show the history of ${path}`}
      aria-pressed={isSelected}
      onClick={() => fields.select(isSelected ? "" : path)}
    >
      {text}
    </button>
  );
}

function Leaf({ value }: { value: unknown }) {
  const text = jsonText(value);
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

function Branch({ name, value, place }: { name: string; value: object; place: Place }) {
  const [toggled, setShown] = useState<boolean>();
  const [isSmall] = useState(Object.keys(value).length <= 12);
  const shown = toggled ?? (isSmall && place.depth <= (place.fields ? 2 : 1));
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
      <Entries entries={entries} place={place} />
    </details>
  );
}

function Entry({ name, value, parent }: { name: string; value: unknown; parent: Place }) {
  const { fields } = parent;
  const path = `${parent.path}/${name.replaceAll("~", "~0").replaceAll("/", "~1")}`;
  return isBranch(value) ? (
    <li>
      {fields && <FieldButton path={path} fields={fields} text="history" />}
      <Branch name={name} value={value} place={{ path, depth: parent.depth + 1, fields }} />
    </li>
  ) : (
    <li>
      <span class="json-name">{fields ? <FieldButton path={path} fields={fields} text={name} /> : name}</span>{" "}
      <Leaf value={value} />
    </li>
  );
}

function Entries({ entries, place }: { entries: [string, unknown][]; place: Place }) {
  return (
    <ul class="json">
      {entries.slice(0, ITEMS_MAX).map(([name, value]) => (
        <Entry key={name} name={name} value={stored(value)} parent={place} />
      ))}
      {entries.length > ITEMS_MAX && (
        <li class="soft">
          and {count(entries.length - ITEMS_MAX)} more; <code>troupe get</code> shows all
        </li>
      )}
    </ul>
  );
}

export function Json({ value: decoded, fields }: { value: unknown; fields?: Fields | undefined }) {
  const value = stored(decoded);
  return isBranch(value) ? (
    <Entries entries={Object.entries(value)} place={{ path: "", depth: 0, fields }} />
  ) : (
    <Leaf value={value} />
  );
}
