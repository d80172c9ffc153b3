/** A worker process, by the protocol of docs/reference/worker-protocol.md. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { z } from "zod";
import { read, write } from "../src/values.ts";
import { hintFor } from "../src/worker/hints.ts";
import { jsonSchemaLike, jsonSchemaOf } from "../src/worker/jsonschema.ts";
import { until } from "./children.ts";
import { kinds, kindsSource, Node } from "./node.ts";
import { values } from "./random.ts";

const HERE = fileURLToPath(new URL(".", import.meta.url));
/** The tests of loading and of error positions start workers from the source, as authors do. */
const TROUBLE = kindsSource("trouble.ts");
const COMPILED = kinds("trouble.ts");

/** Returns an expression for a line of that file, by what is in it. */
function at(code: string): string {
  const lines = readFileSync(TROUBLE, "utf8").split("\n");
  return `\\S*trouble\\.ts:${lines.findIndex((line) => line.includes(code)) + 1}`;
}

let node: Node;
let request: Node["request"];
before(async () => {
  node = await Node.start(TROUBLE);
  request = node.request.bind(node);
});
after(() => node.close());

describe("calls, and what they leave to the calls after them", () => {
  test("a change is kept", async () => {
    assert.deepEqual(await node.call("box/a", "put", { name: "pen", n: 3 }), [
      "durable",
      3,
      { items: [{ name: "pen", n: 3 }], count: 3, waiting: [] },
      [["view", 3]],
    ]);
    assert.equal((await node.call("box/a", "put", { name: "ink" }))[1], 4);
    assert.deepEqual(node.states["box/a"].items[1], { name: "ink", n: 1 }); // as the schema says
  });

  const ends: Record<string, RegExp | unknown[]> = {
    refuse: ["refused", "ABORTED", "no", {}],
    throw: new RegExp(`^RangeError: this is spoilt \\(${at("new RangeError")}\\)$`),
    text: new RegExp(`^"a text" was thrown \\(${at("spoil({ how }")}\\)$`),
    NaN: new RegExp(`^TypeError: Box\\.items\\.0\\.n is NaN, .* \\(${at("spoil({ how }")}\\)$`),
    class: /Box\.items\.\d+ is an instance of Line, .* use a plain object/,
    function: /Box\.items\.\d+ is a function/,
    symbol: /Box\.items\.\d+ is a symbol/,
    circle: /Box\.items\.\d+\.all contains itself/,
    undefined: /Box\.count is undefined and .*: use null/,
    bytes: /Box\.items\.\d+ is an instance of Buffer: use new Uint8Array/,
    half: /Box\.note contains an unpaired surrogate/,
    await: /Box\.items\.\d+ is a Promise: an `await` is missing/,
    reply: /Box\.spoil's result\.reply is Infinity/,
  };
  for (const [how, end] of Object.entries(ends)) {
    test(`what does not end well changes nothing: ${how}`, async () => {
      const [first, spoilt, last] = await node.run(
        "box/a",
        request("put", { name: "ink" }),
        request("spoil", { how }),
        request("put", { name: "cap" }),
      );
      if (end instanceof RegExp) {
        assert.equal(spoilt[0], "failed");
        assert.match(spoilt[1], end);
      } else {
        assert.deepEqual(spoilt, end);
      }
      assert.equal(last[1], first[1] + 1);
      assert.deepEqual(
        last[2].items.slice(-2).map((item: any) => item.name),
        ["ink", "cap"],
      );
      assert.doesNotMatch(JSON.stringify(last[2]), /spoilt/);
    });
  }

  test("a failure is logged with the author's frames only", async () => {
    node.logs = [];
    await node.call("box/a", "spoil", { how: "throw" });
    const [[invocation, level, text]] = node.logs as [any];
    assert.deepEqual([invocation, level], [1, "error"]);
    assert.match(
      text,
      new RegExp(`^Box\\.spoil failed\nRangeError: this is\nspoilt\n +at \\S+ \\(${at("new RangeError")}:15\\)$`),
    );
  });

  test("an unchanged state is not sent again", async () => {
    const [start, again] = await node.run("plain/a", request("same"), request("same"));
    assert.deepEqual([start[2], again[2]], [{ n: 0 }, null]);
  });

  test("the end of an entity", async () => {
    const results = await node.run(
      "box/gone",
      request("put", { name: "old" }),
      request("end"),
      request("put", { name: "new" }),
    );
    assert.deepEqual(results[1], ["delete", null, null, []]);
    assert.equal(results[2][1], 1);
  });

  test("what the class does not know is kept", async () => {
    node.states["box/old"] = {
      items: [{ name: "x", n: 1, weight: 7 }],
      colour: "red",
      put: "a field once",
      count: 1,
      waiting: [],
    };
    const [, , state] = await node.call("box/old", "put", { name: "ink" });
    assert.deepEqual([state.colour, state.put, state.items[0].weight], ["red", "a field once", 7]);
  });

  test("a state that nobody changes comes back as it was sent", async () => {
    const random = values(7);
    for (let i = 0; i < 500; i++) {
      const members = Array.from({ length: 5 }, (_, m) => [
        ["n", "add", "id", "__proto__", `field${m}`][m],
        random.next().value,
      ]);
      const state = write(Object.fromEntries(members), "a state");
      const invocation = JSON.stringify(node.invocation(1, "plain/random", request("same"))).replace(
        "null",
        () => state,
      );
      node.send(`{"do":[${invocation}]}`);
      await node.receive("done");
      const [[, [result]]] = read(node.texts["done"]!).done;
      assert.deepEqual([result[0], result[2]], ["durable", read(state)], state);
    }
  });

  test("requests are checked", async () => {
    const wrong = await node.call("box/a", "put", { name: 7 });
    assert.equal(wrong[0], "unfit");
    assert.match(wrong[1], /^name: /);
    assert.match((await node.call("box/a", "put"))[1], /expected object/);
    assert.match((await node.call("plain/a", "rename", { name: 7 }))[1], /^name: Invalid type: Expected string/);
    assert.deepEqual(await node.call("box/a", "spoil"), ["unfit", "how: missing; expected a string"]);
    assert.deepEqual(await node.call("box/a", "due", {}), [
      "refused",
      "UNIMPLEMENTED",
      "Box.due is not in `calls`: only the entity itself can call it",
      {},
    ]);
    assert.match((await node.call("box/a", "nothing"))[2], /^Box has no method nothing; available methods: put, /);
  });
});

