/** The addresses that a client is opened with, as the command `troupe` takes them. */
import { isIPv6 } from "node:net";

const DEFAULT_PORT = 7700;
const ADDRESSES_MAX = 64;
const UNIX_PATH_BYTES_MAX = 107;

/** Where a node listens: a host and a port, or the path of a unix socket. */
export type Address = { readonly host: string; readonly port: number } | { readonly path: string };

/** Returns the address as people write it. */
export function textOf(address: Address): string {
  if ("path" in address) return `ipc://${address.path}`;
  return address.host.includes(":") ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`;
}

/**
 * Reads `host:port`, `tcp://host:port`, `[v6]:port` and `ipc:///path`, between commas. A port left out is 7700. Throws
 * an error that names the bad one.
 */
export function parseAddresses(text: string): Address[] {
  const items = text.split(",").map((item) => item.trim());
  const addresses = items.filter(Boolean).map(parseAddress);
  if (addresses.length === 0) throw new TypeError('no address given; expected host:port, such as "127.0.0.1:7700"');
  if (addresses.length > ADDRESSES_MAX) throw new TypeError(`more than ${ADDRESSES_MAX} addresses`);
  return addresses;
}

/** Reads one address. */
export function parseAddress(item: string): Address {
  const read = readAddress(item);
  if (typeof read !== "string") return read;
  const advice = "expected host:port, tcp://host:port or ipc:///path";
  throw new TypeError(`address "${item.slice(0, 200)}": ${read}; ${advice}`);
}

/** Returns the address, or what is wrong with it. */
function readAddress(item: string): Address | string {
  const scheme = /^(.*?):\/\//s.exec(item);
  if (!scheme) return readTcp(item);
  const rest = item.slice(scheme[0].length);
  if (scheme[1] === "tcp") return readTcp(rest);
  if (scheme[1] === "ipc") return readIpc(rest);
  if (scheme[1]?.includes("tls")) return "enable TLS with options such as tlsCa, not in the address";
  return "only tcp and ipc are supported";
}

function readIpc(path: string): Address | string {
  if (!path || path.includes("\0")) return "the path is missing";
  if (Buffer.byteLength(path) > UNIX_PATH_BYTES_MAX)
    return `the path exceeds the Unix socket limit of ${UNIX_PATH_BYTES_MAX} bytes`;
  return { path };
}

function readTcp(text: string): Address | string {
  if (text.startsWith("[")) return readV6(text);
  const colon = text.indexOf(":");
  const host = colon < 0 ? text : text.slice(0, colon);
  if (text.indexOf(":", colon + 1) > colon && colon >= 0)
    return `an IPv6 address must be in brackets, such as [::1]:${DEFAULT_PORT}`;
  if (!host || (colon < 0 && /^\d+$/.test(host))) return "the host is missing"; // a port alone
  if (!/^[A-Za-z0-9._-]+$/.test(host)) return "a host may contain only letters, digits, dots and hyphens";
  if (host.length > 253) return "the host is longer than 253 bytes";
  return withPort(host, colon < 0 ? undefined : text.slice(colon + 1));
}

function readV6(text: string): Address | string {
  const end = text.indexOf("]");
  if (end < 0) return 'a "]" is missing';
  const host = text.slice(1, end);
  const rest = text.slice(end + 1);
  if (rest && !rest.startsWith(":")) return 'only ":port" may follow the "]"';
  if (!isIPv6(host)) return "the text in brackets is not an IPv6 address"; // with a zone, too: fe80::1%eth0
  return withPort(host, rest ? rest.slice(1) : undefined);
}

function withPort(host: string, text: string | undefined): Address | string {
  if (text === undefined) return { host, port: DEFAULT_PORT };
  const port = /^[0-9]{1,5}$/.test(text) ? Number(text) : 0;
  return port >= 1 && port <= 65535 ? { host, port } : "the port must be a number from 1 to 65535";
}
