// One entity: its state, where it lives and why, what it has planned, what is held against it; and what an operator may do
// to it. Looking does not load it: an entity that is not in memory is read only when one asks for it.
import { useEffect, useState } from "preact/hooks";
import { askNode, askState } from "../ask";
import { bytes, count, num, plural, time, toBase64 } from "../format";
import { Act, SAID_MS, Empty, Loaded, NodeName, Tag, type Tone } from "../parts/bits";
import { Collections } from "../parts/entries";
import { History, useHistory } from "../parts/history";
import { Json, type Fields } from "../parts/json";
import { useMayOperate } from "../parts/login";
import { Changes } from "../parts/owners";
import { EntityPlans } from "../parts/plans";
import { usePoll } from "../poll";
import { go } from "../route";
import type { Inspect, Kinds, Quarantined } from "../types";

export function FindEntity({ kind = "", id = "" }: { kind?: string; id?: string }) {
  const kinds = usePoll("kinds", 0, () => askNode<Kinds>("", "kinds"));
  const names = (kinds.data?.kinds ?? []).map((one) => one.name);
  const find = (event: SubmitEvent) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    go("entity", [String(form.get("kind")), String(form.get("id"))]);
  };
  return (
    <form class="card row find" onSubmit={find}>
      <label class="field">
        Kind
        <select name="kind" key={names.join()} defaultValue={kind || names[0]}>
          {(names.length ? names : [kind]).map((name) => (
            <option key={name} selected={name === kind}>
              {name}
            </option>
          ))}
        </select>
      </label>
      <label class="field grow">
        Id{" "}
        <input name="id" required defaultValue={id} key={id} placeholder="42" autocomplete="off" spellcheck={false} />
      </label>
      <button class="primary">Show</button>
    </form>
  );
}

export function EntitySearch() {
  return (
    <>
      <h1>Entity</h1>
      <FindEntity />
      <Empty>Enter a kind and an id, or pick an entity on its kind's page.</Empty>
    </>
  );
}

const PHASES: Record<string, Tone> = {
  active: "ok",
  loading: "accent",
  stopping: "warn",
  crashed: "bad",
  quarantined: "bad",
};

/** The node that owns it knows more than others, so it is asked, too. */
async function inspect(kind: string, id: string): Promise<Inspect> {
  const request = { kind, id: toBase64(id) };
  const told = await askNode<Inspect>("", "inspect", request);
  return told.owner && told.owner !== told.node ? askNode<Inspect>(told.owner, "inspect", request) : told;
}

function Facts({ told }: { told: Inspect }) {
  const unsaved = (told.unsaved_ms ?? -1) >= 0;
  const here = told.phase && told.phase !== "absent";
  return (
    <dl class="facts">
      <dt>Version</dt>
      <dd>
        {count(told.version)}
        {here &&
          (unsaved ? (
            <>
              {" "}
              <Tag tone={told.unsaved_ms! > 5000 ? "warn" : "accent"}>not saved for {time(told.unsaved_ms)}</Tag>
            </>
          ) : (
            <>
              {" "}
              <Tag tone="ok">saved</Tag>
            </>
          ))}
      </dd>
      <dt>Last used</dt>
      <dd>{(told.idle_ms ?? -1) >= 0 && here ? `${time(told.idle_ms)} ago` : "–"}</dd>
      <dt>Memory</dt>
      <dd>{here ? bytes(told.memory_bytes) : "–"}</dd>
      <dt>Waiting</dt>
      <dd>
        {plural(told.mailbox ?? 0, "call")} queued, {plural(told.gated ?? 0, "reply", "replies")} awaiting commit
      </dd>
      <dt>Outgoing calls</dt>
      <dd>
        {count(told.calls_out)}; pending replies: {count(told.answers_owed)}
      </dd>
      <dt>Crashes</dt>
      <dd>{count(told.crashes)}</dd>
    </dl>
  );
}

interface Reading {
  kind: string;
  id: string;
  told: Inspect;
  held: Held | undefined;
  wanted: boolean;
  want: () => void;
  fields: Fields | undefined;
}

/** Reading starts an entity, and one that crashes must not do so because somebody looks: only what runs is read unasked. */
function State({ kind, id, told, held, wanted, want, fields }: Reading) {
  const runs = told.phase === "active";
  const state = usePoll(runs || wanted ? `${kind}/${id}` : undefined, 0, () => askState(kind, id));
  useEffect(() => {
    if (runs && (state.data !== undefined || state.error)) state.again();
  }, [told.version, runs]);
  const read = () => (wanted ? state.again() : want());
  return (
    <section class="card stack">
      <h2>State</h2>
      {(runs || wanted) && <Loaded from={state}>{(value) => <Json value={value} fields={fields} />}</Loaded>}
      {!runs && state.data === undefined && (!wanted || state.error) && (
        <div class="empty stack">
          <p>
            {held
              ? "The entity is quarantined. Once the quarantine ends, reading its state restarts it."
              : "The entity is not in memory. Reading its state loads it from the store."}
          </p>
          <div>
            <button onClick={read}>Read state</button>
          </div>
        </div>
      )}
    </section>
  );
}

/** Why its calls are refused, and for how long still; -1: until it is released. */
interface Held {
  why: string;
  leftMs: number;
}

