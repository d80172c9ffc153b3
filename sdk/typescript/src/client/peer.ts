/** Tells who answers at the other end of a connection, and why one did not come about, in words that say what to do. */
import type { TLSSocket } from "node:tls";
import util from "node:util";
import { ALPN } from "./keys.ts";

/** Returns what is wrong with the other end of a connection; empty: it is a node. */
export function checkPeer(tls: TLSSocket): string {
  if (tls.alpnProtocol !== ALPN) return "the port serves a different protocol";
  const certificate = tls.getPeerX509Certificate();
  if (!certificate) return tls.isSessionReused() ? "" : "the server presented no credentials"; // a secret counts as a session
  const name = /(?:^|, )URI:(troupe:\/\/[^,"]*)/.exec(certificate.subjectAltName ?? "")?.[1];
  if (name === undefined) return "the server's certificate has no node name";
  return name.includes("/node/") ? "" : `the server presented a user certificate: ${name}`;
}

/** By words in the code of an error of OpenSSL. */
const ALERTS = [
  ["ALERT_BAD_CERTIFICATE", "the node rejected the client certificate: it is for another cluster"],
  ["ALERT_UNKNOWN_CA", "the node does not trust the CA of the client certificate"],
  ["ALERT_CERTIFICATE_EXPIRED", "the node reports that the client certificate has expired"],
  ["ALERT_CERTIFICATE_REVOKED", "the node reports that the client certificate has been revoked"],
  ["CERTIFICATE_REQUIRED", "the node requires a certificate or the cluster secret"],
  ["HANDSHAKE_FAILURE", "the node has no matching secret and no certificate"],
  ["NO_APPLICATION_PROTOCOL", "the port serves a different protocol"],
  ["WRONG_VERSION_NUMBER", "the node does not use TLS"],
  ["RECORD_LAYER_FAILURE", "the node does not use TLS"],
] as const;

/** Returns why a connection did not come about, or ended. */
export function explain(error: Error & { code?: string; errno?: number; reason?: string }): string {
  const { code = "", errno } = error;
  if (error instanceof AggregateError && error.errors.length > 0) return explain(error.errors.at(-1) as Error);
  // Deno and Bun have no getSystemErrorMap.
  const system = errno === undefined ? undefined : util.getSystemErrorMap?.().get(errno);
  if (system) return system[1];
  if (code.startsWith("ERR_SSL") || code === "EPROTO")
    return ALERTS.find(([word]) => code.includes(word))?.[1] ?? `TLS: ${error.reason ?? error.message}`;
  if (/CERT|SIGNATURE|ISSUER|CRL/.test(code)) return `the node's certificate is invalid: ${error.message}`;
  return error.message || code || "the node closed the connection";
}
