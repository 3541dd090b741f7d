/** Matches requests against the rules in `reads`. It must agree with host/crates/model/src/capability/read.rs. */

import { isUtf8 } from "node:buffer";
import { splitPair } from "./parameters.ts";

/** How many times a name may be percent-encoded. */
const MAX_ENCODINGS = 4;

/** Whether `METHOD [host]/path[?query]` allows a request. A malformed rule or an action of AWS allows none. */
export function matches(rule: string, method: string, host: string, { pathname, search }: URL): boolean {
  const [, ownMethod, ownHost, path = "", query = ""] = /^([A-Z]+) ([^/]*)(\/[^?]*)(?:\?(.*))?$/.exec(rule) ?? [];
  return ownMethod === method && (!ownHost || includesHost(ownHost, host)) && matchesPath(path, pathname) && matchesQuery(query, search.slice(1));
}

/** A pattern may start with `*`. Without a port, it includes the ports 80 and 443. */
export function includesHost(pattern: string, host: string): boolean {
  const [own, other] = [splitHost(pattern), splitHost(host)];
  const hasName = own.name.startsWith("*.") ? other.name.endsWith(own.name.slice(1)) : own.name === other.name;
  return hasName && (own.port === other.port || (own.port === undefined && (other.port === 80 || other.port === 443)));
}

function splitHost(host: string) {
  const [name = "", port] = host.toLowerCase().split(/:(?=\d+$)/);
  // An IPv6 address has several spellings.
  const isAddress = name.startsWith("[") && URL.canParse(`http://${name}`);
  return { name: isAddress ? new URL(`http://${name}`).hostname : name, port: port === undefined ? undefined : Number(port) };
}

function matchesPath(own: string, path: string): boolean {
  const [patterns, segments] = [own.split("/"), path.split("/")];
  for (const [index, pattern] of patterns.entries()) {
    if (pattern === "**") return index === patterns.length - 1 && segments.slice(index).every(isOneSegment);
    const segment = segments[index];
    const isWild = segment && ((pattern === "*" && isOneSegment(segment)) || (pattern === "{*}" && isName(segment)));
    if (segment !== pattern && !isWild) return false;
  }
  return segments.length === patterns.length;
}

/** Whether every server treats this as a single segment, however it decodes paths. */
function isOneSegment(segment: string): boolean {
  return !/^\.\.?$|%(2f|5c|2e|25|3f|23|00)|[;\\]/i.test(segment);
}

/** Whether a segment stays in its folder, even if servers decode it before they resolve the path. */
function isName(segment: string): boolean {
  const decode = (text: string) => text.replace(/%[\da-f]{2}/gi, unescape);
  if (/[;\\]|%u/i.test(segment) || !isUtf8(Buffer.from(decode(segment), "latin1"))) return false;
  const name = Array.from({ length: MAX_ENCODINGS }).reduce(decode, segment);
  return decode(name) === name && !/[^ -~\x80-\xff]|(^|[/\\]) *\.\.? *($|[/\\;?#])/.test(name);
}

/** A rule with `{*}` for the names in its path that `*` does not match. */
export function withAnyNames(rule: string): string {
  return rule.replace(/^[^?]*/, (target) => target.replace(/[^/]+/g, (segment) => (isName(segment) && !isOneSegment(segment) ? "{*}" : segment)));
}

function matchesQuery(own: string, query: string): boolean {
  const [patterns, found] = [parameters(own), parameters(query)];
  // Some servers split parameters at semicolons too.
  if (query.includes(";") || found.length !== patterns.length) return false;
  return patterns.every(([name, value], index) => name === found[index]?.[0] && (value === "*" || value === found[index]?.[1]));
}

/** The parameters of a query, sorted and still encoded. */
function parameters(query: string): [string, string][] {
  const compare = (one: string, other: string) => Number(one > other) - Number(one < other);
  const pairs = query.split("&").filter((pair) => pair !== "");
  return pairs.map(splitPair).sort((one, other) => compare(one[0], other[0]) || compare(one[1], other[1]));
}
