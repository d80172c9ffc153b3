/** Classes of entities as kinds: name, options, fields and methods, each looked at once. */
import { kindName, NAME, snake } from "../names.ts";
import { checkOptions } from "../options/check.ts";
import { TERMS } from "../options/entities.ts";
import { issuesText, type StandardSchema } from "../schemas.ts";
import type { Input } from "../shapes/input.ts";
import type { Keep, Terms } from "../types.ts";
import { writeStored } from "../values.ts";
import { checkerOf } from "./checking.ts";
import type { Writes } from "./collections/writes.ts";
import { mayOutliveCall } from "./ended.ts";
import type { Entity, EntityClass } from "./entity.ts";
import { Mistake } from "./faults.ts";
import { Fields, SHARED_NAMES, type State } from "./fields.ts";
import { findHistory } from "./history.ts";
import { type DeclaredIndex, findIndexes } from "./indexes/declared.ts";
import { jsonSchemaOf } from "./jsonschema.ts";
import { type Members, membersOf } from "./parameters.ts";
import type { PolicyOptions } from "./policy/api.ts";
import { findPolicy } from "./policy/find.ts";
import { Rules } from "./policy/rules.ts";
import { keepingWatchers, onUnwatch, onWatch } from "./presence.ts";
import { DefaultTypes } from "./typing/defaults.ts";
import { type KindTypes, typesByClass } from "./typing/types.ts";
import { Statics, unsavedField } from "./unsaved.ts";
import { varyingFields } from "./varying.ts";

const METHODS_MAX = 250;
const TIMEOUT = 10_000;
const KEEPS: readonly unknown[] = ["durable", "soon", "volatile", "read", "transaction"] satisfies Keep[];
const HOLDS_UP = "cannot be async: awaiting would block the entity";

/** A method of a class, and on which terms it runs. */
export interface Method {
  /** As the class has it, `bookSeat`; others call `book_seat`. */
  readonly name: string;
  readonly outside: string;
  /** For people: `Venue.bookSeat`. */
  readonly title: string;
  readonly run: (this: Entity, ...request: any[]) => unknown;
  /** `keep` is as the node knows it: "durable" for a transaction. */
  readonly terms: Partial<Terms>;
  readonly isTransaction: boolean;
  readonly timeout: number;
  /** Whether it is `async`. Others may return a promise as well. */
  readonly isAsync: boolean;
  /** Whether any run has returned a promise. */
  hasWaited: boolean;
  /** Whether its last run returned no promise and had only effects that a batch allows. */
  suitsBatches: boolean;
  /** Whether `late.ts` has a recent sample of a call. */
  isSampled: boolean;
  /** Whether the method is written in TypeScript, and its source was found. */
  hasTypes: boolean;
  /** The check that follows from the type of the parameter. */
  input: Input | undefined;
  /** The members of a request, if the method has no types and destructures its parameter. */
  members: Members | undefined;
}

/** A method that Troupe calls of its own accord, if the class has it. */
export type Hook = "onStart" | "onTaken" | "onReread" | "onEvent" | "onGivenUp" | "onWatch" | "onUnwatch" | "view";

/** A class of entities, looked at. */
export class Kind {
  readonly cls: EntityClass;
  readonly name: string;
  /** The methods that others can call, by their names outside. */
  readonly methods = new Map<string, Method>();
  /** The doc comments of a JavaScript class's methods, by their names. */
  comments: ReadonlyMap<string, string> = new Map();
  /** The derived types. Undefined until a worker or a World has loaded the class. */
  types: KindTypes | undefined;
  /** The check of the fields, if some requests have no types. */
  defaultTypes: DefaultTypes | undefined;
  readonly events: StandardSchema | undefined;
  readonly stateSchema: StandardSchema | undefined;
  readonly view: boolean;
  readonly watchHook: Method | undefined;
  readonly unwatchHook: Method | undefined;
  readonly fields: Fields;
  /** The fields whose default varies. */
  readonly varying: readonly string[];
  readonly statics: Statics;
  readonly policy: Rules | undefined;
  /** Undefined if the kind has no index. */
  readonly indexes: readonly DeclaredIndex[] | undefined;
  /** The options of `keepHistory`, as `hello` has them. */
  readonly history: object | undefined;
  /** Whether an entity has to be sealed after its call. */
  readonly mayOutliveCall: boolean;
  /** Problems that do not prevent the class from running. */
  readonly warnings: Mistake[] = [];
  /** Whether the costly checks of `--strict` are on, as in tests. */
  isStrict = false;
  /** Whether `view` was seen to change a field. */
  viewChangesState = false;
  readonly #base: EntityClass;
  readonly #own = new Map<string, Method | undefined>();
  readonly #notHooks = new Set<string>(); // members with the name of a hook that are the author's own

