/**
 * The worker's part of a transaction: the calls that a handler adds with `also`, and the operations that a transaction
 * forbids. The node enforces the same rules for the whole transaction. Checking here stops at the author's line.
 */
import { failedPrecondition, invalidArgument, type Refused, resourceExhausted } from "../errors.ts";
import { ENTITIES_MAX } from "../transaction.ts";
import { write } from "../values.ts";
import type { Turn } from "./turn.ts";

/** A method of Entity that a transaction cannot contain. */
export type Forbidden = "later" | "answer" | "refuse";

/** Returns the error for a handler that uses a forbidden method in a transaction. */
export function forbiddenUse(turn: Turn, name: Forbidden): Refused {
  return failedPrecondition(
    `${turn.title} cannot use \`${name}\` in a transaction: deferred replies are not supported there`,
  );
}

/** Returns the error for an `ask` that follows `also`. It would not see the changes of the added calls. */
export function askAfterAlso(turn: Turn): Refused {
  return failedPrecondition(`${turn.title} cannot use \`ask\` after \`also\`: ask first`);
}

/** Throws a TypeError unless the running handler may use `also`. */
export function checkMayAdd(turn: Turn): void {
  const { call, method, isInView } = turn;
  const title = isInView ? `${turn.kind.cls.name}.view` : turn.title;
  if (isInView || method === undefined || (call.type !== "call" && call.type !== "reminder")) {
    const place = call.type === "timer" && !isInView ? `${title} runs as a timer and` : title;
    throw new TypeError(`${place} cannot use \`also\`: only callable methods and reminders can start a transaction`);
  }
  if (method.terms.keep === "read") throw new TypeError(`${title} is "read" in \`calls\` and cannot use \`also\``);
}

/** The calls that one run of a handler has added to its transaction. */
export class Participants {
  /** The `also` effects, separated by commas. */
  effects = "";
  readonly #turn: Turn;
  readonly #entities: string[]; // kind and id as JSON

  constructor(turn: Turn) {
    this.#turn = turn;
    this.#entities = [`"${turn.kind.name}",${write(turn.id, "an id")}`];
  }

  /** Adds a call. `to` is the kind and id, and `request` the request, as JSON. */
  add(to: string, method: string, request: string): void {
    const { title, passedRoles } = this.#turn;
    if (this.#entities.includes(to)) {
      const entity = (JSON.parse(`[${to}]`) as string[]).join("/");
      throw invalidArgument(`${title}: ${entity} is already in the transaction; an entity can take part only once`);
    }
    if (this.#entities.length === ENTITIES_MAX)
      throw resourceExhausted(`${title}: a transaction can have at most ${ENTITIES_MAX} entities`);
    this.#entities.push(to);
    this.effects += `${this.effects && ","}["also",${to},"${method}",${request}${passedRoles && ","}${passedRoles}]`;
  }
}
