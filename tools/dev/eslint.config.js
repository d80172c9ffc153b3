// What ESLint looks for in this project's TypeScript and JavaScript. tools/dev/check-typescript runs it.
import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import tseslint from "typescript-eslint";

const unused = { argsIgnorePattern: "^_", varsIgnorePattern: "^_", caughtErrors: "none" };

const strict = {
  // What nobody has a type for is `any` on purpose: the states, requests and replies of any kind.
  "@typescript-eslint/no-explicit-any": "off",
  "@typescript-eslint/no-unsafe-argument": "off",
  "@typescript-eslint/no-unsafe-assignment": "off",
  "@typescript-eslint/no-unsafe-call": "off",
  "@typescript-eslint/no-unsafe-in": "off",
  "@typescript-eslint/no-unsafe-member-access": "off",
  "@typescript-eslint/no-unsafe-return": "off",
  // With noUncheckedIndexedAccess, `!` says what the loop around it makes sure of.
  "@typescript-eslint/no-non-null-assertion": "off",
  // It does not see what others change meanwhile, nor that workers have no document.
  "@typescript-eslint/no-unnecessary-condition": "off",
  // A kind names its own methods, `this.remind(this.lapse)`; its state are its fields, whose keys may come and go.
  "@typescript-eslint/unbound-method": "off",
  "@typescript-eslint/no-dynamic-delete": "off",
  "@typescript-eslint/no-misused-spread": "off",
  "@typescript-eslint/no-unsafe-function-type": "off",
  "@typescript-eslint/no-unsafe-class-instance-assignment": "off",
  // `call<Reply>` takes the caller's word for what a method answers.
  "@typescript-eslint/no-unnecessary-type-parameters": "off",
  "@typescript-eslint/no-base-to-string": [
    "error",
    { ignoredTypeNames: ["Error", "RegExp", "URL", "URLSearchParams", "File"] }, // forms have texts only
  ],
  "@typescript-eslint/no-confusing-void-expression": [
    "error",
    { ignoreArrowShorthand: true, ignoreVoidReturningFunctions: true },
  ],
  "@typescript-eslint/no-misused-promises": ["error", { checksVoidReturn: { attributes: false } }],
  "@typescript-eslint/restrict-template-expressions": [
    "error",
    {
      allowNumber: true,
      allowBoolean: true,
      allowAny: true,
      allowNullish: true,
      allow: [
        { from: "lib", name: ["Error", "URL", "URLSearchParams"] },
        { from: "file", name: ["Link", "Target"] }, // which have a `toString` of their own
      ],
    },
  ],
  "@typescript-eslint/restrict-plus-operands": ["error", { allowAny: true }],
  "@typescript-eslint/no-floating-promises": [
    "error",
    { allowForKnownSafeCalls: [{ from: "package", package: "node:test", name: ["test", "suite", "it", "describe"] }] },
  ],
  "@typescript-eslint/no-unused-vars": ["error", unused],
};

const globals = `AbortSignal Buffer Event EventSource MutationObserver Request Response URL URLSearchParams clearInterval
  clearTimeout console document fetch getComputedStyle localStorage performance process setInterval setTimeout window`;

export default defineConfig(
  { ignores: ["**/node_modules/", "**/dist/", "**/.compiled/", "**/*.d.ts"] },
  { linterOptions: { reportUnusedDisableDirectives: "error" } },
  {
    files: ["**/*.ts", "**/*.tsx"],
    extends: [js.configs.recommended, tseslint.configs.strictTypeChecked],
    languageOptions: { parserOptions: { projectService: true } },
    rules: strict,
  },
  {
    // Pages have nothing of Node.js, and the code of the other parts would only make them larger.
    files: ["sdk/typescript/src/browser/**", "sdk/typescript/src/react/**"],
    rules: {
      "no-restricted-globals": ["error", "Buffer", "global", "process", "setImmediate"],
      "no-restricted-imports": ["error", { patterns: ["node:*", "../client/*", "../worker/*", "../test/*"] }],
    },
  },
  {
    // Tests do on purpose what authors do by mistake.
    files: ["**/tests/**/*.ts"],
    rules: {
      "no-sparse-arrays": "off",
      "@typescript-eslint/no-extraneous-class": "off",
      "@typescript-eslint/no-invalid-void-type": "off",
      "@typescript-eslint/no-unnecessary-type-arguments": "off",
      "@typescript-eslint/no-unnecessary-type-annotations": "off", // they assert types
      "@typescript-eslint/no-unsafe-never": "off",
      "@typescript-eslint/no-unused-destructure-type-properties": "off",
      "@typescript-eslint/only-throw-error": "off",
      "@typescript-eslint/require-await": "off",
    },
  },
  {
    files: ["**/*.js", "**/*.mjs"],
    extends: [js.configs.recommended],
    languageOptions: { globals: Object.fromEntries(globals.split(/\s+/).map((name) => [name, "readonly"])) },
    rules: { "no-unused-vars": ["error", unused] },
  },
);
