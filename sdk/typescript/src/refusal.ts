/** Parses the message with which a node reports that a participant refused a transaction. */

const TRANSACTION_REFUSAL = /^([a-z][a-z0-9_]*\/.+?) refused the transaction: /s;

/** Splits a participant's refusal into its `kind/id` and its reason. Returns `undefined` for other messages. */
export function splitRefusal(text: string): [entity: string, reason: string] | undefined {
  const match = TRANSACTION_REFUSAL.exec(text);
  return match ? [match[1]!, text.slice(match[0].length)] : undefined;
}
