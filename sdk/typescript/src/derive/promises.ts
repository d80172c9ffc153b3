/**
 * Finds promises that a policy tests for truth. A promise is truthy, so `isStaff(name) && "staff"` admits all users.
 *
 * The search starts at a class's policy, and follows every reference to the project's functions. The checks at run time
 * (worker/policy/run.ts) cannot see a promise that an earlier call has created.
 */
import {
  isBinaryExpression,
  isCallExpression,
  isConditionalExpression,
  isDoStatement,
  isForStatement,
  isIdentifier,
  isIfStatement,
  isObjectLiteralExpression,
  isPrefixUnaryExpression,
  isPropertyAccessExpression,
  isPropertyAssignment,
  isShorthandPropertyAssignment,
  isWhileStatement,
  type Node,
  SyntaxKind,
} from "typescript/ast";
import { type Checker, type Symbol as TypeSymbol, SymbolFlags, type Type, TypeFlags } from "typescript/sync";
import { descendants, isOwn } from "./syntax.ts";
import type { ClassTypes } from "./types.ts";

/** A test for truth, a comparison with `null` or `undefined`, or a comparison with another literal. */
type Use = "truth" | "presence" | "equality";

const PREDICATE_METHODS = new Set(["every", "some", "filter", "find", "findIndex", "findLast", "findLastIndex"]);
const FUNCTIONS = new Set([
  SyntaxKind.FunctionDeclaration,
  SyntaxKind.FunctionExpression,
  SyntaxKind.ArrowFunction,
  SyntaxKind.MethodDeclaration,
  SyntaxKind.GetAccessor,
]);
const VALUES = new Set([
  SyntaxKind.VariableDeclaration,
  SyntaxKind.PropertyDeclaration,
  SyntaxKind.PropertyAssignment,
  SyntaxKind.ShorthandPropertyAssignment,
  SyntaxKind.ExportAssignment,
]);
const COMPARISONS = new Set([
  SyntaxKind.EqualsEqualsToken,
  SyntaxKind.EqualsEqualsEqualsToken,
  SyntaxKind.ExclamationEqualsToken,
  SyntaxKind.ExclamationEqualsEqualsToken,
]);
const ASSIGNMENTS = new Set([
  SyntaxKind.EqualsToken,
  SyntaxKind.BarBarEqualsToken,
  SyntaxKind.QuestionQuestionEqualsToken,
]);
const LOGICAL = new Set([SyntaxKind.AmpersandAmpersandToken, SyntaxKind.BarBarToken, SyntaxKind.QuestionQuestionToken]);

