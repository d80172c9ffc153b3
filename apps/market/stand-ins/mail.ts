/** A mail service that delivers nothing. Its page /mail shows what it was given. */
import { z } from "zod";
import { escape, idempotent, json, page, requireKey, type Routes } from "./http.ts";

const message = z.object({ to: z.string(), subject: z.string(), text: z.string() });

export function mail({ key }: { key: string }): Routes {
  const messages: z.infer<typeof message>[] = [];
  const once = idempotent<number>();

  return {
    "POST /messages": (request) => {
      requireKey(request, key);
      return json({ id: once(request, () => messages.push(message.parse(request.fields))) });
    },

    "GET /mail": () => {
      const shown = messages.map(({ to, subject, text }) => `<pre>${escape(`To: ${to}\n${subject}\n\n${text}`)}</pre>`);
      return page("Mail", shown.reverse().join("<hr>") || "<p>No mail yet.</p>");
    },
  };
}
