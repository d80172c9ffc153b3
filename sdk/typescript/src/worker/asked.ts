/** The reply to an `ask`. A call that never looks at it would succeed although the other entity has refused. */

/** A subclass, because `await` does not call the `then` of a plain promise. */
export class Asked extends Promise<unknown> {
  static override readonly [Symbol.species] = Promise;
  isAwaited = false;

  /** Follows the reply. A rejection that nobody awaits fails the call, and must not end the process. */
  static of(reply: Promise<unknown>): Asked {
    const asked = new Asked((resolve, reject) => void reply.then(resolve, reject));
    void Promise.prototype.then.call(asked, undefined, () => {});
    return asked;
  }

  override then<A = unknown, B = never>(
    onValue?: ((value: unknown) => A | PromiseLike<A>) | null,
    onError?: ((why: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.isAwaited = true;
    return super.then(onValue, onError);
  }
}
