// The connection pool and the HTTP server of the apps on Node.js and PostgreSQL.
// Arguments: PORT DATABASE_URL
import { createServer } from "node:http";
import pg from "pg";

export const pool = new pg.Pool({ connectionString: process.argv[3], max: 16, idleTimeoutMillis: 0 });

export interface Call {
  kind: string;
  id: string;
  method: string;
  json: unknown;
  authorization: string;
}

/** A result with an HTTP status other than 200. Returning it costs less than throwing an error. */
export class Refusal {
  readonly status: number;
  readonly detail: string;

  constructor(status: number, detail: string) {
    this.status = status;
    this.detail = detail;
  }
}

/** Serves /v1/call/KIND/ID/METHOD. */
export function serve(handle: (call: Call) => Promise<unknown>) {
  createServer((request, response) => {
    const [kind = "", id = "", method = ""] = request.url!.split("/").slice(3);
    const { authorization = "" } = request.headers;
    let text = "";
    request.on("data", (part: Buffer) => (text += part.toString()));
    request.on("end", () => {
      void handle({ kind, id, method, json: JSON.parse(text), authorization })
        .catch((error: unknown) => new Refusal(500, String(error)))
        .then((result) => {
          if (result instanceof Refusal) response.statusCode = result.status;
          response.end(JSON.stringify(result ?? 0));
        });
    });
  }).listen(Number(process.argv[2]), "127.0.0.1");
}
