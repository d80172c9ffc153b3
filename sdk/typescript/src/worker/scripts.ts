/** The scripts that this process has loaded. Only the debugger lists ES modules, whichever loader has compiled them. */
import { type Debugger, Session } from "node:inspector";
import { fileURLToPath } from "node:url";

export interface Script {
  /** The name that the loader has given the script. */
  url: string;
  /** The file's path, or `url` if that names no file. */
  path: string;
  /** The `sourceMappingURL`, or "". */
  mapUrl: string;
}

const HANDLE = "__troupe_located__";

let scripts: Map<string, Script> | undefined;

/** Runs a function with a session of the debugger. Returns `undefined` in runtimes and sandboxes that have none. */
function inspect<T>(run: (session: Session) => T): T | undefined {
  let session: Session | undefined;
  try {
    session = new Session();
    session.connect();
    return run(session);
  } catch {
    return undefined;
  } finally {
    session?.disconnect();
  }
}

/** Returns the scripts by their IDs. Listing them takes some milliseconds, so the list is kept until `renew` is true. */
export function loadedScripts(renew = false): ReadonlyMap<string, Script> {
  if (scripts !== undefined && !renew) return scripts;
  const found = (scripts = new Map<string, Script>());
  inspect((session) => {
    session.on("Debugger.scriptParsed", ({ params: { scriptId, url, sourceMapURL = "" } }) => {
      found.set(scriptId, { url, path: url.startsWith("file:///") ? fileURLToPath(url) : url, mapUrl: sourceMapURL });
    });
    session.post("Debugger.enable");
  });
  return found;
}

/** Returns a script by its ID. */
export function scriptOf(id: string): Script | undefined {
  return loadedScripts().get(id) ?? loadedScripts(true).get(id);
}

/** Returns where a function or a class is in its script. Lines and columns start at 0. */
export function locate(about: Function): Debugger.Location | undefined {
  let location: Debugger.Location | undefined;
  // The debugger evaluates in the main context, and a test runner may have another. Both have the same `Session`.
  Object.defineProperty(Session, HANDLE, { value: about, configurable: true });
  inspect((session) => {
    const expression = `process.getBuiltinModule("node:inspector").Session.${HANDLE}`;
    session.post("Runtime.evaluate", { expression }, (_, { result }) => {
      session.post("Runtime.getProperties", { objectId: result.objectId!, ownProperties: true }, (_, all) => {
        location = all.internalProperties?.find(({ name }) => name === "[[FunctionLocation]]")?.value?.value;
      });
    });
  });
  Reflect.deleteProperty(Session, HANDLE);
  return location;
}