describe("effects", () => {
  test("all of them", async () => {
    const [keep, key, , effects] = await node.call("box/all", "everything");
    const { now } = node;
    assert.equal(keep, "durable");
    assert.match(key, /^[0-9a-f]{32}$/);
    assert.deepEqual(effects, [
      ["send", "box", "b", "put", { name: "x", n: 2 }, 1500],
      ["cast", "box", "c", "touch", null],
      ["cast", "counter", "visits", "add_one", { by: 1 }],
      ["remind", "due", now + 60_000, 3_600_000, "each", { why: "rent" }],
      ["remind", "due once", now + 1000, 0, "once", { why: "x" }],
      ["remind", "refuses", now, 0, "once", null],
      ["forget", "due other"],
      ["timer", "due", 250, { why: "tea" }],
      ["timer", "due other", null, null],
      ["publish", null, { name: "news" }],
      ["publish", "elsewhere", { any: "thing" }],
      ["subscribe", "weather"],
      ["unsubscribe", "traffic"],
      ["answer", 5, { name: "late" }],
      ["refuse", 6, "NOT_FOUND", "gone", {}],
      ["stop"],
      ["view", 0],
    ]);
  });

  const mistakes: Record<string, RegExp> = {
    argument: /Box\.put: name: /,
    method: /due is not a function/,
    name: /box\.put","x: invalid method name/,
    ask: /Box\.wrong asks another entity: an `await` is missing/,
    event: /Box published an event that does not match its `events` schema/,
    plan: /expected a method of this entity, such as this\.lapse/,
    value: /TypeError: event\.at is NaN/,
  };
  for (const [how, text] of Object.entries(mistakes)) {
    test(`a mistake is told where it is made: ${how}`, async () => {
      const [end, why] = await node.call("box/a", "wrong", { how });
      assert.equal(end, "failed");
      assert.match(why, text);
      assert.match(why, /\(.*trouble\.ts:\d+\)$/);
    });
  }

  const badValues = {
    id: /^an id must be a string of 1 to 255 bytes/,
    time: /^`after` is NaN: expected a time in ms$/,
  };
  for (const [how, text] of Object.entries(badValues)) {
    test(`a value that may be the caller's is refused: ${how}`, async () => {
      const [end, status, why] = await node.call("box/a", "wrong", { how });
      assert.deepEqual([end, status], ["refused", "INVALID_ARGUMENT"]);
      assert.match(why, text);
    });
  }

  test("an answer that comes later", async () => {
    const [, , state, effects] = await node.call("box/late", "wait");
    assert.deepEqual(state.waiting, [node.random]);
    assert.deepEqual(effects[0], ["later"]);
  });

  test("calls that nobody makes", async () => {
    const [start, event, sent, reminder, again] = await node.run(
      "box/hooks",
      request("", null, "start"),
      request("weather", { name: "rain", n: 3 }, "event", { missed: null }),
      request("put", null, "sent", { kind: "box", id: "b", status: "NOT_FOUND", text: "-" }),
      request("due 7", { why: "rent" }, "reminder", { due_ms: 1, missed: 2 }),
      request("refuses", null, "reminder", { due_ms: 1, missed: 0 }),
    );
    assert.deepEqual(start, [
      "read",
      null,
      null,
      [
        ["subscribe", "weather"],
        ["view", 0],
      ],
    ]);
    assert.deepEqual([event[0], sent[0], reminder[0]], ["soon", "durable", "durable"]);
    assert.deepEqual(reminder[2].items, [
      { name: "weather: rain", n: 3 },
      { name: "box/b put NOT_FOUND -", n: 0 },
      { name: "rent", n: 2 },
    ]);
    assert.equal(again[0], "failed");
    assert.match(again[1], /nobody hears this/);
  });

  test("what an entity changes at its start is there for all calls", async () => {
    const [start, peek, put] = await node.run(
      "box/counting",
      request("", null, "start"),
      request("peek"),
      request("put", { name: "ink" }),
    );
    assert.deepEqual([start[0], start[2].count], ["volatile", 7]);
    assert.deepEqual([peek[1], put[1]], [7, 8]);
  });

  test("a state of an older version", async () => {
    node.states["box/v1"] = { total: 5 };
    node.versions["box"] = 1;
    const [upgrade, touch] = await node.run("box/v1", request("", null, "upgrade"), request("touch"));
    delete node.versions["box"];
    assert.deepEqual(upgrade, ["volatile", null, { count: 5 }, []]);
    assert.equal(touch[2].count, 6);
  });
});

