/** The worker's side of docs/reference/worker-protocol.md#policies. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { type Calls, Entity, policy, table, unavailable } from "../../src/index.ts";
import type { EntityClass } from "../../src/worker/entity.ts";
import { Invocations } from "../../src/worker/invocations.ts";
import type { State } from "../../src/worker/fields.ts";
import { kindOf } from "../../src/worker/kinds.ts";
import { parentWarnings } from "../../src/worker/policy/parents.ts";
import { type CallFrame, decodeInvocation, type Extra } from "../../src/worker/protocol/messages.ts";
import { NOBODY } from "../../src/worker/surroundings.ts";
import { until } from "../children.ts";
import { Booking, Org } from "./kinds.ts";

const MEMBERS: Record<string, unknown> = { ann: "owner", bob: "staff", odd: 7, many: ["@user", "a b", "x", "x"] };
const DENIED = ["denied", ""];
const user = (name: string) => ({ name, proof: "jwt" });

function call(name: string, method: string, request: unknown = null, extra: Extra = {}): CallFrame {
  return ["call", method, request, 0, 1, { access: true, ...extra }, user(name)];
}

function roles(...names: string[]): CallFrame {
  return ["roles", "", names.map(user), 0, 1, {}];
}

/** Runs an invocation. Each table has MEMBERS, and a read of "down" fails. */
async function invoke(cls: EntityClass, state: State | null, ...calls: CallFrame[]) {
  const [trips, faults]: [string[][], string[]] = [[], []];
  let trip: Promise<unknown> | undefined;
  const read = async (_: unknown, query: string) => {
    const [, key] = JSON.parse(`[${query}]`);
    if (trip === undefined) trips.push([]);
    trips.at(-1)!.push(key);
    await (trip ??= new Promise(setImmediate).then(() => (trip = undefined)));
    if (key === "down") throw unavailable("down");
    return { entries: key in MEMBERS ? [[key, MEMBERS[key], 0]] : [] };
  };
  const failed = (_: unknown, thrown: unknown) => void faults.push(String(thrown));
  const invocations = new Invocations(new Map([["k", kindOf(cls)]]), { ...NOBODY, read, failed });
  let atOnce: string | undefined;
  const later = new Promise<string>((resolve) => {
    atOnce = invocations.run(decodeInvocation([1, "k", "7", state, 0, false, calls]), (_, answer) => resolve(answer));
  });
  const results: any[][] = JSON.parse(atOnce ?? (await later))[1];
  return { results, verdicts: results.map(([verdict]) => verdict), trips, faults, hasWaited: atOnce === undefined };
}

class Note extends Entity {
  static override calls = { edit: "durable" } satisfies Calls<Note>;
  n = 0;
  tags: string[] = [];
  members = table<string>();
  edit() {
    this.n++;
  }
}

function noteWith(roles: (note: Note, caller: { name: string }) => any): EntityClass {
  return class Guarded extends Note {
    static access = policy(this, { roles, calls: { edit: ["owner", "@self"] } });
  };
}

test("roles in a field see earlier calls, precede validation, and need no promise", async () => {
  const calls = [
    call("bob", "give", 7),
    call("ann", "give", { to: "bob" }),
    call("ann", "cancel"),
    call("bob", "give", 7),
  ];
  const { verdicts, hasWaited } = await invoke(Booking, { user: "ann" }, ...calls);
  assert.deepEqual([verdicts, hasWaited], [["denied", "durable", "denied", "unfit"], false]);
});

test("the node's verdict counts only for the current parent", async () => {
  for (const [org, access, expected] of [
    ["acme", true, ["denied", "acme"]],
    ["acme", ["acme", true], ["durable", "cancelled"]],
    ["acme", ["acme", false], DENIED],
    ["acme", ["other", true], ["denied", "acme"]],
    [12, ["12", true], ["durable", "cancelled"]],
    ["", ["", true], DENIED],
    [0, true, DENIED],
    ["a\0", true, DENIED],
  ] as const) {
    const { results } = await invoke(Booking, { org }, call("bob", "cancel", null, { access }));
    assert.deepEqual(results[0]!.slice(0, 2), expected);
  }
});

test("no call overtakes one of its caller that waits for the parent", async () => {
  const calls = ["bob", "ann", "bob", "ann"].map((name) => call(name, "cancel"));
  assert.deepEqual((await invoke(Booking, { org: "acme", user: "ann" }, ...calls)).verdicts, ["denied", "durable"]);
});

test("roles see the calls of an open batch, and a denial ends it", async () => {
  const give = (name: string, to: string) => call(name, "give", { to }, { joins: true });
  const calls = [give("ann", "bob"), give("bob", "cy"), give("ann", "ann"), give("cy", "ann")];
  assert.deepEqual((await invoke(Booking, { user: "ann", seen: [] }, ...calls)).verdicts, [
    "batched",
    "batched",
    "denied",
  ]);
});