export class PromiseFinder {
  /** How often the compiler could not find the type of a tested value. */
  unresolved = 0;
  readonly #checker: Checker;

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  /** Returns the tested promises of a class's policy. `instance` is the type of its entities. */
  find(cls: Type, instance: Type): ClassTypes["testedPromises"] {
    // The type of `calls` is expensive, because it contains the schemas.
    const statics = cls.getProperties().filter(({ name }) => name !== "calls" && name !== "prototype");
    const policies = statics.filter((member) => {
      if (member.declarations.some(({ path }) => isOwn(path))) return false;
      const symbol = this.#checker.getTypeOfSymbol(member).getSymbol();
      return symbol?.name === "Policy" && symbol.declarations.some(({ path }) => isOwn(path));
    });
    const reached = new Set(policies.flatMap(codeOf));
    const found = new Set<Node>();
    for (const code of reached) {
      const nodes = descendants(code);
      for (const node of nodes) if (this.#testsPromise(node)) found.add(node);
      for (const next of this.#referredBy(nodes, instance)) reached.add(next);
    }
    return [...found].map((node) => {
      const file = node.getSourceFile();
      const { line } = file.getLineAndCharacterOfPosition(node.getStart());
      return { file: file.fileName, line: line + 1, code: node.getText().replace(/\s+/g, " ") };
    });
  }

  /** Returns the code of the project that some nodes name. */
  #referredBy(nodes: readonly Node[], instance: Type): Node[] {
    const names = nodes
      .filter((node) => isIdentifier(node) || node.kind === SyntaxKind.PrivateIdentifier)
      .filter((node) => !isPropertyAssignment(node.parent) || node.parent.name !== node);
    return this.#checker.getSymbolAtLocation(names).flatMap((found, i) => {
      const name = names[i]!;
      const { parent } = name;
      let symbol = isShorthandPropertyAssignment(parent)
        ? this.#checker.getShorthandAssignmentValueSymbol(parent)
        : found;
      if (symbol !== undefined && symbol.flags & SymbolFlags.Alias) symbol = this.#checker.getAliasedSymbol(symbol);
      if (symbol === undefined) return [];
      const isObject = isPropertyAccessExpression(parent) && parent.expression === name;
      // A base class's policy runs the methods of the subclass.
      const isMethod = symbol.flags & (SymbolFlags.Method | SymbolFlags.Accessor) && codeOf(symbol).length > 0;
      const override = isMethod ? instance.getProperty(symbol.name) : undefined;
      const binding = this.#destructured(symbol);
      return [symbol, override, binding].flatMap(codeOf).filter((code) => !(isObject && isObjectOfFunctions(code)));
    });
  }

  /** Returns the member that `const { isStaff } = helpers` has taken. */
  #destructured(symbol: TypeSymbol): TypeSymbol | undefined {
    if (symbol.valueDeclaration?.kind !== SyntaxKind.BindingElement) return undefined;
    return this.#checker.getTypeOfSymbol(symbol).getSymbol();
  }

  #testsPromise(node: Node): boolean {
    if (isCallExpression(node.parent) && node.parent.arguments[0] === node && this.#isAsyncPredicate(node)) return true;
    const use = useOf(node);
    if (use === undefined) return false;
    const type = this.#checker.getTypeAtLocation(node);
    if (type.isErrorType()) this.unresolved++;
    const options = optionsOf(type).filter(({ flags }) => !(flags & TypeFlags.Nullable));
    if (!options.some(isThenable)) return false;
    const isNullable = options.length < optionsOf(type).length;
    if (use === "presence") return !isNullable && isCallExpression(node);
    if (use === "equality") return options.every(isThenable);
    return !options.every(isThenable) || !isCacheLookup(node, isNullable);
  }

  /** Recognizes `names.some(async (name) => …)` and `promises.some(Boolean)`. */
  #isAsyncPredicate(callback: Node): boolean {
    const call = callback.parent;
    if (!isCallExpression(call) || !isPropertyAccessExpression(call.expression)) return false;
    if (!PREDICATE_METHODS.has(call.expression.name.text)) return false;
    const method = this.#checker.getSymbolAtLocation(call.expression.name);
    if (!method?.declarations.some(({ path }) => /\/lib\.[\w.]+\.d\.ts$/.test(path))) return false;
    const result =
      callback.getText() === "Boolean"
        ? this.#checker.getTypeAtLocation(call.expression.expression).getNumberIndexType()
        : this.#checker.getTypeAtLocation(callback).getCallSignatures()[0]?.getReturnType();
    if (result?.isErrorType()) this.unresolved++;
    return result !== undefined && optionsOf(result).some(isThenable);
  }
}

/** Returns the declarations of a symbol that are code of the project. */
function codeOf(symbol: TypeSymbol | undefined): Node[] {
  return (symbol?.declarations ?? [])
    .filter(({ kind }) => FUNCTIONS.has(kind) || VALUES.has(kind))
    .filter(({ path }) => !isOwn(path) && !path.includes("/node_modules/") && !/\.d\.[cm]?ts$/.test(path))
    .flatMap((declaration) => declaration.resolve() ?? []);
}

/** Of such an object, only the members that are named can run. */
function isObjectOfFunctions(declaration: Node): boolean {
  const { initializer } = declaration as { initializer?: Node };
  return initializer !== undefined && isObjectLiteralExpression(initializer);
}

function optionsOf(type: Type): readonly Type[] {
  return type.isUnionType() ? type.getTypes() : [type];
}

