/** A kind that uses subclasses of built-in classes, for values/subclasses.test.ts. */
import { type Calls, Entity } from "troupe";

class Rows extends Array<number> {}

export class Report extends Entity {
  static override calls = { rows: "read", keep: "durable" } satisfies Calls<Report>;
  kept: number[] = [];

  rows() {
    return Rows.of(1, 2);
  }

  keep() {
    this.kept = this.rows();
  }
}
