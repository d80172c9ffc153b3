/** The options of a client, and what the environment says in their place. */
import { checkOptions } from "../options/check.ts";
import { CLIENT } from "../options/clients.ts";
import { parseAddresses, type Address } from "./address.ts";
import { SECRET_IN_VARIABLE } from "./files.ts";
import { Keys } from "./keys.ts";
import type { ClientOptions } from "./options.ts";
import { TIMEOUT_MS_MAX } from "./rpc.ts";

/** The options as the client uses them. */
export interface Settings {
  addresses: Address[];
  keys: Keys;
  timeout: number | undefined;
  direct: boolean;
}

/** Reads the options and the environment. Throws an error that names what is bad. */
export function settingsOf(addresses: string | undefined, options: ClientOptions): Settings {
  if (typeof addresses === "object" && addresses !== null)
    throw new TypeError("the first argument names the nodes: `new Client(undefined, options)` uses the default");
  checkOptions(CLIENT, options);
  const { env } = process;
  const ca = options.tlsCa ?? env["TROUPE_TLS_CA"] ?? "";
  const inVariable = !ca && env["TROUPE_SECRET"] ? SECRET_IN_VARIABLE : "";
  return {
    addresses: parseAddresses(addresses ?? (env["TROUPE_NODE"] || "127.0.0.1:7700")),
    keys: new Keys(
      {
        ca,
        certificate: options.tlsCert ?? env["TROUPE_TLS_CERT"] ?? "",
        key: options.tlsKey ?? env["TROUPE_TLS_KEY"] ?? "",
        secret: options.clusterSecretFile ?? (env["TROUPE_CLUSTER_SECRET_FILE"] || inVariable),
        token: options.tokenFile ?? (options.token === undefined ? env["TROUPE_TOKEN_FILE"] : "") ?? "",
      },
      options.token,
    ),
    timeout: options.timeout == null ? undefined : checkTimeout(options.timeout),
    direct: options.direct ?? true,
  };
}

/** Returns a call's default timeout: the method's declared run time, plus time for queues and the commit. */
export function defaultTimeout(declared = 0): number {
  return Math.min(5000 + declared, TIMEOUT_MS_MAX);
}

/** Returns a time for which a node waits, or throws. */
export function checkTimeout(timeout: number): number {
  if (timeout > 0 && timeout <= TIMEOUT_MS_MAX) return timeout;
  throw new RangeError(`a timeout must be above 0 and at most 3,600,000 ms, not ${timeout}`);
}
