/** Strict mode, for tests and development: the checks that cost too much for production. */
import { Entity } from "./entity.ts";
import { Kind } from "./kind.ts";

/** Returns the kind in strict mode, in which each state and entry is read back and compared. */
export function strict(kind: Kind): Kind {
  const watched = new Kind(kind.cls, Entity);
  watched.comments = kind.comments;
  watched.isStrict = watched.fields.verifies = true;
  return watched;
}