describe("async methods", () => {
  test("entities wait side by side", async () => {
    const slow = node.invocation(1, "slow/a", request("step", { ms: 300 }));
    node.send({ do: [slow, ...[2, 3].map((n) => node.invocation(n, `slow/${n}`, request("quick")))] });
    assert.deepEqual(
      (await node.receive("done")).map(([n]: any) => n),
      [2, 3],
    );
    assert.deepEqual(await node.receive("done"), [[1, [["durable", 1, { steps: 1 }, []]]]]);
  });

  test("asking another entity", async () => {
    node.send({ do: [node.invocation(8, "slow/a", request("count_of", { box: "b" }), request("quick"))] });
    const [one, two] = await node.receive("call");
    assert.deepEqual(one.slice(1), [8, `${node.random - 1}.1`, "box", "b", "put", { name: "asked" }, 2000]);
    assert.deepEqual(two.slice(1), [8, `${node.random - 1}.2`, "box", "b", "peek", null, 5000]);
    node.send({
      answer: [
        [two[0], "OK", 40],
        [one[0], "OK", 2],
      ],
    });
    const [[, results]] = await node.receive("done");
    assert.deepEqual(
      results,
      [42, 43].map((steps) => ["durable", steps, { steps }, []]),
    );
  });

  test("an answer without a value", async () => {
    node.send({ do: [node.invocation(8, "slow/a", request("touch_box"))] });
    const [[n]] = await node.receive("call");
    node.send({ answer: [[n, "OK", null]] });
    assert.deepEqual(await node.receive("done"), [[8, [["read", true, null, []]]]]);
  });

  test("a refusal of another entity", async () => {
    node.send({ do: [node.invocation(8, "slow/a", request("count_of", { box: "b" }))] });
    const [[n]] = await node.receive("call");
    node.send({ answer: [[n, "NOT_FOUND", "no box"]] });
    const cause = { reason: "NODE", execution: "MAY_HAVE_RUN", passed_on: true };
    assert.deepEqual(await node.receive("done"), [[8, [["refused", "NOT_FOUND", "no box", cause]]]]);
  });

  test("a method that takes too long", async () => {
    node.logs = [];
    const [late, next, more] = await node.run("slow/b", request("too_slow"), request("quick"), request("is_stopped"));
    assert.deepEqual(late, ["refused", "DEADLINE_EXCEEDED", "Slow.tooSlow timed out after 0.2 s", { reason: "FAULT" }]);
    assert.deepEqual(next, ["durable", 1, { steps: 1 }, []]); // nothing that the late one still does has an effect
    assert.deepEqual(more, ["read", false, null, []]);
    await until(
      () => node.logs.some(([, , text]) => text === "told to stop"),
      () => JSON.stringify(node.logs),
    );
  });

  test("a cancelled invocation has no answer", async () => {
    node.send({ do: [node.invocation(5, "slow/a", request("step", { ms: 200 }))] }, { cancel: [5, 77] });
    assert.deepEqual(await node.call("slow/c", "step", { ms: 300 }), ["durable", 1, { steps: 1 }, []]);
  });
});