test("roles see the upgraded state", async () => {
  class Newer extends Booking {
    static override version = 1;
    static override upgrade = ({ buyer }: State) => ({ user: buyer });
  }
  const { results } = await invoke(Newer, { buyer: "ann" }, ["upgrade", "", null, 0, 1], roles("ann", "bob"));
  assert.deepEqual(results[1], ["read", ["", ["buyer"], []], null, []]);
});

test("roles in a table take one round trip, and see earlier writes", async () => {
  const gigs = ["ann", "bob", "eve", "bob"].map((name) => call(name, "add_gig"));
  const remove = call("ann", "set_role", { user: "bob", role: "" });
  const { verdicts, trips } = await invoke(Org, null, ...gigs, remove, call("bob", "add_gig"));
  assert.deepEqual(verdicts, ["durable", "durable", "denied", "durable", "durable", "denied"]);
  assert.deepEqual(trips, [["ann", "bob", "eve"]]);
});

test("a roles call overlaps its reads, and a failure affects only its caller", async () => {
  const { results, trips, faults } = await invoke(Org, null, roles("ann", "odd", "eve", "many"));
  assert.deepEqual(results, [["read", ["", ["owner"], null, [], ["x"]], null, []]]);
  assert.deepEqual([trips.length, faults.length], [1, 1]);
});

test("a failed read is UNAVAILABLE, even if it is caught", async () => {
  const cls = noteWith((note) => note.members.get("down").catch(() => "owner"));
  for (const each of [call("ann", "edit"), roles("ann", "bob")])
    assert.deepEqual((await invoke(cls, null, each)).results, [["refused", "UNAVAILABLE", "down", {}]]);
});

test("a returned built-in role matches no rule", async () => {
  for (const role of ["@self", ["@self"], "owner @self"])
    assert.deepEqual(
      (
        await invoke(
          noteWith(() => role),
          null,
          call("ann", "edit"),
        )
      ).results,
      [DENIED],
    );
});

test("a roles function that misbehaves denies, and leaves no trace", async () => {
  const cases: [(note: Note) => unknown, RegExp][] = [
    [() => assert.fail("bug"), /bug/],
    [(note) => note.n++, /cannot change/],
    [(note) => note.tags.push("x"), /cannot change/],
    [(note) => note.members.set("ann", "owner"), /cannot write/],
    [(note) => note.members.has("eve"), /`await` is missing/],
    [(note) => note.members.has("eve").then(Boolean, () => false), /`await` is missing/],
    [(note) => note.now, /can only read/],
    [(note) => note.publish(1), /can only read/],
    [(note) => note.delete(), /can only read/],
    [(note) => note.ask(Org, "acme").addGig(), /can only read/],
  ];
  for (const [act, error] of cases) {
    for (const result of ["owner", Promise.resolve("owner")]) {
      const cls = noteWith((note) => (act(note), result));
      const { results, faults } = await invoke(
        cls,
        null,
        call("ann", "edit"),
        ["call", "edit", null, 0, 1],
        roles("ann"),
      );
      assert.deepEqual(
        results,
        [DENIED, ["durable", null, { n: 1, tags: [] }, []], ["read", ["", null], null, []]],
        String(act),
      );
      assert.match(faults[0]!, error);
    }
  }
});

const no = async () => false;
const lateNo = async () => (await new Promise(setImmediate), await (0 as any), false);
const ownerIf = (condition: unknown) => (condition ? "owner" : null);
const DROPS: ((note: Note) => unknown)[] = [
  () => ownerIf(no()),
  async () => ownerIf(no()),
  async () => (await lateNo(), ownerIf(no())),
  async () => [ownerIf(lateNo()), await lateNo()][0],
  async () => ownerIf(Promise.all([no()])),
  async () => ownerIf(no().catch(() => false)),
  async () => ownerIf(no().finally(() => {})),
  (note) => note.members.has("ann").then(() => ownerIf(no())),
  async ({ members }) => [ownerIf(members.get("eve").then(Boolean)), await members.has("ann"), await lateNo()][0],
];

test("a dropped promise denies", async () => {
  for (const drop of DROPS) {
    const { results, faults } = await invoke(noteWith(drop), null, call("ann", "edit"), roles("ann"));
    assert.deepEqual(results, [DENIED, ["read", ["", null], null, []]], String(drop));
    assert.match(faults[0]!, /`await` is missing/);
  }
});

test("a dropped promise denies again from a cache, until it is gone", async () => {
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as () => void;
  for (const make of [no, (note: Note) => note.members.has("eve")]) {
    for (const wrap of [(role: unknown) => role, async (role: unknown) => role]) {
      let cached: unknown;
      const cls = noteWith((note) => wrap(ownerIf((cached ??= make(note)))));
      const verdict = async () => {
        collectGarbage();
        await new Promise(setImmediate);
        return (await invoke(cls, null, call("ann", "edit"))).verdicts[0];
      };
      for (let i = 0; i < 3; i++) assert.equal(await verdict(), "denied", String(make));
      cached = true;
      await until(async () => (await verdict()) === "durable", "the end of the denial");
    }
  }
});

