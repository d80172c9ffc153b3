// The request bodies that all three apps accept at /v1/call/KIND/ID/METHOD.

/** Appends items to a large state. `first` is the index of the first one. */
export interface Fill {
  first: number;
  items: string[];
}

/** Replaces one item of a large state. */
export interface Change {
  at: number;
  text: string;
}

/** Moves money from the called account to another one. */
export interface Transfer {
  to: string;
  cents: number;
}