/** The node knows as long as it has the entity in memory, and the store for as long as it holds. */
function heldOf(told: Inspect | undefined, all: Quarantined[] | undefined): Held | undefined {
  if (!told) return undefined;
  if (told.quarantine) return { why: told.quarantine, leftMs: told.quarantine_left_ms ?? 0 };
  const row = all?.find((one) => one.entity === told.entity && (one.until_released || num(one.left_ms) > 0));
  return row && { why: row.why ?? "it has crashed", leftMs: row.until_released ? -1 : num(row.left_ms) };
}

function HeldBack({ held, released }: { held: Held | undefined; released: boolean }) {
  if (!held) return null;
  const over = released || held.leftMs === 0;
  const until = held.leftMs > 0 ? `for another ${time(held.leftMs)}` : "until it is released";
  return (
    <p class={`notice ${over ? "warn" : "bad"}`}>
      {over ? "The quarantine has ended, and the next call restarts the entity" : `Calls are rejected ${until}`}:{" "}
      {held.why}
    </p>
  );
}

interface Acting {
  kind: string;
  id: string;
  told: Inspect;
  held: Held | undefined;
  done: (method: string) => void;
}

function Actions({ kind, id, told, held, done }: Acting) {
  const request = { kind, id: toBase64(id) };
  // What has just been done may make its own button needless: it stays until its dialog has said how it went.
  const [acted, setActed] = useState("");
  const later = (method: string) => {
    setActed(method);
    setTimeout(() => {
      setActed("");
      done(method);
    }, SAID_MS);
  };
  const act = (method: string, words: string) => async () => {
    await askNode(told.owner ?? "", method, request);
    later(method);
    return words;
  };
  const name = `${kind}/${id}`;
  // Nodes take this order from their own clients alone, so it cannot go by way of another node.
  const release = async () => {
    const { released } = await askNode<{ released?: boolean }>("", "release", request);
    if (!released)
      throw new Error(
        `${told.owner} has quarantined it locally. Release it on that node's dashboard, or run: troupe release ${name}`,
      );
    later("release");
    return "Released: the next call restarts the entity.";
  };
  const here = told.phase !== undefined && told.phase !== "absent" && !held;
  return (
    <div class="row end">
      {(held || acted === "release") && (
        <Act name="Release" question={`Release ${name}?`} act={release}>
          The entity accepts calls again immediately. If it crashes again, it returns to quarantine.
        </Act>
      )}
      {(here || acted === "stop") && (
        <>
          <Act name="Save" question={`Save ${name}?`} act={act("persist", "Saved.")}>
            Its latest changes are written to the store without waiting for the next commit.
          </Act>
          <Act name="Stop" danger question={`Stop ${name}?`} act={act("stop", "Stopped.")}>
            The entity is saved and unloaded, and its timers are cancelled. The next call or reminder loads it again.
          </Act>
        </>
      )}
    </div>
  );
}

export function EntityPage({ kind, id, params }: { kind: string; id: string; params: URLSearchParams }) {
  const operate = useMayOperate();
  const polled = usePoll(`inspect ${kind}/${id}`, 2000, () => inspect(kind, id));
  const told = polled.data;
  const all = usePoll("quarantine", 5000, () => askNode<{ entities?: Quarantined[] }>("", "quarantine"));
  const held = heldOf(told, all.data?.entities);
  const [released, setReleased] = useState(false);
  const [asked, setAsked] = useState(false);
  const mayLoad = told !== undefined && (all.data ?? all.error) !== undefined && !held;
  const wanted = asked || (params.has("read") && mayLoad);
  const history = useHistory(kind, id, params, wanted || told?.phase === "active");
  const select = (field: string) => {
    history.select({ field });
    document.querySelector("#history form")?.scrollIntoView({ block: "center" });
  };
  const fields = history.exists ? { selected: history.filter.field, select } : undefined;
  const done = (method: string) => {
    setReleased(method === "release");
    polled.again();
    all.again();
  };
  return (
    <>
      <header class="row">
        <h1 class="mono">
          {kind}/{id}
        </h1>
        {told && (
          <Tag tone={PHASES[told.phase ?? ""] ?? ""}>
            {told.phase === "absent" || !told.phase ? "not in memory" : told.phase}
          </Tag>
        )}
        {told && operate && <Actions kind={kind} id={id} told={told} held={held} done={done} />}
      </header>
      <Loaded from={polled}>
        {(inspected) => (
          <>
            <HeldBack held={held} released={released} />
            <div class="entity">
              <div class="stack">
                <State
                  kind={kind}
                  id={id}
                  told={inspected}
                  held={held}
                  wanted={wanted}
                  want={() => setAsked(true)}
                  fields={fields}
                />
                {operate && (
                  <Collections
                    kind={kind}
                    id={id}
                    version={inspected.phase === "active" ? String(inspected.version) : undefined}
                  />
                )}
              </div>
              <History history={history} />
            </div>
            <EntityPlans kind={kind} id={id} told={inspected} />
            <div class="columns halves">
              <section class="card stack">
                <h2>In memory</h2>
                <Facts told={inspected} />
              </section>
              <section class="card stack">
                <h2>Placement</h2>
                <dl class="facts">
                  <dt>Owner</dt>
                  <dd>
                    <NodeName name={inspected.owner} />
                  </dd>
                  <dt>Partition</dt>
                  <dd>
                    {inspected.partition ?? 0}, epoch {count(inspected.epoch)}
                  </dd>
                </dl>
                <Changes partition={inspected.partition ?? 0} />
              </section>
            </div>
          </>
        )}
      </Loaded>
      <FindEntity kind={kind} id={id} />
    </>
  );
}