test("a dropped promise that gave no role at first gives none later", async () => {
  for (const wrap of [(role: unknown) => role, async (role: unknown) => role]) {
    let cached: unknown;
    const cls = noteWith((note) => wrap(ownerIf((cached ??= no()) && note.n > 0)));
    for (const n of [0, 1]) assert.deepEqual((await invoke(cls, { n }, call("bob", "edit"))).verdicts, ["denied"]);
  }
});

test("a dropped promise locks no other caller out, unless a synchronous run has used it for a role", async () => {
  const kept: unknown[] = [];
  const drop = (name: string, role: string | null) => (name === "bob" ? (kept.push(no()), role) : "owner");
  const functions = [(name: string) => drop(name, null), async (name: string) => drop(name, "owner")];
  for (const roles of functions) {
    const cls = noteWith((_, caller) => roles(caller.name));
    const { verdicts } = await invoke(cls, null, call("bob", "edit"), call("ann", "edit"));
    assert.deepEqual(verdicts, ["denied", "durable"]);
  }
});

test("correct code is admitted while other entities drop promises and read the clock", async () => {
  const lookUp = async (note: Note) => note.members.get("ann");
  async function* each(note: Note) {
    yield await lookUp(note);
  }
  const cases: ((note: Note) => unknown)[] = [
    (note) => lookUp(note),
    (note) => lookUp(note).finally(() => {}),
    (note) => note.members.has("ann").then(() => lookUp(note)),
    (note) => note.members.get("ann").finally(() => {}),
    (note) => new Promise((resolve, reject) => void lookUp(note).then((role) => resolve(role), reject)),
    async (note) => (await Promise.all([lookUp(note), no(), note.members.has("bob")]))[0],
    async () => ownerIf(await Promise.allSettled([Promise.race([no(), lateNo()]), Promise.any([no()])])),
    async (note) => {
      const role = lookUp(note);
      role.catch(() => {});
      return (await lateNo()) || (await role);
    },
    async (note) => {
      for await (const role of each(note)) return role;
      return null;
    },
    () => ownerIf(new Date(Date.UTC(2030, 0)) instanceof Date),
  ];
  for (const correct of cases) {
    const [{ results, faults }] = await Promise.all([
      invoke(noteWith(correct), null, roles("ann", "bob"), call("ann", "edit"), call("bob", "edit")),
      ...DROPS.map((drop) => invoke(noteWith(drop), null, roles("ann"))),
      lateNo().then(() => Date.now()),
    ]);
    assert.deepEqual([faults, results[0]![1]], [[], ["", ["owner"], ["owner"]]], String(correct));
  }
});

test("roles that are cached cannot depend on the clock", async () => {
  const real = Date;
  for (const read of [() => Date.now(), () => new Date(), () => Date()]) {
    for (const reader of [() => ownerIf(read()), () => lateNo().then<unknown>(read).then(ownerIf, ownerIf)]) {
      const { results, faults } = await invoke(noteWith(reader), null, roles("ann"));
      assert.deepEqual(results, [["read", ["", null], null, []]]);
      assert.match(faults[0]!, /cannot read the time/);
      assert.equal(Date, real);
    }
  }
});

test("an invalid result denies", async () => {
  for (const result of [
    true,
    ["owner", 1],
    ["owner", no()],
    ["owner", ...Array.from({ length: 32 }, (_, i) => `r${i}`)],
  ]) {
    const { results, faults } = await invoke(
      noteWith(() => result),
      null,
      call("ann", "edit"),
    );
    assert.deepEqual([results, faults.length], [[DENIED], 1]);
  }
});

test("an invalid role name causes one warning for its kind", async (t) => {
  for (const frame of [call("ann", "edit"), roles("ann")]) {
    class Page extends Entity {
      static override calls = { edit: "durable" } satisfies Calls<Page>;
      static access = policy(this, { roles: (): string => "Team Lead", calls: { edit: "lead" } });
      edit() {}
    }
    const { mock } = t.mock.method(console, "warn", () => {});
    await invoke(Page, {}, frame, frame);
    assert.equal(mock.callCount(), 1);
    assert.match(String(mock.calls[0]?.arguments[0]), /Page.* returned "Team Lead", which is ignored/);
    mock.restore();
  }
});

test("a parent that gives no roles causes a warning", () => {
  class Team extends Entity {
    static override calls = { edit: "durable" } satisfies Calls<Team>;
    edit() {}
  }
  class Page extends Team {
    static access = policy(this, { parent: ["team", "team"] });
    team = "";
  }
  const warnings = (...classes: EntityClass[]) =>
    parentWarnings(new Map(classes.map((cls) => [kindOf(cls).name, kindOf(cls)]))).join();
  assert.match(warnings(Page), /parent team, which is not among/);
  assert.match(warnings(Page, Team), /parent team, which has no policy/);
  assert.equal(warnings(Booking, Org) + warnings(Booking), "");
});