describe("what is printed", () => {
  const lines = () => node.logs.map((line) => line.slice(0, 3));

  test("is in the node's log, with its invocation", async () => {
    node.logs = [];
    await node.call("plain/a", "talk");
    assert.deepEqual(lines(), [
      [1, "info", "printed { n: 0 }"],
      [1, "error", "told"],
    ]);
    node.logs = [];
    await node.call("slow/a", "talk");
    assert.deepEqual(lines(), [
      [1, "info", "before"],
      [1, "warn", "after 7"],
    ]);
  });
});

test("large answers", async () => {
  const calls = [1, 2, 3].map(() => request("big", { mib: 3 }));
  node.send({ do: [1, 2].map((n) => node.invocation(n, `plain/${n}`, ...calls)) });
  for (const n of [1, 2]) {
    const [[invocation, results]] = await node.receive("done");
    assert.equal(invocation, n);
    assert.ok(results.length >= 1 && results.every(([, text]: any) => text.length === 3 << 20));
  }
  const both = await node.run("plain/a", request("big", { mib: 5 }), request("big", { mib: 11 }));
  assert.equal(both.length, 1); // no frame has room for the two
  const [before, swollen, after] = await node.run("plain/a", request("add"), request("swell"), request("add"));
  assert.match(swollen.join(), /^refused,RESOURCE_EXHAUSTED,.*17 MiB/);
  assert.equal(after[1], before[1] + 1);
});

