/** The kind of the transaction tests, for worlds and real nodes. */
import { type Calls, Entity, failedPrecondition, log, task } from "troupe";

export const approve = task(({ to }: { to: string }) => to);

type Transfer = { to: string; cents: number };

const attempts = new Map<string, number>(); // of slowOnce, by entity; outside the state, so no rollback affects it

export class Account extends Entity {
  static override calls = {
    add: "durable",
    take: "durable",
    balance: "read",
    history: "read",
    transfer: "durable",
    pass: "durable",
    sleep: "durable",
    paySleeper: "durable",
    slowOnce: "durable",
    paySlowOnce: "durable",
    attempts: "read",
    payCounter: "durable",
    payLater: "durable",
    payIfApproved: "durable",
    curious: "durable",
    declared: "transaction",
    broken: "durable",
    pid: "read",
  } satisfies Calls<Account>;
  cents = 100;
  changes = log<number>();

  add({ cents }: { cents: number }) {
    this.changes.push(cents);
    return (this.cents += cents);
  }

  take({ cents }: { cents: number }) {
    if (cents > this.cents) throw failedPrecondition("no funds");
    return this.add({ cents: -cents });
  }

  balance() {
    return this.cents;
  }

  async history() {
    return (await this.changes.last(100)).map(({ value }) => value);
  }

  transfer({ to, cents }: Transfer) {
    this.also(Account, to).add({ cents });
    return this.take({ cents });
  }

  /** Takes a cent from this account and from each further one, which its predecessor adds. */
  pass({ path: [next, ...path] }: { path: string[] }) {
    this.take({ cents: 1 });
    if (next !== undefined) this.also(Account, next).pass({ path });
  }

  async sleep({ ms }: { ms: number }) {
    await new Promise((resolve) => setTimeout(resolve, ms));
    this.add({ cents: 1 });
  }

  paySleeper({ to, ms }: { to: string; ms: number }) {
    this.take({ cents: 1 });
    this.also(Account, to).sleep({ ms });
  }

  /** Exceeds the time limit of a transaction on the first attempt. */
  async slowOnce() {
    attempts.set(this.id, this.attempts() + 1);
    await this.sleep({ ms: this.attempts() === 1 ? 1500 : 0 });
  }

  paySlowOnce({ to }: { to: string }) {
    this.take({ cents: 1 });
    this.also(Account, to).slowOnce();
  }

  attempts() {
    return attempts.get(this.id) ?? 0;
  }

  payCounter() {
    this.take({ cents: 1 });
    this.also("counter", this.id).incr({ by: 1 });
  }

  payLater(transfer: Transfer) {
    this.remind(this.transfer, { after: 1000 }, transfer);
  }

  payIfApproved({ to }: { to: string }) {
    this.startTask(approve, { to }, { done: this.approved });
  }

  approved({ input }: { input: { to: string } }) {
    this.transfer({ to: input.to, cents: 1 });
  }

  async curious(): Promise<number> {
    return this.ask(Account, "other").balance();
  }

  async declared(): Promise<number> {
    return this.curious();
  }

  broken() {
    throw new RangeError("a bug");
  }

  pid() {
    return process.pid;
  }
}