function isThenable(type: Type): boolean {
  return !(type.flags & (TypeFlags.Primitive | TypeFlags.AnyOrUnknown)) && type.getProperty("then") !== undefined;
}

/** Returns how an expression is tested. Of `a && b` and its like, the operands count instead. */
function useOf(node: Node): Use | undefined {
  return passesOn(node) ? undefined : useOfResult(node);
}

function useOfResult(node: Node): Use | undefined {
  let whole = node;
  while (passesOn(whole.parent) && isResultOf(whole, whole.parent)) whole = whole.parent;
  const { parent } = whole;
  if (isIfStatement(parent) || isWhileStatement(parent) || isDoStatement(parent))
    return parent.expression === whole ? "truth" : undefined;
  if (isConditionalExpression(parent) || isForStatement(parent))
    return parent.condition === whole ? "truth" : undefined;
  if (isPrefixUnaryExpression(parent)) return parent.operator === SyntaxKind.ExclamationToken ? "truth" : undefined;
  if (isCallExpression(parent))
    return parent.arguments[0] === whole && parent.expression.getText() === "Boolean" ? "truth" : undefined;
  if (!isBinaryExpression(parent) || whole === parent.operatorToken) return undefined;
  const { kind } = parent.operatorToken;
  if (COMPARISONS.has(kind)) {
    const other = (parent.left === whole ? parent.right : parent.left).getText();
    return /^(?:null|undefined)$/.test(other)
      ? "presence"
      : /^(?:true|false|["'\d].*)$/.test(other)
        ? "equality"
        : undefined;
  }
  const tests = [SyntaxKind.AmpersandAmpersandToken, SyntaxKind.BarBarToken, SyntaxKind.AmpersandAmpersandEqualsToken];
  return parent.left === whole && tests.includes(kind) ? "truth" : undefined;
}

/** Returns whether an expression has the value of one of its operands. */
function passesOn(node: Node): boolean {
  if (isBinaryExpression(node)) return LOGICAL.has(node.operatorToken.kind);
  return node.kind === SyntaxKind.ParenthesizedExpression || isConditionalExpression(node);
}

function isResultOf(node: Node, parent: Node): boolean {
  if (isConditionalExpression(parent)) return node === parent.whenTrue || node === parent.whenFalse;
  if (!isBinaryExpression(parent)) return true;
  return (
    node === parent.right || (node === parent.left && parent.operatorToken.kind === SyntaxKind.QuestionQuestionToken)
  );
}

/**
 * Returns whether a test only asks if a promise exists, as a cache does. The code then assigns a missing promise, falls back
 * to another one, or also uses the promise that it has found.
 */
function isCacheLookup(node: Node, isNullable: boolean): boolean {
  let scope = node;
  while (!FUNCTIONS.has(scope.kind) && scope.kind !== SyntaxKind.SourceFile) scope = scope.parent;
  const text = node.getText();
  const same = descendants(scope).filter((other) => other.kind === node.kind && other.getText() === text);
  const isAssigned = (other: Node) =>
    isBinaryExpression(other.parent) && other.parent.left === other && ASSIGNMENTS.has(other.parent.operatorToken.kind);
  let statement = node.parent;
  while (isPrefixUnaryExpression(statement) || passesOn(statement.parent)) statement = statement.parent;
  if (same.some((other) => isAssigned(other) && other.pos >= node.end && other.end <= statement.end)) return true;
  if (!isNullable) return false;
  if (hasFallback(node)) return true;
  const isDeclared = (other: Node) => (other.parent as { name?: Node }).name === other;
  return same.some((other) => useOf(other) === undefined && !isAssigned(other) && !isDeclared(other));
}

/** Returns whether a node is `a` in `a || b`, and the result of that is not tested in turn. */
function hasFallback(node: Node): boolean {
  const { parent } = node;
  if (!isBinaryExpression(parent) || parent.operatorToken.kind !== SyntaxKind.BarBarToken) return false;
  return parent.left === node && (useOfResult(parent) === undefined || hasFallback(parent));
}
