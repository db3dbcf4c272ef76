// Checks the addresses and options of a Cluster. No message repeats text that may hold a password.
import { LockstepError } from "./errors.js";
import type { Pragmas } from "./pragmas.js";

export type ReadLevel = "linearizable" | "session";

export interface ClusterOptions {
  user?: string;
  password?: string;
  /** Uses HTTPS for addresses without a scheme. An `https://` address turns it on too. */
  tls?: boolean;
  /** The first value of `PRAGMA foreign_keys`. The default is the cluster's setting, which starts as off. */
  foreignKeys?: boolean;
  /** The default is "linearizable". */
  readLevel?: ReadLevel;
  /** Uses the first address that works instead of the leader. Session reads always do. */
  preferFirst?: boolean;
  /** How long a request is repeated after its first failure. The default is 30,000. */
  timeoutMs?: number;
  /** How long a node may take to respond to a health check. The default is 3,000. */
  nodeTimeoutMs?: number;
  /** Sends the HTTP requests, in place of the global `fetch`. It must honour `signal` and `redirect`. */
  fetch?: (url: string, init: RequestInit) => Promise<Response>;
  /** Gets the warnings about a change of cluster and about `migrate()`, in place of `console.warn`. */
  onWarning?: (message: string) => void;
}

export interface Settings extends Required<Omit<ClusterOptions, "user" | "password" | "tls" | "foreignKeys">> {
  urls: string[];
  authorization: string;
  pragmas: Pragmas;
}

const DEFAULT_PORT = 4001;
const DAY_MS = 86_400_000;
const OPTION_TYPES = {
  user: "string", password: "string", tls: "boolean", foreignKeys: "boolean", readLevel: "string", timeoutMs: "number",
  nodeTimeoutMs: "number", preferFirst: "boolean", fetch: "function", onWarning: "function",
};

export function invalid(message: string): LockstepError {
  return new LockstepError("INVALID_OPTION", message);
}

/** Refuses an option that `types` does not name, or whose `typeof` differs from the one there. "any" allows all. */
export function checkOptions(options: unknown, types: Record<string, string>): void {
  if (typeof options !== "object" || options === null) throw invalid("the options must be an object");
  const known = new Map(Object.entries(types));
  for (const [name, value] of Object.entries(options)) {
    const type = known.get(name);
    if (!type) throw invalid(`unknown option ${JSON.stringify(name)}; use ${[...known.keys()].join(", ")}`);
    if (value !== undefined && type !== "any" && typeof value !== type) {
      throw invalid(`${name} must be of type ${type}, not ${value === null ? "null" : typeof value}`);
    }
  }
}

export function checkMilliseconds(name: string, value: number, low = 0, high = Infinity): number {
  if (value >= low && value <= high) return value;
  throw invalid(`${name} must be a number of milliseconds from ${low} to ${high}, not ${value}`);
}

export function readSettings(hosts: string | readonly string[], options: ClusterOptions): Settings {
  checkOptions(options, OPTION_TYPES);
  const { readLevel = "linearizable", timeoutMs = 30_000, nodeTimeoutMs = 3_000 } = options;
  if (readLevel !== "linearizable" && readLevel !== "session") {
    throw invalid(`readLevel must be "linearizable" or "session", not ${JSON.stringify(readLevel)}`);
  }
  const addresses = splitHosts(hosts);
  // An address without a scheme must not get the password in clear text beside https:// ones.
  const tls = options.tls === true || addresses.some((address) => /^https:\/\//i.test(address));
  const parsed = addresses.map((address, index) => parseAddress(address, index + 1, tls));
  if (options.tls && parsed.some(({ origin }) => origin.startsWith("http:"))) {
    throw invalid("an address starts with http://, but the option tls is set");
  }
  const login = options.user ? undefined : parsed.find(({ user }) => user);
  return {
    urls: [...new Set(parsed.map(({ origin }) => origin))],
    authorization: basicAuthorization(options.user || login?.user || "", options.password || login?.password || ""),
    pragmas: new Map(options.foreignKeys === undefined ? [] : [["foreign_keys", options.foreignKeys ? "1" : "0"]]),
    readLevel,
    preferFirst: options.preferFirst === true || readLevel === "session",
    timeoutMs: checkMilliseconds("timeoutMs", timeoutMs),
    nodeTimeoutMs: checkMilliseconds("nodeTimeoutMs", nodeTimeoutMs, 1, DAY_MS),
    fetch: options.fetch ?? ((url, init) => fetch(url, init)),
    onWarning: options.onWarning ?? ((message) => console.warn(`Lockstep: ${message}`)),
  };
}

function splitHosts(hosts: unknown): string[] {
  const list: unknown[] = Array.isArray(hosts) ? hosts : [hosts];
  if (!list.every((each) => typeof each === "string")) {
    throw invalid(`the addresses must be a string such as "db1:4001,db2:4001" or an array of strings`);
  }
  const addresses = list.join(",").split(",").map((each) => each.trim()).filter((each) => each);
  if (addresses.length === 0) throw invalid(`no address was given; pass one such as "db1:4001,db2:4001"`);
  return addresses;
}

function parseAddress(address: string, number: number, tls: boolean): Record<"origin" | "user" | "password", string> {
  if (/^\d+$/.test(address)) {
    throw invalid(`address ${number} is only a number; write each node as HOST:PORT, such as "db1:4001,db2:4003"`);
  }
  const hasScheme = address.includes("://");
  try {
    const url = new URL(hasScheme ? address : `${tls ? "https" : "http"}://${address}`);
    if (!hasScheme && !/:\d+\/?$/.test(address)) url.port = String(DEFAULT_PORT);
    if (/^https?:$/.test(url.protocol) && url.pathname === "/" && !url.search && !url.hash && url.port !== "0") {
      return { origin: url.origin, user: decodeURIComponent(url.username), password: decodeURIComponent(url.password) };
    }
  } catch {
    // The error of URL holds the address, and so perhaps a password.
  }
  throw invalid(`address ${number} is not HOST, HOST:PORT, or an http:// or https:// URL without a path. ` +
    "Percent-encode a password in it");
}

function basicAuthorization(user: string, password: string): string {
  if (user.includes(":")) throw invalid("a user name cannot contain a colon; pass the password separately");
  if (password && !user) throw invalid("a password was given without a user");
  return user && `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)))}`;
}
