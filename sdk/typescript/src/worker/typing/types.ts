/** The derived types of kinds. This module loads nothing, so that clients and bundles do not include the rest of its folder. */
import type { Input } from "../../shapes/input.ts";
import type { Shape } from "../../shapes/shape.ts";

export interface KindTypes {
  /** The methods that are written in TypeScript. `input` is undefined if the parameter's type cannot be converted. */
  methods: Map<string, { input: Input | undefined; text: string }>;
  /** The fields whose types can be converted, by their names in the class. */
  fields: Map<string, Shape>;
  /** The getters, except those that return an object. */
  getters: Map<string, Shape>;
  /** The values of the tables and logs that have no schema, by their names in the class. */
  entries: Map<string, Shape>;
  /** Whether the types of all exposed methods are known. */
  isComplete: boolean;
}

/** The types of the classes that a worker or a World has loaded. */
export const typesByClass = new WeakMap<Function, KindTypes>();