  /** Looks at a class of `base`, which is Entity. Throws a Mistake. */
  constructor(cls: EntityClass, base: EntityClass) {
    this.cls = cls;
    this.#base = base;
    this.name = kindName(cls);
    this.events = cls.events;
    this.stateSchema = cls.stateSchema;
    if (!NAME.test(this.name)) {
      throw this.mistake(
        `has the invalid kind name "${this.name}": set \`static override kind = "…"\` using lowercase letters, ` +
          "digits and _",
      );
    }
    this.#checkStatics();
    this.fields = this.#lookAtFields();
    this.varying = varyingFields(cls, this.fields);
    this.#lookAtRenames();
    this.#own.set("$check", checkerOf(this));
    this.#lookAtMethods();
    this.indexes = findIndexes(this, base);
    this.history = findHistory(this, base);
    const policy = findPolicy(this, base);
    this.policy = policy && this.#rulesOf(policy);
    this.mayOutliveCall = mayOutliveCall(cls, base, policy?.roles);
    this.view = this.has("view");
    if (this.own("onStart")?.isAsync) throw this.mistake(HOLDS_UP, "onStart");
    this.#lookAtSharedHook("onTaken", 0);
    this.#lookAtSharedHook("onReread", 1);
    this.watchHook = this.#presenceHook("onWatch", onWatch);
    this.unwatchHook = this.#presenceHook("onUnwatch", onUnwatch);
    this.statics = new Statics(cls, base);
    this.useTypes();
  }

  /** Takes over the class's derived types, if it has them by now. */
  useTypes(): void {
    this.types = typesByClass.get(this.cls);
    if (this.types === undefined) return;
    for (const method of [...this.methods.values(), ...this.#own.values()])
      if (method !== undefined) this.#type(method);
    if (this.types.isComplete) return;
    const defaults = Object.entries(this.fields.initial).map(([stored, value]) => [
      this.fields.renames.fieldOf(stored, this.fields.initial),
      value,
    ]);
    this.defaultTypes = new DefaultTypes(this.cls.name, Object.fromEntries(defaults) as object);
  }

  #type(method: Method): Method {
    const types = this.types?.methods.get(method.name);
    return types === undefined
      ? method
      : Object.assign(method, { hasTypes: true, input: types.input, members: undefined });
  }

  /** Whether the class wants to know who watches its entities. */
  get hasPresence(): boolean {
    return (this.watchHook ?? this.unwatchHook) !== undefined;
  }

  #checkStatics(): void {
    const hook: unknown = this.cls.upgradeEntry;
    // A function with rest parameters has the length 0.
    if (hook !== undefined && (typeof hook !== "function" || hook.length === 1 || hook.length > 3))
      throw this.mistake("has an invalid `upgradeEntry`: expected `static upgradeEntry(name, value, version)`");
    if (this.stateSchema !== undefined && !("~standard" in Object(this.stateSchema)))
      throw this.mistake("has an invalid `stateSchema`: expected a Standard Schema, such as one of Zod or Valibot");
  }

