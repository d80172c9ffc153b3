/**
 * Checks the request of a reminder or timer.
 *
 * The entity has passed a value of the parameter's type, which is a schema's output and need not be valid as its input. So
 * the type counts, and a schema only where the type cannot be converted.
 */
import { invalidArgument } from "../errors.ts";
import { issuesText, type Validated, validateRequest } from "../schemas.ts";
import type { Method } from "./kind.ts";

/** Returns the method's argument. Only a schema may return a promise. Throws a refusal. */
export function acceptPlanned({ input, terms, hasTypes }: Method, request: unknown): unknown {
  if (input !== undefined) return input.accept(request, invalidArgument);
  if (!hasTypes || terms.request === undefined) return request;
  const checked = validateRequest(terms.request, request);
  return checked instanceof Promise ? checked.then(valueOf) : valueOf(checked);
}

function valueOf(checked: Validated<unknown>): unknown {
  if (checked.issues !== undefined) throw invalidArgument(issuesText(checked.issues));
  return checked.value;
}
