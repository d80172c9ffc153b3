/** Matches names of kinds and methods as the cluster has them. */
export const NAME = /^[a-z][a-z0-9_]{0,62}$/;

/** A name as code has it, `LineItem` or `bookSeat`, as the cluster has it: `line_item`, `book_seat`. */
export function snake(name: string): string {
  return name.replace(/(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/g, "_").toLowerCase();
}

interface Named {
  readonly name: string;
  readonly kind?: string;
}

/**
 * Returns the name of a class as a kind, such as `venue`: its own `static kind`, or what its name becomes. Throws a
 * TypeError if a minifier has replaced the name.
 */
export function kindName(of: Named): string {
  if (hasOwnKind(of)) return of.kind;
  if (isMinified(of)) {
    throw new TypeError(
      `a minifier has renamed a class to "${of.name}", so its kind is unknown: write \`static override kind = "…"\` in the class`,
    );
  }
  return snake(className(of));
}

/** Returns whether a class has a `static kind` that it does not inherit. */
export function hasOwnKind(of: Named): of is Required<Named> {
  return Object.hasOwn(of, "kind") && Boolean(of.kind);
}

/** Returns the name of a class without the marks that bundlers add in `_Cart` and `Cart$1`. No kind can contain them. */
export function className(of: Named): string {
  return of.name.replace(/^_(?=[A-Z])|\$\d+$/g, "");
}

/** Returns the code of a class, or "" for an object that only describes one. */
function codeOf(of: Named): string {
  return typeof of === "function" ? Function.prototype.toString.call(of) : "";
}

/** Returns whether a build tool has restored the name of a class, as tsx and esbuild's `keepNames` do. */
export function hasKeptName(of: Named): boolean {
  const code = codeOf(of);
  const declared = /^class (?!extends\b)([\w$]+)/.exec(code)?.[1] ?? of.name;
  return declared !== of.name || code.replaceAll(" ", "").includes(`(this,"${of.name}")`);
}

/** Returns whether a class and its base both have names such as a minifier leaves: `class t extends e`. */
export function hasShortNames(of: Named): boolean {
  const isShort = of.name.length <= 3 || of.name === "default";
  return isShort && /^class (?:[\w$]+ )?extends[ (]+(?:[\w$]{1,3}(?![\w$])|require\()/.test(codeOf(of));
}

/** Returns whether a class is minified, judging by its code alone. A name such as `Job` is taken to be the author's. */
function isMinified(of: Named): boolean {
  if (!hasShortNames(of) || /^[A-Z][a-z]{2}$/.test(of.name) || hasKeptName(of)) return false;
  return !/^class [A-Z][\w$]* extends [^{]* \{/.test(codeOf(of)); // as a person writes it: `class B extends A {`
}
