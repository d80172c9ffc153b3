/** The optional parts of the worker protocol, which a node lists in its `welcome`. */

const SINCE = {
  redeclare: "0.4",
  unfit: "0.4",
  view: "0.4",
  stale: "0.4",
  reload: "0.4",
  tasks: "0.4",
  internal: "0.4",
  schedules: "0.4",
  watchers: "0.4",
  entries: "0.4",
  transactions: "0.4",
  causes: "0.5",
  access: "0.5",
  indexes: "0.5",
  history: "0.5",
};
export type Feature = keyof typeof SINCE;
const needed = new Map<Feature, string>();

/** Makes the worker exit on a node without a feature. `user` names the code that needs it. */
export function need(feature: Feature, user: string): void {
  if (!needed.has(feature)) needed.set(feature, user);
}

/** Returns why the application cannot run on a node with these features, or `undefined` if it can. */
export function whyTooOld(features: ReadonlySet<string>): string | undefined {
  for (const [feature, user] of needed) {
    if (!features.has(feature)) return whyMissing(feature, user);
  }
  return undefined;
}

/** Returns the error message for a feature that the node lacks. */
export function whyMissing(feature: Feature, user: string): string {
  return `${user} needs the node feature "${feature}"; upgrade the node to Troupe ${SINCE[feature]} or later`;
}