describe("how workers begin and end", () => {
  /** Runs a test with a worker of its own. */
  async function alone(run: (node: Node) => Promise<void>, file = COMPILED, ...words: string[]): Promise<void> {
    const node = await Node.start(file, ...words);
    try {
      await run(node);
    } finally {
      await node.close();
    }
  }

  test("hello", () => {
    const { protocol, program, kinds } = node.hello;
    assert.deepEqual([protocol, program, kinds.map((kind: any) => kind.name)], [1, TROUBLE, ["box", "plain", "slow"]]);
    const [box, plain] = kinds;
    assert.deepEqual([box.state_version, box.options], [2, { idle_timeout_ms: 60_000 }]);
    assert.deepEqual(box.handles, ["timer", "reminder", "judge", "start", "view", "upgrade", "event", "sent"]);
    assert.deepEqual([box.state.properties.items, box.state.properties.count], [{ type: "array" }, { type: "number" }]);
    assert.deepEqual(plain.handles, ["timer", "reminder", "judge"]);
    assert.deepEqual(box.methods.map((method: any) => method.name).at(-1), "count_twice");
    assert.equal(box.methods[1].text, "Changes everything, and then does not end well.");
    const [, rename] = plain.methods; // valibot has no JSON Schema without another package
    const derived = (name: string) => ({
      type: "object",
      properties: { [name]: { type: "string" } },
      required: [name],
      examples: [{ [name]: name }],
    });
    assert.deepEqual(rename.request, derived("name"));
    assert.deepEqual(box.methods[1].request, derived("how"));
    const { request, ...put } = box.methods[0];
    assert.deepEqual(put, {
      name: "put",
      keep: "durable",
      text: "Put something in.",
      timeout_ms: 10_000,
      reply: { type: "number" },
    });
    assert.deepEqual(
      [request.type, request.required, request.examples],
      ["object", ["name"], [{ name: "name", n: 1 }]],
    );
  });

  test("the example of a request is one that its schema takes", () => {
    const schema = z.object({
      born: z.coerce.date(),
      due: z.date().optional(),
      seats: z.map(z.string(), z.number()),
      tags: z.set(z.string()),
      cents: z.bigint(),
      city: z.string().meta({ examples: ["Oslo"] }),
    });
    const [example] = jsonSchemaOf(schema, "input")!["examples"];
    const { born, due, cents, city } = schema.parse(read(JSON.stringify(example)));
    assert.deepEqual([born, due, cents, city], [new Date("2030-12-24T18:00Z"), born, 1n, "Oslo"]);
    assert.equal(example.born, "2030-12-24T18:00:00.000Z");
  });

  test("a Date of a state is told as a time, for imports and drafts", () => {
    const time = { format: "date-time" };
    assert.deepEqual(jsonSchemaLike({ built: new Date(0) }, true)["properties"], { built: time });
    assert.equal(jsonSchemaOf(z.coerce.date(), "input")!["format"], time.format);
  });

  test("pings, and messages of newer nodes", async () => {
    node.send({ news: [1] }, { ping: [] });
    assert.deepEqual(await node.receive("pong"), []);
  });

  test("the node sends it away", () =>
    alone(async (node) => {
      node.send({ do: [node.invocation(1, "slow/a", node.request("step", { ms: 100 }))] }, { leave: [] });
      assert.equal((await node.receive("done")).length, 1);
      assert.equal(await node.exit(), 0);
    }));

  test("it is asked to end", () =>
    alone(async (node) => {
      const file = join(node.folder, "go on");
      node.send({ do: [node.invocation(2, "slow/a", node.request("wait_for", { file }))] });
      await node.call("plain/a", "add");
      node.process.kill("SIGTERM");
      assert.deepEqual(await node.receive("leave"), []);
      writeFileSync(file, "");
      assert.equal((await node.receive("done")).length, 1);
      assert.equal(await node.exit(), 0);
    }));

  test("after SIGTERM, it does not run an invocation that it can no longer answer", () =>
    alone(async (node) => {
      node.sendAtEnd({ do: [node.invocation(1, "plain/a", node.request("reject"))] });
      node.process.kill("SIGTERM");
      assert.equal(await node.exit(), 0, node.printed);
    }));

  test("the node goes", () =>
    alone(async (node) => {
      node.hangUp();
      assert.equal(await node.exit(), 0);
    }));

  test("the node does not want it", () =>
    alone(async (node) => {
      node.send({ refused: "other kinds" });
      assert.equal(await node.exit(), 1);
      assert.match(node.printed, /closed the connection: other kinds/);
    }));

  test("it connects again", () =>
    alone(
      async (node) => {
        node.hangUp();
        await node.accept();
        assert.equal((await node.call("plain/a", "add"))[1], 1);
        node.process.kill("SIGTERM");
        await node.receive("leave");
        assert.equal(await node.exit(), 0);
      },
      COMPILED,
      "--reconnect",
    ));

  test("a rejection that nobody catches ends it, as does what acts too late", () =>
    alone(async (node) => {
      await node.call("plain/a", "reject");
      assert.equal(await node.exit(), 1);
      assert.match(node.printed, /^Error: nobody catches this\n( +at .*trouble\.ts:\d+.*\n)+$/);
    }, TROUBLE).then(() =>
      alone(async (node) => {
        await node.call("slow/a", "forgets");
        assert.equal(await node.exit(), 1);
        assert.match(node.printed, /Slow was used after its call finished: an `await` is missing/);
      }),
    ));

  test("a handler that never returns is named, and refused the next time", () =>
    alone(async (node) => {
      const quick = node.invocation(1, "plain/a", node.request("add"));
      const hanging = node.invocation(2, "plain/b", node.request("hang"));
      node.send({ do: [quick, hanging] }, { ping: [] });
      assert.deepEqual(
        (await node.receive("done")).map(([n]: any) => n),
        [1],
      ); // without waiting for the other
      assert.deepEqual(await node.receive("busy"), [2]);
      assert.equal(await node.exit(), "SIGKILL");
      assert.match(node.logs[0]![2], /^Plain\.hang does not return\n +at hang \(.*trouble\.ts:\d+\)$/);
      node.launch([COMPILED]);
      await node.accept();
      hanging[5] = true;
      node.send({ do: [hanging] });
      assert.deepEqual((await node.receive("done"))[0].slice(0, 2), [
        2,
        [["refused", "DEADLINE_EXCEEDED", "Plain.hang timed out after 1.5 s", { reason: "FAULT" }]],
      ]);
      assert.equal((await node.call("plain/b", "add"))[1], 1);
    }, TROUBLE));

  test("the node is told which handler holds up others, and when it does no more", () =>
    alone(async (node) => {
      const file = join(node.folder, "go on");
      node.send({ do: [node.invocation(7, "slow/a", node.request("compute", { file }))] });
      let busy = await node.receive("busy");
      assert.deepEqual(busy, [7]);
      writeFileSync(file, "");
      while (busy.length > 0) busy = await node.receive("busy");
      assert.equal((await node.receive("done"))[0][0], 7);
    }));

  test("invocations behind a blocking handler are declined, and never start", () =>
    alone(async (node) => {
      const file = join(node.folder, "go on");
      const add = (n: number) => node.invocation(n, `plain/${n}`, node.request("add"));
      node.send({ welcome: { features: ["history", "decline"] } });
      node.send({ do: [node.invocation(1, "slow/a", node.request("compute", { file, twice: true })), add(2)] });
      assert.deepEqual([await node.receive("decline"), await node.receive("decline")], [[1], [1]]);
      node.send({ do: [add(3)] }, { declined: [] }, { do: [add(4)] });
      writeFileSync(file, "");
      await until(() => !existsSync(file), "the second block");
      assert.deepEqual(await node.receive("decline"), [1]); // includes the invocations that the worker has skipped
      node.send({ declined: [] });
      writeFileSync(file, "");
      assert.deepEqual(
        (await node.receive("done")).map(([n]: any) => n),
        [1],
      );
      node.send({ declined: [] });
      let last = 4;
      while (node.count("done") === 0) {
        // A busy machine can make the worker decline once more.
        while (node.count("decline") > 0) await node.receive("decline").then(() => node.send({ declined: [] }));
        node.send({ do: [add(++last)] });
        await until(() => node.count("done") + node.count("decline") > 0, "an answer");
      }
      assert.deepEqual(
        (await node.receive("done")).map(([n]: any) => n),
        [last],
      );
    }));

  test("faults of compiled files are shown in their sources", async (t) => {
    const node = new Node();
    node.makeProject();
    const tsc = join(HERE, "../node_modules/.bin/tsc");
    const options = "--sourceMap --noCheck --module nodenext --target es2022 --ignoreConfig".split(" ");
    execFileSync(tsc, ["--rootDir", kindsSource(""), "--outDir", node.folder, ...options, TROUBLE]);
    await node.listen();
    node.launch([join(node.folder, "trouble.js")]);
    t.after(() => node.close());
    await node.accept();
    const [, why] = await node.call("box/a", "spoil", { how: "throw" });
    assert.match(why, new RegExp(`^RangeError: this is spoilt \\(${at("new RangeError")}\\)$`));
  });

  test("over TCP", async () => {
    const node = new Node();
    await node.listen({ tcp: true });
    node.launch([COMPILED]);
    await node.accept();
    assert.equal((await node.call("plain/a", "add"))[1], 1);
    await node.close();
  });

  test("mistakes of authors are named with their place", async () => {
    const node = new Node();
    const cases: Record<string, RegExp> = {
      "import { Entity } from 'troupe'; class A extends Entity {}":
        /no Entity subclass is exported; expected, for example, `export class Counter/,
      "import { Entity } from 'troupe';\nexport class A extends Entity {\n  id = 7 }":
        /app\.ts:2: A has a field id, but that name is reserved/,
      "import { Entity } from 'troupe';\nexport class A extends Entity {\n  static calls = { add: 'durable' } }":
        /app\.ts:2: A has no method add/,
      "import { Entity } from 'troupe';\nexport class A extends Entity {\n  static calls = { add: 'durabel' };\n  add() {} }":
        /app\.ts:4: A\.add is "durabel" in `calls`: expected "durable", "soon"/,
      "import { Entity } from 'troupe';\nexport class A extends Entity {\n  static calls = { add: { timeout: 5 } };\n  add() {} }":
        /app\.ts:4: A\.add is undefined in `calls`: expected "durable", "soon"/,
      "import { Entity } from 'troupe';\nexport class A extends Entity { add = () => 1 }":
        /app\.ts:2: A has a function in the field add: use a method instead, `add\(\) /,
      "import { Entity } from 'troupe';\nexport class A extends Entity { x = NaN }": /app\.ts:2: A\.x is NaN/,
      "import { Entity } from 'troupe';\n\nexport class A extends Entity {\n  async onStart() {} }":
        /app\.ts:4: A\.onStart cannot be async/,
      "throw new Error('too early')": /app\.ts: Error: too early\n +at .*app\.ts:1:7/,
      "let x = ;": /app\.ts[^]*Expression expected|app\.ts.*Unexpected/,
    };
    node.makeProject();
    const file = join(node.folder, "app.ts");
    for (const [code, text] of Object.entries(cases)) {
      writeFileSync(file, code);
      node.printed = "";
      node.launch([file], { TROUPE_WORKER_SOCKET: "" });
      assert.equal(await node.exit(), 1, code);
      assert.match(node.printed, text);
      assert.match(node.printed, /^troupe: /);
    }
    node.launch([join(node.folder, "none.ts")]);
    assert.equal(await node.exit(), 1);
    assert.match(node.printed, /no such file/);
    await node.close();
  });

  test("what Node.js does not load is said with what to type", async () => {
    const node = new Node();
    const cases: Record<string, RegExp> = {
      "import './trouble'": /did you mean \S*trouble\.ts\? An import must include the file extension/,
      "import './trouble.js'": /did you mean \S*trouble\.ts\? /,
      "import '@nobody/has-this/part'": /if the name is right: npm install @nobody\/has-this\n/,
      "import { Calls } from 'troupe'": /if Calls is a type, write `import { type Calls }`/,
      "let x;\nlet y = ;": /app\.mjs:2\nlet y = ;\n +\^\n+SyntaxError: Unexpected token/,
    };
    node.makeProject();
    writeFileSync(join(node.folder, "trouble.ts"), "");
    const file = join(node.folder, "app.mjs");
    for (const [code, text] of Object.entries(cases)) {
      writeFileSync(file, code);
      node.printed = "";
      node.launch([file], { TROUPE_WORKER_SOCKET: "" });
      assert.equal(await node.exit(), 1, code);
      assert.match(node.printed, text);
    }
    await node.close();
    assert.match(hintFor("TypeScript enum is not supported in strip-only mode"), /instead of an enum/);
    assert.equal(hintFor("Cannot find package 'troupe' imported from app.ts"), "");
  });
});
