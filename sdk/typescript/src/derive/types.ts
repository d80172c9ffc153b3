/** The request to the compiler's process (main.ts), and its result. Both are sent with `v8.serialize`. */
import type { Parameter } from "../shapes/input.ts";
import type { Shape } from "../shapes/shape.ts";

/** A line and a column, both starting at 0. */
export type Position = readonly [line: number, column: number];

export interface Job {
  /** The absolute paths of TypeScript files. */
  files: string[];
  /** The nearest tsconfig.json of the files. */
  config: string | undefined;
  /** Contents that replace those on disk, by path. */
  texts: Record<string, string>;
}

export interface MethodTypes {
  parameter: Parameter;
  /** The doc comment, or "". */
  text: string;
  /** Whether the class passes the method to `remind` or `startTimer`. */
  isScheduled: boolean;
}

export interface ClassTypes {
  is: "class";
  /** The methods with types, including inherited ones. Those written in JavaScript are missing. */
  methods: Map<string, MethodTypes>;
  fields: Map<string, Shape>;
  /** The getters, except those that return an object. */
  getters: Map<string, Shape>;
  /** The type of the values in each table and log. */
  entries: Map<string, Shape>;
  /** The places where the policy tests a promise for truth. */
  testedPromises: { file: string; line: number; code: string }[];
}

export interface TaskTypes {
  is: "task";
  parameter: Parameter;
}

export type Types = ClassTypes | TaskTypes;

/** The kinds and tasks of one file. */
export interface FileTypes {
  exports: Map<string, Types>;
  /** The classes and the calls of `task`, at any depth. Outer ones come first. */
  declarations: { name: string; start: Position; end: Position; types: Types }[];
}

export interface Result {
  /** One element for each of the job's files. */
  files: FileTypes[];
  /** The files on which the result depends, except those of the compiler and of this package. */
  inputs: string[];
  /** When the compiler started, in Unix ms. A worker's own clock may be a test's fake. */
  began: number;
}
