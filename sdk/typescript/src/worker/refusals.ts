/** Writes the status, text and cause with which a handler or task refuses (docs/reference/worker-protocol.md). */
import { BadValue } from "../badvalue.ts";
import type { Cause } from "../causes.ts";
import { causeOf, givenTo, Refused } from "../errors.ts";
import { write } from "../values.ts";
import { LINE_MAX, writeLine } from "./frames.ts";

/** An error whose status and message are meant for the caller. */
export type Refusal = Refused | BadValue;

/** A bug that has a status of its own. The node hides its message from end users. */
export class Fault extends Refused {}

/** Returns whether a thrown value refuses the call, and is not an unexpected exception. */
export function isRefusal(thrown: unknown): thrown is Refusal {
  return thrown instanceof Refused || thrown instanceof BadValue;
}

/** Returns the last elements of a `refused` result, a `refuse` effect or a `finish` message. */
export function writeRefusal(error: Refusal): string {
  let text = error.message;
  for (const [name, why] of Object.entries(givenTo(error)?.dropped ?? {})) {
    console.warn(`${why}; it was dropped`);
    text += ` (its ${name} was dropped: it is not ${name === "code" ? "a string" : "JSON"})`;
  }
  return `${writeLine(error.status)},${writeLine(text)},${writeCause(error)}`;
}

function writeCause(error: Error): string {
  if (error instanceof Fault) return '{"reason":"FAULT"}';
  const received = causeOf(error);
  if (received !== undefined) return writePassedOn(received);
  const given = givenTo(error);
  if (given === undefined) return "{}";
  const members = given.code === undefined ? [] : [`"code":${writeLine(given.code)}`];
  if (given.dropped !== undefined) members.push(`"message":${writeLine(error.message)}`);
  // Data that might not fit into a frame is cut. It is still past the limit, so the node drops it and says so.
  if (given.json !== undefined)
    members.push(`"data":${given.json.length > LINE_MAX ? writeLine(given.json) : given.json}`);
  return `{"application":{${members.join()}}}`;
}

function writePassedOn(cause: Cause): string {
  const { application } = cause;
  try {
    return write({ ...cause, passed_on: true }, "a cause");
  } catch {
    // Another language has sent data that JavaScript cannot hold, such as 1e999.
    return JSON.stringify({ ...cause, application: { ...application, data: undefined }, passed_on: true });
  }
}
