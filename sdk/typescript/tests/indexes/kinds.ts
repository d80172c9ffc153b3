/** The kinds for the tests of queries. */
import { type Calls, Entity, index, type Outcome, policy, task } from "troupe";

export class Club extends Entity {
  static override calls = { setOwner: "durable", count: "durable" } satisfies Calls<Club>;
  static access = policy(this, { roles: (club, caller) => club.owner === caller.name && "owner" });
  owner = "";
  starts: Date[] | undefined = undefined;

  setOwner(owner: string) {
    this.owner = owner;
  }

  count() {
    this.startTask(listStarts, this.id, { done: this.counted });
  }

  counted({ result }: Outcome<typeof listStarts>) {
    this.starts = result;
  }
}

export class Show extends Entity {
  static override calls = { set: "durable", erase: "durable" } satisfies Calls<Show>;
  static byCity = index(this, { by: "city", order: ["starts", "title"], fields: ["starts", "loud"] });
  static byClub = index(this, { by: "club", fields: ["starts"] });
  static byFan = index(this, { by: "fans" });
  static all = index(this, { order: "title" });
  static access = policy(this, {
    calls: { set: "@anybody", erase: "@anybody" },
    queries: { byCity: "@anybody", byFan: "@self", byClub: { of: Club, roles: "owner" } },
  });
  city = "";
  club = "";
  title = "";
  starts = new Date(0);
  fans = new Set<string>();

  get loud() {
    return this.title.toUpperCase();
  }

  set(fields: Partial<Pick<Show, "city" | "club" | "title" | "starts" | "fans">>) {
    Object.assign(this, fields);
  }

  erase() {
    this.delete();
  }
}

export const listStarts = task(async (club: string, t) => {
  const { rows } = await t.query(Show, "byClub", { eq: club });
  return rows.map(({ value }) => value.starts);
});

export interface Kinds {
  club: typeof Club;
  show: typeof Show;
}
