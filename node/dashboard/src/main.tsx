// The dashboard: a bar with the pages and the nodes, and the page that the URL names.
import { render } from "preact";
import { useEffect } from "preact/hooks";
import "../style/troupe.css";
import "uplot/dist/uPlot.min.css";
import "./dashboard.css";
import { Refused } from "troupe/browser";
import { askNode } from "./ask";
import { ClusterContext, clusterOf, type Cluster } from "./cluster";
import { Away, Empty, LoadError } from "./parts/bits";
import { Login, NotAllowed } from "./parts/login";
import { usePoll } from "./poll";
import { go, href, useRoute, type Route } from "./route";
import { ApplicationPage } from "./pages/application";
import { ClusterPage } from "./pages/cluster";
import { EntityPage, EntitySearch } from "./pages/entity";
import { FailurePage } from "./pages/failure";
import { HotPage } from "./pages/hot";
import { KindPage, KindsPage } from "./pages/kinds";
import { LogPage } from "./pages/log";
import { NodePage } from "./pages/node";
import { StorePage } from "./pages/store";
import { TasksPage } from "./pages/tasks";
import { TopicsPage } from "./pages/topics";
import type { Members } from "./types";

const PAGES = [
  ["application", "Application"],
  ["kinds", "Kinds"],
  ["hot", "Hot"],
  ["entity", "Entity"],
  ["tasks", "Tasks"],
  ["topics", "Topics"],
  ["cluster", "Cluster"],
  ["store", "Store"],
  ["log", "Log"],
] as const;

function Page({ route }: { route: Route }) {
  const [first = "", second] = route.args;
  switch (route.page) {
    case "application":
      return <ApplicationPage />;
    case "failure":
      return <FailurePage key={first} group={first} />;
    case "cluster":
      return route.node ? <NodePage key={route.node} name={route.node} /> : <ClusterPage />;
    case "kinds":
      return <KindsPage />;
    case "kind":
      return <KindPage key={first} kind={first} />;
    case "hot":
      return <HotPage />;
    case "entity":
      return second === undefined ? (
        <EntitySearch />
      ) : (
        <EntityPage key={`${first}/${second}`} kind={first} id={second} params={route.params} />
      );
    case "tasks":
      return <TasksPage />;
    case "topics":
      return <TopicsPage />;
    case "store":
      return <StorePage />;
    case "log":
      return <LogPage />;
    default:
      return (
        <>
          <h1>There is no page “{route.page}”</h1>
          <Empty>
            <a href={href("")}>Go to the first page.</a>
          </Empty>
        </>
      );
  }
}

function Bar({ route, cluster }: { route: Route; cluster: Cluster }) {
  const current = route.page === "kind" ? "kinds" : route.page === "failure" ? "application" : route.page;
  const choose = (node: string) => go(route.page, route.args, node);
  return (
    <header class="bar">
      <div>
        <a class="brand" href={href("")}>
          <img src="dashboard/icon.svg" alt="" width="20" height="20" />
          Troupe
        </a>
        <nav aria-label="Pages">
          {PAGES.map(([page, name]) => (
            <a key={page} href={href(page, [], route.node)} aria-current={page === current ? "page" : undefined}>
              {name}
            </a>
          ))}
        </nav>
        <select
          class="end"
          aria-label="Node"
          value={route.node}
          onChange={(event) => choose(event.currentTarget.value)}
        >
          <option value="">All nodes</option>
          {[...new Set([...cluster.nodes, ...(route.node ? [route.node] : [])])].map((node) => (
            <option key={node} value={node}>
              {node}
            </option>
          ))}
        </select>
      </div>
    </header>
  );
}

function App() {
  const route = useRoute();
  const members = usePoll("members", 2000, () => askNode<Members>("", "members"));
  const cluster = clusterOf(members.data ?? {}, route.node, members.error !== undefined);
  const subject = route.page === "failure" ? "Failure" : route.args.join("/");
  const name = PAGES.find(([page]) => page === route.page)?.[1] ?? subject;
  useEffect(() => {
    scrollTo(0, 0);
  }, [route.page, subject]);
  useEffect(() => {
    document.title = `${route.node || name} · Troupe`;
  }, [route.node, name]);
  return (
    <ClusterContext.Provider value={cluster}>
      <a
        class="skip"
        href="#main"
        onClick={(event) => {
          event.preventDefault();
          document.getElementById("main")?.focus();
        }}
      >
        Skip to content
      </a>
      <Bar route={route} cluster={cluster} />
      <main class="page" id="main" tabIndex={-1}>
        {members.error instanceof Refused && members.error.status === "PERMISSION_DENIED" ? (
          <NotAllowed why={members.error.message} />
        ) : (
          <LoadError error={members.error} at={members.at} />
        )}
        {members.data && <Page route={route} />}
      </main>
      <Away error={members.error} at={members.at} />
      <Login />
    </ClusterContext.Provider>
  );
}

render(<App />, document.body);
