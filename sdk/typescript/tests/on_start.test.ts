/** `onStart` runs at every load. It creates no entity, and disturbs no reminder. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Entity, notFound, type When } from "../src/index.ts";
import { World } from "../src/test/index.ts";

const HOUR = 3_600_000;
const NOW = Date.UTC(2030, 0, 1);

class Directory extends Entity {
  static override calls = { add: "durable", enrol: "durable" } as const;
  added = 0;
  add() {
    this.added++;
  }
  enrol() {
    this.also(User, "ann").join();
  }
}

class User extends Entity {
  static override calls = {
    join: "durable",
    mute: "durable",
    fail: "durable",
    erase: "durable",
    look: "read",
  } as const;
  joined = false;
  override onStart() {
    this.remind(this.digest, { cron: "0 7 * * *" });
    if (!this.joined) this.send(Directory, "all").add();
  }
  digest() {}
  join() {
    this.joined = true;
  }
  mute() {
    this.joined = true;
    this.forget(this.digest);
  }
  fail() {
    throw notFound();
  }
  erase() {
    this.delete();
  }
  look() {}
  override view() {
    return this.joined;
  }
}

test("a read or a failed call stores nothing, and the first write has the effects of onStart", async () => {
  const world = new World(User, Directory);
  const [ann, directory] = [world.get(User, "ann", { caller: "ann" }), world.get(Directory, "all")];
  for (const added of [0, 1]) {
    await ann.look();
    await assert.rejects(ann.fail(), { status: "NOT_FOUND" });
    await world.move();
    assert.equal(await world.view(ann), false);
    await world.advance(48 * HOUR);
    assert.deepEqual([await world.exists(ann), (await world.state(directory)).added], [false, added]);

    await ann.look();
    await ann.join();
    await ann.join();
    const reminders = await world.reminders(ann);
    assert.deepEqual(
      reminders.map(({ method, onBehalfOf }) => [method, onBehalfOf]),
      [["digest", undefined]],
    );
    assert.equal((await world.state(directory)).added, added + 1);
    await ann.erase();
  }
  await ann.mute();
  assert.deepEqual(await world.reminders(ann), [], "the call comes after onStart");
  await world.close();
});

test("deleting an entity that does not exist has none of the effects of onStart", async () => {
  const world = new World(User, Directory);
  await world.get(User, "ann").erase();
  await world.advance(48 * HOUR);
  assert.equal(await world.exists(world.get(Directory, "all")), false);
  await world.close();
});

test("a transaction that is rolled back keeps the effects of onStart for the next write", async () => {
  const world = new World(User, Directory);
  const [ann, directory] = [world.get(User, "ann"), world.get(Directory, "all")];
  await world.failEachParticipant(
    () => world.transaction((t) => [t(User, "ann").join(), t(Directory, "other").add()]),
    async () => assert.equal(await world.exists(ann), false),
  );
  assert.deepEqual([(await world.reminders(ann)).length, (await world.state(directory)).added], [1, 1]);
  await world.close();
});

test("after a deletion, the timers and subscriptions of onStart wait for a write", async () => {
  class Room extends Entity {
    static override calls = { open: "durable", move: "volatile", erase: "durable", look: "read" } as const;
    loaded = false;
    heard = 0;
    visits = 0;
    override onStart() {
      this.loaded = true;
      this.startTimer(this.hear, { after: 1000 });
      this.subscribe("news");
    }
    override onEvent() {
      this.hear();
    }
    hear() {
      this.heard++;
    }
    open() {
      this.visits++;
    }
    move() {
      this.visits++;
    }
    erase() {
      this.delete();
    }
    look() {
      return this.loaded;
    }
  }
  const world = new World(Room);
  const room = world.get(Room, "a");
  const disturb = () => world.publish("news", 1).then(() => world.advance(2000));
  await room.open();
  await room.erase();
  assert.equal(await room.look(), true);
  await disturb();
  assert.equal(await world.exists(room), false);
  await room.open();
  await disturb();
  assert.equal((await world.state(room)).heard, 2);
  await room.erase();
  for (let i = 0; i < 3; i++) await room.move().then(() => world.advance(400));
  assert.equal((await world.state(room)).heard, 1, "later calls do not restart the timer");
  await world.close();
});

let plan: (now: number) => When;

class Feed extends Entity {
  static override calls = { open: "durable" } as const;
  runs: number[] = [];
  override onStart() {
    this.remind(this.poll, plan(this.now));
  }
  poll() {
    this.runs.push(Math.round((this.now - NOW) / HOUR));
  }
  open() {}
}

/** Returns the hours of the runs in each period of 6.5 hours, with one plan for each period. */
async function runsOf(plans: (typeof plan)[], { isVisited = false } = {}): Promise<number[]> {
  const world = new World({ now: NOW }, Feed);
  const feed = world.get(Feed, "a");
  for (plan of plans) {
    for (let i = 0; i < 10; i++) {
      if (isVisited || (plan === plans[0] && i === 0)) await feed.open();
      await world.advance(0.65 * HOUR);
    }
  }
  const { runs } = await world.state(feed);
  await world.close();
  return runs;
}

const nextOdd = (now: number) => now - ((now - NOW + HOUR) % (2 * HOUR)) + 2 * HOUR;

test("a reminder that each load sets again runs on time", async () => {
  for (const isVisited of [false, true]) {
    const runs = (one: typeof plan) => runsOf([one], { isVisited });
    assert.deepEqual(await runs(() => ({ every: 2 * HOUR })), [2, 4, 6]);
    assert.deepEqual(await runs(() => ({ every: 2 * HOUR, after: 3 * HOUR })), [3, 5]);
    assert.deepEqual(await runs(() => ({ every: 2 * HOUR, at: NOW + HOUR })), [1, 3, 5]);
    assert.deepEqual(await runs((now) => ({ every: 2 * HOUR, at: nextOdd(now) })), [1, 3, 5]);
  }
  assert.deepEqual(await runsOf([() => ({ after: 2 * HOUR })]), [2]);
  assert.deepEqual(await runsOf([(now) => ({ at: nextOdd(now) })]), [1]);
  assert.deepEqual(await runsOf([(now) => ({ every: 2 * HOUR, at: now + 3 * HOUR })]), [3, 4, 5, 6]);
});

test("new code can change the reminder", async () => {
  const before = () => ({ every: 2 * HOUR });
  assert.deepEqual(await runsOf([before, () => ({ every: 3 * HOUR })]), [2, 4, 6, 11]);
  assert.deepEqual(await runsOf([before, (now) => ({ every: 2 * HOUR, at: nextOdd(now) })]), [2, 4, 6, 8, 9, 11, 13]);
});

test("new code can change the time zone of a schedule", async () => {
  const evenHoursIn = (zone: string) => () => ({ cron: "0 */2 * * *", zone });
  const runs = await runsOf([evenHoursIn("UTC"), evenHoursIn("Asia/Karachi")], { isVisited: true });
  assert.deepEqual(runs, [2, 4, 6, 7, 9, 11, 13]);
});
