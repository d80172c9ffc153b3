// Health conditions, in the nodes' own words: one box for one cause, however many nodes tell of it.
import { isLive } from "../cluster";
import { count, shortList } from "../format";
import type { Members, NodeStatus, NodeCondition } from "../types";

const LINES_SHOWN = 4;
const LEVELS = ["note", "degraded", "critical"];

/** A cause, with what is said of it: each sentence once, with the nodes that say it of themselves. */
export interface Box {
  key: string;
  lead: NodeCondition;
  lines: Map<string, string[]>;
}

/** A level of a later version counts as degraded. */
const rank = (condition: NodeCondition): number => Math.abs(LEVELS.indexOf(condition.level ?? ""));
export const toneOf = ({ lead }: Box) => (lead.level === "critical" ? "bad" : "warn");

/** Nodes notice one cause at different moments, and so may name it differently. */
function keyOf(condition: NodeCondition): string {
  if (condition.cause?.startsWith("store_")) return "store";
  if (condition.cause === "link_cut") return "link_cut"; // the subject of a cut link is the peer
  return condition.of_cluster ? "cluster" : `${condition.cause} ${condition.subject ?? ""}`;
}

function leads(condition: NodeCondition, before: NodeCondition): boolean {
  return rank(condition) > rank(before) || before.cause === "store_fails";
}

/** Returns the boxes, the worst first. */
function boxesOf(told: [node: string, condition: NodeCondition][]): Box[] {
  const boxes = new Map<string, Box>();
  for (const [node, condition] of told) {
    const key = keyOf(condition);
    const box = boxes.get(key) ?? { key, lead: condition, lines: new Map<string, string[]>() };
    const text = condition.text ?? "";
    if (leads(condition, box.lead)) box.lead = condition;
    box.lines.set(text, condition.of_cluster || !node ? [] : [...(box.lines.get(text) ?? []), node]);
    boxes.set(key, box);
  }
  return [...boxes.values()].sort((a, b) => rank(b.lead) - rank(a.lead));
}

const toldBy = (status: NodeStatus): [string, NodeCondition][] =>
  (status.troubles ?? []).map((condition) => [status.name, condition]);

/** Returns whether a node reports more than a note about itself. */
export const hasProblem = (status: NodeStatus | undefined): boolean =>
  status !== undefined && toldBy(status).some(([, condition]) => !condition.of_cluster && rank(condition) > 0);

export const conditionsOfNodes = (statuses: NodeStatus[]): Box[] => boxesOf(statuses.flatMap(toldBy));

/** Returns what the nodes own, if all have said it and nothing moves; NaN: it cannot be told just now. */
function ownedOf(members: Members, statuses: Map<string, NodeStatus>): number {
  const live = (members.members ?? []).filter(isLive);
  const settled = live.every((member) => {
    const state = statuses.get(member.name)?.state;
    if (statuses.get(member.name)?.copies?.partitions_awaited) return false;
    return (member.owned ?? 0) === (member.proposed ?? 0) && (state === "serving" || state === "draining");
  });
  return settled && !members.unowned
    ? live.reduce((sum, member) => sum + (statuses.get(member.name)?.partitions_owned ?? 0), 0)
    : Number.NaN;
}

/** Returns what no single node can tell: who has not answered the page, and whether their partitions add up. */
function seenFromHere(members: Members, statuses: Map<string, NodeStatus>, asked: string[]): NodeCondition[] {
  const found: NodeCondition[] = [];
  const see = (level: string, title: string, text: string, advice: string) =>
    found.push({ level, title, text, advice, of_cluster: true });
  const owned = ownedOf(members, statuses);
  if (members.partitions && owned < members.partitions)
    see(
      "critical",
      "Calls to some entities fail",
      `The nodes own ${count(owned)} of ${count(members.partitions)} partitions in total`,
      "`troupe check` shows which.",
    );
  for (const name of asked.filter((node) => !statuses.has(node)))
    see(
      "degraded",
      "A node is not responding",
      `${name} does not report its status`,
      "Run `troupe status` to query it directly.",
    );
  return found;
}

/** asked: the nodes whose status was asked for. */
export function conditionsOf(members: Members, statuses: Map<string, NodeStatus>, asked: string[]): Box[] {
  const seen = seenFromHere(members, statuses, asked).map((condition): [string, NodeCondition] => ["", condition]);
  return boxesOf([...[...statuses.values()].flatMap(toldBy), ...seen]);
}

/** Nodes put commands between backticks. */
const Words = ({ text }: { text: string }) => (
  <>{text.split("`").map((part, at) => (at % 2 === 1 ? <code key={at}>{part}</code> : part))}</>
);

export function Conditions({ conditions }: { conditions: Box[] }) {
  return (
    <>
      {conditions.map((box) => (
        <section key={box.key} class={`notice condition ${toneOf(box)}`}>
          <h2>{box.lead.title}</h2>
          <p>
            <b>Do:</b> <Words text={box.lead.advice ?? ""} />
          </p>
          {box.lead.avoid && (
            <p>
              <b>Do not</b> <Words text={box.lead.avoid.replace(/^Do not /, "")} />
            </p>
          )}
          <ul>
            {[...box.lines].slice(0, LINES_SHOWN).map(([text, nodes], at) => (
              <li key={at}>
                {nodes.length > 0 && `${shortList(nodes)}: `}
                <Words text={text} />
              </li>
            ))}
            {box.lines.size > LINES_SHOWN && <li>and {box.lines.size - LINES_SHOWN} more</li>}
          </ul>
        </section>
      ))}
    </>
  );
}
