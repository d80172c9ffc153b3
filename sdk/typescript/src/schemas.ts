/**
 * A validator as zod, valibot, ArkType and others have it: the interface of https://standardschema.dev, so that kinds
 * can use any of them, and this package needs none.
 */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly "~standard": {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown, options?: any) => Validated<Output> | Promise<Validated<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** A validator's answer: the value as it is to be used, or its issues. */
export type Validated<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly Issue[] };

interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/**
 * Validates a method's request. A missing request counts as `{}` if the schema accepts only that, because a GET
 * without parameters cannot say which of the two it means.
 */
export function validateRequest(
  schema: StandardSchema,
  request: unknown,
): Validated<unknown> | Promise<Validated<unknown>> {
  const given = schema["~standard"].validate(request);
  if (request !== undefined) return given;
  return andThen(given, (missing) => {
    if (missing.issues === undefined) return missing;
    return andThen(schema["~standard"].validate({}), (empty) => (empty.issues === undefined ? empty : missing));
  });
}

function andThen<T>(value: T | Promise<T>, next: (value: T) => T | Promise<T>): T | Promise<T> {
  return value instanceof Promise ? value.then(next) : next(value);
}

/** Returns in a line what is wrong with a value: `seat: expected number, received string`. */
export function issuesText(issues: readonly Issue[]): string {
  const texts = issues.map(({ path, message }) => {
    const place = (path ?? []).map((part) => String(typeof part === "object" ? part.key : part)).join(".");
    return place === "" ? message : `${place}: ${message}`;
  });
  return texts.join("; ") || "the request does not match the schema";
}
