/** Options of a client and of its calls, without types of Node.js: pages have an application's types, too. */
import type { TokenFunction } from "../renewal.ts";
import type { CallOptions } from "../types.ts";

/** Client options. Omitted paths are read from the environment. Pass `""` to use no file. */
export interface ClientOptions {
  /**
   * The timeout in ms, including retries, for calls that do not set one. Default: 5000, plus the method's declared
   * `timeout` if the handle was created from a class.
   */
  timeout?: number;
  /** The cluster's CA file. Enables TLS and verifies node certificates. Default: `$TROUPE_TLS_CA`. */
  tlsCa?: string;
  /** The client certificate file. Default: `$TROUPE_TLS_CERT`. */
  tlsCert?: string;
  /** The certificate's private key file. Default: `$TROUPE_TLS_KEY`. */
  tlsKey?: string;
  /** The cluster secret file, used instead of certificates. Default: `$TROUPE_CLUSTER_SECRET_FILE`, or the secret in `$TROUPE_SECRET`. */
  clusterSecretFile?: string;
  /** A file with the token for nodes that have an ACL. Another program may renew it. Default: `$TROUPE_TOKEN_FILE`. */
  tokenFile?: string;
  /** A token, or a function that is called for a new token before expiry and when a node rejects the current one. */
  token?: string | TokenFunction;
  /**
   * Whether to discover each entity's owner and call it directly. Set to `false` behind a load balancer, so that all
   * calls use the given addresses. Default: `true`.
   */
  direct?: boolean;
}

/** Options of a call. */
export type ClientCallOptions = CallOptions;

/** The options of `watchQuery`, besides those that select rows. */
export interface WatchQueryOptions {
  /** Closes the watch when aborted. */
  signal?: AbortSignal;
  /** Called if the node cannot keep the page current, as while the index is being built. A page follows when it can. */
  onWaiting?: (reason: string) => void;
}