  #rulesOf(policy: PolicyOptions): Rules {
    try {
      return new Rules(this, policy);
    } catch (error) {
      throw this.mistake(`has an invalid policy: ${(error as Error).message}`);
    }
  }

  #presenceHook(name: Hook, alias: symbol): Method | undefined {
    if (alias in this.cls.prototype) return this.#describe(name, Reflect.get(this.cls.prototype, alias), {});
    this.#lookAtSharedHook(name, 1, true);
    return this.has(name) ? this.own(name) : undefined;
  }

  /** Notes if a member cannot be meant as the hook of its name. It is then the author's own. */
  #lookAtSharedHook(name: Hook, parameters: number, mayWait = false): void {
    let owner: object = this.cls.prototype;
    while (!Object.hasOwn(owner, name)) owner = Object.getPrototypeOf(owner) as object;
    if (owner === this.#base.prototype) return;
    const isMethod = typeof Object.getOwnPropertyDescriptor(owner, name)?.value === "function";
    const method = isMethod && !(name in this.cls.calls) ? this.own(name) : undefined;
    const wrong =
      method?.isAsync && !mayWait
        ? HOLDS_UP
        : (method?.run.length ?? 0) > parameters
          ? "must have fewer parameters"
          : "";
    if (wrong !== "") this.warnings.push(this.mistake(`is not called by Troupe: as a hook it ${wrong}`, name));
    if (method === undefined || wrong !== "") this.#notHooks.add(name);
  }

  /** Returns what is wrong with the class, or with a method of it. */
  mistake(text: string, method = ""): Mistake {
    const about: unknown = Reflect.get(this.cls.prototype, method);
    return new Mistake(
      `${this.cls.name}${method && "."}${method} ${text}`,
      typeof about === "function" ? about : this.cls,
    );
  }

  /** Returns whether Entity has a member of that name, which a class cannot have as such a member. */
  #isTaken(name: string, member: "field" | "method"): boolean {
    return name in this.#base.prototype && !SHARED_NAMES[member].some((shared) => shared === name);
  }

  #lookAtFields(): Fields {
    const made = this.#make();
    for (const name of Object.keys(made)) {
      if (this.#isTaken(name, "field"))
        throw this.mistake(`has a field ${name}, but that name is reserved by Entity: rename it`);
      if (typeof Reflect.get(made, name) === "function")
        throw this.mistake(`has a function in the field ${name}: use a method instead, \`${name}() { … }\``);
    }
    const unsaved = unsavedField(made, this.#base);
    if (unsaved !== undefined) throw this.mistake(unsaved);
    if ("toJSON" in made) throw this.mistake("defines toJSON, which is not supported: the fields are the state");
    try {
      return new Fields(this.cls.name, made);
    } catch (error) {
      throw new Mistake((error as Error).message, this.cls);
    }
  }

  #lookAtRenames(): void {
    const { stored } = this.fields.renames;
    if (stored.size === 0 || this.stateSchema === undefined) return;
    const described = (jsonSchemaOf(this.stateSchema, "input")?.["properties"] ?? {}) as object;
    for (const [field, name] of stored) {
      if (Object.hasOwn(described, field) && !Object.hasOwn(described, name))
        throw this.mistake(
          `has ${field} in \`stateSchema\`, which describes the stored state: use the old name, ${name}`,
        );
    }
  }

  #make(): Entity {
    try {
      return new this.cls();
    } catch (error) {
      throw this.mistake(`cannot create its initial state: ${(error as Error).message}`);
    }
  }

  #lookAtMethods(): void {
    for (const [name, given] of Object.entries(this.cls.calls)) {
      const method = this.#method(name, given === undefined ? {} : termsOf(given));
      if (method === undefined || given === undefined)
        throw this.mistake(`has no method ${name}, which is listed in \`calls\``);
      this.#checkTerms(name, method.terms);
      if (!KEEPS.includes(method.terms.keep))
        throw this.mistake(
          `is ${JSON.stringify(method.terms.keep)} in \`calls\`: expected "durable", "soon", "volatile", "read" or "transaction"`,
          name,
        );
      if (this.#isTaken(name, "method")) throw this.mistake("is reserved by Entity: rename it", name);
      if (!NAME.test(method.outside))
        throw this.mistake("is not a valid method name: use lowercase letters and digits", name);
      if (this.methods.has(method.outside))
        throw this.mistake(`has the same external name as another method: ${method.outside}`, name);
      this.methods.set(method.outside, method);
      this.#own.set(name, method);
    }
    if (this.methods.size > METHODS_MAX)
      throw this.mistake(`has ${this.methods.size} methods; the limit is ${METHODS_MAX}`);
  }

  #checkTerms(name: string, terms: Partial<Terms>): void {
    try {
      checkOptions(TERMS, terms);
    } catch (error) {
      throw this.mistake(`has an ${(error as Error).message}`, name);
    }
  }

  #method(name: string, terms: Partial<Terms>): Method | undefined {
    const run: unknown = this.fields.has(name) ? undefined : Reflect.get(this.cls.prototype, name);
    return typeof run === "function" ? this.#describe(name, run, terms) : undefined;
  }

  /** Returns an empty method that stands for work of this package. */
  builtIn(name: string, keep: Keep): Method {
    return this.#describe(name, () => {}, { keep });
  }

  #describe(name: string, run: Function, terms: Partial<Terms>): Method {
    const isTransaction = terms.keep === "transaction";
    return this.#type({
      name,
      outside: snake(name),
      title: `${this.cls.name}.${name}`,
      run: run as Method["run"],
      terms: isTransaction ? { ...terms, keep: "durable" } : terms,
      isTransaction,
      timeout: terms.timeout ?? TIMEOUT,
      isAsync: run.constructor.name === "AsyncFunction",
      hasWaited: false,
      suitsBatches: false,
      isSampled: false,
      hasTypes: false,
      input: undefined,
      members: membersOf(run),
    });
  }

  /** Returns whether the class, and not its base, has one of the methods that Troupe calls. */
  has(hook: Hook | "upgrade"): boolean {
    return hook === "upgrade"
      ? this.cls.upgrade !== this.#base.upgrade || this.fields.collections !== undefined // the default moves entries too
      : !this.#notHooks.has(hook) && this.cls.prototype[hook] !== this.#base.prototype[hook];
  }

  /** Returns a method that the entity calls by itself: by a reminder, a timer or an event. */
  own(name: string): Method | undefined {
    if (!this.#own.has(name)) this.#own.set(name, this.#method(name, {}));
    return this.#own.get(name);
  }

  /** Returns whether a state lacks a field whose default varies. */
  lacksVarying(state: State | null): boolean {
    const has = (name: string) => Object.hasOwn(state ?? {}, name);
    return this.varying.some((name) => !has(name) && !has(this.fields.renames.stored.get(name) ?? name));
  }

  /** Runs `upgrade` and returns the JSON of the new state. A class with collections needs `writes` for their entries. */
  upgrade(old: State | null, version: number, writes: Writes | undefined): string {
    const run = () => keepingWatchers(old, (fields) => this.cls.upgrade(fields, version));
    const { collections } = this.fields;
    return writeStored(
      collections ? collections.migrate(old, version, run, writes!) : run(),
      `${this.cls.name}.upgrade's result`,
    );
  }

  /** Returns why others cannot call a method of that name. */
  lacks(outside: string): string {
    const { name, prototype } = this.cls;
    const known = Object.getOwnPropertyNames(prototype).find((own) => own !== "constructor" && snake(own) === outside);
    if (known !== undefined) return `${name}.${known} is not in \`calls\`: only the entity itself can call it`;
    const callable = [...this.methods.values()].filter(({ terms }) => !terms.internal);
    return `${name} has no method ${outside}; available methods: ${callable.map((method) => method.outside).join(", ") || "none"}`;
  }

  /** Throws a TypeError if the class says that its events are different. */
  checkEvent(event: unknown): void {
    const checked = this.events?.["~standard"].validate(event);
    if (checked !== undefined && "issues" in checked && checked.issues !== undefined) {
      throw new TypeError(
        `${this.cls.name} published an event that does not match its \`events\` schema: ` + issuesText(checked.issues),
      );
    }
  }
}

function termsOf(given: NonNullable<EntityClass["calls"][string]>): Partial<Terms> {
  if (Array.isArray(given)) return { keep: given[0], request: given[1] };
  return typeof given === "object" ? (given as Terms) : { keep: given };
}
