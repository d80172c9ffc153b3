/** Calls an entity and shows its changes live. Try it in two windows. */
import { Client } from "troupe/browser";
import type { Kinds } from "../app.ts"; // types only: no server code reaches the browser

// Only `troupe dev` accepts this token. In production, pass your user's: see docs/guides/authentication.md.
const troupe = new Client<Kinds>("", { token: "dev:ann" });
const form = document.querySelector("form")!;

function show(id: string, text: string): void {
  document.getElementById(id)!.textContent = text;
}

form.addEventListener("submit", async (submitted) => {
  submitted.preventDefault();
  try {
    await troupe.get("sample", "1").write({ text: String(new FormData(form).get("text")) });
    form.reset();
    show("refusal", "");
  } catch (error) {
    show("refusal", (error as Error).message);
  }
});

// A watch yields the current view first, then each event.
for await (const { now, event } of troupe.watch("sample:1")) {
  const { text, changes } = now ?? event;
  show("text", changes > 0 ? `${text} (change ${changes})` : "Nothing has been written yet.");
}
