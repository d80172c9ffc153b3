/** Checks the input of a task, by its schema or else by the type of its parameter. */
import { BadValue } from "../badvalue.ts";
import { invalidArgument } from "../errors.ts";
import { issuesText, validateRequest } from "../schemas.ts";
import { inputs, type TaskDefinition } from "./task.ts";

/** Returns the argument of a task's function. Only a schema may return a promise. Throws a refusal. */
export function acceptInput(task: TaskDefinition, input: unknown): unknown {
  const schema = task.options.input;
  if (schema === undefined) {
    const typed = inputs.get(task);
    return typed === undefined ? input : typed.accept(input, invalidArgument);
  }
  return Promise.resolve(validateRequest(schema, input)).then((checked) => {
    if (checked.issues !== undefined) throw invalidArgument(issuesText(checked.issues));
    return checked.value;
  });
}

/** Throws if a task would refuse an input for its type, so that the call that starts it fails instead. */
export function checkInput(task: TaskDefinition | string, input: unknown): void {
  if (typeof task === "string") return;
  inputs.get(task)?.accept(input ?? undefined, (why) => new BadValue(`the input of the task ${task.name}: ${why}`));
}
