/**
 * Judges whether the node will certainly accept a call's effects (docs/reference/worker-protocol.md#room). If not, the
 * invocation ends after that call, so that a refusal makes no other call run again.
 *
 * Doubt costs only a round trip. So sizes are those of whole effects, and a name with a `\u` escape is uncertain.
 */
import type { RoomFrame } from "./protocol/messages.ts";

const MESSAGE_BYTES_MAX = 256 << 10;
const PLAN_BYTES_MAX = 4096;
const EVENT_BYTES_MAX = 64 << 10;
const ENTRY_BYTES_MAX = 1 << 20;
const NAME_BYTES_MAX = 255; // of an id or a topic
const PERIOD_MIN = 1000;
const LETTER_BYTES = 128; // counted for each cast and event, besides its size
const CHANGE_BYTES = 64; // the same for each change of an entry

const NAME = String.raw`"((?:[^"\\]|\\[^u]){1,1000})"`;
const TIME = String.raw`(\d{1,15})`;
const MESSAGE = new RegExp(String.raw`^\["\w+","(\w+)",${NAME},"(\w+)",`);
const DELAY = new RegExp(String.raw`,${TIME}\]$`);
const REMIND = new RegExp(String.raw`^\["remind",${NAME},${TIME},${TIME},"(?:once|each|skip)",`);
const TIMER = new RegExp(String.raw`^\["timer",${NAME},(?:null|${TIME}),`);
const PUBLISH = new RegExp(String.raw`^\["publish",(?:null|${NAME}),`);
const NAMED = new RegExp(String.raw`^\["\w+",${NAME}[,\]]`);

/** Returns whether a text has at most so many bytes. */
function fits(text: string, most: number): boolean {
  return 3 * text.length <= most || (text.length <= most && Buffer.byteLength(text) <= most);
}

type Amount = Exclude<keyof RoomFrame, "to">;

/** The remaining room of an invocation. */
export class Room {
  readonly #left: RoomFrame;

  /** Takes over the frame, and changes it. */
  constructor(frame: RoomFrame) {
    this.#left = frame;
  }

  /** Returns whether the node accepts a state. */
  holds(state: string): boolean {
    return fits(state, this.#left.state);
  }

  /** Counts an effect. Returns false if the node might refuse it. */
  take(effect: string): boolean {
    switch (effect.slice(2, effect.indexOf('"', 2))) {
      case "send":
        return (
          this.#isDeliverable(effect) &&
          DELAY.test(effect.slice(-20)) &&
          this.#use("sends", 1) &&
          this.#useBytes("plan_bytes", effect, MESSAGE_BYTES_MAX)
        );
      case "cast":
        return this.#isDeliverable(effect) && this.#useBytes("letter_bytes", effect, Infinity, LETTER_BYTES);
      case "remind":
        return this.#takeReminder(effect);
      case "timer":
        return this.#takeTimer(effect);
      case "publish":
        return this.#takeEvent(effect);
      case "put":
      case "remove":
      case "trim":
      case "clear":
        return this.#useBytes("entry_bytes", effect, ENTRY_BYTES_MAX, CHANGE_BYTES);
      case "later":
        return this.#use("deferred", 1);
      case "answer":
      case "view":
      case "view_failed":
      case "unchanged":
        return true;
      case "refuse":
        return !effect.includes("\\u0000");
      case "forget":
      case "unsubscribe":
      case "cancel_task":
        return NAMED.test(effect) && !effect.includes("\\u0000");
      default:
        return false;
    }
  }

  #isDeliverable(effect: string): boolean {
    const [, kind, id, method] = MESSAGE.exec(effect) ?? [];
    return id !== undefined && fits(id, NAME_BYTES_MAX) && this.#left.to.includes(`${kind}.${method}`);
  }

  #takeReminder(effect: string): boolean {
    const [, name, , period] = REMIND.exec(effect) ?? [];
    return (
      name !== undefined &&
      fits(name, this.#left.name_bytes) &&
      (period === "0" || Number(period) >= PERIOD_MIN) &&
      this.#use("reminders", 1) &&
      this.#useBytes("plan_bytes", effect, PLAN_BYTES_MAX)
    );
  }

  #takeTimer(effect: string): boolean {
    const [, name, delay] = TIMER.exec(effect) ?? [];
    if (name === undefined) return false;
    if (delay === undefined) return true; // the timer is cancelled
    return fits(name, this.#left.name_bytes) && fits(effect, PLAN_BYTES_MAX) && this.#use("timers", 1);
  }

  #takeEvent(effect: string): boolean {
    const head = PUBLISH.exec(effect);
    return (
      head !== null &&
      fits(head[1] ?? "", NAME_BYTES_MAX) &&
      !effect.includes('"$task"') &&
      this.#useBytes("letter_bytes", effect, EVENT_BYTES_MAX, LETTER_BYTES)
    );
  }

  #useBytes(amount: Amount, effect: string, most: number, overhead = 0): boolean {
    const bytes = Buffer.byteLength(effect);
    return bytes <= most && this.#use(amount, bytes + overhead);
  }

  #use(amount: Amount, n: number): boolean {
    return (this.#left[amount] -= n) >= 0;
  }
}
