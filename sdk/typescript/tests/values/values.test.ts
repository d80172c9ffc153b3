/** Values as JSON, and back: each is the same afterwards, or is refused by its name. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { read, write } from "../../src/values.ts";
import { values } from "../random.ts";

const there = (value: unknown) => write(value, "x");

describe("what is kept", () => {
  const cases: [unknown, string][] = [
    [{ seat: 7, guest: "ann" }, '{"seat":7,"guest":"ann"}'],
    [new Date(0), '{"$date":"1970-01-01T00:00:00.000Z"}'],
    [new Map([["a", 1]]), '{"$map":[["a",1]]}'],
    [new Map([[{ row: 1 }, new Set([2n])]]), '{"$map":[[{"row":1},{"$set":[{"$bigint":"2"}]}]]}'],
    [new Set(["a"]), '{"$set":["a"]}'],
    [7n, '{"$bigint":"7"}'],
    [2n ** 64n, "18446744073709551616"],
    [-(2n ** 53n) - 1n, "-9007199254740993"],
    [2 ** 60, "1152921504606847000"],
    [-0, "-0"],
    [Uint8Array.of(255, 0), '{"$uint8array":"/wA="}'],
    [Object.assign(Object.create(null), { a: 1 }), '{ \t"a":1}'],
    [1e300, "1e+300"],
    [{ $date: "some day" }, '{"$$date":"some day"}'],
    [{ $date: "1970-01-01T00:00:00.000Z" }, '{"$$date":"1970-01-01T00:00:00.000Z"}'],
    [{ $$set: [1] }, '{"$$$set":[1]}'],
    [{ $set: [1], b: 1 }, '{"$set":[1],"b":1}'],
    [{ $price: 5 }, '{"$price":5}'],
    ["a $set of 9007199254740993 \\ud83c \u{1f39f}", '"a $set of 9007199254740993 \\\\ud83c \u{1f39f}"'],
  ];
  for (const [value, text] of cases) {
    test(text, () => {
      assert.equal(there(value), text);
      assert.deepEqual(read(text), value);
    });
  }
  test("members that are undefined are left out", () => assert.equal(there({ at: 5, until: undefined }), '{"at":5}'));
});

test("whole numbers of others are not rounded", () => {
  assert.deepEqual(
    read(
      '{"a":9007199254740993,"b":[-9007199254740993,9007199254740991],"c":1.5555555555555555555,"d":"9007199254740993"}',
    ),
    {
      a: 9007199254740993n,
      b: [-9007199254740993n, 9007199254740991],
      c: 1.5555555555555556,
      d: "9007199254740993",
    },
  );
  assert.equal(there(read('{"a":9007199254740993}')), '{"a":9007199254740993}');
  assert.deepEqual(read("[-0,9007199254740993]"), [-0, 9007199254740993n]);
});

test("an object that is in two places becomes two equal ones", () => {
  const day = new Date(0);
  assert.deepEqual(read(there({ from: day, to: [day] })), { from: day, to: [day] });
});

test("dates of fake timers, and objects of query string parsers", () => {
  class ClockDate extends Date {}
  assert.deepEqual(read(there(new ClockDate(0))), new Date(0));
  assert.equal(there(Object.assign(Object.create(Object.create(null)), { a: 1 })), '{ \t"a":1}');
});

test("forms that nobody writes are what they look like", () => {
  for (const text of ['{"$date":7}', '{"$date":"24 December"}', '{"$map":[1]}', '{"$set":{}}', '{"$bigint":"07"}']) {
    assert.deepEqual(read(text), JSON.parse(text));
    assert.deepEqual(read(there(read(text))), JSON.parse(text));
  }
});

test("__proto__ is a key like others", () => {
  for (const text of [
    '{"__proto__":{"admin":true}}',
    '{"__proto__":{"$date":"1970-01-01T00:00:00.000Z"}}',
    '{"a":{"__proto__":9007199254740993}}',
  ]) {
    const value = read(text);
    assert.equal(there(value), text);
    assert.equal(value.admin, undefined);
    assert.equal(Object.getPrototypeOf(value), Object.prototype);
  }
  const names: Record<string, object> = {};
  names["__proto__"] = { guest: "ann" }; // sets the prototype, and no member
  assert.throws(() => there({ names }), /^TypeError: x\.names is .*: use a Map/);
});

class Line {
  text = "";
}

describe("what is refused", () => {
  const circle: unknown[] = [];
  circle.push({ circle });
  let deep: unknown = 0;
  for (let i = 0; i < 200; i++) deep = [deep];
  const cases: [unknown, RegExp][] = [
    [{ booked: { 7: { until: NaN } } }, /^TypeError: x\.booked\.7\.until is NaN, /],
    [{ next: Math.min() }, /^TypeError: x\.next is Infinity, /],
    [[1, undefined], /^TypeError: x\.1 is undefined, /],
    [Array(1), /^TypeError: x\.0 is undefined, /],
    [new Map([["a", () => 1]]), /^TypeError: x\.0 is a function, /],
    [{ a: Symbol("b") }, /^TypeError: x\.a is a symbol, /],
    [{ at: new Date(NaN) }, /^TypeError: x\.at is an invalid Date/],
    [{ line: new Line() }, /^TypeError: x\.line is an instance of Line, /],
    [{ url: new URL("http://a") }, /^TypeError: x\.url is an instance of URL, /],
    [{ bytes: new ArrayBuffer(3) }, /^TypeError: x\.bytes is an instance of ArrayBuffer: use new Uint8Array/],
    [10n ** 100_000n, /^TypeError: x has more than 100000 digits/],
    [{ name: "a\ud83c" }, /^TypeError: x\.name contains an unpaired surrogate/],
    [{ "\ud83c": 1 }, /^TypeError: x contains an unpaired surrogate/],
    [Promise.resolve(1), /^TypeError: x is a Promise: an `await` is missing/],
    [{ circle }, /^TypeError: x\.circle\.0\.circle contains itself/],
    [deep, /is nested more than 100 levels deep/],
  ];
  for (const [value, text] of cases) test(text.source, () => assert.throws(() => there(value), text));
});

test("random values", () => {
  let n = 0;
  for (const value of values(20261224)) {
    const text = there(value);
    const back = read(text);
    assert.deepEqual(back, value, text);
    assert.equal(there(back), text);
    if (++n === 5000) break;
  }
});
