// The failure groups of all selected nodes.
import { askNode, hasStatus } from "../ask";
import { useCluster } from "../cluster";
import { mergeGroups, type Group } from "../failures";
import { count, moment, shortList } from "../format";
import { fromAll, usePoll } from "../poll";
import { href } from "../route";
import type { Failures } from "../types";
import { Table, type Column } from "./table";

export interface Report {
  failures: Group[];
  refusals: Group[];
  hasExamples: boolean;
  /** The nodes that have not answered. */
  missing: string[];
  hasReplaced: boolean;
}

export function useFailures(request: { key?: string; examples?: number }) {
  const cluster = useCluster();
  const nodes = cluster.node ? [cluster.node] : cluster.nodes;
  const read = async (hasExamples: boolean): Promise<Report> => {
    let all: Map<string, Failures>;
    try {
      all = await fromAll(nodes, (node) => askNode(node, hasExamples ? "failures" : "failure_counts", request));
    } catch (error) {
      if (hasExamples && hasStatus(error, "PERMISSION_DENIED")) return read(false);
      throw error;
    }
    return {
      failures: mergeGroups(all, "failures"),
      refusals: mergeGroups(all, "refusals"),
      hasExamples,
      missing: nodes.filter((node) => !all.has(node)),
      hasReplaced: [...all.values()].some((reply) => reply.replaced),
    };
  };
  return usePoll<Report>(`failures ${nodes.join(" ")}`, 3000, (old) => read(old?.hasExamples ?? true));
}

export function Omissions({ report }: { report: Report }) {
  return (
    <>
      {report.missing.length > 0 && (
        <p class="notice warn">The failures of {shortList(report.missing)} are missing: no answer.</p>
      )}
      {!report.hasExamples && report.failures.length + report.refusals.length > 0 && (
        <p class="soft">Examples and error messages need the role operate.</p>
      )}
    </>
  );
}

export const titleOf = ({ error_class, kind, method }: Group): string =>
  `${error_class} in ${kind}${method ? `.${method}` : ""}`;

export function FailureTable({ label, groups, empty }: { label: string; groups: Group[]; empty: string }) {
  const { node } = useCluster();
  const columns: Column<Group>[] = [
    {
      name: "Cause",
      by: (group) => `${titleOf(group)} ${group.frame ?? ""} ${group.examples[0]?.text ?? ""}`,
      cell: (group) => (
        <>
          <a href={href("failure", [group.key], node)}>{titleOf(group)}</a> <code class="soft">{group.frame}</code>
          <div class="excerpt">{group.examples[0]?.text}</div>
        </>
      ),
    },
    { name: "Count", number: true, by: (group) => group.count, cell: (group) => count(group.count) },
    { name: "First", number: true, by: (group) => group.first_ms, cell: (group) => moment(group.first_ms) },
    { name: "Last", number: true, by: (group) => group.last_ms, cell: (group) => moment(group.last_ms) },
  ];
  return (
    <div class="failures">
      <Table
        label={label}
        rows={groups}
        rowKey={(group) => group.key}
        columns={columns}
        sort="-Last"
        filter={groups.length > 8 ? `Search ${label.toLowerCase()}` : undefined}
        empty={empty}
      />
    </div>
  );
}
