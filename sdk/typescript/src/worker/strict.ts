/** Strict mode, for tests and while the code is written: calls fail if something that they change would be lost. */
import { Entity } from "./entity.ts";
import { Kind, type Method } from "./kind.ts";

/**
 * Returns the kind in strict mode. Each state is read back and compared. A call fails if it changes a static member, or its
 * entity in a `read` method.
 */
export function strict(kind: Kind): Kind {
  const watched = new Kind(kind.cls, Entity, watchReader);
  watched.comments = kind.comments;
  watched.isStrict = watched.fields.verifies = true;
  return watched;
}

function watchReader(method: Method, kind: Kind): Method {
  if (method.terms.keep !== "read") return method;
  const check = (entity: Entity, before: string): void => {
    const after = kind.fields.write(entity, undefined);
    if (after === before) return;
    const fields = changed(JSON.parse(before), JSON.parse(after)).join(", ");
    throw new TypeError(`${method.title} is "read" in \`calls\` but changed ${fields}; the change would be lost`);
  };
  return {
    ...method,
    run(...request) {
      const before = kind.fields.write(this, undefined);
      const reply = method.run.apply(this, request);
      if (method.isAsync) return (reply as Promise<unknown>).then((value) => (check(this, before), value));
      check(this, before);
      return reply;
    },
  };
}

/** Returns the names of the members that differ. */
function changed(before: Record<string, unknown>, after: Record<string, unknown>): string[] {
  const names = Object.keys({ ...before, ...after });
  return names.filter((name) => JSON.stringify(before[name]) !== JSON.stringify(after[name]));
}
