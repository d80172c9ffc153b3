// The same kind with and without an index. BENCH_BACKFILL adds the index to `plain`, too.
import { Entity, index } from "troupe";

const BY_CITY = { by: "cities", order: "starts", fields: ["title", "free"] };

export class Plain extends Entity {
  static calls = { place: "durable", visit: "durable", sell: "durable", move: "durable" };
  static byCity = process.env.BENCH_BACKFILL ? index(this, BY_CITY) : undefined;
  cities = [];
  starts = 0;
  title = "t".repeat(80);
  free = 0;
  visits = 0;
  text = "x".repeat(150);

  place({ cities, starts }) {
    this.cities = cities;
    this.starts = starts;
  }

  visit() {
    return ++this.visits;
  }

  sell() {
    return --this.free;
  }

  move() {
    return ++this.starts;
  }
}

export class Gig extends Plain {
  static byCity = index(this, BY_CITY);
}
