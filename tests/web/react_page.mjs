// The component of react.mjs, for the server and the browser. It records every render.
import { createElement, StrictMode } from "react";
import { useEntity, useLog, useQuery } from "troupe/react";

export const renders = [];

function Tally({ name, user, client, id, ...options }) {
  const { view, status, error } = useEntity(client, "tally", id, options);
  renders.push({ user, id, view });
  return createElement("p", null, `${name} ${status} ${error?.status ?? view?.total ?? "-"}`);
}

function Readers({ user, client, id }) {
  const { entries } = useLog(client, "tally", id, "readers");
  renders.push({ user, id, reader: entries[0]?.value });
  return createElement("output", null, entries[0]?.value);
}

function Items({ client, eq, from }) {
  const { rows, status, error, hasMore, loadMore } = useQuery(client, "item", "byShelf", { eq, from: [new Date(from ?? Date.now())], limit: 2 });
  const text = `${eq} ${status} ${error?.status ?? error?.message ?? rows.map(({ id }) => id).join("")}`.trim();
  renders.push(text);
  return createElement("button", { disabled: !hasMore, onClick: loadMore }, text);
}

export const list = (props) => createElement(StrictMode, null, createElement(Items, props));

export function app(props) {
  const reduce = (view, { by }) => ({ ...view, total: view.total + by });
  return createElement(StrictMode, null,
    createElement(Tally, { ...props, name: "read" }),
    createElement(Tally, { ...props, name: "reduced", reduce }),
    createElement(Readers, props));
}
