/**
 * Accounts: the hash of a password, sessions, and a brake on guessing. The id is the user's name.
 *
 * The policy admits nobody. The ACL lets the login server bypass it.
 */
import { alreadyExists, type Calls, Entity, notFound, policy, Refused, resourceExhausted } from "troupe";

const FREE_TRIES = 5;
const [WAIT, WAIT_MAX] = [30_000, 15 * 60_000]; // ms between further tries: it doubles with each
const FORGIVEN = 24 * 3600_000; // ms after the last try
export const SESSION = 14 * 24 * 3600_000; // ms
const SESSIONS_MAX = 20;

export const notLoggedIn = () => new Refused("UNAUTHENTICATED", "You are not logged in.");

export class Account extends Entity {
  static override calls = {
    create: "durable",
    attempt: "durable",
    begin: "durable",
    check: "read",
    end: "durable",
  } satisfies Calls<Account>;
  static access = policy(this, {});
  password = ""; // as a hash; empty: nobody has signed up under this name
  sessions: Record<string, number> = {}; // the hash of a session's secret: when it ends
  tries = 0; // since the last log-in
  nextTry = 0;

  /** Takes the name, if it is free. */
  create({ password }: { password: string }) {
    if (this.password) throw alreadyExists("This name is taken. Choose another one.");
    this.password = password;
  }

  /**
   * Counts a try, and returns the hash to compare with. The try counts before it is judged, so that many at once get no
   * further than one after the other. A name that nobody has is treated like any other.
   */
  attempt() {
    const wait = Math.ceil((this.nextTry - this.now) / 1000);
    if (wait > 0) throw resourceExhausted(`Too many tries. Try again in ${wait} s.`);
    if (++this.tries >= FREE_TRIES) this.nextTry = this.now + Math.min(WAIT * 2 ** (this.tries - FREE_TRIES), WAIT_MAX);
    this.remind(this.forgive, { after: FORGIVEN });
    return this.password;
  }

  forgive() {
    this.tries = 0;
    if (!this.password) this.delete();
  }

  /** Begins a session for somebody who has given the password. The oldest ones make room. */
  begin({ session }: { session: string }) {
    this.tries = this.nextTry = 0;
    this.forget(this.forgive);
    const latest = Object.entries(this.sessions).sort(([, a], [, b]) => a - b);
    this.sessions = { ...Object.fromEntries(latest.slice(1 - SESSIONS_MAX)), [session]: this.now + SESSION };
  }

  /** Refuses a session that is over, or never was. */
  check({ session }: { session: string }) {
    if ((this.sessions[session] ?? 0) <= this.now) throw notLoggedIn();
  }

  /** Ends a session. */
  end({ session }: { session: string }) {
    if (!Object.hasOwn(this.sessions, session)) throw notFound("There is no such session.");
    delete this.sessions[session];
  }
}
