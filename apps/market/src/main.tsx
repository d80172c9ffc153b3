import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { App } from "./App.tsx";
import { explain } from "./hooks.ts";
import { Page, Problem } from "./parts.tsx";
import { SessionContext, startSession } from "./session.ts";

const root = createRoot(document.getElementById("root")!);

startSession().then(
  (session) =>
    root.render(
      <StrictMode>
        <SessionContext value={session}>
          <App />
        </SessionContext>
      </StrictMode>,
    ),
  (error: unknown) =>
    root.render(
      <main>
        <Page title="Something went wrong">
          <Problem text={explain(error)} />
          <a href="/">Start again</a>
        </Page>
      </main>,
    ),
);
