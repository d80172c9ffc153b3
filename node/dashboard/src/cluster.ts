// What all pages know: who is in the cluster, and which nodes the reader is looking at.
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Member, Members } from "./types";

/** So many nodes are asked for their own figures at a time; a larger cluster is looked at node by node. */
export const NODES_MAX = 12;

export interface Cluster {
  members: Members;
  /** The one that serves the page. */
  self: string;
  /** All live ones by name, and the one that was chosen, or "". */
  nodes: string[];
  node: string;
  /** Of which figures are shown. */
  shown: string[];
  /** What is known of it may be old. */
  stale: boolean;
}

export const ClusterContext = createContext<Cluster>({
  members: {},
  self: "",
  nodes: [],
  node: "",
  shown: [],
  stale: false,
});
export const useCluster = (): Cluster => useContext(ClusterContext);

export const isLive = (member: Member): boolean => member.state !== "dead" && member.state !== "left";

export function clusterOf(members: Members, node: string, stale: boolean): Cluster {
  const all = members.members ?? [];
  const nodes = all
    .filter(isLive)
    .map((member) => member.name)
    .sort();
  return {
    members,
    self: all.find((member) => member.self)?.name ?? "",
    nodes,
    node,
    shown: node ? [node] : nodes.slice(0, NODES_MAX),
    stale,
  };
}

/** A node keeps its colour on all pages, as long as the same nodes are known. */
export function hueOf(members: Members, name: string): number {
  const names = (members.members ?? []).map((member) => member.name).sort();
  return (Math.max(0, names.indexOf(name)) % 8) + 1;
}
