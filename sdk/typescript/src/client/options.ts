/** Options of a client and of its calls, without types of Node.js: pages have an application's types, too. */
import type { TokenFunction } from "../renewal.ts";
import type { CallOptions } from "../types.ts";

/** The options of a client. Paths that are not given are taken from the environment; `""`: none. */
export interface ClientOptions {
  /** For how long to try calls without a time of their own, in ms. [5000] */
  timeout?: number;
  /** The CA of the cluster: calls go over TLS, to nodes that it has signed. [`$TROUPE_TLS_CA`] */
  tlsCa?: string;
  /** The client's certificate. [`$TROUPE_TLS_CERT`] */
  tlsCert?: string;
  /** The key of the certificate. [`$TROUPE_TLS_KEY`] */
  tlsKey?: string;
  /** The secret that all nodes of the cluster have, in place of certificates. [`$TROUPE_CLUSTER_SECRET_FILE`] */
  clusterSecretFile?: string;
  /** A token, by which nodes with an ACL know the client. Another program may renew it. [`$TROUPE_TOKEN_FILE`] */
  tokenFile?: string;
  /** The token itself; or a function, which is asked for a new one before it ends, and when a node refuses it. */
  token?: string | TokenFunction;
  /**
   * False: all calls go by the given addresses, for clients behind a load balancer. Else the client learns which node
   * owns which entities, and asks it. [true]
   */
  direct?: boolean;
}

/** Options of a call. */
export type ClientCallOptions = CallOptions;
