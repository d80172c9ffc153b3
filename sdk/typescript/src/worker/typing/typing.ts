/** Gives kinds and tasks the checks that follow from their TypeScript types, and refuses code that cannot be checked. */
import type { ClassTypes, MethodTypes } from "../../derive/types.ts";
import { Input } from "../../shapes/input.ts";
import { type Shape, unsupportedParts } from "../../shapes/shape.ts";
import { inputs, type TaskDefinition } from "../../tasks/task.ts";
import { Mistake } from "../faults.ts";
import type { Kind } from "../kind.ts";
import { short } from "../places.ts";
import { type Export, findTypes, forgetTypes, type Found, type Subject } from "./lookup.ts";
import { type KindTypes, typesByClass } from "./types.ts";

/** Derives the types of kinds and tasks. `exports` says where a worker has found them. Throws a Mistake. */
export function applyTypes(
  kinds: Iterable<Kind>,
  tasks: Iterable<TaskDefinition>,
  exports: ReadonlyMap<unknown, Export> = new Map(),
): void {
  const allKinds = [...kinds];
  const newKinds = allKinds.filter(({ cls }) => !typesByClass.has(cls));
  const newTasks = [...tasks].filter((task) => !inputs.has(task));
  const subjects = [...newKinds.map(({ cls }) => cls), ...newTasks];
  const found = findTypes(new Map(subjects.map((subject) => [subject, exports.get(subject)])));
  for (const kind of newKinds) typesByClass.set(kind.cls, typesOfKind(kind, found.get(kind.cls)));
  for (const kind of allKinds) kind.useTypes();
  for (const task of newTasks) inputs.set(task, inputOfTask(task, found.get(task)));
}

function typesOfKind(kind: Kind, own: Found | undefined): KindTypes {
  const result: KindTypes = {
    methods: new Map(),
    fields: new Map(),
    getters: new Map(),
    entries: new Map(),
    isComplete: true,
  };
  for (const found of [own && { ...own, base: undefined }, ...hiddenBases(kind, own)]) {
    if (found?.types.is !== "class") continue;
    refuseTestedPromises(kind, found.types);
    addMethods(kind, result, found, found.base);
    addState(kind, result, found);
  }
  result.isComplete &&= [...kind.methods.values()].every(({ name }) => result.methods.has(name));
  return result;
}

/** Returns the types of base classes that JavaScript, or a mixin that returns `any`, hides from the compiler. */
function hiddenBases(kind: Kind, own: Found | undefined): (Found & { base: Function })[] {
  const known = own?.types.is === "class" ? own.types.methods : new Map<string, MethodTypes>();
  const bases = new Map<Subject, undefined>();
  for (const { name } of kind.methods.values()) {
    const owner = ownerOf(kind.cls, name);
    if (!known.has(name) && owner !== kind.cls) bases.set(owner, undefined);
  }
  return [...findTypes(bases)].map(([base, found]) => ({ ...found, base: base as Function }));
}

/** Returns the class in the chain of `cls` that defines a method. */
function ownerOf(cls: Function, method: string): Function {
  let owner = cls;
  while (owner.prototype !== undefined && !Object.hasOwn(owner.prototype as object, method))
    owner = Object.getPrototypeOf(owner) as Function;
  return owner;
}

function addMethods(kind: Kind, result: KindTypes, found: Found, base: Function | undefined): void {
  const exposed = new Map([...kind.methods.values()].map((method) => [method.name, method]));
  for (const [name, { parameter, text, isScheduled }] of (found.types as ClassTypes).methods) {
    if (result.methods.has(name) || (base !== undefined && ownerOf(kind.cls, name) !== base)) continue;
    const method = exposed.get(name);
    const problem = problemOf(parameter.shape, found, result);
    if (problem !== undefined && method?.terms.request === undefined && (method !== undefined || isScheduled)) {
      const terms = method === undefined ? '{ keep: "durable", internal: true, request: schema }' : '["…", schema]';
      const entry = `${name}: ${terms.replace("…", method?.isTransaction ? "transaction" : (method?.terms.keep ?? ""))}`;
      forgetTypes(found.origin);
      throw kind.mistake(
        `has a parameter that cannot be checked: ${problem}, or write \`${entry}\` in \`calls\``,
        name,
      );
    }
    result.methods.set(name, { input: problem === undefined ? new Input(parameter) : undefined, text });
  }
}

function addState(kind: Kind, result: KindTypes, found: Found): void {
  const { fields, getters, entries } = found.types as ClassTypes;
  result.getters = new Map([...getters, ...result.getters]);
  for (const [name, shape] of fields)
    if (!result.fields.has(name) && unsupportedParts(shape).next().done) result.fields.set(name, shape);
  for (const { name, type, schema } of kind.fields.collections?.all ?? []) {
    const shape = entries.get(name);
    if (shape === undefined || schema !== undefined || result.entries.has(name)) continue;
    const problem = problemOf(shape, found, result);
    if (problem !== undefined) {
      forgetTypes(found.origin);
      throw kind.mistake(`has entries in ${name} that cannot be checked: ${problem}, or write \`${type}(schema)\``);
    }
    result.entries.set(name, shape);
  }
}

function refuseTestedPromises(kind: Kind, { testedPromises: [first] }: ClassTypes): void {
  if (first === undefined) return;
  throw new Mistake(
    `${short(first.file)}:${first.line}: ${kind.cls.name}.roles tests the promise \`${first.code}\`, which is true ` +
      "whatever its result: `await` it first",
  );
}

function inputOfTask(task: TaskDefinition, found: Found | undefined): Input | undefined {
  if (found?.types.is !== "task" || task.options.input !== undefined) return undefined;
  const problem = problemOf(found.types.parameter.shape, found, { isComplete: true });
  if (problem === undefined) return new Input(found.types.parameter);
  forgetTypes(found.origin);
  throw new Mistake(
    `the task ${task.name} has an input that cannot be checked: ${problem}, or write \`task({ input: schema }, …)\``,
    task.run,
  );
}

/**
 * Returns why a type cannot be checked, and the first way out. Compiled code may be deployed without the files that declare a
 * type. Such a type accepts anything, and the checks count as incomplete.
 */
function problemOf(shape: Shape, { origin }: Found, checks: { isComplete: boolean }): string | undefined {
  for (const [path, { type, isUnresolved }] of unsupportedParts(shape)) {
    const place = path === "" ? "" : ` in \`${path}\``;
    if (!isUnresolved) return `${type}${place} is not data that can be sent. Change the type`;
    if (origin.built === undefined) return `the compiler cannot find the type ${type}${place}. Install or import it`;
    checks.isComplete = false;
  }
  return undefined;
}
