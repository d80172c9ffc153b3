/**
 * Checks the keys of an options object. Workers and pages run without a type check, and an option that is ignored gives a
 * wrong result without an error. So a key that is evidently meant as an option is refused. Any other unknown key only
 * causes a warning, because programs pass objects that have further members.
 */
import { BadValue } from "../badvalue.ts";

const WARNINGS_MAX = 100;

/** The options of one function. Lists of names are separated by spaces, in lower case, without `_`. */
export interface OptionRules<Options = any> {
  /** The function's name in messages. */
  readonly title: string;
  /** Each option, with the names that other libraries have for it. */
  readonly known: { readonly [Name in keyof Options]-?: string };
  /** Names of options that belong elsewhere, with the advice for them. */
  readonly misplaced?: readonly (readonly [names: string, advice: string])[];
  /** Whether every unknown key is refused. */
  readonly isClosed?: boolean;
}

const warned = new Set<string>();

/** Throws a TypeError if `options` is not an object, or has a key that is misspelled or misplaced. Warns of other keys. */
export function checkOptions(rules: OptionRules, options: unknown): void {
  if (options === undefined || options === null) return;
  if (typeof options !== "object")
    throw new TypeError(`${rules.title}: expected an options object, not a ${typeof options}. ${listOf(rules)}`);
  for (const key in options) {
    if (Object.hasOwn(rules.known, key) || (Reflect.get(options, key) ?? null) === null) continue;
    const meant = meantBy(rules, key);
    // With the right name beside it, nothing is lost.
    const advice = meant === undefined ? adviceFor(rules, key) : meant in options ? undefined : `use \`${meant}\``;
    if (advice !== undefined) throw new TypeError(unknownText(rules, key, advice));
    if (rules.isClosed) throw new TypeError(`${unknownText(rules, key)}. ${listOf(rules)}`);
    warnOnce(`${unknownText(rules, key)} is ignored. ${listOf(rules)}`);
  }
}

/** As `checkOptions`, for a parameter that may get an index or an array, as from `ids.map(notFound)`. */
export function checkOptionsIfObject(rules: OptionRules, options: unknown): void {
  if (typeof options === "object" && !Array.isArray(options)) checkOptions(rules, options);
}

/**
 * Checks a method's whole request that serves as options. Its other members are the method's own parameters, so they are
 * allowed. Throws a BadValue, because the caller has made the mistake.
 */
export function checkRequestAsOptions(rules: OptionRules, request: object): void {
  for (const key in request) {
    if (Object.hasOwn(rules.known, key) || (Reflect.get(request, key) ?? null) === null) continue;
    const [meant, advice] = [meantBy(rules, key), adviceFor(rules, key)];
    if (meant !== undefined && !(meant in request)) throw new BadValue(unknownText(rules, key, `use \`${meant}\``));
    if (advice !== undefined) warnOnce(`${unknownText(rules, folded(key))} in a request is ignored: ${advice}`);
  }
}

function unknownText({ title }: OptionRules, key: string, advice?: string): string {
  return `unknown ${title} option \`${key.slice(0, 64)}\`${advice === undefined ? "" : `: ${advice}`}`;
}

function listOf({ known }: OptionRules): string {
  const names = Object.keys(known);
  return names.length === 0 ? "There are no options" : `The options are ${names.join(", ")}`;
}

function warnOnce(text: string): void {
  if (warned.has(text) || warned.size >= WARNINGS_MAX) return;
  warned.add(text);
  console.warn(`troupe: ${text}`);
}

function folded(key: string): string {
  return key.toLowerCase().replace(/[-_ ]/g, "");
}

function adviceFor({ misplaced }: OptionRules, key: string): string | undefined {
  return misplaced?.find(([names]) => names.split(" ").includes(folded(key)))?.[1];
}

/** Returns the option of which a key is another spelling or another library's name. */
function meantBy(rules: OptionRules, key: string): string | undefined {
  const word = folded(key);
  const known = Object.entries<string>(rules.known);
  const named = known.find(([name, others]) => word === folded(name) || (word && others.split(" ").includes(word)));
  if (named !== undefined || adviceFor(rules, key) !== undefined) return named?.[0];
  return known.find(([name]) => isTypo(word, folded(name)))?.[0];
}

/** Returns whether one added, omitted, changed or swapped letter makes `name` into `word`. */
function isTypo(word: string, name: string): boolean {
  let i = 0;
  while (i < name.length && word[i] === name[i]) i++;
  if (word.slice(i + 2) === name.slice(i + 2) && word[i] === name[i + 1] && word[i + 1] === name[i]) return true;
  // Most words that differ from a short name in one letter are other words: `date` and `data`, `mode` and `code`.
  if (name.length < 5) return word === `${name}s` || word === name.slice(0, i) + name[i - 1] + name.slice(i);
  const [rest, expected] = [word.slice(i + 1), name.slice(i + 1)];
  return rest === expected || rest === name.slice(i) || word.slice(i) === expected;
}
