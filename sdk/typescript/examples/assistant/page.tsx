/** Shows a chat's saved messages, followed by the live output of its task. `?chat=NAME` selects the user. */
import { StrictMode, useRef, useState } from "react";
import { createRoot } from "react-dom/client";
import { Client } from "troupe/browser";
import { useEntity, useLog } from "troupe/react";
import type { Chat } from "./app.ts";
import type { Message } from "./llm.ts";

const user = new URLSearchParams(location.search).get("chat") || "ann";
const troupe = new Client<{ chat: typeof Chat }>("", { timeout: 60_000, token: `dev:${encodeURIComponent(user)}` });

function Bubble({ role, content, note }: Message) {
  return (
    <article className={role}>
      <h2>{role === "user" ? "You" : "Assistant"}</h2>
      <p>{content}</p>
      {note && <small>{note}</small>}
    </article>
  );
}

function Assistant({ id }: { id: string }) {
  const { entries, hasOlder, olderRef, status, error } = useLog(troupe, "chat", id, "page");
  const { tasks } = useEntity(troupe, "chat", id, { tasks: true });
  const [text, setText] = useState("");
  const [problem, setProblem] = useState("");
  const scroller = useRef<HTMLDivElement>(null);
  const chat = troupe.get("chat", id);
  const isAnswering = entries.at(-1)?.value.role === "user";
  const draft = tasks.at(-1)?.output.join("");
  const report = (thrown: unknown) => setProblem((thrown as Error).message);

  function send() {
    setText("");
    setProblem("");
    scroller.current?.scrollTo(0, 0);
    chat.say({ text }).catch((thrown: unknown) => {
      setText(text);
      report(thrown);
    });
  }

  return (
    <>
      <header>
        <h1>Assistant</h1>
        <small role="status">{status}</small>
      </header>
      <div role="log" aria-label="Chat" aria-busy={isAnswering} tabIndex={0} ref={scroller}>
        <div>
          {hasOlder && <small ref={olderRef}>Loading older messages…</small>}
          {status === "live" && entries.length === 0 && <p>Ask a question to begin.</p>}
          {entries.map(({ seq, value }) => (
            <Bubble key={seq} {...value} />
          ))}
          {isAnswering && <Bubble role="assistant" content={draft || "…"} />}
        </div>
      </div>
      <p role="alert">{error?.message ?? problem}</p>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          send();
        }}
      >
        <input
          aria-label="Message"
          placeholder="Message"
          value={text}
          onChange={(event) => setText(event.target.value)}
        />
        <button disabled={isAnswering || !text.trim()}>Send</button>
        <button type="button" disabled={!isAnswering} onClick={() => chat.halt().catch(report)}>
          Stop
        </button>
      </form>
    </>
  );
}

createRoot(document.querySelector("main")!).render(
  <StrictMode>
    <Assistant id={user} />
  </StrictMode>,
);
