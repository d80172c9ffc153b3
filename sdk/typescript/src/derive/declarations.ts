/** Finds the kinds and tasks of a file, and reads the types of their parameters, fields and entries. */
import {
  isBindingElement,
  isCallExpression,
  isClassDeclaration,
  isClassExpression,
  isIdentifier,
  isImportSpecifier,
  isNumericLiteral,
  isObjectBindingPattern,
  isParameterDeclaration,
  isPropertyAccessExpression,
  isPropertyDeclaration,
  isStringLiteral,
  isVariableDeclaration,
  type Node,
  type ObjectBindingPattern,
  type SourceFile,
  SyntaxKind,
} from "typescript/ast";
import {
  type Checker,
  type Signature,
  type Symbol as TypeSymbol,
  SymbolFlags,
  type Type,
  TypeFlags,
} from "typescript/sync";
import type { Parameter } from "../shapes/input.ts";
import type { Literal, Shape } from "../shapes/shape.ts";
import { Converter, widen } from "./convert.ts";
import { PromiseFinder } from "./promises.ts";
import { descendants, isJavaScript, isOwn } from "./syntax.ts";
import type { ClassTypes, FileTypes, Position, Types } from "./types.ts";

export class Reader {
  readonly #checker: Checker;
  readonly #converter: Converter;
  readonly #promises: PromiseFinder;
  readonly #known = new Map<number, Types | undefined>();
  readonly #scheduled = new Map<SourceFile, Set<string>>();

  constructor(checker: Checker) {
    this.#checker = checker;
    this.#converter = new Converter(checker);
    this.#promises = new PromiseFinder(checker);
  }

  /** How often the compiler could not find a type that matters. */
  get unresolved(): number {
    return this.#converter.unresolved + this.#promises.unresolved;
  }

  read(file: SourceFile): FileTypes {
    const module = this.#checker.getSymbolOfSourceFile(file.fileName);
    const exports = new Map<string, Types>();
    for (const symbol of module === undefined ? [] : this.#checker.getExportsOfModule(module)) {
      const types = this.#typesOf(this.#checker.getTypeOfSymbol(symbol));
      if (types !== undefined) exports.set(symbol.name, types);
    }
    return { exports, declarations: [...this.#declarations(file)] };
  }

  *#declarations(file: SourceFile): Iterable<FileTypes["declarations"][number]> {
    const position = (offset: number): Position => {
      const { line, character } = file.getLineAndCharacterOfPosition(offset);
      return [line, character];
    };
    const taskNames = new Set(["task"]);
    for (const node of descendants(file)) {
      if (isImportSpecifier(node) && node.propertyName?.text === "task") taskNames.add(node.name.text);
      let type: Type;
      if (isClassDeclaration(node) && node.heritageClauses !== undefined)
        type = this.#checker.getTypeOfSymbol(this.#checker.getSymbolOfDeclaration(node));
      else if (isClassExpression(node) || taskNames.has(calledName(node))) type = this.#checker.getTypeAtLocation(node);
      else continue;
      const types = this.#typesOf(type);
      if (types !== undefined)
        yield { name: nameOf(node), start: position(node.getStart()), end: position(node.end), types };
    }
  }

  /** Returns the types of a value that is a class or a task. */
  #typesOf(type: Type): Types | undefined {
    if (!this.#known.has(type.id)) this.#known.set(type.id, this.#class(type) ?? this.#task(type));
    return this.#known.get(type.id);
  }

  #task(type: Type): Types | undefined {
    const run = type.getProperty("run");
    if (run === undefined || type.getProperty("options") === undefined) return undefined;
    const signatures = this.#checker.getTypeOfSymbol(run).getCallSignatures();
    return signatures.length === 0 ? undefined : { is: "task", parameter: this.#parameter(signatures) };
  }

  #class(type: Type): Types | undefined {
    const instance = type.getConstructSignatures()[0]?.getReturnType();
    if (instance === undefined) return undefined;
    // A base class of the type `any` hides Entity's members.
    if (instance.getProperty("startTimer") === undefined && type.getProperty("calls") === undefined) return undefined;
    const types: ClassTypes = {
      is: "class",
      methods: new Map(),
      fields: new Map(),
      getters: new Map(),
      entries: new Map(),
      testedPromises: this.#promises.find(type, instance),
    };
    const members = instance
      .getProperties()
      .filter(({ declarations }) => !declarations.some(({ path }) => isJavaScript(path)))
      .filter(({ declarations }) => declarations.length === 0 || !declarations.every(({ path }) => isOwn(path)));
    const scheduled = this.#scheduledBy(members);
    for (const member of members) this.#addMember(types, member, scheduled.has(member.name));
    return types;
  }

