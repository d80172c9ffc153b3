/**
 * The keys by which client and nodes know each other, and a token.
 *
 * Either the cluster's CA with the client's certificate and key, or the cluster's secret, which is a pre-shared key of
 * TLS 1.3 (docs/operations/security.md). Files that have changed are read again before the next connection is made; while new
 * ones are bad, the last good ones count. A file with a token is also looked at each second in which calls are made.
 */
import { createHmac, createPrivateKey, X509Certificate } from "node:crypto";
import { createSecureContext, type ConnectionOptions } from "node:tls";
import { checkToken, Renewal, tidyToken, TOKEN_BYTES_MAX, type TokenFunction } from "../renewal.ts";
import { fault, firstWord, look, readFile, readLines, readPrivate } from "./files.ts";

/** The name of the nodes' port for clients, in TLS. */
export const ALPN = "troupe-rpc";
const SECRET_BYTES_MIN = 32;
const SECRET_BYTES_MAX = 1023;
const TOKEN_BYTES_MIN = 32;
const TOKEN_LOOK_MS = 1000;

/** Paths; empty: there is none. */
export interface KeyFiles {
  ca: string;
  certificate: string;
  key: string;
  secret: string;
  token: string;
}

/** The keys in force. */
export class Keys {
  /** Undefined: nodes are spoken to without TLS. */
  tls: ConnectionOptions | undefined;
  /** Set if the token comes from a function. */
  readonly renewal: Renewal | undefined;
  #token = "";
  #lookedAt = 0;
  #files: KeyFiles;
  #look = "";

  /** Reads the files. Throws an error that names the bad one, and what to do. */
  constructor(files: KeyFiles, token: string | TokenFunction = "") {
    if (token && files.token) throw new TypeError("set either token or tokenFile, not both");
    this.#files = files;
    if (typeof token === "function") this.renewal = new Renewal(token);
    else this.#token = checkToken(token);
    this.#read(this.#lookNow());
  }

  /** Empty: there is none. */
  get token(): string {
    return this.renewal?.text ?? this.#token;
  }

  /** Whether the token is one that ends, in a file: some program is likely to write the next one. */
  get expectsToken(): boolean {
    return this.#files.token !== "" && this.#token.split(".").length === 3;
  }

  /** Says whether there is a token to call with, or none is needed. Sees to it that the token is fresh. */
  isReady(): boolean {
    if (this.#files.token && Math.abs(Date.now() - this.#lookedAt) > TOKEN_LOOK_MS) this.readAgain();
    return this.renewal?.isReady() ?? true;
  }

  /** Notes that a node has refused a token. Says whether there is hope for another one. */
  replace(refused: string): boolean {
    if (refused === this.token) {
      this.renewal?.refuse(this.renewal.generation);
      if (this.#files.token) this.readAgain();
    }
    return this.renewal !== undefined || refused !== this.token;
  }

  /** Takes new files, if there are any and they are good. */
  readAgain(): void {
    this.#lookedAt = Date.now();
    try {
      const now = this.#lookNow();
      if (now !== this.#look) this.#read(now);
    } catch {
      // The last good ones count.
    }
  }

  #lookNow(): string {
    return look(Object.values(this.#files).filter(Boolean) as string[]);
  }

  #read(now: string): void {
    const tls = tlsOptions(this.#files);
    if (this.#files.token) this.#token = readToken(this.#files.token);
    this.tls = tls;
    this.#look = now;
  }
}

function tlsOptions(files: KeyFiles): ConnectionOptions | undefined {
  if (Boolean(files.certificate) !== Boolean(files.key)) throw new TypeError("tlsCert and tlsKey must be set together");
  if (files.certificate && !files.ca)
    throw new TypeError("tlsCa is missing: a CA certificate is required to verify nodes");
  if (!files.ca && !files.secret) return undefined;
  const own = files.certificate ? readCertificate(files.certificate, files.key) : {};
  // Without a CA nobody's certificate will do, rather than those of the whole world's CAs.
  const ca = files.ca ? readCa(files.ca) : [];
  return {
    secureContext: createSecureContext({ ca, ...own, minVersion: "TLSv1.3" }),
    ALPNProtocols: [ALPN],
    checkServerIdentity: () => undefined, // nodes are known by the URI in their certificates
    ...(files.secret ? pskOptions(readSecret(files.secret)) : {}),
  };
}

function readCa(path: string): Buffer {
  const pem = readFile(path);
  try {
    new X509Certificate(pem);
  } catch {
    fault(path, "no valid CA certificate found");
  }
  return pem;
}

function readCertificate(path: string, keyPath: string): { cert: Buffer; key: Buffer } {
  const [cert, key] = [readFile(path), readPrivate(keyPath)];
  const certificate = tryTo(
    () => new X509Certificate(cert),
    () => fault(path, "no valid certificate found"),
  );
  const own = tryTo(
    () => createPrivateKey(key),
    (error) =>
      fault(
        keyPath,
        /passphrase|password/i.test(String(error))
          ? "password-protected keys are not supported; remove the password with: openssl pkey -in OLD -out NEW"
          : "no valid key found",
      ),
  );
  if (!certificate.checkPrivateKey(own)) fault(keyPath, `the key does not belong to ${path}`);
  return { cert, key };
}

function tryTo<T>(does: () => T, fails: (error: unknown) => never): T {
  try {
    return does();
  } catch (error) {
    return fails(error);
  }
}

function pskOptions(secret: Buffer): ConnectionOptions {
  const digest = (of: string) => createHmac("sha256", secret).update(of).digest();
  const identity = digest("troupe 1 id").toString("hex").slice(0, 32);
  const psk = digest("troupe 1 key");
  return { pskCallback: () => ({ identity, psk }) };
}

/** Returns the first secret of the file, which is the one to show. */
function readSecret(path: string): Buffer {
  for (const [i, line] of readLines(path).entries()) {
    const secret = line.toString("latin1").replace(/^\xef\xbb\xbf|[ \t]+$/g, ""); // a byte-order mark, and whitespace
    if (/^(#|$)/.test(firstWord(line))) continue;
    if (secret.length < SECRET_BYTES_MIN || secret.length > SECRET_BYTES_MAX)
      fault(
        path,
        `line ${i + 1} has ${secret.length} characters, but a secret needs ${SECRET_BYTES_MIN} to ` +
          `${SECRET_BYTES_MAX}; generate one with: openssl rand -hex 32`,
      );
    return Buffer.from(secret, "latin1");
  }
  fault(path, `no secret found; generate one with: openssl rand -hex 32 >${path}`);
}

function readToken(path: string): string {
  const token = firstWord(Buffer.from(tidyToken(readLines(path)[0]?.toString() ?? "")));
  const size = Buffer.byteLength(token);
  if (size < TOKEN_BYTES_MIN || size > TOKEN_BYTES_MAX || /^["'«»\u2018-\u201f]/.test(token))
    fault(path, `invalid token on line 1: expected ${TOKEN_BYTES_MIN} to ${TOKEN_BYTES_MAX} characters without quotes`);
  return token;
}
