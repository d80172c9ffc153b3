// The same kind without a history, with the default one, and with a long one.
import { Entity, keepHistory } from "troupe";
import { exported } from "./sampling.mjs";

export class Plain extends Entity {
  static calls = { sell: "durable", spans: "read" };
  sold = 0;
  card = "4111";
  text = "x".repeat(250);

  sell({ seats }) {
    return (this.sold += seats);
  }

  spans() {
    return exported.spans;
  }
}

export class Kept extends Plain {
  static history = keepHistory({ redact: ["card"] });
}

export class Archived extends Plain {
  static history = keepHistory({ changes: 1_000_000, redact: ["card"] });
}
