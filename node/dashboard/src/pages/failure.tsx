// One group of failures or refusals, with examples that lead to entities and traces.
import { useRef } from "preact/hooks";
import { useCluster } from "../cluster";
import type { Group } from "../failures";
import { count, fromBase64, moment } from "../format";
import { Empty, Figure, Loaded, NodeName, Tag } from "../parts/bits";
import { Omissions, titleOf, useFailures } from "../parts/failures";
import { EntityLink, SenderLink, TraceLink, useTraceUrl } from "../parts/links";
import { href } from "../route";

function Examples({ group }: { group: Group }) {
  const traceUrl = useTraceUrl();
  const list = useRef<HTMLOListElement>(null);
  const shown = useRef(group.examples);
  if (!list.current?.matches(":hover, :focus-within")) shown.current = group.examples;
  return (
    <section class="card stack" aria-label="Examples">
      <h2>Latest examples</h2>
      <ol class="records" ref={list}>
        {shown.current.map(({ id, node, at_ms, via, sender, status, text, trace_id }) => (
          <li key={`${node} ${id}`}>
            <div class="row">
              <EntityLink name={`${group.kind}/${fromBase64(id)}`} />
              {via && <Tag>{via}</Tag>}
              <time class="end soft">{moment(at_ms)}</time>
            </div>
            <p class="message">{text}</p>
            <div class="row soft small">
              <span>{status}</span>
              {sender && (
                <span>
                  from{" "}
                  <SenderLink
                    from={sender}
                    to={`${group.kind}/${fromBase64(id)}`}
                    method={group.method}
                    via={via}
                    atMs={at_ms}
                    trace={trace_id}
                  />
                </span>
              )}
              {trace_id && <TraceLink url={traceUrl} id={trace_id} />}
              <NodeName name={node} />
            </div>
          </li>
        ))}
      </ol>
    </section>
  );
}

function Details({ group }: { group: Group }) {
  const { node } = useCluster();
  return (
    <>
      <dl class="figures card">
        <Figure name="Count" value={count(group.count)} />
        <Figure name="First" value={moment(group.first_ms)} />
        <Figure name="Last" value={moment(group.last_ms)} />
        <Figure name="Kind" value={<a href={href("kind", [group.kind], node)}>{group.kind}</a>} />
        {group.frame && <Figure name="Thrown at" value={<span class="small">{group.frame}</span>} />}
      </dl>
      {group.examples.length > 0 && <Examples key={node} group={group} />}
      {group.stack && (
        <section class="card stack">
          <h2>Latest stack trace</h2>
          <pre>{group.stack}</pre>
        </section>
      )}
    </>
  );
}

export function FailurePage({ group: key }: { group: string }) {
  const { node } = useCluster();
  const report = useFailures({ key });
  const failure = report.data?.failures.find((one) => one.key === key);
  const group = failure ?? report.data?.refusals.find((one) => one.key === key);
  return (
    <>
      <header class="row">
        <h1>{group ? titleOf(group) : "Failure"}</h1>
        {group && !failure && <Tag>refusal</Tag>}
        <a class="end" href={href("application", [], node)}>
          All failures
        </a>
      </header>
      <Loaded from={report}>
        {(data) => (
          <>
            <Omissions report={data} />
            {group ? (
              <Details group={group} />
            ) : (
              <Empty>No selected node has this failure. A node forgets its failures when it restarts.</Empty>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}
