/** Tells who answers at the other end of a connection, and why one did not come about, in words that say what to do. */
import type { TLSSocket } from "node:tls";
import util from "node:util";
import { ALPN } from "./keys.ts";

/** Returns what is wrong with the other end of a connection; empty: it is a node. */
export function checkPeer(tls: TLSSocket): string {
  if (tls.alpnProtocol !== ALPN) return "it is another port than the one that was meant";
  const certificate = tls.getPeerX509Certificate();
  if (!certificate) return tls.isSessionReused() ? "" : "it has proved nothing"; // a secret counts as a session
  const name = /(?:^|, )URI:(troupe:\/\/[^,"]*)/.exec(certificate.subjectAltName ?? "")?.[1];
  if (name === undefined) return "its certificate does not say which node it is";
  return name.includes("/node/") ? "" : `its certificate is a user's: ${name}`;
}

/** By words in the code of an error of OpenSSL. */
const ALERTS = [
  ["ALERT_BAD_CERTIFICATE", "it does not take our certificate: another cluster's"],
  ["ALERT_UNKNOWN_CA", "it does not know the CA of our certificate"],
  ["ALERT_CERTIFICATE_EXPIRED", "our certificate has expired, it says"],
  ["ALERT_CERTIFICATE_REVOKED", "our certificate has been revoked, it says"],
  ["CERTIFICATE_REQUIRED", "it wants a certificate or the cluster's secret"],
  ["HANDSHAKE_FAILURE", "it shares no secret with us, and has no certificate"],
  ["NO_APPLICATION_PROTOCOL", "it is another port than the one that was meant"],
  ["WRONG_VERSION_NUMBER", "the node there speaks without TLS"],
  ["RECORD_LAYER_FAILURE", "the node there speaks without TLS"],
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
  if (/CERT|SIGNATURE|ISSUER|CRL/.test(code)) return `its certificate is not good: ${error.message}`;
  return error.message || code || "it hung up";
}