  #addMember(types: ClassTypes, member: TypeSymbol, isScheduled: boolean): void {
    const type = this.#checker.getTypeOfSymbol(member);
    if (member.flags & SymbolFlags.Accessor) {
      if (!(type.flags & TypeFlags.Object)) types.getters.set(member.name, this.#converter.shapeOf(type));
      return;
    }
    const signatures = type.getCallSignatures();
    if (signatures.length > 0) {
      const text = member.getDocumentationComment(this.#checker);
      const parameter = this.#parameter(signatures, member.name === "onEvent" ? 1 : 0); // the topic comes first
      types.methods.set(member.name, { parameter, text, isScheduled });
      return;
    }
    const set = type.getProperty("set");
    const isCollection = set?.declarations.some(({ path }) => isOwn(path)) === true;
    if (isCollection) {
      const [signature] = this.#checker.getTypeOfSymbol(set).getCallSignatures();
      types.entries.set(member.name, this.#converter.shapeOf(this.#checker.getParameterType(signature!, 1)));
    } else if (!(member.flags & SymbolFlags.Method)) {
      const declaration = member.valueDeclaration?.resolve();
      const isInferred = declaration && isPropertyDeclaration(declaration) && declaration.type === undefined;
      const shape = this.#converter.shapeOf(type);
      types.fields.set(member.name, isInferred ? widen(shape) : shape);
    }
  }

  /** Returns the names of the methods that the members' files pass to `remind` or `startTimer`. */
  #scheduledBy(members: readonly TypeSymbol[]): Set<string> {
    const files = new Set(members.flatMap((member) => member.valueDeclaration?.resolve()?.getSourceFile() ?? []));
    for (const file of files)
      if (!this.#scheduled.has(file)) this.#scheduled.set(file, new Set(descendants(file).map(scheduledName)));
    return new Set([...files].flatMap((file) => [...this.#scheduled.get(file)!]));
  }

  /** Returns the type of a function's parameter, over all of its overloads. */
  #parameter(signatures: readonly Signature[], index = 0): Parameter {
    const all = signatures.map((signature) => this.#parameterAt(signature, index));
    if (all.length === 1) return all[0]!;
    const options = all.flatMap(({ shape }) => (shape.is === "union" ? shape.options : [shape]));
    return { shape: { is: "union", options }, optional: all.some(({ optional }) => optional) };
  }

  #parameterAt(signature: Signature, index: number): Parameter {
    const symbol = signature.getParameters()[index];
    if (symbol === undefined) return { shape: { is: "union", options: [] }, optional: true };
    let { shape, optional } = this.#converter.parameterOf(this.#checker.getParameterType(signature, index));
    const node = symbol.valueDeclaration?.resolve();
    if (node === undefined || !isParameterDeclaration(node)) return { shape, optional };
    optional ||= (node.initializer ?? node.questionToken ?? node.dotDotDotToken) !== undefined;
    if (node.type === undefined) shape = widen(shape);
    return { shape: isObjectBindingPattern(node.name) ? withDefaults(shape, node.name) : shape, optional };
  }
}

/** Returns a shape in which the members that have defaults in a pattern are optional. */
function withDefaults(shape: Shape, pattern: ObjectBindingPattern): Shape {
  if (shape.is === "union") return { ...shape, options: shape.options.map((option) => withDefaults(option, pattern)) };
  if (shape.is !== "object") return shape;
  const members = shape.members.map((member) => {
    const element = pattern.elements.find(
      (each) =>
        isBindingElement(each) && !each.dotDotDotToken && textOf(each.propertyName ?? each.name) === member.name,
    );
    if (element === undefined) return member;
    const { name, initializer } = element;
    const inner = name !== undefined && isObjectBindingPattern(name) ? withDefaults(member.shape, name) : member.shape;
    const value = initializer && literalOf(initializer);
    const optional = member.optional || initializer !== undefined;
    return { ...member, shape: inner, optional, ...(value !== undefined && { default: value }) };
  });
  return { ...shape, members };
}

function literalOf(node: Node): Literal | undefined {
  if (isStringLiteral(node)) return node.text;
  if (isNumericLiteral(node)) return Number(node.text);
  if (node.kind === SyntaxKind.TrueKeyword) return true;
  return node.kind === SyntaxKind.FalseKeyword ? false : undefined;
}

function textOf(node: Node | undefined): string {
  return node !== undefined && (isIdentifier(node) || isStringLiteral(node)) ? node.text : "";
}

/** Returns `f` for the calls `f()` and `x.f()`, and "" for any other node. */
function calledName(node: Node): string {
  if (!isCallExpression(node)) return "";
  return textOf(isPropertyAccessExpression(node.expression) ? node.expression.name : node.expression);
}

/** Returns `lapse` for `this.remind(this.lapse, …)`, and "" for any other node. */
function scheduledName(node: Node): string {
  const [method] = isCallExpression(node) && ["remind", "startTimer"].includes(calledName(node)) ? node.arguments : [];
  return method !== undefined && isPropertyAccessExpression(method) ? textOf(method.name) : "";
}

/** Returns the `name` that a class has at run time, or "". */
function nameOf(node: Node): string {
  if (!isClassDeclaration(node) && !isClassExpression(node)) return "";
  return textOf(node.name ?? (isVariableDeclaration(node.parent) ? node.parent.name : undefined));
}
