/** Workers, clients and worlds in projects of the usual shapes: CommonJS, tsx, bundles, minified code. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { BuildOptions } from "esbuild";
import { needs, Node } from "./node.ts";
import { Project } from "./projects.ts";

const IMPORT = 'import { Entity } from "troupe";\n';
const REQUIRE = 'const troupe = require("troupe");\n';
const external = ["troupe"];
const cls = (name: string, body = "", base = "Entity") => `class ${name} extends ${base} { ${body} }\n`;
const required = (name: string) => cls(name, "", "troupe.Entity");

describe("shapes of projects", { concurrency: 2 }, () => {
  const commonJs: Record<string, [code: string, kinds: string]> = {
    "what tsc writes": [
      `Object.defineProperty(exports, "__esModule", { value: true }); ${required("Cart")} ${required("Wallet")}
       exports.Cart = Cart; exports.default = Wallet;`,
      "cart, wallet",
    ],
    "an object": [`module.exports = { n: 1 + 1, Cart: ${required("")}, Job: ${required("")} };`, "cart, job"],
    "a class": [`module.exports = ${required("Cart")}`, "cart"],
  };
  for (const [name, [code, kinds]] of Object.entries(commonJs)) {
    test(`CommonJS: ${name}`, async () => {
      assert.equal(await new Project({ "app.js": REQUIRE + code }, { type: "" }).kinds("app.js"), kinds);
    });
  }

  const translated = {
    "app.ts": `${IMPORT} import { A } from "@/a"; import { B } from "./lib/b"; import { C } from "./lib/c.js";
      enum Step { One = 1 }
      export ${cls("Cart", "n = A + B + C + Step.One;")}`,
    "lib/a.ts": "export const A: number = 1;",
    "lib/b.ts": "export const B: number = 1;",
    "lib/c.ts": "export const C: number = 1;",
    "tsconfig.json": '{"compilerOptions": {"target": "es2022", "paths": {"@/*": ["./lib/*"]}}}',
  };
  for (const type of ["module", "commonjs", ""]) {
    test(`tsx: paths, enums and imports without endings, in a package of type "${type}"`, async () => {
      const project = new Project(translated, { type, tsx: true });
      assert.equal(await project.kinds(project.path("app.ts"), project.path("..")), "cart");
    });
  }

  test("without tsx, the error asks for it", async () => {
    assert.match(await new Project(translated).kinds("app.ts"), /^1 [^]*npm install --save-dev tsx/);
  });

  test("a file that Node.js cannot load needs tsx", async () => {
    const files = { "app.tsx": `${IMPORT} export ${cls("Cart")}` };
    assert.match(await new Project(files).kinds("app.tsx"), /^1 [^]*npm install --save-dev tsx/);
    assert.equal(await new Project(files, { tsx: true }).kinds("app.tsx"), "cart");
  });

  test("an installed tsx does not break what Node.js runs by itself", async () => {
    const app = `${IMPORT} const n: number = await Promise.resolve(1); export ${cls("Cart", "n = n;")}`;
    const said = await new Project({ "app.ts": app }, { type: "", tsx: true }).kinds("app.ts");
    assert.equal(said, "cart");
    const bare = new Project({ "app.ts": `${IMPORT} export ${cls("Cart")}` }, { type: "", tsx: true, troupe: false });
    assert.equal(await bare.kinds("app.ts"), "cart");
  });

  test("an error that names a file in node_modules is shown", async () => {
    const project = new Project({ "app.js": 'import "troupe/none";' });
    assert.match(await project.kinds("app.js"), /subpath '.\/none' is not defined/);
  });

  test("a class from a copy that does not share its Entity is reported", async () => {
    const project = new Project({ "app.js": `class Entity { static calls = {}; startTimer() {} } export ${cls("A")}` });
    assert.match(await project.kinds("app.js"), /^1 .*another copy of the package/);
  });

  test("a world in a CommonJS project", needs("troupe-world"), async () => {
    const files = {
      "app.ts": `${IMPORT} export ${cls("Cart", 'static calls = { add: "durable" }; n = 0; add() { return ++this.n; }')}`,
      "use.ts": `import { Cart } from "./app"; import { World } from "troupe/test";
        new World(Cart).get(Cart, "a").add().then(console.log);`,
    };
    const project = new Project(files, { type: "commonjs", tsx: true });
    assert.equal(await project.run(["--import", "troupe/register", "use.ts"]), "0 1");
  });
});

describe("bundles that include the package", { concurrency: 2 }, () => {
  const app = `import { Entity, log, notFound, Refused, table } from "troupe";
    export class Cart extends Entity {
      static kind = "cart";
      static calls = { add: "durable", miss: "read" };
      n = 0;
      add({ by = 1 }) {
        this.remind(this.lapseAll, { after: 5 });
        this.send(Cart, "b").miss();
        return (this.n += by);
      }
      miss() { throw notFound(String(notFound() instanceof Refused)); }
      lapseAll() { this.n = 0; }
    }`;
  for (const format of ["esm", "cjs"] as const) {
    test(`${format}: a worker runs calls, refusals, messages and reminders`, async () => {
      const project = new Project({ "app.ts": app });
      const bundle = project.bundle({ format, minify: true });
      assert.equal(await project.kinds(bundle), "cart");
      const node = await Node.start(bundle);
      try {
        assert.deepEqual(node.hello.kinds[0].methods[0].request.properties, { by: { default: 1 } });
        const [, reply, , [reminder, message]] = await node.call("cart/a", "add", { by: 2 });
        assert.deepEqual([reply, reminder[1], message.slice(0, 4)], [2, "lapseAll", ["send", "cart", "b", "miss"]]);
        assert.deepEqual(await node.call("cart/a", "miss"), ["refused", "NOT_FOUND", "true", {}]);
      } finally {
        await node.close();
      }
    });
  }

  test("a world runs them", needs("troupe-world"), async () => {
    const use = `import { World } from "troupe/test"; import { Cart, Chat } from "./out.mjs";
      console.log(await new World(Cart, Chat).get(Cart, "a").miss().catch((error) => error.status));`;
    const chat = cls("Chat", 'static kind = "chat"; messages = log(); seen = table();');
    const project = new Project({ "app.ts": `${app} export ${chat}`, "use.js": use });
    project.bundle({ minify: true });
    assert.equal(await project.run(["use.js"]), "0 NOT_FOUND");
  });
});

describe("names of kinds", { concurrency: 2 }, () => {
  const view = { "view.ts": "export class Cart { render() {} }" };
  const clash = 'import { Cart as View } from "./view.ts"; new View().render();';
  const renamed = /^1 .*exported as Cart .*kind = "cart"` in the class\. If .* kind "(\w+)", write .*kind = "\1"`/;
  const unusual = `${cls("Cart")} ${cls("CartV2")} ${cls("A")} ${cls("B", "", "A")}
    export { Cart as Basket, CartV2 as Cart, A, B }; export default ${cls("Job")}`;
  const cases: [name: string, code: string, options: BuildOptions | undefined, expected: RegExp][] = [
    ["aliases and short names in the source", unusual, undefined, /^a, b, cart, cart_v2, job$/],
    ["the same with keepNames", unusual, { external, minify: true, keepNames: true }, /^a, b, cart, cart_v2, job$/],
    [
      "keepNames for ES2020",
      `export default ${cls("Tx")}`,
      { minify: true, keepNames: true, target: "es2020" },
      /^tx$/,
    ],
    ["a plain bundle", `${cls("Cart")} export { Cart as Basket }; export ${cls("S3")}`, {}, /^cart, s3$/],
    ["_Cart", `export ${cls("Cart", "f() { return Cart; }")}`, { external }, /^cart$/],
    ["Cart$1", `${cls("Cart$1")} export { Cart$1 as Cart };`, undefined, /^cart$/],
    ["Cart2", `${clash} export ${cls("Cart")}`, { external }, renamed],
    ["Cart2 as the default", `${clash} export default ${cls("Cart")}`, { external }, /^1 .*"Cart2".*kind = "cart2"/],
    ["app_Cart", `${cls("app_Cart")} export { app_Cart as Cart };`, undefined, renamed],
    ["minified", `export ${cls("Cart")}`, { external, minify: true }, renamed],
    ["minified CommonJS", `export ${cls("Cart")}`, { external, minify: true, format: "cjs" }, renamed],
    ["minified identifiers", `export ${cls("Cart")}`, { external, minifyIdentifiers: true }, renamed],
    ["a minified default", `export default ${cls("Cart")}`, { external, minify: true }, /^1 .*exported as default/],
    ["minified, but not renamed", "const e = Entity; export class Tx extends e{}", undefined, /^tx$/],
  ];
  for (const [name, code, options, expected] of cases) {
    test(name, async () => {
      const project = new Project({ ...view, "app.ts": IMPORT + code, "app.js": IMPORT + code });
      assert.match(await project.kinds(options === undefined ? "app.js" : project.bundle(options)), expected);
    });
  }

  test("clients, messages and worlds refuse a minified class", async () => {
    const use = `import { Client, Entity } from "troupe"; import { World } from "troupe/test"; import { Cart } from "./out.mjs";
      ${cls("A")} ${cls("B", "", "A")} new A().send(B, "a");
      const get = () => Client.prototype.get(Cart, "a");
      for (const use of [get, () => new A().send(Cart, "a"), () => new World(Cart)])
        try { use(); } catch (error) { console.log(error.message); }`;
    const project = new Project({ "app.ts": `${IMPORT} export ${cls("Cart")}`, "use.js": use });
    project.bundle({ external, minify: true });
    assert.match(await project.run(["use.js"]), /^0 (?:a minifier has renamed .* `static override kind.*\n?){3}$/);
  });
});
