/** Asks a node who it is, and how it does. */
import type { Keys } from "./keys.ts";
import { LinkError, type Link } from "./link.ts";
import { callBody, callHead, Code, readReply, readStatus, requestBody, type NodeStatus } from "./rpc.ts";
import type { Place } from "./search.ts";
import { times } from "./times.ts";
import { NOTHING } from "./wire.ts";

const STATUS = callBody(callHead("$node", "self", "status"), NOTHING, {});
const IDLE = ["starting", "suspended", "stopping"];

/** Says whether a node executes nothing just now. */
export const isIdle = (status: NodeStatus) => IDLE.includes(status.state);

/** Connects to a node, which has to be the right one, and returns how it does. Throws a `LinkError`. */
export async function greet(link: Link, place: Place, keys: Keys): Promise<NodeStatus> {
  await link.dial(keys.tls);
  const status = await statusFrom(link, times.connect, keys.token);
  if (place.node && (place.node !== status.name || place.clusterUid !== status.clusterUid))
    throw new LinkError("a different node responded at this address");
  link.node = status.name;
  return status;
}

/** Returns how a node does. All is empty if it may not tell us, but is there. Throws a `LinkError`. */
export function statusFrom(link: Link, patience: number, token: string): Promise<NodeStatus> {
  if (link.why) throw new LinkError(link.why);
  return new Promise((resolve, reject) => {
    const sent = performance.now();
    const unknown = { name: "", clusterUid: "", state: "" };
    const late = setTimeout(() => {
      if (link.heard > sent) resolve(unknown);
      else reject(new LinkError("the node did not respond to a health check"));
    }, patience).unref();
    const onReply = (body: Buffer) => {
      clearTimeout(late);
      try {
        const [result] = readReply(body, 1);
        resolve(result?.code === Code.OK ? readStatus(result.payload) : unknown);
      } catch (error) {
        reject(new LinkError(`the node's reply cannot be read: ${String(error)}`));
      }
    };
    const onLost = (why: string) => {
      clearTimeout(late);
      reject(new LinkError(why));
    };
    const head = { timeoutMs: Math.round(patience), client: 0n, acked: 0n, token };
    link.send(requestBody(head, [{ body: STATUS, sequence: 0n }]), { calls: [], sent, onReply, onLost });
    link.flush();
  });
}
